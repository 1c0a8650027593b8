//go:build system

package nat

import (
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"
)

// pauseEvents starts the event reader and blocks it between two reads. The returned function lets it finish.
func (s *tier) pauseEvents(f *Forwarder, a tierAddrs) (finish func()) {
	paused, resume := make(chan struct{}), make(chan struct{})
	servers := make(map[Server]Counters)
	for _, t := range a.servers {
		servers[Server{a.service(Random).Name, t.Addr}] = new(recordingCounters)
	}
	f.SetCounters(servers, sync.OnceValue(func() bool {
		close(paused)
		<-resume
		return false
	}))
	s.balancer.Do(f.events.start)
	s.connections(a, 1)
	<-paused
	finish = sync.OnceFunc(func() {
		close(resume)
		f.events.stop()
	})
	s.t.Cleanup(finish)
	return finish
}

// Traffic arrives as soon as an address is added, so the purge of stale flows also finds flows with unread events.
func TestPurgeWithUnreadEvents(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		inherited bool // the connections come from another node
		lateAddr  bool // the notification about the address arrives after the traffic
		noEvents  bool
	}{
		{name: "new connections"},
		{name: "new connections without events", noEvents: true},
		{name: "new connections before the notification", lateAddr: true},
		{name: "inherited connections", inherited: true},
		{name: "inherited connections before the notification", inherited: true, lateAddr: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s, a := newTier(t), tierFamilies[0]
			service := a.service(Random)
			// With a wildcard, only a pin can translate a server's first packet.
			service.Addrs = []netip.AddrPort{netip.AddrPortFrom(netip.Addr{}, a.virtual.Port())}
			f := s.load(service)
			step := func() {
				s.balancer.Do(func() {
					f.reconciler.next = time.Now().Add(time.Hour)
					f.step(time.Now())
					if err := f.pinTable.load(f.pins); err != nil {
						t.Error(err)
					}
				})
			}
			ends := s.connections(a, 4)
			s.sh(s.balancer, "conntrack -F")
			finish := s.pauseEvents(f, a)
			for _, pair := range ends {
				flow := tuple{protocolOf("tcp"), addrOfEnd(pair[0].LocalAddr()), a.virtual}
				f.pins.receive([]pinRecord{{flow, addrOfEnd(pair[1].LocalAddr()), time.Hour, true}}, time.Now())
			}
			service.NoEvents = tt.noEvents
			f.Set([]Service{service})
			step()

			f.onAddressAdded(a.virtual.Addr())
			if !tt.inherited {
				ends = s.connections(a, 4)
			}
			for i, pair := range ends {
				passes(t, pair[i%2], pair[1-i%2])
			}
			if tt.lateAddr {
				f.onAddressAdded(a.virtual.Addr())
			}
			step()
			finish()
			step()
			for _, pair := range ends {
				passes(t, pair[1], pair[0])
				passes(t, pair[0], pair[1])
			}
		})
	}
}

// A client's first SYN can reach a host just after it has lost the address. The connection must be able to move there.
func TestConnectionWhoseSYNWasRouted(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	service := a.service(Random)
	service.Targets = service.Targets[:1]
	f := s.load(service)
	pair := s.connections(a, 1)[0]
	client := addrOfEnd(pair[0].LocalAddr())
	s.sh(s.balancer, "conntrack -F")
	s.sh(s.balancer, fmt.Sprintf("conntrack -I -p tcp --state SYN_SENT -t 120 -s %v --sport %d -d %v --dport %d",
		client.Addr(), client.Port(), a.virtual.Addr(), a.virtual.Port()))
	f.onAddressAdded(a.virtual.Addr())
	s.balancer.Do(func() { f.step(time.Now()) })

	if _, err := pair[0].Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	_ = pair[1].SetReadDeadline(time.Now().Add(10 * time.Second))
	if _, err := pair[1].Read(make([]byte, 1)); err != nil {
		t.Errorf("the server gets no data: %v", err)
	}
}

// A client has reused the port of a relayed connection that ended here, for a connection that now moves here.
func TestConnectionWhosePortWasRelayed(t *testing.T) {
	t.Parallel()
	for _, a := range tierFamilies {
		s := newTier(t)
		service := a.service(Random)
		service.Targets = nil // without a server, a listener on the balancer gets the connection
		f := s.load(service)
		relay := *s
		relay.server = s.balancer
		ends := relay.connections(a, 1) // this one is still open

		service.Targets = a.servers[:1]
		f.Set([]Service{service})
		s.balancer.Do(func() { f.step(time.Now()) })
		const forward, reverse = "-s %v --sport %d -d %v --dport 80", "-d %v --dport %d -s %v --sport 80"
		for _, stale := range []string{
			forward + " --state ESTABLISHED", forward + " --state TIME_WAIT", reverse + " --state ESTABLISHED",
		} {
			pair := s.connections(a, 1)[0]
			client := addrOfEnd(pair[0].LocalAddr())
			for _, command := range []string{"-D -p tcp " + forward, "-I -p tcp -t 120 -u SEEN_REPLY,ASSURED " + stale} {
				s.sh(s.balancer, "conntrack "+fmt.Sprintf(command, client.Addr(), client.Port(), a.virtual.Addr()))
			}
			ends = append(ends, pair)
		}
		f.onAddressAdded(a.virtual.Addr())
		s.balancer.Do(func() { f.step(time.Now()) })
		for _, pair := range ends {
			passes(t, pair[0], pair[1])
			passes(t, pair[1], pair[0])
		}
	}
}
