//go:build system

package nat

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ti-mo/conntrack"
	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// scene is a host with flows in the kernel's table of connections. Nobody sends anything.
type scene struct {
	t    *testing.T
	host *weirtest.Host
	last uint16 // port of a client

	keeps      bool // connect makes flows with KeepClient
	unanswered bool // nobody has answered what connect makes
}

func newScene(t *testing.T) *scene {
	s := &scene{t: t, host: weirtest.NewNetwork(t).Host()}
	if out, err := s.host.Command("sysctl", "-w", "net.ipv4.ip_forward=1").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return s
}

// forwarder returns a forwarder whose goroutine does not run: the test calls step.
func (s *scene) forwarder(table string) *Forwarder {
	f := New(table, slog.New(slog.NewTextHandler(s.t.Output(), nil)))
	close(f.done)
	return f
}

// step does what is due at a forwarder.
func (s *scene) step(f *Forwarder) { s.host.Do(func() { f.step(time.Now()) }) }

// connect adds an open flow from a client to an address, which a forwarder has given to a server.
func (s *scene) connect(f *Forwarder, service Service, to netip.Addr, target netip.AddrPort) {
	s.t.Helper()
	s.last++
	mark := f.rules.marks.of(server{encode(service.Name), target})
	if s.keeps {
		mark |= keepClientFlag
	}
	flow := conntrack.NewFlow(unix.IPPROTO_TCP, conntrack.StatusConfirmed|conntrack.StatusAssured, netip.MustParseAddr("10.99.0.99"), to, 10000+s.last, 80, 1000, mark)
	flow.ProtoInfo.TCP = &conntrack.ProtoInfoTCP{State: established}
	if s.unanswered {
		flow.Status, flow.ProtoInfo.TCP.State = conntrack.StatusConfirmed, synSent
	}
	if service.Network == "udp" {
		flow.TupleOrig.Proto.Protocol, flow.TupleReply.Proto.Protocol, flow.ProtoInfo.TCP = unix.IPPROTO_UDP, unix.IPPROTO_UDP, nil
	}
	s.host.Do(func() {
		conn, err := conntrack.Dial(nil)
		if err != nil {
			s.t.Error(err)
			return
		}
		defer conn.Close()
		if err := conn.Create(flow); err != nil {
			s.t.Error(err)
		}
	})
}

// open returns how many flows a forwarder has to a server.
func (s *scene) open(f *Forwarder, service Service, target netip.AddrPort) (n int) {
	s.t.Helper()
	mark := f.rules.marks.of(server{encode(service.Name), target})
	s.host.Do(func() {
		conn, err := conntrack.Dial(nil)
		if err != nil {
			s.t.Error(err)
			return
		}
		defer conn.Close()
		flows, err := conn.DumpFilter(conntrack.NewFilter().Mark(mark).MarkMask(ownerMask|numberMask), nil)
		if err != nil {
			s.t.Error(err)
		}
		n = len(flows)
	})
	return n
}

var (
	serverA = addr("10.0.0.1:80")
	serverB = addr("10.0.0.2:80")
)

func serviceTo(network string, servers ...netip.AddrPort) Service {
	s := Service{Name: network, Network: network, Addrs: []netip.AddrPort{addr("10.99.0.1:80")}, Grace: time.Hour}
	for _, a := range servers {
		s.Targets = append(s.Targets, Target{a, 1})
	}
	return s
}

// TestTwoForwarders checks that one leaves the flows of another one alone.
func TestTwoForwarders(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	one, two := s.forwarder("weir_00000001"), s.forwarder("weir_00000002")
	service := serviceTo("tcp", serverA)
	for _, f := range []*Forwarder{one, two} {
		f.Set([]Service{service})
		s.step(f)
		s.connect(f, service, s.host.Addr, serverA)
	}
	one.Connections()
	s.step(one)
	if n := one.Connections(); n != 1 {
		t.Errorf("a forwarder counts %d flows, and has 1", n)
	}
	one.EndFlows(service.Name, serverA)
	s.step(one)
	if mine, others := s.open(one, service, serverA), s.open(two, service, serverA); mine != 0 || others != 1 {
		t.Errorf("when one ends its flows, %d of its own and %d of the other's are left", mine, others)
	}
}

// TestAddressThatHasMoved checks that a stop does not wait for connections that can no longer go on here.
func TestAddressThatHasMoved(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f, service := s.forwarder("weir_test"), serviceTo("tcp", serverA)
	for _, to := range []netip.Addr{s.host.Addr, netip.MustParseAddr("10.99.0.200")} {
		s.connect(f, service, to, serverA)
	}
	f.Connections()
	s.step(f)
	if n := f.Connections(); n != 1 {
		t.Errorf("%d connections count, want the one through an address of this host", n)
	}
}

