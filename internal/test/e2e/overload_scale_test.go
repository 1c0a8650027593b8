//go:build scale

package e2e_test

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	overloadLimit   = 256 << 20
	overloadClients = 5000
	overloadStreams = 4 // of each HTTP/3 client
)

// TestOverloadAtScale measures how weir gets through 5,000 stalled clients with a limit of 256 MiB. It needs 20,000 file
// descriptors and a machine that does nothing else.
func TestOverloadAtScale(t *testing.T) {
	all := append(stalls(), http3Stalls()...)
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) { overload(t, []stall{s}, nil) })
	}
	t.Run("all together", func(t *testing.T) { overload(t, all, nil) })
	for _, s := range stalls() {
		t.Run(s.name+" on open connections", func(t *testing.T) { overload(t, []stall{s}, sends("")) })
	}
	for _, s := range lateStalls() {
		t.Run(s.name, func(t *testing.T) { overload(t, []stall{s.stall}, s.prepare) })
	}
}

// overload runs one case. Unless prepare is nil, all clients connect and call it before any of them begins to stall, so
// that weir cannot protect itself by delaying new connections.
func overload(t *testing.T, kinds []stall, prepare func(net.Conn)) {
	server := weirtest.Serve(t, func(c net.Conn) { serveSmallOrEndless(t.Context(), c) })
	certificate := weirtest.CA(t).Server("a")
	t.Setenv("GOMEMLIMIT", strconv.Itoa(overloadLimit))
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints:
  web: { address: "127.0.0.1:0" }
  secure: { address: "127.0.0.1:0" }
  tcp: { address: "127.0.0.1:0" }
  quic: { address: "127.0.0.1:0", http3: {} }
http:
  routers:
    plain: { entryPoints: [web], rule: "PathPrefix(%[1]s/%[1]s)", service: app }
    buffered: { entryPoints: [web], rule: "Host(%[1]sbuffer%[1]s)", priority: 99, service: app, middlewares: [buffer] }
    secure: { entryPoints: [secure, quic], rule: "PathPrefix(%[1]s/%[1]s)", service: app, tls: {} }
    zip: { entryPoints: [web], rule: "Host(%[1]szip%[1]s)", priority: 99, service: app, middlewares: [zip] }
    rewrite: { entryPoints: [web], rule: "Host(%[1]srewrite%[1]s)", priority: 99, service: app, middlewares: [rewrite] }
    h2c: { entryPoints: [web], rule: "Host(%[1]sh2c%[1]s)", priority: 99, service: h2c }
  middlewares:
    buffer: { buffering: {} }
    zip: { compress: {} }
    rewrite: { rewriteBody: { rewrites: [ { regex: a, replacement: b } ] } }
  services:
    app: { loadBalancer: { servers: [ { url: "http://%[2]s" } ] } }
    h2c: { loadBalancer: { servers: [ { url: "h2c://%[5]s" } ] } }
tcp:
  routers: { tcp: { entryPoints: [tcp], rule: "HostSNI(%[1]s*%[1]s)", service: app, tls: {} } }
  services: { app: { loadBalancer: { servers: [ { address: %[2]q } ] } } }
tls: { stores: { default: { defaultCertificate: { certFile: %[3]q, keyFile: %[4]q } } } }
`, "`", server.Addr, certificate.CertFile, certificate.KeyFile, serveEndlessH2C(t)))
	addrs := map[string]string{"web": addressOf(t, w, "web"), "secure": addressOf(t, w, "secure"), "tcp": addressOf(t, w, "tcp")}

	bystanders := startBystanders(t, addrs["web"])

	dialer := net.Dialer{Timeout: soon, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) })
	}}
	ends, quicAddr := make([]func(), overloadClients), addressOf(t, w, "quic")
	began := time.Now()
	var overQUIC atomic.Int64
	conns := make([]net.Conn, overloadClients)
	call := func(i int, fn func(net.Conn)) {
		if c := conns[i]; c != nil {
			_ = c.SetDeadline(time.Now().Add(10 * time.Second))
			fn(c)
		}
	}
	begin := func(i int) { call(i, kinds[i%len(kinds)].begin) }
	forEachClient(func(i int) {
		kind := kinds[i%len(kinds)]
		if kind.entrypoint == "quic" {
			overQUIC.Add(1)
			ends[i] = stallHTTP3(t, quicAddr, kind, overloadStreams)
		} else if c, err := dialer.Dial("tcp", addrs[kind.entrypoint]); err == nil {
			conns[i], ends[i] = c, func() { weirtest.Reset(c) }
		}
		if prepare == nil {
			begin(i)
		} else {
			call(i, prepare)
		}
	})
	weirtest.Eventually(t, soon, func() bool {
		m, accepted := metrics(t, w), float64(overQUIC.Load()-bystanders.connections.Load())
		for name := range addrs {
			accepted += m[`weir_entrypoint_connections_total{entrypoint="`+name+`"}`]
		}
		return accepted >= overloadClients
	}, "weir has accepted all stalled clients")
	if prepare != nil {
		forEachClient(begin)
	}
	took := time.Since(began)
	bystanders.finish(t)

	m, peak := metrics(t, w), peakMemory(t, w.PID())
	for _, end := range ends {
		if end != nil {
			end()
		}
	}
	ended := time.Now()
	weirtest.Eventually(t, soon, func() bool { return metrics(t, w)["weir_overload_level"] == 0 }, "the overload is over")
	t.Logf("back to normal in %s", time.Since(ended).Round(time.Millisecond))
	action := func(name string) float64 { return m[`weir_overload_actions_total{action="`+name+`"}`] }
	t.Logf("all accepted in %s; peak %d MiB; %v spilled, %v dropped, %v refused; %s",
		took.Round(time.Millisecond), peak>>20, action("spill"), action("drop_stalled"), action("refuse"), bystanders)
	if peak > overloadLimit {
		t.Errorf("weir has used %d MiB", peak>>20)
	}
}

// forEachClient calls fn with the index of each stalled client, from several goroutines.
func forEachClient(fn func(i int)) {
	var next atomic.Int64
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			for i := next.Add(1) - 1; i < overloadClients; i = next.Add(1) - 1 {
				fn(int(i))
			}
		})
	}
	callers.Wait()
}

// peakMemory returns the largest resident size that a process has had.
func peakMemory(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	found := regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindSubmatch(status)
	if found == nil {
		t.Fatalf("no peak memory of weir: %v", err)
	}
	kb, _ := strconv.Atoi(string(found[1]))
	return kb << 10
}
