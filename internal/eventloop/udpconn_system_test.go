//go:build system

package eventloop

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// openOn opens a bound socket in a host's network namespace, whatever loop uses it.
func openOn(t testing.TB, h *weirtest.Host, b *Batcher, at netip.Addr, r Receiver, losses SendErrorHandler) *UDPConn {
	t.Helper()
	var socket *UDPSocket
	var err error
	h.Do(func() { socket, err = OpenUDPSocket(netip.AddrPortFrom(at, 0), false) })
	if err != nil {
		t.Fatal(err)
	}
	d := new(UDPConn)
	on(t, b.loop, func() { err = d.Open(b, socket, r, losses) })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// dialOn dials from a host's network namespace, as Dial does.
func dialOn(t testing.TB, h *weirtest.Host, b *Batcher, to netip.AddrPort, r Receiver, losses SendErrorHandler) *UDPConn {
	t.Helper()
	d := new(UDPConn)
	var err error
	on(t, b.loop, func() { err = d.dialOn(h, b, to, r, losses) })
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// A reply has to come from the address that the request was sent to, or the client's connected socket drops it.
func TestReplySourceAddress(t *testing.T) {
	network := weirtest.NewNetwork(t)
	host, far := network.Host(), network.Host()
	second := netip.MustParseAddr("10.99.0.77")
	if out, err := host.Command("ip", "addr", "add", second.String()+"/24", "dev", "eth0").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	b := startBatcher(t)
	d := openOn(t, host, b, netip.IPv4Unspecified(), answerAll, nil)
	for _, called := range []netip.Addr{host.Addr, second} {
		var c *net.UDPConn
		var err error
		far.Do(func() {
			c, err = net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(called, d.Addr().Port())))
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		_ = c.SetDeadline(time.Now().Add(testTimeout))
		writeUDP(t, c, []byte("who is there?"))
		expectUDP(t, c, []byte("who is there?"))
		train := pattern(10*1200+500, 3) // and GSO batches, over a link with an MTU of 1500
		writeGSO(t, c, train, 1200)
		for part := range slices.Chunk(train, 1200) {
			expectUDP(t, c, part)
		}
	}
}

// A full socket drops datagrams and counts them. It neither blocks nor buffers more. Here it is full because the
// destination does not answer ARP requests, and Linux keeps the datagrams meanwhile (arp(7)).
func TestFullSocketDrops(t *testing.T) {
	network := weirtest.NewNetwork(t)
	host := network.Host()
	nobody := netip.AddrPortFrom(netip.MustParseAddr("10.99.0.200"), 9)
	b := startBatcher(t)
	const datagrams = 1000
	for _, dialled := range []bool{false, true} {
		lost := 0
		count := lostFunc(func(_ *UDPConn, _ netip.AddrPort, n int, err error) {
			if n > 0 && err != unix.EAGAIN && err != unix.ENOBUFS {
				t.Errorf("told of %v", err)
			}
			lost += n
		})
		var d *UDPConn
		send := func(p []byte) { d.Send(p) }
		if dialled {
			d = dialOn(t, host, b, nobody, answerAll, count)
		} else {
			d = openOn(t, host, b, host.Addr, answerAll, count)
			send = func(p []byte) { d.SendTo(p, nobody, netip.Addr{}) }
		}
		on(t, b.loop, func() {
			if err := unix.SetsockoptInt(int(d.fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 1); err != nil {
				t.Error(err)
			}
			for i := range datagrams {
				send(pattern(1000+i%7, 1))
			}
		})
		on(t, b.loop, func() {}) // the errors are reported
		if n := int(ask(t, b.loop, d.Unsent)); lost < datagrams/2 || lost >= datagrams || n != lost {
			t.Errorf("dialled %v: told of %d of %d, %d are counted", dialled, lost, datagrams, n)
		}
	}
}

// Datagrams that exceed the MTU cannot be sent with GSO, but singly.
func TestGSOAboveTheMTU(t *testing.T) {
	network := weirtest.NewNetwork(t)
	near, far := network.Host(), network.Host()
	b := startBatcher(t)
	got := make(chan kept, 10)
	sink := openOn(t, far, b, far.Addr, keeper(got), nil)
	d := openOn(t, near, b, near.Addr, answerAll, nil)
	on(t, b.loop, func() {
		for i := range 3 {
			d.SendTo(pattern(4000, byte(i)), sink.Addr(), netip.Addr{})
		}
	})
	for i := range 3 {
		expectBytes(t, "datagram", await(t, got, "a datagram").Bytes, pattern(4000, byte(i)))
	}
	c := dialOn(t, near, b, sink.Addr(), answerAll, nil)
	on(t, b.loop, func() {
		for i := range 3 {
			c.Send(pattern(4000, byte(i)))
		}
	})
	for i := range 3 {
		expectBytes(t, "datagram", await(t, got, "a datagram").Bytes, pattern(4000, byte(i)))
	}
	if single := ask(t, b.loop, func() bool { return c.noGSO && !d.noGSO }); !single {
		t.Error("only the dialled socket remembers what its path takes")
	}
}

// Sending from another address needs CAP_NET_RAW or CAP_NET_ADMIN.
func TestDialFromAnAddress(t *testing.T) {
	b := startBatcher(t)
	got := make(chan kept, 1)
	d := openDatagrams(t, b, anyPort, keeper(got), nil)
	from := netip.MustParseAddrPort("127.0.0.42:4242")
	c := new(UDPConn)
	before := descriptors(t)
	on(t, b.loop, func() {
		if err := c.Dial(b, d.Addr(), Origin{Client: from}, answerAll, nil); err != nil {
			t.Error(err)
		}
		c.Send([]byte("x"))
	})
	if one := await(t, got, "the datagram"); one.From != from {
		t.Errorf("came from %s", one.From)
	}
	on(t, b.loop, c.Close)
	on(t, b.loop, func() {
		if err := c.Dial(b, d.Addr(), Origin{Client: netip.MustParseAddrPort("[2001:db8::1]:4242")}, answerAll, nil); !errors.Is(err, ErrForeign) {
			t.Errorf("from an address of IPv6: %v", err)
		}
	})
	if after := descriptors(t); after != before {
		t.Errorf("%d descriptors are open, %d before", after, before)
	}
}
