//go:build system && !race

package clustertest

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestRollingUpgradeAndRollback takes a pair from the latest release to this build and back. While the releases are
// mixed, each takes over from the other. Every step opens sessions, which must last until the end.
func TestRollingUpgradeAndRollback(t *testing.T) {
	previous := weirtest.PreviousBinary(t)
	current := weirtest.Binary(t)
	t.Parallel() // after the builds, which would take CPU time from other clusters

	c := newRollingPair(t)
	owner := c.owner(alone, c.nodes...)
	standby := c.without(owner)[0]
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"drain a server", func() { c.weir(owner, "drain", "relayed", c.drained.Addr) }},
		{"upgrade the standby", func() { c.replace(standby, current) }},
		{"fail over to this build", func() { c.failOver(owner, standby) }},
		{"upgrade the owner", func() { c.replace(owner, current) }},
		{"roll back the standby", func() { c.replace(standby, previous) }},
		{"fail over to the release", func() { c.failOver(owner, standby) }},
		{"roll back the owner", func() { c.replace(owner, previous) }},
	} {
		t.Log(step.name)
		step.run()
		c.addSessions()
		c.settle()
	}
	if n := c.drained.Accepted(); n > 0 {
		t.Errorf("the drained server got %d connections", n)
	}
}

// rollingPair is a pair that starts with the latest release, and its clients' sessions.
type rollingPair struct {
	*keepingPair
	drained       *weirtest.Backend
	relayed, kept []peerSession
}

const rollingKeptPort = frontPort + 1

func newRollingPair(t *testing.T) *rollingPair {
	c := &rollingPair{keepingPair: newKeepingPair(t)}
	sendPeer := func(conn net.Conn) { weirtest.WhoWhenAsked(conn.RemoteAddr().String())(conn) }
	server := c.server.Serve(backendPort, sendPeer).Addr
	c.drained = c.server.Serve(backendPort+1, sendPeer)
	weirtest.ServeUDPAt(c.server.T(t), server, func(peer netip.AddrPort, _ []byte) [][]byte {
		return [][]byte{[]byte(peer.String())}
	})
	key := keyFile(t, t.TempDir(), rightKey)
	for _, b := range c.nodes {
		c.processes[b] = b.host.PreviousWeir(fmt.Sprintf(`
engine: { loops: 2 }
cluster: { node: %s, bind: %q, join: [%q], keyFile: %q, addresses: [{ address: %q }] }
listen:
  relayed: { address: "%[5]s:%[6]d", servers: [%[8]q, %[9]q], healthCheck: false }
  kept: { address: "%[5]s:%[7]d", servers: [%[8]q], keepConnections: true, healthCheck: false }
  datagrams: { address: "%[5]s:%[6]d/udp", servers: [%[8]q] }
`, b.name, b.gossipAddr(), c.nodes[0].gossipAddr(), key, alone, frontPort, rollingKeptPort, server, c.drained.Addr))
		b.WeirProcess = c.processes[b].WeirProcess
	}
	c.settle()
	return c
}

// weir runs a command with the binary that is installed on a node.
func (c *rollingPair) weir(b *balancer, args ...string) {
	c.t.Helper()
	output(c.t, b, c.processes[b].Program, append(args, "--admin", b.Admin)...)
}

// replace upgrades a node to a binary while clients connect. It returns when the old process has exited, so sessions
// that still work have been handed over.
func (c *rollingPair) replace(b *balancer, binary string) {
	u := c.processes[b]
	old := u.Serving()
	flow := c.openSession("udp", frontPort)
	u.Install(c.t, binary)
	failed, tried := c.during(func() error { return c.ask(alone, soon) }, func() {
		c.weir(b, "upgrade", "--probation", "1s")
		weirtest.Eventually(c.t, soon, func() bool {
			c.check(c.relayed, c.kept)
			return executableOf(old) == nil
		}, "the old process has exited")
	})
	if len(failed) > 0 {
		c.t.Fatalf("%d of %d new connections failed, the first with: %v", len(failed), tried, failed[0])
	}
	c.check([]peerSession{flow})
	installed, err := os.Stat(binary)
	if err != nil {
		c.t.Fatal(err)
	}
	if !os.SameFile(executableOf(u.Serving()), installed) {
		c.t.Fatalf("%s does not run %s", b.name, binary)
	}
}

// executableOf returns the file that a process runs, or nil if the process has exited.
func executableOf(pid int) os.FileInfo {
	info, _ := os.Stat(fmt.Sprintf("/proc/%d/exe", pid))
	return info
}

// failOver cuts the owner off until the standby serves new clients and the kept sessions. The fault is brief, so the
// owner keeps its relayed sessions, and gets the address back.
func (c *rollingPair) failOver(owner, standby *balancer) {
	c.owner(alone, owner)
	cutOff(c.network, owner)
	c.owner(alone, standby)
	c.check(c.kept)
	c.relayed = append(c.relayed, c.openSession("tcp", frontPort))
	c.network.Filter("")
	weirtest.Eventually(c.t, soon, func() bool {
		c.check(c.relayed, c.kept)
		return c.owner(alone, c.nodes...) == owner
	}, "the address has returned")
}

func (c *rollingPair) addSessions() {
	c.relayed = append(c.relayed, c.openSession("tcp", frontPort))
	c.kept = append(c.kept, c.openSession("tcp", rollingKeptPort))
}

// settle checks all sessions, and waits until the nodes agree and the standby has a copy of each kept session.
func (c *rollingPair) settle() {
	weirtest.Await(c.t, soon, func() string { return notAlive(c.nodes) })
	c.awaitKept(len(c.kept), func() { c.check(c.relayed, c.kept) })
}

// peerSession is a session whose server responds with the address of its peer.
type peerSession struct {
	conn net.Conn
	peer string // the first response
}

func (c *rollingPair) openSession(network string, port int) peerSession {
	conn, err := c.client.Dial(c.t.Context(), network, fmt.Sprint(alone, ":", port))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	return peerSession{conn, c.askPeer(conn)}
}

// check fails the test unless the server still sees the same peer in each session.
func (c *rollingPair) check(sessions ...[]peerSession) {
	c.t.Helper()
	for _, s := range slices.Concat(sessions...) {
		if got := c.askPeer(s.conn); got != s.peer {
			c.t.Fatalf("session %v: the server sees %q, want %q", s.conn.LocalAddr(), got, s.peer)
		}
	}
}

func (c *rollingPair) askPeer(conn net.Conn) string {
	c.t.Helper()
	_ = conn.SetDeadline(time.Now().Add(soon)) // after an error, the write fails too
	if _, err := io.WriteString(conn, "who\n"); err != nil {
		c.t.Fatal(err)
	}
	response := make([]byte, 64)
	n, err := conn.Read(response)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(response[:n])
}
