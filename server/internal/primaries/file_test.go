package primaries

import (
	"log/slog"
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

func TestPrimariesFile(t *testing.T) {
	const format1 = `{"format": 1, "services": {"db": {"listed": "10.0.0.2:1", "record": {"address": "10.0.0.2:1", "term": 5,
		"lineage": {"timeline": 2}, "fences": [{"address": "10.0.0.1:1", "kind": 2, "claim": 7, "version": 5}]}}}}`
	f := primariesFile{path: Path(nil, t.TempDir()), log: slog.New(slog.DiscardHandler)}
	parttest.Write(t, f.path, format1)
	want := map[plan.ServiceKey]Entry{plan.TCP.Key("db"): {Listed: "10.0.0.2:1", Record: health.PrimaryRecord{
		Addr: netip.MustParseAddrPort("10.0.0.2:1"), Term: 5, Lineage: health.Lineage{Timeline: 2},
		Fences: []health.Fence{{Addr: netip.MustParseAddrPort("10.0.0.1:1"), Kind: health.Replaced, Claim: 7, Version: 5}},
	}}}
	if got := Read(f.path, f.log); !control.Equal(got, want) || f.write(got) != nil || !control.Equal(Read(f.path, f.log), want) {
		t.Errorf("read %+v", got)
	}
	parttest.Write(t, f.path, `{"format": 2}`)
	got := Read(f.path, f.log)
	if aside, _ := filepath.Glob(f.path + ".unusable-*"); got != nil || len(aside) != 1 {
		t.Errorf("a later format: read %+v, renamed to %v", got, aside)
	}
}
