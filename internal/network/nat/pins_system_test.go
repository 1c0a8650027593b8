//go:build system

package nat

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// tier is a balancer between the networks of a client and of two servers.
type tier struct {
	t                        *testing.T
	balancer, server, client *weirtest.Host
}

// tierAddrs are the addresses of a tier in one family.
type tierAddrs struct {
	client, virtual netip.AddrPort
	servers         []Target
}

var tierFamilies = []tierAddrs{
	{addr("192.0.2.9:0"), addr("192.0.2.1:80"), []Target{{addr("10.0.0.2:80"), 1}, {addr("10.0.0.3:80"), 1}}},
	{addr("[2001:db8:1::9]:0"), addr("[2001:db8:1::1]:80"), []Target{{addr("[2001:db8:2::2]:80"), 1}, {addr("[2001:db8:2::3]:80"), 1}}},
}

func newTier(t *testing.T) *tier {
	n := weirtest.NewNetwork(t)
	s := &tier{t, n.Host(), n.Host(), n.Host()}
	s.sh(s.balancer, fmt.Sprintf(`sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
		ip link add front up type veth peer front netns %s; ip link add back up type veth peer back netns %s
		ip addr add 192.0.2.1/24 dev front; ip addr add 2001:db8:1::1/64 dev front nodad
		ip addr add 10.0.0.1/24 dev back; ip addr add 2001:db8:2::1/64 dev back nodad`, s.client.Name, s.server.Name))
	s.sh(s.client, "ip link set front up; ip addr add 192.0.2.9/24 dev front; ip addr add 2001:db8:1::9/64 dev front nodad")
	s.sh(s.server, `ip link set back up; for i in 2 3; do ip addr add 10.0.0.$i/24 dev back; ip addr add 2001:db8:2::$i/64 dev back nodad; done
		ip route add default via 10.0.0.1; ip -6 route add default via 2001:db8:2::1`)
	return s
}

func (s *tier) sh(h *weirtest.Host, commands string) string {
	s.t.Helper()
	out, err := h.Command("sh", "-ec", commands).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v: %s\n%s", err, out, commands)
	}
	return string(out)
}

func (a tierAddrs) service(h Hash) Service {
	return Service{
		Name: familyOf(a.client.Addr()).name, Network: "tcp", Addrs: []netip.AddrPort{a.virtual}, Targets: a.servers, Hash: h,
		KeepClient: true, Floating: true,
	}
}

// load returns a forwarder that has loaded its rules, and does not run.
func (s *tier) load(services ...Service) *Forwarder {
	f := New("weir_test", slog.New(slog.NewTextHandler(s.t.Output(), nil)))
	s.t.Cleanup(f.pinTable.close)
	s.t.Cleanup(f.kernel.releaseTable)
	f.Set(services)
	s.balancer.Do(func() { f.step(time.Now()) })
	return f
}

// connections opens some through the balancer, and returns the ends of the client and of the server.
func (s *tier) connections(a tierAddrs, n int) (ends [][2]net.Conn) {
	s.t.Helper()
	l, err := s.server.Listen(":80")
	if err != nil {
		s.t.Fatal(err)
	}
	defer l.Close()
	for range n {
		var pair [2]net.Conn
		if pair[0], err = s.client.Dial(s.t.Context(), "tcp", a.virtual.String()); err == nil {
			pair[1], err = l.Accept()
		}
		if err != nil {
			s.t.Fatal(err)
		}
		s.t.Cleanup(func() { pair[0].Close(); pair[1].Close() })
		ends = append(ends, pair)
	}
	return ends
}

// passes checks that a line gets from one end to the other.
func passes(t *testing.T, from, to net.Conn) {
	t.Helper()
	_, _ = io.WriteString(from, "x\n")
	_ = to.SetReadDeadline(time.Now().Add(30 * time.Second))
	if _, err := bufio.NewReader(to).ReadString('\n'); err != nil {
		t.Fatalf("from %v to %v: %v", from.LocalAddr(), to.LocalAddr(), err)
	}
}

func addrOfEnd(a net.Addr) netip.AddrPort { return netip.MustParseAddrPort(a.String()) }

