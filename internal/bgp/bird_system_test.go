//go:build system

package bgp

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// router is BIRD on a host, with sessions to the hosts after it, which have AS 64512.
type router struct {
	*weirtest.Host
	t       testing.TB
	control string // socket of BIRD
}

const (
	birdHead = `router id 10.99.0.1;
protocol device { scan time 1; }
protocol kernel { merge paths on; ipv4 { import none; export all; }; }
protocol kernel { merge paths on; ipv6 { import none; export all; }; }
protocol bfd { interface "*" { interval 300 ms; multiplier 3; }; }
`
	birdPeer = `protocol bgp node%d {
	local 10.99.0.1 as 64500; neighbor 10.99.0.%d as 64512; passive on; hold time 9; error wait time 1, 2; bfd on; password "secret";
	ipv4 { import all; export none; };
}
`
)

func startRouter(t testing.TB, n *weirtest.Network, nodes int) *router {
	dir := t.TempDir()
	r := &router{n.Host(), t, filepath.Join(dir, "bird.ctl")}
	config := birdHead
	for i := range nodes {
		config += fmt.Sprintf(birdPeer, i, i+2)
	}
	file := filepath.Join(dir, "bird.conf")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	r.Start("bird", []string{"-f", "-c", file, "-s", r.control, "-P", filepath.Join(dir, "pid")}, nil, func(*weirtest.Process) bool {
		c, err := net.Dial("unix", r.control) // the file is there a moment before BIRD listens
		if err == nil {
			_ = c.Close()
		}
		return err == nil
	})
	return r
}

// routes returns the next hops of an address in the kernel of the router, sorted.
func (r *router) routes(addr string) string {
	out, err := r.Command("ip", "route", "show", addr).Output()
	if err != nil {
		r.t.Fatal(err)
	}
	var hops []string
	words := strings.Fields(string(out))
	for i, w := range words {
		if w == "via" {
			hops = append(hops, words[i+1])
		}
	}
	return strings.Join(hops, " ")
}

// await waits for the next hops of an address, and returns how long that took.
func (r *router) await(addr, want string) time.Duration {
	r.t.Helper()
	begin := time.Now()
	weirtest.Eventually(r.t, time.Minute, func() bool { return r.routes(addr) == want }, "the next hops of "+addr+" are "+want)
	return time.Since(begin)
}

// session returns the port of the session that a node has with the router. Another session has another port.
func (r *router) session(node *weirtest.Host) string {
	r.t.Helper()
	out, err := r.Command("ss", "-Htn", "state", "established", "sport", "=", ":179", "and", "dst", node.Addr.String()).Output()
	words := strings.Fields(string(out))
	if err != nil || len(words) < 4 {
		r.t.Fatalf("no session with %s: %v %s", node.Addr, err, out)
	}
	return words[3]
}

// shows reports whether BIRD has a line with all these words in the answer to a command.
func (r *router) shows(command string, words ...string) bool {
	out, err := r.Command("birdc", append([]string{"-s", r.control}, strings.Fields(command)...)...).CombinedOutput()
	if err != nil {
		r.t.Fatalf("birdc %s: %v: %s", command, err, out)
	}
	for line := range strings.Lines(string(out)) {
		if !slices.ContainsFunc(words, func(w string) bool { return !slices.Contains(strings.Fields(line), w) }) {
			return true
		}
	}
	return false
}

func startSpeaker(t testing.TB, h *weirtest.Host, addrs ...netip.Addr) *weirtest.Process {
	text, err := json.Marshal(speakerOptions{Options{AS: 64512, HoldTime: 9 * time.Second, Peers: []Peer{{
		Addr: netip.MustParseAddrPort("10.99.0.1:179"), AS: 64500, Password: "secret", BFD: BFD{Interval: 300 * time.Millisecond, Multiplier: 3},
	}}}, addrs})
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return h.Start(self, nil, []string{speakerEnv + "=" + string(text)}, func(*weirtest.Process) bool { return true })
}

// TestWithBIRD lets a router balance between nodes, which leave in all ways.
func TestWithBIRD(t *testing.T) {
	t.Parallel()
	const addr = "192.0.2.10"
	n := weirtest.NewNetwork(t)
	r := startRouter(t, n, 3)
	var nodes []*weirtest.Process
	for range 3 {
		nodes = append(nodes, startSpeaker(t, n.Host(), netip.MustParseAddr(addr)))
	}
	const all = "10.99.0.2 10.99.0.3 10.99.0.4"
	t.Logf("all routes after %v", r.await(addr, all))

	nodes[0].Signal(syscall.SIGUSR1)
	t.Logf("avoided when about to leave after %v", r.await(addr, "10.99.0.3 10.99.0.4"))
	nodes[0].Signal(syscall.SIGUSR2)
	weirtest.Eventually(t, time.Minute, func() bool { return !r.shows("show route", "via", "10.99.0.2") }, "the node has taken its address back")
	nodes[0].Stop()

	weirtest.Eventually(t, time.Minute, func() bool { return r.shows("show bfd sessions", "10.99.0.3", "Up") }, "BFD watches the next node")
	nodes[1].Signal(syscall.SIGSTOP)
	t.Logf("a hung node is avoided after %v", r.await(addr, "10.99.0.4"))
	if !r.shows("show protocols", "node1", "BFD") {
		t.Error("a hung node was not noticed by BFD, but by the hold time")
	}
	nodes[1].Signal(syscall.SIGCONT)
	t.Logf("back after %v", r.await(addr, "10.99.0.3 10.99.0.4"))

	nodes[2].Kill()
	t.Logf("a killed node is avoided after %v", r.await(addr, "10.99.0.3"))
	nodes[0].Start()
	t.Logf("a node that was stopped is back after %v", r.await(addr, "10.99.0.2 10.99.0.3"))
}