// TestAddressThatComesBack checks that a process which knows no servers yet forgets the flows to an address that another machine has had.
func TestAddressThatComesBack(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	old, f, service := s.forwarder("weir_test"), s.forwarder("weir_test"), serviceTo("tcp", serverA)
	service.KeepClient = true
	old.Set([]Service{service})
	s.step(old)
	addr := netip.MustParseAddr("10.99.0.200")
	s.keeps = true
	for _, to := range []netip.Addr{s.host.Addr, addr} {
		s.connect(old, service, to, serverA)
	}
	var end func()
	s.host.Do(func() { end = watchAddresses(func() {}, f.onAddressAdded) })
	defer end()
	if out, err := s.host.Command("ip", "addr", "add", addr.String()+"/32", "dev", "eth0").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	weirtest.Eventually(t, time.Minute, func() bool { s.step(f); return s.open(old, service, serverA) == 1 }, "only the flow to the other address is left")
}

// TestRemoveEndsFlows checks that nothing is forwarded after the end, even if others on this machine translate addresses.
func TestRemoveEndsFlows(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f, service := s.forwarder("weir_test"), serviceTo("tcp", serverA)
	f.Set([]Service{service})
	s.step(f)
	s.connect(f, service, s.host.Addr, serverA)
	var err error
	s.host.Do(func() { err = f.Remove() })
	if n := s.open(f, service, serverA); n != 0 || err != nil {
		t.Errorf("%d flows are left, %v", n, err)
	}
}

// TestRemovedServers checks that flows of UDP get another server at once, while connections go on for a while.
func TestRemovedServers(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f := s.forwarder("weir_test")
	tcp, udp := serviceTo("tcp", serverA, serverB), serviceTo("udp", serverA, serverB)
	f.Set([]Service{tcp, udp})
	s.step(f)
	for _, service := range []Service{tcp, udp} {
		for _, to := range []netip.AddrPort{serverA, serverB} {
			s.connect(f, service, s.host.Addr, to)
		}
	}
	left := func() [4]int {
		return [4]int{s.open(f, tcp, serverA), s.open(f, tcp, serverB), s.open(f, udp, serverA), s.open(f, udp, serverB)}
	}
	set := func(servers ...netip.AddrPort) {
		f.Set([]Service{serviceTo("tcp", servers...), serviceTo("udp", servers...)})
		s.step(f)
	}
	set(serverB, serverA)
	if got := left(); got != [4]int{1, 1, 1, 1} {
		t.Errorf("flows after a change of the order: %v", got)
	}
	set(serverB)
	if got := left(); got != [4]int{1, 1, 0, 1} {
		t.Errorf("flows when the first server is gone: %v", got)
	}
}

// TestNearServers checks that the process relays to servers that the kernel does not reach by their addresses.
func TestNearServers(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	services := []Service{serviceTo("tcp", serverA, addr("127.0.0.1:80")), serviceTo("tcp", serverA, addr("[fe80::1%2]:80")), serviceTo("udp", serverA, addr("169.254.0.1:80"))}
	var left []Service
	var missing []Problem
	s.host.Do(func() { left, missing = forwardable(services) })
	if len(left[0].Targets) != 0 || len(left[1].Targets) != 0 || len(left[2].Targets) != 2 || !slices.Contains(missing, unroutableServer) {
		t.Errorf("the kernel forwards %+v, and lacks %v", left, missing)
	}
}

// TestTableOfAnotherProcess checks that a forwarder replaces what another one of the same name has loaded, at its start and after a rest.
func TestTableOfAnotherProcess(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	old, next, service := s.forwarder("weir_test"), s.forwarder("weir_test"), serviceTo("tcp", serverA)
	forwards := func() bool {
		out, err := s.host.Command("nft", "list", "ruleset").CombinedOutput()
		if err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return strings.Contains(string(out), "dnat")
	}
	old.Set([]Service{service})
	s.step(old)
	s.step(next)
	if !forwards() {
		t.Error("rules are gone before the next process has said anything")
	}
	next.Set(nil)
	s.step(next)
	if forwards() {
		t.Error("rules that the next process does not want are left")
	}
	s.connect(old, service, s.host.Addr, serverA)
	if next.rules.marks.numbers[server{"tcp", serverA}] != old.rules.marks.numbers[server{"tcp", serverA}] {
		t.Error("the next process cannot end the connections of the one before")
	}
	old.Suspend()
	old.Set([]Service{service}) // the next process has failed
	s.step(old)
	if !forwards() {
		t.Error("the old process does not load its rules again")
	}
}

