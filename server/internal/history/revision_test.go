package history

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
)

func TestWhichNodeIsBehind(t *testing.T) {
	const oldFiles, newFiles = 1, 2
	rolledOut := RevisionRecord{Revision{Time: 100, RolledOut: true}, oldFiles}
	own := func(at int64, files uint64) RevisionRecord { return RevisionRecord{Revision{Time: at}, files} }
	for _, tt := range []struct {
		name   string
		own    LocalRevision
		peer   RevisionRecord
		behind bool
	}{
		{"missed the rollout", LocalRevision{RevisionRecord: own(50, oldFiles)}, rolledOut, true},
		{"has the rollout", LocalRevision{RevisionRecord: rolledOut}, rolledOut, false},
		{"returned to its files afterwards", LocalRevision{RevisionRecord: own(150, oldFiles)}, rolledOut, false},
		{"the peer's files have changed", LocalRevision{RevisionRecord: own(50, oldFiles)}, own(100, newFiles), false},
		{"reinstalled with the old files", LocalRevision{RevisionRecord: own(150, oldFiles), guessed: true}, rolledOut, true},
		{"new, with other files from before", LocalRevision{RevisionRecord: own(50, newFiles), guessed: true}, rolledOut, true},
		{"new, without routers", LocalRevision{RevisionRecord: own(150, newFiles), guessed: true, empty: true}, rolledOut, true},
		{"replaced, with newer files", LocalRevision{RevisionRecord: own(150, newFiles), guessed: true}, rolledOut, false},
	} {
		if got := tt.own.IsBehind(tt.peer); got != tt.behind {
			t.Errorf("%s: behind is %v", tt.name, got)
		}
	}
}

func TestRevisionsIgnoreSlowClocks(t *testing.T) {
	peers := map[string]RevisionRecord{"fast": {Revision: Revision{Time: 9000}}}
	if got := nextRevisionTime(Revision{Time: 5000}, peers, time.UnixMilli(1000)); got != 9001 {
		t.Errorf("got %d, want 9001", got)
	}
}

func FuzzDecodeRevision(f *testing.F) {
	f.Add(RevisionRecord{Revision{Time: 1, RolledOut: true}, 2}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		r, ok := decodeRevision(b)
		if again, _ := decodeRevision(r.encode()); ok && (again != r || r.Time < 0) {
			t.Errorf("%x is %+v, then %+v", b, r, again)
		}
	})
}

func TestRolloutKeepsTheIdentityOfANode(t *testing.T) {
	parse := func(host, addresses string) *config.Config {
		cfg, err := config.Parse("weir.yaml", []byte(strings.NewReplacer("HOST", host, "ADDRESSES", addresses).Replace(`
entryPoints: { web: { address: ":80" } }
cluster: { name: test, node: lb-HOST, bind: "127.0.0.HOST:7946", addresses: [ { address: 192.0.2.10, interface: ethHOST } ] }
bgp: { as: 6451HOST, routerID: 10.0.0.HOST, addresses: [ ADDRESSES ], peers: [ { address: 10.0.HOST.1, as: 64500 } ] }
`)))
		if err != nil {
			t.Fatal(err)
		}
		return cfg
	}
	own, applied := parse("1", "198.51.100.1"), parse("2", "198.51.100.1, 198.51.100.2")
	if ClusterSum(own) != ClusterSum(parse("2", "198.51.100.1")) {
		t.Error("nodes that differ only in their identity have different checksums")
	}
	texts := slices.Clone(applied.Texts())
	texts[0].Data = []byte(strings.Replace(string(texts[0].Data), "eth2 }", "eth2 }, { address: 192.0.2.11 }", 1))
	got, err := Snapshot{Texts: texts}.Config(own)
	if err != nil {
		t.Fatal(err)
	}
	if b := got.BGP; b.RouterID != "10.0.0.1" || b.AS != 64511 || b.Peers[0].Address != "10.0.1.1" || len(b.Addresses) != 2 {
		t.Errorf("bgp is %+v", b)
	}
	if c := got.Cluster; c.Node != "lb-1" || len(c.Addresses) != 2 || c.Addresses[0].Interface != "eth1" {
		t.Errorf("cluster is %+v", c)
	}
}

// Release 0.6.0 implies no skipNameVerify for the same URL, and its nodes must not differ from upgraded nodes.
func TestClusterSumOmitsLoginOptions(t *testing.T) {
	with := func(skip bool) *config.Config {
		check := &config.HealthCheck{Type: "postgres", TLS: &config.CheckTLS{SkipNameVerify: skip}}
		cfg := new(config.Config)
		cfg.TCP.Services = map[string]*config.TCPService{"db": {LoadBalancer: &config.LoadBalancer{HealthCheck: check}}}
		return cfg
	}
	skips, verifies := with(true), with(false)
	if ClusterSum(skips) != ClusterSum(verifies) || RolloutSum(skips) == RolloutSum(verifies) {
		t.Error("skipNameVerify must change only the checksum for rollouts")
	}
}