// TestSlotOf checks that the process computes the hash as the kernel does.
func TestSlotOf(t *testing.T) {
	t.Parallel()
	s := newTier(t)
	for _, a := range tierFamilies {
		for _, h := range []Hash{Source, SourcePort} {
			service := a.service(h)
			service.Targets = nil
			for port := range uint16(200) { // the port at which a flow ends up tells its slot
				service.Targets = append(service.Targets, Target{netip.AddrPortFrom(a.servers[0].Addr.Addr(), 1000+port), 1})
			}
			service.HashAddrs = map[netip.AddrPort]netip.AddrPort{service.Targets[0].Addr: addr("192.0.2.99:0")}
			service.Network = "udp"
			s.load(service)
			conn, err := s.client.Dial(t.Context(), "udp", a.virtual.String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			client, slots := addrOfEnd(conn.LocalAddr()), serversBySlot(sorted(service.Targets), h, service.HashAddrs)
			var got netip.AddrPort
			weirtest.Eventually(t, time.Minute, func() bool {
				_, _ = conn.Write([]byte("x"))
				s.balancer.Do(func() {
					_ = eachFlow(func(f *flow) {
						if f.client == client {
							got = f.server
						}
					})
				})
				return got.IsValid()
			}, "the kernel has the flow")
			if want := slots[slotOf(h, client, len(slots))]; got != want {
				t.Errorf("hash %d: the kernel leads %v to %v, the process to %v", h, client, got, want)
			}
		}
	}
}

// TestFlowsContinueBehindAFirewall makes the kernel forget connections, as if they came from another node. They must continue by the hash and by
// pins, whichever side sends first, once the firewall has been opened as weir says. The next process must have the pins, too.
func TestFlowsContinueBehindAFirewall(t *testing.T) {
	t.Parallel()
	s := newTier(t)
	s.sh(s.balancer, "iptables -P FORWARD DROP")
	s.sh(s.balancer, "nft 'add table ip6 host; add chain ip6 host passing { type filter hook forward priority 0; policy drop; }'")
	for _, a := range tierFamilies {
		service := a.service(Source)
		service.Targets = a.servers[:1]
		var lacks []Problem
		s.balancer.Do(func() { lacks = CheckFirewall([]Service{service}) })
		if !weirtest.KernelAtLeast(t, 5, 12) {
			lacks = slices.DeleteFunc(lacks, func(p Problem) bool { return p.Fix == cannotProbe.Fix })
		}
		if len(lacks) != 1 {
			t.Fatalf("findings: %v", lacks)
		}
		s.sh(s.balancer, lacks[0].Fix)
		f := s.load(service)
		ends := s.connections(a, 2)
		resume := func() {
			t.Helper()
			s.sh(s.balancer, "conntrack -F")
			passes(t, ends[0][0], ends[0][1])
			passes(t, ends[1][1], ends[1][0])
			n := 0
			s.balancer.Do(func() {
				_ = eachFlow(func(each *flow) {
					if each.local == a.virtual && each.server == a.servers[0].Addr && f.rules.marks.servers[each.mark&numberMask].addr == each.server {
						n++
					}
				})
			})
			if n != len(ends) {
				t.Errorf("weir knows %d of the connections that have continued", n)
			}
		}
		resume()

		service.Targets, service.Inactive = a.servers[1:], []netip.AddrPort{a.servers[0].Addr} // drained
		var flows []tuple
		for _, pair := range ends {
			flows = append(flows, tuple{unix.IPPROTO_TCP, addrOfEnd(pair[0].LocalAddr()), a.virtual})
		}
		f.Set([]Service{service})
		old := f
		f = New("weir_test", old.log)
		var err error
		s.balancer.Do(func() {
			old.step(time.Now().Add(time.Minute)) // when the listing is due, which makes the pins
			old.pins.moved(flows, time.Now())
			err = old.pinTable.load(old.pins)
			f.pins.receive(f.pinTable.inherit(), time.Now())
			old.pinTable.close()
			f.Set([]Service{service})
			f.step(time.Now())
			f.pins.moved(flows, time.Now())
		})
		if err != nil {
			t.Fatal(err)
		}
		resume()
		f.EndFlows(service.Name, a.servers[0].Addr)
		s.balancer.Do(func() { f.step(time.Now()); err = f.pinTable.load(f.pins) })
		if err != nil || len(f.pinTable.loaded) != 0 {
			t.Errorf("%d pins are left after the flows of their server have ended, %v", len(f.pinTable.loaded), err)
		}
		f.pinTable.close()
	}
}

// TestUnknownConnectionsWaitForTheirPins checks that the kernel does not guess a server at once, and resets a connection whose pin never comes.
func TestUnknownConnectionsWaitForTheirPins(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	service := a.service(Random)
	f := s.load(service)
	client := s.connections(a, 1)[0][0]
	service.Inactive = []netip.AddrPort{a.servers[0].Addr, a.servers[1].Addr}
	service.Targets = []Target{{addr("10.0.0.2:81"), 1}, {addr("10.0.0.3:81"), 1}}
	f.Set([]Service{service})
	s.balancer.Do(func() { f.step(time.Now()) })
	s.sh(s.balancer, "conntrack -F")
	sent := time.Now()
	_ = client.SetDeadline(sent.Add(time.Minute))
	_, _ = client.Write([]byte("x"))
	if _, err := client.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) || time.Since(sent) < pinWait*9/10 {
		t.Errorf("%v after %v", err, time.Since(sent))
	}
}