// TestDrain checks that connections end one after the other, and go on if their server gets new ones again.
func TestDrain(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f, service := s.forwarder("weir_test"), serviceTo("tcp", serverA, serverB)
	f.Set([]Service{service})
	s.step(f)
	for range 8 {
		s.connect(f, service, s.host.Addr, serverA)
	}
	now := time.Now()
	at := func(after time.Duration, want int) {
		t.Helper()
		s.host.Do(func() { f.step(now.Add(after)) })
		if n := s.open(f, service, serverA); n != want {
			t.Errorf("%d connections are open after %v, want %d", n, after, want)
		}
	}
	f.Set([]Service{serviceTo("tcp", serverB)}) // in an hour, the connections have to end
	at(0, 8)
	at(30*time.Minute, 4)
	f.Set([]Service{service})
	at(45*time.Minute, 4)
	service.Addrs = nil // a stop
	f.Set([]Service{service})
	f.Drain(service.Name, serverA, now.Add(2*time.Hour))
	at(time.Hour, 4)
	at(90*time.Minute, 2)
	f.Drain(service.Name, serverA, time.Time{})
	at(100*time.Minute, 2)
}

// TestEvents checks the books with connections that the kernel forwards.
func TestEvents(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f, service := s.forwarder("weir_test"), serviceTo("tcp", serverA)
	account := &recordingCounters{}
	f.SetCounters(map[Server]Counters{{"tcp", serverA}: account}, func() bool { return false })
	f.Set([]Service{service})
	s.step(f)
	s.host.Do(f.events.start)
	defer f.events.stop()
	s.connect(f, service, s.host.Addr, serverA)
	f.EndFlows("tcp", serverA)
	s.step(f)
	weirtest.Eventually(t, time.Minute, func() bool { return !f.flows.hasFlows() && len(recorded(f, account)) >= 3 }, "the flow is in the books")
	if got := recorded(f, account); len(got) != 3 || got[0] != "begin false" || got[1] != "end 6" {
		t.Errorf("%q", got)
	}
}

// A connection that begins between the first rules and the first dump is new, not inherited from another process.
func TestFirstConnectionsAreNew(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f, service := s.forwarder("weir_test"), serviceTo("tcp", serverA)
	account := &recordingCounters{}
	f.SetCounters(map[Server]Counters{{"tcp", serverA}: account}, func() bool { return false })
	f.Set([]Service{service})
	f.reconciler.next = time.Now().Add(time.Hour)
	s.step(f)
	s.connect(f, service, s.host.Addr, serverA)
	f.reconciler.next = time.Time{}
	s.step(f)
	if got := recorded(f, account); len(got) == 0 || got[0] != "begin false" {
		t.Errorf("the counters got %q", got)
	}
}

func recorded(f *Forwarder, n *recordingCounters) []string {
	f.flows.mu.Lock()
	defer f.flows.mu.Unlock()
	return slices.Clone(n.lines)
}

// TestFormerAddresses checks that datagrams for an address that an entrypoint no longer has do not reach its servers.
func TestFormerAddresses(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	service := serviceTo("udp", serverA)
	open := func(f *Forwarder, want int, addrs ...netip.AddrPort) {
		t.Helper()
		service.Addrs = addrs
		f.Set([]Service{service})
		s.step(f)
		if n := s.open(f, service, serverA); n != want {
			t.Errorf("%d flows are left with %v, want %d", n, addrs, want)
		}
	}
	f := s.forwarder("weir_test")
	open(f, 0, addr("10.99.0.1:80"), addr("10.99.0.1:81"))
	s.connect(f, service, s.host.Addr, serverA) // to port 80
	open(f, 1, addr("0.0.0.0:80"))
	open(f, 0, addr("10.99.0.1:81"))
	s.connect(f, service, s.host.Addr, serverA)
	open(s.forwarder("weir_test"), 0, addr("10.99.0.1:82")) // the next process
}

// TestUnresponsiveServers checks that clients whose connections a server has not accepted when it is taken out get another one a little later.
func TestUnresponsiveServers(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	f, both := s.forwarder("weir_test"), serviceTo("tcp", serverA, serverB)
	down := serviceTo("tcp", serverB)
	down.Inactive, down.Down = []netip.AddrPort{serverA}, []netip.AddrPort{serverA}
	for _, tt := range []struct {
		service Service
		left    [2]int // connections to the first server, at once and later
	}{
		{down, [2]int{2, 1}},
		{both, [2]int{2, 2}}, // it is up again
		{serviceTo("tcp", serverB), [2]int{3, 1}},
	} {
		now := time.Now()
		s.unanswered = true
		s.connect(f, both, s.host.Addr, serverA)
		if s.last == 1 {
			s.unanswered = false
			s.connect(f, both, s.host.Addr, serverA)
		}
		f.Set([]Service{tt.service})
		for i, after := range []time.Duration{0, 2 * time.Second} {
			s.host.Do(func() { f.step(now.Add(after)) })
			if n := s.open(f, both, serverA); n != tt.left[i] {
				t.Errorf("%d connections are left after %v of %+v, want %d", n, after, tt.service, tt.left[i])
			}
		}
	}
}
