//go:build system

package bgp

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// flows are connections of one client, and the address that it connects to.
type flows struct {
	t      testing.TB
	client *weirtest.Host
	conns  []net.Conn
}

const service = "192.0.2.10:80"

// open opens connections until there are n, and returns how many attempts failed.
func (f *flows) open(n int) (failed int) {
	for len(f.conns) < n {
		if conn := connect(f.t, f.client); conn != nil {
			f.conns = append(f.conns, conn)
		} else if failed++; failed > 1000 {
			f.t.Fatal("no connection succeeds")
		}
	}
	return failed
}

// connect returns a connection that has been answered, nil if that fails.
func connect(t testing.TB, client *weirtest.Host) net.Conn {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	conn, err := client.Dial(ctx, "tcp", service)
	if err != nil || !works(conn) {
		return nil
	}
	return conn
}

// attempts makes n connections at the same time, closes them, and returns how many failed.
func attempts(t testing.TB, client *weirtest.Host, n int) int {
	var failed atomic.Int32
	var all sync.WaitGroup
	for range n {
		all.Go(func() {
			if conn := connect(t, client); conn != nil {
				_ = conn.Close()
			} else {
				failed.Add(1)
			}
		})
	}
	all.Wait()
	return int(failed.Load())
}

// works reports whether a connection still gets answers.
func works(conn net.Conn) bool {
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := conn.Write([]byte("x")); err == nil {
		if _, err = io.ReadFull(conn, make([]byte, 1)); err == nil {
			return true
		}
	}
	_ = conn.Close()
	return false
}

// check drops the broken connections and returns how many are left.
func (f *flows) check() int {
	left := make(chan net.Conn, len(f.conns))
	for _, conn := range f.conns {
		go func() {
			if !works(conn) {
				conn = nil
			}
			left <- conn
		}()
	}
	var all []net.Conn
	for range f.conns {
		if conn := <-left; conn != nil {
			all = append(all, conn)
		}
	}
	f.conns = all
	return len(all)
}

// TestWeirBehindARouter has three weirs share an address behind a router that balances connections.
func TestWeirBehindARouter(t *testing.T) {
	t.Parallel()
	const addr, total = "192.0.2.10", 90
	n := weirtest.NewNetwork(t)
	r := startRouter(t, n, 3)
	for _, setting := range []string{"net.ipv4.ip_forward=1", "net.ipv4.fib_multipath_hash_policy=1", "net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.eth0.send_redirects=0"} {
		if out, err := r.Command("sysctl", "-w", setting).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	hosts := []*weirtest.Host{n.Host(), n.Host(), n.Host()}
	backend, client := n.Host(), n.Host()
	weirtest.Run(t, "nsenter", "--net=/run/netns/"+client.Name, "ip", "route", "add", addr, "via", r.Addr.String())
	backend.Do(func() {
		ln, err := net.Listen("tcp", backend.Addr.String()+":9000")
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(func() { ln.Close() })
		go func() {
			for {
				conn, err := ln.Accept()
				if err != nil {
					return
				}
				go func() { _, _ = io.Copy(conn, conn); conn.Close() }()
			}
		}()
	})
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf(`entryPoints: { app: { address: ":80" } }
tcp:
  routers: { app: { rule: "HostSNI(%s)", service: app } }
  services: { app: { loadBalancer: { servers: [ { address: "%s:9000" } ], healthCheck: { interval: 200ms, timeout: 1m, fall: 1, rise: 1 } } } }
bgp:
  as: 64512
  addresses: [ %s ]
  peers: [ { address: %s, as: 64500, passwordFile: %s, bfd: {} } ]
`, "`*`", backend.Addr, addr, r.Addr, password)
	upgraded := hosts[2].WeirToUpgrade(config)
	nodes := []*weirtest.WeirProcess{hosts[0].Weir(config), hosts[1].Weir(config), upgraded.WeirProcess}
	for _, node := range nodes {
		node.RaisePriority() // BFD ends a session after 900 ms of silence
	}
	r.await(addr, "10.99.0.2 10.99.0.3 10.99.0.4")
	f := &flows{t: t, client: client}
	t.Cleanup(func() { // before the weirs stop, which wait for them
		for _, conn := range f.conns {
			_ = conn.Close()
		}
	})
	t.Logf("%d connections, %d attempts failed", total, f.open(total))

	session, process := r.session(hosts[2]), upgraded.Serving()
	upgraded.Signal(syscall.SIGUSR2)
	upgraded.AwaitServing(process)
	t.Logf("upgraded one of three: %d of %d live on; then %d attempts failed", f.check(), total, f.open(total))

	for _, how := range []struct{ command, hops string }{{"add", "10.99.0.3 10.99.0.4"}, {"del", "10.99.0.2 10.99.0.3 10.99.0.4"}} {
		weirtest.Run(t, "nsenter", "--net=/run/netns/"+hosts[0].Name, "ip", "route", how.command, "unreachable", backend.Addr.String())
		t.Logf("route to the server: %s unreachable; the router follows after %v", how.command, r.await(addr, how.hops))
	}
	if now := r.session(hosts[2]); now != session {
		t.Errorf("the upgrade interrupted the session at %s: it is at %s now", session, now)
	}

	nodes[0].Kill()
	r.await(addr, "10.99.0.3 10.99.0.4")
	t.Logf("killed one of three: %d of %d connections live on; then %d attempts failed", f.check(), total, f.open(total))

	nodes[0].Start()
	nodes[0].RaisePriority()
	r.await(addr, "10.99.0.2 10.99.0.3 10.99.0.4")
	t.Logf("it is back: %d of %d live on; then %d attempts failed", f.check(), total, f.open(total))

	// The router moves some connections when it begins to avoid the node, also those that are just being made. All others have to work.
	nodes[1].Signal(syscall.SIGTERM)
	const together = 10
	tried, moved := 0, 0
	hops := r.routes(addr)
	for accepts := true; accepts; tried += together {
		failed, before := attempts(t, client, together), hops
		if hops = r.routes(addr); hops != before {
			moved += failed
		} else if failed > 0 {
			t.Errorf("%d new connections failed during a stop, while the next hops were %s", failed, hops)
		}
		conn, err := client.Dial(t.Context(), "tcp", hosts[1].Addr.String()+":80")
		if accepts = err == nil; accepts {
			_ = conn.Close()
		}
	}
	if hops != "10.99.0.2 10.99.0.4" {
		t.Errorf("the node accepts nothing any more while the next hops are %s", hops)
	}
	t.Logf("stopped one of three: %d of %d new connections failed, when the router moved them; %d of %d open ones live on", moved, tried, f.check(), total)
}
