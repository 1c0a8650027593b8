package l4

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// affordable returns for how many connections, at most want, this process has enough descriptors for both ends.
func affordable(t testing.TB, want int) int {
	t.Helper()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	return min(want, (int(limit.Cur)-500)/2)
}

// TestIdleConnectionsAreCheap measures the memory of an idle relayed connection, and checks that it is released.
func TestIdleConnectionsAreCheap(t *testing.T) {
	for _, s := range []struct {
		what       string
		size, most uintptr // a size class of the allocator
	}{{"downstreamConn", unsafe.Sizeof(downstreamConn{}), 352}, {"upstreamState", unsafe.Sizeof(upstreamState{}), 512}} {
		if s.size > s.most {
			t.Errorf("a %s has %d bytes, more than %d", s.what, s.size, s.most)
		}
	}
	count, bound := affordable(t, 2000), int64(2<<10)
	if raceEnabled {
		count, bound = affordable(t, 1000), 16<<10
	}
	backend, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer backend.Close()
	c := startChild(t, childConfig{Backend: backend.Addr().(*net.TCPAddr).AddrPort(), SniffTimeout: patience})

	var open []net.Conn
	defer func() {
		for _, conn := range open {
			conn.Close()
		}
	}()
	relay := func() {
		client, err := net.Dial("tcp", c.addr)
		if err != nil {
			t.Fatal(err)
		}
		server, err := backend.Accept()
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, client, server)
		for _, way := range [...][2]net.Conn{{client, server}, {server, client}} {
			send(t, way[0], "ping")
			expect(t, way[1], "ping")
		}
	}
	for range 100 {
		relay() // allocates what the process needs only once
	}
	before := c.report()
	for range count {
		relay()
	}
	after := c.report()
	if got := after.Active - before.Active; got != int64(count) {
		t.Fatalf("%d connections are open, not %d", got, count)
	}
	each := (after.RSS - before.RSS) / int64(count)
	t.Logf("%d idle relayed connections: %d bytes of RSS each, of which downstreamConn has %d and upstreamState %d", count, each, unsafe.Sizeof(downstreamConn{}), unsafe.Sizeof(upstreamState{}))
	if each > bound {
		t.Errorf("an idle relayed connection costs %d bytes, more than %d", each, bound)
	}

	for _, conn := range open {
		weirtest.Reset(conn)
	}
	open = nil
	weirtest.Eventually(t, patience, func() bool { return c.report().Active == 0 }, "connections stay")
	if kept := c.report().Heap - before.Heap; kept > 4<<20 {
		t.Errorf("%d bytes of heap are still in use after all connections have gone", kept)
	}
}

// TestSilentCrowdHoldsNoBuffers: connections that send nothing use only the memory of their object, end by their
// timeout, and release it.
func TestSilentCrowdHoldsNoBuffers(t *testing.T) {
	count, bound := affordable(t, 4000), int64(2<<10)
	c := startChild(t, childConfig{Backend: weirtest.Serve(t, weirtest.Echo).AddrPort(), TLS: true, SniffTimeout: longTimeout})
	before := c.report()
	for range count {
		conn, err := net.Dial("tcp", c.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer weirtest.Reset(conn)
	}
	var during childReport
	weirtest.Eventually(t, patience, func() bool { during = c.report(); return during.Opened == int64(count) }, "not all are accepted")
	if each := (during.Heap - before.Heap) / int64(count); each > bound || during.Active != int64(count) {
		t.Errorf("each of %d silent connections holds %d bytes of heap, want %d with at most %d", during.Active, each, count, bound)
	}
	c.do(expireConns)
	weirtest.Eventually(t, patience, func() bool { r := c.report(); return r.TimedOut == int64(count) && r.Active == 0 }, "silent connections stay")
	after := c.report()
	if kept := after.Heap - before.Heap; kept > 4<<20 {
		t.Errorf("%d bytes of heap are still in use after %d silent connections", kept, count)
	}
	if after.Active != 0 || after.ActiveByStat != 0 {
		t.Errorf("counted as open after the end: %+v", after)
	}
}

// TestDescriptorsExhausted: while the process has no free descriptor, open connections continue; afterwards new ones
// are served again, and the counters are right. The clients send nothing, so each connection uses one descriptor. With
// two for each, the last free one could be needed for a backend, and only a failed accept pauses accepting.
func TestDescriptorsExhausted(t *testing.T) {
	t.Parallel()
	backend := weirtest.Serve(t, weirtest.Echo)
	c := startChild(t, childConfig{Backend: backend.AddrPort(), NoFile: 48, TLS: true, Plain: true, SniffTimeout: time.Minute})
	standing := dial(t, c.addr)
	check := func(conn net.Conn) {
		t.Helper()
		send(t, conn, "ping")
		expect(t, conn, "ping")
	}
	check(standing)

	var crowd []net.Conn
	for range 60 {
		conn, err := net.DialTimeout("tcp", c.addr, patience)
		if err != nil {
			if errors.Is(err, syscall.ECONNRESET) {
				continue // accepted and closed before connect(2) returned
			}
			t.Fatal(err)
		}
		crowd = append(crowd, conn)
	}
	weirtest.Eventually(t, patience, func() bool { return c.report().Pauses > 0 }, "accepting is never paused, although there are more connections than descriptors")
	check(standing)

	for _, conn := range crowd {
		weirtest.Reset(conn)
	}
	weirtest.Eventually(t, patience, func() bool { // one may still fail because there is no second descriptor
		conn, err := net.DialTimeout("tcp", c.addr, patience)
		if err != nil {
			return false
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(patience))
		_, _ = io.WriteString(conn, "late")
		_, err = io.ReadFull(conn, make([]byte, 4))
		return err == nil
	}, "no new connection is served after descriptors came free")
	check(standing)
	standing.Close()
	var last childReport
	weirtest.Eventually(t, patience, func() bool { last = c.report(); return last.Active == 0 && last.ActiveByStat == 0 }, "connections are still counted")
	t.Logf("%d pauses, %d connections given up for want of a descriptor", last.Pauses, last.Internal)
}
