package l4

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// udpTestServer is a running UDP server with an access log and helpers for tests.
type udpTestServer struct {
	*Server
	t         testing.TB
	logPath   string
	accessLog *accesslog.Writer

	entrypoints []*UDPEntrypoint
	pools       []*upstream.Pool
	mixed       bool // an entrypoint switched between flows and shared sockets, so the expected number of records is unknown
	unlogged    bool // there are so many flows that records may be dropped
}

func newUDPTestServer(t testing.TB, o Options) *udpTestServer {
	t.Helper()
	b := &udpTestServer{t: t, logPath: filepath.Join(t.TempDir(), "access.log"), accessLog: accesslog.New(nil)}
	if err := b.accessLog.Configure(accesslog.Options{Format: accesslog.JSON, Path: b.logPath}); err != nil {
		t.Fatal(err)
	}
	o.Loops, o.AccessLog, o.Log = 2, b.accessLog, slog.New(slog.DiscardHandler)
	var err error
	if b.Server, err = NewServer(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		b.Close()
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := b.accessLog.Close(ctx); err != nil {
			t.Error(err)
		}
		b.checkCounters()
	})
	return b
}

// checkCounters checks at the end of a test that nothing is counted as open, and that the access log has one record for
// each flow. Queries over shared sockets have none.
func (b *udpTestServer) checkCounters() {
	b.t.Helper()
	if n := b.Flows(); n != 0 {
		b.t.Errorf("%d flows are still counted after the end", n)
	}
	if n := b.Panics(); n != 0 {
		b.t.Errorf("%d callbacks panicked", n)
	}
	ended := uint64(0)
	for _, e := range b.entrypoints {
		stats := e.Stats()
		if e.Flows() != 0 || stats.Active != 0 {
			b.t.Errorf("entrypoint still has %d flows by budget, %d by sum", e.Flows(), stats.Active)
		}
		if e.settings.route == nil || e.settings.route.Shared == nil {
			for _, n := range stats.Ended {
				ended += n
			}
		}
	}
	for _, pool := range b.pools {
		for _, backend := range pool.Backends() {
			if n := backend.Active(); n != 0 {
				b.t.Errorf("backend %s still has %d flows", backend.Addr(), n)
			}
		}
	}
	b.checkLocalSockets()
	if b.mixed || b.unlogged {
		return
	}
	if n := len(b.lines()); uint64(n) != ended {
		b.t.Errorf("%d flows have ended, %d records were written", ended, n)
	}
}

// checkLocalSockets checks that no address is registered as a local socket any more.
func (b *udpTestServer) checkLocalSockets() {
	b.t.Helper()
	if b.localSockets == nil {
		return
	}
	for port := range b.localSockets.ports {
		if p := &b.localSockets.ports[port]; p.upstreams.Load() != 0 || p.listeners.Load() != 0 || p.ipHash.Load() != 0 {
			b.t.Errorf("port %d is still registered as a local socket", port)
		}
	}
	for i := range b.localSockets.bound {
		if bound := b.localSockets.bound[i].Load(); bound != nil && len(*bound) != 0 {
			b.t.Errorf("%v are still registered as local sockets", *bound)
		}
	}
}

func (b *udpTestServer) lines() (lines []map[string]any) {
	b.flushLogs()
	content, _ := os.ReadFile(b.logPath)
	for text := range strings.Lines(string(content)) {
		var line map[string]any
		if json.Unmarshal([]byte(text), &line) == nil { // the last one may be incomplete
			lines = append(lines, line)
		}
	}
	return lines
}

// awaitLine waits for the first record of a client and returns it.
func (b *udpTestServer) awaitLine(client string) (line map[string]any) {
	b.t.Helper()
	weirtest.Eventually(b.t, patience, func() bool {
		for _, line = range b.lines() {
			if line["ClientAddr"] == client {
				return true
			}
		}
		return false
	}, "a record of "+client)
	return line
}

