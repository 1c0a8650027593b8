package l4

import (
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/network/ipset"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestOutsiders(t *testing.T) {
	var host hostAddrs
	host.networks.Store(new(ipset.New([]netip.Prefix{netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("2001:db8::/64")})))
	for _, tt := range []struct {
		client, server string
		want           bool
	}{
		{"100.64.0.1", "10.0.0.1", false},
		{"::ffff:172.16.0.1", "10.0.0.1", false},
		{"fe80::1%eth0", "10.0.0.1", false},
		{"2001:db8::7", "10.0.0.1", false},
		{"2001:db8:1::7", "10.0.0.1", true},
		{"198.51.100.7", "192.0.2.1", true},
		{"::ffff:192.0.2.7", "192.0.2.1", false},
		{"192.0.2.7", "127.0.0.1", false},
		{"192.0.2.7", "10.0.0.1", true},
	} {
		if got := host.isOutsider(netip.MustParseAddr(tt.client), netip.MustParseAddr(tt.server)); got != tt.want {
			t.Errorf("client %s of %s: isOutsider = %v", tt.client, tt.server, got)
		}
	}
}

// TestRecursionOverTCP uses an echo server, so that the client writes the responses that weir judges.
func TestRecursionOverTCP(t *testing.T) {
	const (
		question  = "\x01a\x00\x00\x01\x00\x01"
		records   = "\x00\x01\x00\x01\x00\x00\x00\x00" + question + "\xc0\x0c\x00\x01\x00\x01\x00\x00\x00\x3c\x00\x04\xc0\x00\x02\x50"
		recursive = "\x00\x23id\x81\x80" + records
		own       = "\x00\x23id\x85\x80" + records
		refusal   = "\x00\x13id\x81\x05\x00\x01\x00\x00\x00\x00\x00\x00" + question
	)
	b := newTestServer(t, 0)
	echo := weirtest.Serve(t, func(conn net.Conn) { _, _ = io.Copy(conn, conn) })
	service, pool := b.pool(upstream.Options{DNS: true}, echo.Addr)
	table, err := NewTable([]*Route{b.catchAll(service)}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	e, addr := b.open(EntrypointOptions{Proxy: ProxyOptions{Trusted: ipset.Private}}, table)
	connect := func(client, first, want string) net.Conn {
		conn := dial(t, addr)
		send(t, conn, "PROXY TCP4 "+client+" 192.0.2.1 4000 53\r\n"+first)
		expect(t, conn, want)
		return conn
	}
	private := connect("10.0.0.7", recursive, recursive)
	tunnel := connect("198.51.100.7", "SSH-2.0-client\r\n", "SSH-2.0-client\r\n")
	if e.LastPublicRecursion() != 0 {
		t.Error("a refusal is reported before the first one")
	}
	public := connect("198.51.100.7", recursive+own+recursive[:20], refusal+own)

	// The connections move as in an upgrade, one of them in the middle of a response.
	sender := NewConnSender(b.Server)
	receiver := NewConnReceiver(b.Server, func(*PassedConn) ConnTarget {
		return ConnTarget{Entrypoint: e, Service: service, Pool: pool, Backend: pool.Backends()[0]}
	})
	var passed []PassedConn
	sender.Find(true)
	for batch := range sender.Batches() {
		for _, p := range batch.Conns {
			p.Relay.A.FD, p.Relay.B.FD = duplicate(t, p.Relay.A.FD), duplicate(t, p.Relay.B.FD)
			passed, batch.Taken = append(passed, p), append(batch.Taken, true)
		}
	}
	pool.Reserve(pool.Backends()[0], -int64(len(passed)))
	if err := receiver.Receive(passed, func([]bool) error { return nil }); err != nil || len(passed) != 3 {
		t.Fatalf("%d connections have moved: %v", len(passed), err)
	}
	send(t, public, recursive[20:]+own)
	expect(t, public, refusal+own)
	for _, conn := range []net.Conn{private, tunnel} {
		send(t, conn, recursive+"x")
		expect(t, conn, recursive+"x")
	}
	if e.LastPublicRecursion() == 0 {
		t.Error("the refusals are not reported")
	}
}

func duplicate(t *testing.T, fd int) int {
	t.Helper()
	copied, err := syscall.Dup(fd)
	if err != nil {
		t.Fatal(err)
	}
	return copied
}
