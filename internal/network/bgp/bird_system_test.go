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
	config := birdHead
	for i := range nodes {
		config += fmt.Sprintf(birdPeer, i, i+2)
	}
	return startBIRD(t, n.Host(), config)
}

func startBIRD(t testing.TB, h *weirtest.Host, config string) *router {
	dir := t.TempDir()
	r := &router{h, t, filepath.Join(dir, "bird.ctl")}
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
	}).RaisePriority() // BFD ends a session after 900 ms of silence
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
	return startSpeakerWith(t, h, speakerOptions{Options{AS: 64512, HoldTime: 9 * time.Second, Peers: []Peer{{
		Addr: netip.MustParseAddrPort("10.99.0.1:179"), AS: 64500, Password: "secret", BFD: BFD{Interval: 300 * time.Millisecond, Multiplier: 3},
	}}}, addrs})
}

func startSpeakerWith(t testing.TB, h *weirtest.Host, o speakerOptions) *weirtest.Process {
	text, err := json.Marshal(o)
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

// TestBFDKindsWithBIRD has one speaker with a multihop peer and a link-local one.
func TestBFDKindsWithBIRD(t *testing.T) {
	t.Parallel()
	n := weirtest.NewNetwork(t)
	at, node := n.Host(), n.Host()
	for i, h := range []*weirtest.Host{at, node} {
		for _, line := range []string{"-6 address flush dev eth0", fmt.Sprintf("address add fe80::%d/64 dev eth0 nodad", i+1)} {
			if out, err := h.Command("ip", strings.Fields(line)...).CombinedOutput(); err != nil {
				t.Fatalf("%s: %v: %s", line, err, out)
			}
		}
	}
	r := startBIRD(t, at, birdHead+`
protocol bgp far { local 10.99.0.1 as 64500; neighbor 10.99.0.2 as 64512; multihop; passive on; bfd on; ipv4 { import all; export none; }; }
protocol bgp near { local fe80::1 as 64500; neighbor fe80::2%eth0 as 64512; passive on; bfd on; ipv6 { import all; export none; }; }
`)
	bfd := BFD{Interval: 300 * time.Millisecond, Multiplier: 3}
	speaker := startSpeakerWith(t, node, speakerOptions{Options: Options{AS: 64512, ID: node.Addr, HoldTime: 9 * time.Second, Peers: []Peer{
		{Addr: netip.MustParseAddrPort("10.99.0.1:179"), AS: 64500, BFD: bfd}, {Addr: netip.MustParseAddrPort("[fe80::1%eth0]:179"), AS: 64500, BFD: bfd},
	}}})
	weirtest.Eventually(t, time.Minute, func() bool {
		return r.shows("show bfd sessions", "10.99.0.2", "---", "Up") && r.shows("show bfd sessions", "fe80::2", "eth0", "Up") &&
			strings.Contains(speaker.Log(), "multihop=true") && strings.Contains(speaker.Log(), "multihop=false")
	}, "both BFD sessions are up")
}
