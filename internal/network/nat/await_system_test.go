//go:build system

package nat

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// takeOver deletes all flows, as if they were on another node, and loads the rules for a service.
func (s *tier) takeOver(f *Forwarder, service Service) {
	s.sh(s.balancer, "conntrack -F")
	f.Set([]Service{service})
	s.balancer.Do(func() { f.step(time.Now()) })
}

// quickConnections omits a first connection, whose retransmission timeout includes seconds of neighbor discovery.
func (s *tier) quickConnections(a tierAddrs, n int) [][2]net.Conn { return s.connections(a, n+1)[1:] }

func TestConnectionsContinueOnSuspects(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		hash              Hash
		servers, suspects int
		pinned            bool
	}{
		"one of two by the hash": {SourcePort, 2, 1, false},
		"all by the hash":        {SourcePort, 2, 2, false},
		"the only server":        {Random, 1, 1, false},
		"all by pins":            {Random, 2, 2, true},
	} {
		for _, a := range tierFamilies {
			t.Run(name+" at "+a.virtual.String(), func(t *testing.T) {
				t.Parallel()
				s := newTier(t)
				service := a.service(tt.hash)
				service.Nominal = a.servers[:tt.servers]
				service.Targets = service.Nominal
				f := s.load(service)
				ends := s.quickConnections(a, 16)
				if tt.pinned {
					s.pin(f, a, ends)
				}
				service.Targets = service.Nominal[tt.suspects:]
				for _, server := range service.Nominal[:tt.suspects] {
					service.Inactive = append(service.Inactive, server.Addr)
				}
				service.Down = service.Inactive
				service.Suspect = service.Inactive
				s.takeOver(f, service)
				s.pin(f, a, nil)
				for i, pair := range ends {
					_, _ = pair[i%2].Write([]byte("x")) // so that all connections wait at the same time
				}
				for i, pair := range ends {
					passes(t, pair[i%2], pair[1-i%2])
				}
				if len(service.Targets) > 0 {
					return
				}

				service.Suspect = nil
				f.EndFlows(service.Name, service.Down[0])
				s.takeOver(f, service)
				s.sh(s.balancer, "conntrack -F") // a delayed ACK may have preceded the new rules
				client := ends[1][0]
				_, writeErr := client.Write([]byte("x"))
				if _, err := client.Read([]byte{0}); !errors.Is(errors.Join(writeErr, err), unix.ECONNRESET) {
					t.Errorf("a connection to a server that is proven down: %v", err)
				}
			})
		}
	}
}

// pin adds another node's pins for some connections, and loads all pins.
func (s *tier) pin(f *Forwarder, a tierAddrs, ends [][2]net.Conn) {
	s.t.Helper()
	for _, pair := range ends {
		flow := tuple{unix.IPPROTO_TCP, addrOfEnd(pair[0].LocalAddr()), a.virtual}
		record := pinRecord{flow: flow, server: addrOfEnd(pair[1].LocalAddr()), lifetime: time.Hour, live: true}
		f.pins.receive([]pinRecord{record}, time.Now())
	}
	var err error
	s.balancer.Do(func() { err = f.pinTable.load(f.pins) })
	if err != nil {
		s.t.Fatal(err)
	}
}

// A client would reset a segment that has the server's own address.
func TestServerSendsBeforeItsPinArrives(t *testing.T) {
	t.Parallel()
	for _, a := range tierFamilies {
		s := newTier(t)
		s.sh(s.client, "ip route replace default via 192.0.2.1; ip -6 route replace default via 2001:db8:1::1")
		service := a.service(Random)
		service.Targets = a.servers[:1]
		f := s.load(service)
		ends := s.quickConnections(a, 2)

		service.Targets = a.servers[1:] // as in another zone
		service.Inactive = []netip.AddrPort{a.servers[0].Addr}
		service.Adopting = service.Inactive
		s.takeOver(f, service)
		passes(t, ends[0][1], ends[0][0])

		// Only a pin tells which address of a wildcard the client uses.
		service.Addrs = []netip.AddrPort{netip.AddrPortFrom(netip.Addr{}, a.virtual.Port())}
		s.takeOver(f, service)
		s.sh(s.server, `nft 'table inet t { chain c { type filter hook output priority 0;
			tcp flags & psh == psh limit rate over 1/hour burst 1 packets drop; }; }'`) // no retransmission can outlast pinWait
		_, _ = ends[1][1].Write([]byte("x"))
		s.pin(f, a, ends)
		s.sh(s.server, "nft flush ruleset")
		passes(t, ends[1][1], ends[1][0])
	}
}

func TestWithheldConnectionsWait(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	healthy := a.service(Random)
	healthy.Targets = a.servers[:1]
	f := s.load(healthy)
	ends := s.quickConnections(a, 2)
	withheld := healthy
	withheld.Targets = nil
	withheld.Inactive = []netip.AddrPort{a.servers[0].Addr}
	withheld.Down = withheld.Inactive
	withheld.Suspect = withheld.Inactive
	withheld.Withheld = true
	s.takeOver(f, withheld)
	s.pin(f, a, ends)
	for i, pair := range ends {
		_, _ = pair[i].Write([]byte("x"))
	}
	if flows := s.sh(s.balancer, "conntrack -L -p tcp 2>/dev/null"); flows != "" {
		t.Errorf("connections have resumed:\n%s", flows)
	}
	s.takeOver(f, healthy)
	for i, pair := range ends {
		passes(t, pair[i], pair[1-i])
	}
}