// TestFlushRuleset checks that connections continue while the main table is missing.
func TestFlushRuleset(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	service := a.service(Random)
	service.KeepClient = false
	s.load(service)
	ends := s.connections(a, 1)[0]
	s.sh(s.balancer, "nft flush ruleset")
	passes(t, ends[0], ends[1])
	passes(t, ends[1], ends[0])
}

// No process listens here, so a connection succeeds only if the kernel forwards it.
func TestNewConnectionsAfterFlushRuleset(t *testing.T) {
	t.Parallel()
	s := newTier(t)
	for _, a := range tierFamilies {
		service := a.service(SourcePort)
		s.load(service)
		s.sh(s.balancer, "nft flush ruleset")
		ends := s.connections(a, 1)[0]
		passes(t, ends[1], ends[0])

		// The first forwarder still has its backup table, like a hung process. The main table must take precedence.
		service.Targets = nil
		s.load(service)
		s.sh(s.server, "nft 'table inet t { chain c { type filter hook input priority 0; tcp flags == syn counter; }; }'")
		_, err := s.client.Dial(t.Context(), "tcp", a.virtual.String())
		seen := s.sh(s.server, "nft list ruleset; nft flush ruleset")
		if !errors.Is(err, unix.ECONNREFUSED) || !strings.Contains(seen, "packets 0 ") {
			t.Errorf("a connection to a service without targets: %v; the server has counted:\n%s", err, seen)
		}
	}
}

// A hold that begins after the owner has died leaves the next node without targets and without pins.
func TestFlowsContinueDuringAHold(t *testing.T) {
	t.Parallel()
	s := newTier(t)
	for _, a := range tierFamilies {
		service := a.service(SourcePort)
		service.Nominal, service.Inactive = a.servers, []netip.AddrPort{a.servers[0].Addr, a.servers[1].Addr}
		f := s.load(service)
		ends := s.connections(a, 8)
		service.Targets = nil
		f.Set([]Service{service})
		s.balancer.Do(func() { f.step(time.Now()) })
		s.sh(s.balancer, "conntrack -F")
		for i, pair := range ends {
			passes(t, pair[i%2], pair[1-i%2])
		}
		// New connections belong to the process, which does not listen here.
		if conn, err := s.client.Dial(t.Context(), "tcp", a.virtual.String()); !errors.Is(err, unix.ECONNREFUSED) {
			t.Errorf("a new connection during the hold: %v, %v", conn, err)
		}
		f.pinTable.close()
	}
}

