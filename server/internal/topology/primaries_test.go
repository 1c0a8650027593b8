package topology

import (
	"log/slog"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

func TestPrimariesFromEarlierRelease(t *testing.T) {
	old, promoted := netip.MustParseAddrPort("10.0.0.1:6379"), netip.MustParseAddrPort("10.0.0.2:6379")
	got := primariesFromHealth([]backendState{
		{Key: upstream.Key{Service: "db", Addr: old}, Error: "says that it is the primary, but so does 10.0.0.2:6379, which was promoted later"},
		{Key: upstream.Key{Service: "db", Addr: promoted}, Health: upstream.Up},
		{Key: upstream.Key{Service: "web", Addr: old}, Health: upstream.Up},
	}, time.Now())
	if r := got[plan.TCP.Key("db")].Record; len(got) != 1 || r.Addr != promoted || r.Fences[0].Addr != old || r.Fences[0].Kind != health.Replaced {
		t.Errorf("%+v", got)
	}
}

func TestPrimariesFile(t *testing.T) {
	const format1 = `{"format": 1, "services": {"db": {"listed": "10.0.0.2:1", "record": {"address": "10.0.0.2:1", "term": 5,
		"lineage": {"timeline": 2}, "fences": [{"address": "10.0.0.1:1", "kind": 2, "claim": 7, "version": 5}]}}}}`
	f := primariesFile{path: PrimariesPath(nil, t.TempDir()), log: slog.New(slog.DiscardHandler)}
	parttest.Write(t, f.path, format1)
	want := map[plan.ServiceKey]PrimaryEntry{plan.TCP.Key("db"): {Listed: "10.0.0.2:1", Record: health.PrimaryRecord{
		Addr: netip.MustParseAddrPort("10.0.0.2:1"), Term: 5, Lineage: health.Lineage{Timeline: 2},
		Fences: []health.Fence{{Addr: netip.MustParseAddrPort("10.0.0.1:1"), Kind: health.Replaced, Claim: 7, Version: 5}},
	}}}
	if got := f.read(); !control.Equal(got, want) || f.write(got) != nil || !control.Equal(f.read(), want) {
		t.Errorf("read %+v", got)
	}
	parttest.Write(t, f.path, `{"format": 2}`)
	got := f.read()
	if aside, _ := filepath.Glob(f.path + ".unusable-*"); got != nil || len(aside) != 1 {
		t.Errorf("a later format: read %+v, renamed to %v", got, aside)
	}
}
