package primaries

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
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
	stored := func() (d document) {
		text, err := os.ReadFile(f.path)
		if err != nil || json.Unmarshal(text, &d) != nil {
			t.Fatalf("read %q, %v", text, err)
		}
		return d
	}
	if d := stored(); d.Next != nil {
		t.Errorf("format 1 holds the records, but the file also has %s", d.Next)
	}
	learned := want[plan.TCP.Key("db")]
	learned.Record.Failover = true
	learned.Record.Data = health.DataIdentity{ID: 1<<64 - 1, Since: 6}
	learned.Record.Directory = health.DataDirectory{Instance: 7, MinTransactions: 8}
	migrated := Entries{plan.TCP.Key("db"): learned, plan.TCP.Key("reads"): {Record: health.PrimaryRecord{Data: learned.Record.Data}}}
	if err := f.write(migrated); err != nil || !control.Equal(Read(f.path, f.log), migrated) {
		t.Errorf("format 2: read %+v, %v", Read(f.path, f.log), err)
	}
	if d := stored(); d.Format != 1 || !control.Equal(d.Services, want) {
		t.Errorf("an earlier release reads %+v, want %+v in format 1", d, want)
	}
	identified := learned
	identified.Record.Server = health.ServerID{Name: 1, Self: 2, Run: 3}
	identified.Record.Groups = health.GroupNames{4}
	fence := learned.Record.Fences[0]
	fence.Server = health.ServerID{Name: 5}
	identified.Record.Fences = []health.Fence{{Kind: health.Replaced, Server: health.ServerID{Run: 6}, Left: true}, fence}
	latest := Entries{plan.TCP.Key("db"): identified}
	if err := f.write(latest); err != nil || !control.Equal(Read(f.path, f.log), latest) {
		t.Errorf("format 3: read %+v, %v", Read(f.path, f.log), err)
	}
	var second document
	err := json.Unmarshal(stored().Next, &second)
	if err != nil || second.Format != 2 || !control.Equal(second.Services, Entries{plan.TCP.Key("db"): learned}) {
		t.Errorf("release 0.5.0 reads %+v, %v; want %+v in format 2", second, err, learned)
	}
	identified.Record.Ended[0].History = 9
	identified.Record.Fences = slices.Clone(identified.Record.Fences)
	identified.Record.Fences[0].Expires = true
	restarted := Entries{plan.TCP.Key("db"): identified}
	if err := f.write(restarted); err != nil || !control.Equal(Read(f.path, f.log), restarted) {
		t.Errorf("format 4: read %+v, %v", Read(f.path, f.log), err)
	}
	var third document
	err = errors.Join(json.Unmarshal(stored().Next, &second), json.Unmarshal(second.Next, &third))
	if err != nil || third.Format != 3 || !control.Equal(third.Services, latest) {
		t.Errorf("release 0.6.0 reads %+v, %v; want %+v in format 3", third, err, latest)
	}
	parttest.Write(t, f.path, `{"next": {"format": 3}, `+format1[1:])
	if got := Read(f.path, f.log); !control.Equal(got, want) {
		t.Errorf("with an unknown next format: read %+v", got)
	}
	parttest.Write(t, f.path, `{"format": 2}`)
	got := Read(f.path, f.log)
	if aside, _ := filepath.Glob(f.path + ".unusable-*"); got != nil || len(aside) != 1 {
		t.Errorf("a later format: read %+v, renamed to %v", got, aside)
	}
}
