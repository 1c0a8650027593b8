package vip

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

type hostWithoutNeighbors struct{ host }

func (hostWithoutNeighbors) neighbors(network) []netip.Addr { return nil }

func TestOwnerQueriesHostsUntilItForgetsEarlierPeers(t *testing.T) {
	client := netip.MustParseAddr("192.0.2.100")
	for _, tt := range []struct {
		hadPeers bool
		age      time.Duration
		queries  bool
	}{{true, aloneAfter, true}, {true, forgetAfter, false}, {false, aloneAfter, false}} {
		m := &Manager{options: Options{HadPeers: tt.hadPeers}, host: hostWithoutNeighbors{}}
		s := newSurroundings(m)
		m.elector = NewElector("lb-1", 1, s.started)
		s.networks = []network{{name: "front", own: []netip.Prefix{netip.MustParsePrefix("192.0.2.11/24")}}}
		s.neighbors["front"] = []netip.Addr{client}
		if got := s.targets(s.started.Add(tt.age)); slices.Contains(got, client) != tt.queries {
			t.Errorf("%+v: the node queries %v", tt, got)
		}
		m.running.Wait()
	}
}
