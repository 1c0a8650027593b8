//go:build system

package clustertest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// output runs a command on a node's host.
func output(t *testing.T, b *balancer, program string, args ...string) string {
	t.Helper()
	out, err := b.host.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v: %s", program, args, err, out)
	}
	return string(out)
}

// cutOff makes the switch drop all frames from and to a node.
func cutOff(network *weirtest.Network, b *balancer) {
	network.Filter(fmt.Sprintf("iifname %[1]q drop\noifname %[1]q drop", b.host.Port))
}

// openSessions opens a session through each address of a newAddressPair.
func (c *addressCluster) openSessions() (open []net.Conn) {
	c.t.Helper()
	for _, address := range []string{alone, virtual6} {
		conn, err := c.open(address, soon)
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(func() { _ = conn.Close() })
		open = append(open, conn)
	}
	return open
}

// awaitOwner waits until a node says that it has both addresses of a newAddressPair.
func (c *addressCluster) awaitOwner(b *balancer) {
	c.t.Helper()
	c.owner(alone, b)
	c.owner(virtual6, b)
}

func TestSessionsOutlastAFailover(t *testing.T) {
	t.Parallel()
	c, network, _ := newAddressPair(t)
	former := c.owner(alone, c.nodes...)
	next := c.without(former)[0]
	local := &addressCluster{t: t, client: next.host}
	open := append(c.openSessions(), local.openSessions()...)

	cutOff(network, former)
	c.awaitOwner(next)
	open = append(open, c.openSessions()...)
	responses := make(chan error, len(open))
	for _, conn := range open {
		go func() { responses <- request(conn, soon) }()
	}
	network.Filter("")
	for range open {
		if err := <-responses; err != nil {
			t.Fatalf("a request during the failover: %v", err)
		}
	}

	c.awaitHolders(1)
	for _, b := range c.nodes {
		output(t, b, "nft", "flush", "ruleset")
	}
	check := func(after string) {
		t.Helper()
		for _, conn := range open {
			if err := request(conn, soon); err != nil {
				t.Fatalf("session %v after %s: %v", conn.LocalAddr(), after, err)
			}
		}
	}
	check("a firewall reload")
	for _, address := range []string{alone, virtual6} {
		weirtest.Eventually(t, soon, func() bool {
			status, _ := next.Post("/api/v1/move", fmt.Sprintf(`{"address": %q, "node": %q}`, address, former.name))
			return status == http.StatusOK
		}, "the address has moved back")
	}
	check("a move")
	for _, conn := range open {
		_ = conn.Close()
	}
	for _, b := range c.nodes {
		weirtest.Await(t, soon, func() string { return output(t, b, "nft", "list", "tables") })
	}
}

// The new owner resets the clients after the grace period. Their former node must notice that when it returns.
func TestReturningNodeClosesResetSessions(t *testing.T) {
	t.Parallel()
	c, network, _ := newAddressPair(t)
	former := c.owner(alone, c.nodes...)
	open := c.openSessions()

	cutOff(network, former)
	c.awaitOwner(c.without(former)[0])
	for _, conn := range open {
		if err := request(conn, soon); !errors.Is(err, syscall.ECONNRESET) {
			t.Fatalf("session %v of a silent node: %v, want a reset", conn.LocalAddr(), err)
		}
	}
	network.Filter("")
	weirtest.Await(t, soon, func() string {
		return output(t, former, "ss", "-Htn", "state", "established", "sport", fmt.Sprint(frontPort))
	})
}

// Clients that only wait must get a reset, even if they have connected just before their node died.
func TestNewClientsOfDeadNodeAreReset(t *testing.T) {
	t.Parallel()
	c, network, _ := newAddressPair(t)
	former := c.owner(alone, c.nodes...)
	c.openSessions() // resolves the neighbors
	// Without TCP keepalive and retransmissions, only a probe can reveal the loss.
	open := c.openSessions()
	for _, conn := range open {
		if err := errors.Join(conn.(*net.TCPConn).SetKeepAlive(false), conn.SetDeadline(time.Now().Add(soon))); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(500 * time.Millisecond) // their age, which is too short for two listings
	cutOff(network, former)
	for _, conn := range open {
		if _, err := io.Copy(io.Discard, conn); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("client %v: %v, want a reset", conn.LocalAddr(), err)
		}
	}
}

// A client that no node has reported must not have to retransmit after the grace period.
func TestWithheldResetsAreMadeUp(t *testing.T) {
	t.Parallel()
	c, network, _ := newAddressPair(t)
	former := c.owner(alone, c.nodes...)
	next := c.without(former)[0]
	former.Pause()
	defer former.Resume()
	conn, err := c.client.Dial(t.Context(), "tcp", fmt.Sprint(alone, ":", frontPort))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	cutOff(network, former)
	result := make(chan error, 1)
	go func() { result <- request(conn, soon) }()
	ports := fmt.Sprint(frontPort, " . ", conn.LocalAddr().(*net.TCPAddr).Port)
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(output(t, next, "nft", "list", "ruleset"), ports)
	}, "the new owner has withheld a reset")
	output(t, next, "nft", "add table inet host { chain in { type filter hook input priority 0; tcp flags & psh != 0 ip daddr "+alone+" drop; }; }")
	if err := <-result; !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want a reset", err)
	}
}

func TestChangedMACAddressIsAnnounced(t *testing.T) {
	t.Parallel()
	const mac = "02:00:00:00:12:34"
	c, _, _ := newAddressPair(t)
	c.openSessions()
	output(t, c.owner(alone, c.nodes...), "ip", "link", "set", "eth0", "address", mac)
	for _, address := range []string{alone, virtual6} {
		weirtest.Await(t, soon, func() string {
			entry, _ := c.client.Command("ip", "neighbor", "show", address).CombinedOutput()
			if strings.Contains(string(entry), mac) {
				return ""
			}
			return fmt.Sprintf("the client's neighbor entry is %q", entry)
		})
	}
}
