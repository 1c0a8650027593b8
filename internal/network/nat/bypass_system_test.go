//go:build system

package nat

import (
	"testing"
	"time"
)

// The client reaches the server through this host in both directions, or only the replies pass this host.
func TestBypassingConnectionSurvivesAMove(t *testing.T) {
	t.Parallel()
	for _, a := range tierFamilies {
		for _, oneWay := range []bool{false, true} {
			s := newTier(t)
			s.sh(s.client, "ip route replace default via 192.0.2.1; ip -6 route replace default via 2001:db8:1::1")
			direct := a
			direct.virtual = a.servers[0].Addr
			if oneWay {
				s.sh(s.balancer, `nft 'table inet t { chain c { type filter hook prerouting priority raw;
					ip daddr 10.0.0.2 notrack; ip6 daddr 2001:db8:2::2 notrack; }; }'`)
			}
			service := a.service(SourcePort)
			owner := s.load(service)
			ends := s.quickConnections(direct, 1)[0]
			passes(t, ends[1], ends[0])
			s.balancer.Do(func() { owner.bypassers.add(readBypassers(owner.rules.table)) })

			next := s.load(service)
			for _, b := range owner.bypassers.messages() {
				if err := next.ReceivePins(b); err != nil {
					t.Fatal(err)
				}
			}
			s.takeOver(next, service)
			passes(t, ends[1], ends[0])
			s.sh(s.balancer, "nft flush set inet weir_test bypassing_"+familyOf(a.client.Addr()).name)
			s.balancer.Do(func() {
				if len(readBypassers(next.rules.table)) == 0 {
					t.Error("the next process cannot inherit the client's address")
				}
			})
			for _, server := range next.pins.servers {
				if !server.needsPin(a.client) {
					t.Errorf("the client's forwarded connections to %v get no pins", server.addr)
				}
			}
		}
	}
}

func TestBypassingConnectionSurvivesAReturn(t *testing.T) {
	t.Parallel()
	for _, a := range tierFamilies {
		s := newTier(t)
		s.sh(s.client, "ip route replace default via 192.0.2.1; ip -6 route replace default via 2001:db8:1::1")
		direct := a
		direct.virtual = a.servers[0].Addr
		owner := s.load(a.service(SourcePort))
		ends := s.quickConnections(direct, 1)[0]
		s.balancer.Do(func() { owner.bypassers.add(readBypassers(owner.rules.table)) })

		// Conntrack misses these packets, as if another node were the gateway.
		s.sh(s.balancer, "nft 'table inet t { chain c { type filter hook prerouting priority raw; notrack; }; }'")
		for range 3 {
			passes(t, ends[0], ends[1])
			passes(t, ends[1], ends[0])
		}
		s.sh(s.balancer, "nft delete table inet t")
		owner.onAddressAdded(a.virtual.Addr())
		s.balancer.Do(func() { owner.step(time.Now()) })
		passes(t, ends[1], ends[0])
	}
}