// service returns a UDP service with the servers at addrs.
func (b *udpTestServer) service(o upstream.Options, addrs ...string) (*UDPService, *upstream.Pool) {
	b.t.Helper()
	var backends []*upstream.Backend
	for _, addr := range addrs {
		backends = append(backends, upstream.NewBackend("udp", upstream.Endpoint{Addr: netip.MustParseAddrPort(addr), Weight: 1}))
	}
	pool := upstream.NewPool("udp", func(*upstream.Backend) {})
	pool.Update(o, backends, time.Now())
	b.pools = append(b.pools, pool)
	return b.NewUDPService("udp", pool), pool
}

// open opens an entrypoint at addr, whose port may be 0, and returns it with its bound address.
func (b *udpTestServer) open(addr string, o UDPOptions, r *UDPRoute) (*UDPEntrypoint, netip.AddrPort) {
	b.t.Helper()
	sockets := b.bind(netip.MustParseAddrPort(addr))
	return b.openOn(sockets, o, r), sockets.Addrs()[0]
}

// bind binds the addresses of an entrypoint.
func (b *udpTestServer) bind(addrs ...netip.AddrPort) *UDPSockets {
	b.t.Helper()
	sockets, err := b.BindUDP(addrs)
	if err != nil {
		b.t.Fatal(err)
	}
	return sockets
}

// openOn opens an entrypoint on bound sockets.
func (b *udpTestServer) openOn(sockets *UDPSockets, o UDPOptions, r *UDPRoute) *UDPEntrypoint {
	b.t.Helper()
	if o.IdleTimeout == 0 {
		o.IdleTimeout = time.Minute
	}
	if o.MaxFlows == 0 {
		o.MaxFlows = 1 << 16
	}
	e, err := b.OpenUDP("udp", sockets, o, r)
	if err != nil {
		b.t.Fatal(err)
	}
	b.entrypoints = append(b.entrypoints, e)
	b.t.Cleanup(func() { e.CloseNow(flow.Stopped) })
	return e
}

// dialUDP returns a client of addr.
func dialUDP(t testing.TB, addr netip.AddrPort) *net.UDPConn {
	t.Helper()
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(addr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func sendUDP(t testing.TB, conn *net.UDPConn, text string) {
	t.Helper()
	if _, err := conn.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
}

// readUDP waits for a datagram.
func readUDP(t testing.TB, conn *net.UDPConn) string {
	t.Helper()
	buf := make([]byte, 64<<10)
	_ = conn.SetReadDeadline(time.Now().Add(patience))
	n, err := conn.Read(buf)
	if err != nil {
		t.Fatalf("waiting for a datagram: %v", err)
	}
	return string(buf[:n])
}

// expectUDP waits for a datagram and compares it with want.
func expectUDP(t testing.TB, conn *net.UDPConn, want string) {
	t.Helper()
	if got := readUDP(t, conn); got != want {
		t.Fatalf("got %d bytes %.60q, want %.60q", len(got), got, want)
	}
}

// awaitDrops waits until the entrypoint has dropped n datagrams for a reason.
func awaitDrops(t testing.TB, e *UDPEntrypoint, why flow.DropReason, n uint64) {
	t.Helper()
	weirtest.Eventually(t, patience, func() bool { return e.Stats().Dropped[why] >= n }, why.String()+" is counted")
	e.server.eachWorker(func(*worker) {}) // the service counts a drop after the entrypoint
	if got := e.Stats().Dropped[why]; got != n {
		t.Errorf("%d were dropped as %v, want %d", got, why, n)
	}
}

// noAnswer is a server that sends no response, repeat100Times one that sends every datagram back a hundred times.
func noAnswer(netip.AddrPort, []byte) [][]byte { return nil }

func repeat100Times(_ netip.AddrPort, datagram []byte) (answers [][]byte) {
	for range 100 {
		answers = append(answers, datagram)
	}
	return answers
}
