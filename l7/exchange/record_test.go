package exchange

import (
	"path/filepath"
	"testing"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

func TestLoggedHeadersDoNotAllocate(t *testing.T) {
	w := accesslog.New(func(err error) { t.Error(err) })
	if err := w.Configure(accesslog.Options{
		Format: accesslog.JSON, Path: filepath.Join(t.TempDir(), "access.log"), Headers: accesslog.Headers{Default: accesslog.KeepHeader},
	}); err != nil {
		t.Fatal(err)
	}
	defer w.Close(t.Context())
	var p http1.Parser
	var h head.Head
	if _, err := p.Request([]byte(plainGet), &h); err != nil {
		t.Fatal(err)
	}
	x := &Exchange{worker: &worker{log: w.NewBuffer()}}
	r := accesslog.Record{Protocol: accesslog.HTTP}
	record := func() {
		x.log.headers = x.log.headers[:0]
		x.log.addHeaders(x.worker.log, accesslog.RequestHeader, &h)
		r.Headers = x.log.headers
		x.worker.log.Append(&r)
	}
	record()
	if len(r.Headers) == 0 {
		t.Fatal("no headers")
	}
	if n := testing.AllocsPerRun(50, record); n > 0 { // few enough for one chunk
		t.Errorf("%v allocations", n)
	}
}
