package l4

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestAddressesOfAnEntrypoint(t *testing.T) {
	b := newTestServer(t, 0)
	v, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Echo).Addr)
	first := weirtest.FreePorts(t, 2)
	sockets, err := b.Bind([]netip.AddrPort{
		netip.AddrPortFrom(netip.Addr{}, uint16(first)), netip.AddrPortFrom(netip.IPv6Unspecified(), uint16(first+1)),
	})
	if err != nil {
		t.Fatal(err)
	}
	e, err := b.Open("ep", sockets, EntrypointOptions{SniffTimeout: patience}, mustTable(t, b.catchAll(v)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(e.Close)
	b.entrypoints = append(b.entrypoints, e)
	for _, tt := range []struct {
		name, host string
		port       int
		served     bool
	}{
		{"no address means IPv4", "127.0.0.1", first, true},
		{"and IPv6", "::1", first, true},
		{"[::] means IPv6", "::1", first + 1, true},
		{"and nothing else", "127.0.0.1", first + 1, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			conn, err := net.DialTimeout("tcp", net.JoinHostPort(tt.host, strconv.Itoa(tt.port)), patience)
			if (err == nil) != tt.served {
				t.Fatalf("connecting: %v", err)
			}
			if err != nil {
				return
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(patience))
			send(t, conn, "ping")
			expect(t, conn, "ping")
			finish(t, conn)
			if got := b.wantReason(accesslog.Done)["LocalAddr"]; got != conn.RemoteAddr().String() {
				t.Errorf("the record has the destination address %v, want %v", got, conn.RemoteAddr())
			}
		})
	}
}

// TestDestinationOfAServedConnection: the record has the destination address although the handler closes the
// connection first.
func TestDestinationOfAServedConnection(t *testing.T) {
	b := newTestServer(t, 0)
	table, err := NewTable(nil, &upper{peeked: make(chan string, 1), remote: make(chan netip.AddrPort, 1)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	sockets, err := b.Bind([]netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:0")})
	if err != nil {
		t.Fatal(err)
	}
	e, err := b.Open("ep", sockets, EntrypointOptions{SniffTimeout: patience}, table)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(e.Close)
	b.entrypoints = append(b.entrypoints, e)
	conn := dial(t, netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), sockets.Addrs()[0].Port()).String())
	send(t, conn, "get / http/1.1\r\n")
	expect(t, conn, "GET / HTTP/1.1\r\n")
	finish(t, conn)
	if got := b.wantReason(accesslog.Done)["LocalAddr"]; got != conn.RemoteAddr().String() {
		t.Errorf("the record has the destination address %v, want %v", got, conn.RemoteAddr())
	}
}

// TestOpenThatFailsLeavesNothing: if Open fails, it closes the sockets it was given.
func TestOpenThatFailsLeavesNothing(t *testing.T) {
	b := newTestServer(t, 0)
	v, _ := b.pool(upstream.Options{}, weirtest.Refused(t))
	sockets, err := b.Bind([]netip.AddrPort{
		netip.MustParseAddrPort(weirtest.FreeAddr(t)), netip.MustParseAddrPort(weirtest.FreeAddr(t)),
	})
	if err != nil {
		t.Fatal(err)
	}
	b.Close()
	if _, err := b.Open("ep", sockets, EntrypointOptions{}, mustTable(t, b.catchAll(v))); err == nil {
		t.Fatal("an entrypoint opens on loops that have ended")
	}
	for _, addr := range sockets.Addrs() {
		if conn, err := net.DialTimeout("tcp", addr.String(), patience); err == nil {
			conn.Close()
			t.Errorf("%s still listens", addr)
		}
	}
}

// TestTimersOfARecord: the connect time includes all attempts, the queue time all waits, and a phase that was not
// reached has no time.
func TestTimersOfARecord(t *testing.T) {
	const timeout = 100 * time.Millisecond // real time that the first attempt takes at least
	b := newTestServer(t, 0)
	o := upstream.Options{
		Strategy: upstream.LeastConn,
		Connect:  upstream.ConnectOptions{Timeout: longTimeout, Retries: 1},
		Queue:    upstream.QueueOptions{Limit: 1, Timeout: longTimeout},
	}
	v, pool := b.service(o,
		upstream.Endpoint{Addr: netip.MustParseAddrPort(weirtest.Unanswered(t)), Weight: upstream.MaxWeight, MaxConnections: 1},
		upstream.Endpoint{Addr: weirtest.Serve(t, weirtest.Echo).AddrPort(), Weight: 1, MaxConnections: 1})
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	backends := pool.Backends()

	holder := dial(t, addr) // tries the black hole first, because of its weight
	b.awaitPhase(connecting, 1)
	time.Sleep(timeout)
	retried := time.Now()
	b.expire(connecting)
	send(t, holder, "ping")
	expect(t, holder, "ping")
	if last, most := backends[1].Stats().LastConnect, time.Since(retried); last > most {
		t.Errorf("the good backend is charged %v for connecting, but its attempt began %v ago", last, most)
	}
	waiter := dial(t, addr)
	b.expire(connecting)
	weirtest.Eventually(t, patience, func() bool { return pool.Stats().Waiting == 1 }, "nobody waits after the black hole")
	if backends[1].Active() != 1 {
		t.Fatal("the good backend is not in use")
	}
	finish(t, holder)
	line := b.wantReason(accesslog.Done)
	if took := time.Duration(line["ConnectDuration"].(float64)); took < timeout || line["RetryAttempts"] != 1.0 || line["QueueDuration"] != 0.0 {
		t.Errorf("connecting took %v by the record, with a try of %v in it: %v", took, timeout, line)
	}
	send(t, waiter, "pong")
	expect(t, waiter, "pong")
	finish(t, waiter)
	line = b.wantReason(accesslog.Done)
	if took := time.Duration(line["QueueDuration"].(float64)); took <= 0 || line["RetryAttempts"] != 1.0 {
		t.Errorf("waiting took %v by the record: %v", took, line)
	}

	// If the handshake did not finish, there is no routing time.
	s := stages[handshaking](t)
	s.awaitPhase(handshaking, 1)
	s.CloseAll(accesslog.Shutdown)
	if line := s.wantReason(accesslog.Shutdown); line["RouteDuration"] != -1.0 || line["ConnectDuration"] != -1.0 || line["RouterName"] != "tls-one.test" {
		t.Errorf("the record says %v", line)
	}
	_, _ = io.Copy(io.Discard, s.conn)
}

// TestBindRefusesWhatAnotherHolds: two programs that allow address sharing could both bind, and the kernel would
// distribute connections between them.
func TestBindRefusesWhatAnotherHolds(t *testing.T) {
	first, second := newTestServer(t, 0), newTestServer(t, 0)
	held, err := first.Bind([]netip.AddrPort{netip.MustParseAddrPort(weirtest.FreeAddr(t))})
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	addr := held.Addrs()[0]
	everywhere := netip.AddrPortFrom(netip.Addr{}, addr.Port())
	for _, wanted := range []netip.AddrPort{addr, everywhere} {
		if got, err := second.Bind([]netip.AddrPort{wanted}); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("another server binds %s with %v, want address already in use", wanted, err)
			if err == nil {
				got.Close()
			}
		}
	}

	// The same server may bind twice: an entrypoint that changes is opened before the old one is closed.
	again, err := first.Bind([]netip.AddrPort{addr})
	if err != nil {
		t.Fatal(err)
	}
	again.Close()
	held.Close()
	after, err := second.Bind([]netip.AddrPort{everywhere})
	if err != nil {
		t.Fatalf("what was given back is still held: %v", err)
	}
	after.Close()
}