// A planned move must not wait for the pause between dumps, and must wait for the pins that the dump finds.
func TestReplicateAfterAChangeOfServers(t *testing.T) {
	t.Parallel()
	s, a := newTier(t), tierFamilies[0]
	service := a.service(SourcePort)
	f, now := s.load(service), time.Now()
	s.connections(a, 32)
	step := func() { s.balancer.Do(func() { f.step(now) }) }
	if !f.Replicate(now) {
		t.Error("a move waits although nothing has changed")
	}

	f.reconciler.nextEarlyDump = now.Add(time.Hour)
	service.Targets, service.Inactive = a.servers[:1], []netip.AddrPort{a.servers[1].Addr}
	f.Set([]Service{service})
	step()
	if f.Replicate(now) {
		t.Error("a move does not wait for the dump")
	}
	step()
	if f.Replicate(now) {
		t.Error("a move does not wait for the announcement")
	}
	if messages, _ := f.pins.announce(now); len(messages) == 0 {
		t.Error("no pins were announced")
	}
	if f.Replicate(now) || !f.Replicate(now.Add(deliveryTime)) {
		t.Errorf("a move does not wait exactly %s for the delivery", deliveryTime)
	}
}

func TestReplicateFlowsWithoutEvents(t *testing.T) {
	t.Parallel()
	for _, network := range []string{"tcp", "udp"} {
		s, a := newTier(t), tierFamilies[0]
		service := a.service(Random)
		service.Network = network
		service.NoEvents = network == "tcp"
		f, now := s.load(service), time.Now()
		for _, target := range a.servers {
			serveEcho(t, s.server, target.Addr.String())
		}
		conn, err := s.client.Dial(t.Context(), network, a.virtual.String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		weirtest.Eventually(t, time.Minute, func() bool {
			awaitEcho(t, conn, 1)
			return strings.Contains(s.sh(s.balancer, "conntrack -L"), "ASSURED")
		}, "the flow is old enough for a pin")
		if f.Replicate(now) {
			t.Errorf("%s: a move does not wait for a dump", network)
		}
		s.balancer.Do(func() { f.step(now) })
		if messages, _ := f.pins.announce(now); len(messages) == 0 {
			t.Errorf("%s: no pins were announced", network)
		}
		if !f.Replicate(now.Add(deliveryTime)) {
			t.Errorf("%s: a move waits after the delivery", network)
		}
	}
}

// A drain or a new weight just before the owner dies leaves the next node without pins for the change.
func TestFlowsContinueAfterAChangeWithoutPins(t *testing.T) {
	t.Parallel()
	s := newTier(t)
	for _, a := range tierFamilies {
		first, second := a.servers[0], a.servers[1]
		service := a.service(SourcePort)
		service.Nominal, service.Inactive = a.servers, []netip.AddrPort{first.Addr, second.Addr}
		service.Adopting = service.Inactive
		f := s.load(service)
		ends := s.connections(a, 64)
		set := func(targets ...Target) {
			service.Targets = targets
			f.Set([]Service{service})
			s.balancer.Do(func() { f.step(time.Now()) })
		}
		for _, targets := range [][]Target{{{first.Addr, 1}, {second.Addr, 50}}, {second}} {
			set(targets...)
			s.sh(s.balancer, "conntrack -F")
			for i, pair := range ends {
				passes(t, pair[i%2], pair[1-i%2])
			}
		}
		for _, pair := range s.connections(a, 16) {
			if got := addrOfEnd(pair[1].LocalAddr()); got.Addr().Unmap() != second.Addr.Addr() {
				t.Errorf("a new connection reaches the drained server %v", got)
			}
		}

		// A connection that weir closes must not resume.
		i := slices.IndexFunc(ends, func(pair [2]net.Conn) bool { return addrOfEnd(pair[1].LocalAddr()).Addr().Unmap() == first.Addr.Addr() })
		f.Drain(service.Name, first.Addr, time.Now().Add(time.Hour))
		set(second)
		s.sh(s.balancer, "conntrack -F")
		_, _ = io.WriteString(ends[i][0], "x\n")
		_ = ends[i][0].SetReadDeadline(time.Now().Add(30 * time.Second))
		if _, err := ends[i][0].Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
			t.Errorf("a connection to a server with a drain deadline: %v", err)
		}
		f.pinTable.close()
	}
}
