//go:build system

package ecmp

import (
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func (l *lab) run(rounds int, nodes ...*labNode) {
	for range rounds {
		for _, n := range nodes {
			n.Do(n.ring.round)
		}
	}
}

// held returns how many packets a node has dropped during its current hold.
func (n *labNode) held() (sum int) {
	counter := regexp.MustCompile(`counter packets (\d+) bytes \d+ drop`)
	for _, match := range counter.FindAllStringSubmatch(n.lab.sh(n.Host, "nft list ruleset"), -1) {
		packets, _ := strconv.Atoi(match[1])
		sum += packets
	}
	return sum
}

// sendUnknown sends a request through a node, which must drop it. The client's kernel repeats it.
func (l *lab) sendUnknown(via *labNode, conn net.Conn) {
	l.Helper()
	l.routeTo(via)
	before := via.held()
	_ = conn.SetDeadline(time.Now().Add(2 * time.Minute))
	if _, err := io.WriteString(conn, "x\n"); err != nil {
		l.Fatal(err)
	}
	weirtest.Eventually(l, time.Minute, func() bool { return via.held() > before }, via.Name+" drops the request")
}

// awaitResponse reads the response to sendUnknown.
func (l *lab) awaitResponse(want *labNode, conn net.Conn) {
	l.Helper()
	response := make([]byte, 100)
	if n, err := conn.Read(response); string(response[:n]) != want.Name+"\n" {
		l.Fatalf("got %q (%v), want a response from %s", response[:n], err, want.Name)
	}
}

func TestBriefFaultLosesNoSession(t *testing.T) {
	inLab(t, func(l *lab, a, b, c *labNode) {
		for _, fault := range []struct{ direction, loose string }{{"iifname", "1"}, {"oifname", "0"}} {
			l.form(a, b, c)
			tcp, udp := l.open(c)
			l.sh(a.Host, "sysctl -w net.netfilter.nf_conntrack_tcp_loose=%s", fault.loose)
			l.segment.Filter(fmt.Sprintf("%s %s drop", fault.direction, c.Port))
			l.run(maxMisses+2, a, b, c)
			l.sendUnknown(a, udp)
			l.sendUnknown(a, tcp)
			l.expect(a, l.dial("tcp", 80))
			l.segment.Filter("")
			l.form(a, b, c)
			l.awaitResponse(c, tcp)
			l.expect(c, udp)
		}
	})
}

func TestOneWayDatagramsAreNotHeld(t *testing.T) {
	inLab(t, func(l *lab, a, b, c *labNode) {
		l.form(a, b, c)
		a.change(func(s *Settings) { s.OneWay = []Ports{{First: 80, Last: 80}} })
		l.segment.SetPort(c.Port, false)
		l.run(maxMisses+2, a, b)
		l.routeTo(a)
		l.expect(a, l.dial("udp", 80))
	})
}

func TestOneShotDatagramsSkipTheRing(t *testing.T) {
	inLab(t, func(l *lab, a, b, _ *labNode) {
		l.form(a, b)
		a.change(func(s *Settings) { s.OneShot = []Ports{{First: 80, Last: 80}} })
		l.open(b)
		l.segment.SetPort(b.Port, false)
		l.open(a)
	})
}

// The survivor hears no other node, but its router shows that the fault is not its own.
func TestLastNodeResetsAfterGracePeriod(t *testing.T) {
	inLab(t, func(l *lab, a, b, c *labNode) {
		l.form(a, b, c)
		tcp, udp := l.open(c)
		l.segment.SetPort(b.Port, false)
		l.segment.SetPort(c.Port, false)
		l.run(maxMisses+2, a)
		l.sendUnknown(a, tcp)
		l.form(a)
		l.expect(a, udp)
		if _, err := tcp.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			l.Errorf("got %v, want a reset", err)
		}
	})
}

// The router uses the node before it has sent another probe, and the cluster does not notice its return at all.
func TestReturningNodeResetsNothing(t *testing.T) {
	inLab(t, func(l *lab, a, b, c *labNode) {
		l.form(a, b, c)
		tcp, udp := l.open(a)
		l.segment.Filter(fmt.Sprintf("iifname %[1]s drop; oifname %[1]s drop", c.Port))
		l.gossipFails = true
		l.run(2*connectionRounds, a, b, c)
		l.segment.Filter("")
		l.sendUnknown(c, udp)
		l.sendUnknown(c, tcp)
		l.form(a, b, c)
		l.awaitResponse(a, tcp)
		l.expect(a, udp)
	})
}

func TestStartingNodeWaitsForTheCluster(t *testing.T) {
	inLab(t, func(l *lab, a, b, c *labNode) {
		l.form(a, b)
		tcp, _ := l.open(a)
		l.gossipFails = true
		l.run(1, c)
		l.sendUnknown(c, tcp)
		l.gossipFails = false
		l.form(a, b, c)
		l.awaitResponse(a, tcp)
	})
}

// The host of a dead process says so, and new UDP flows need not wait for it.
func TestDeadProcessDelaysNoFlow(t *testing.T) {
	inLab(t, func(l *lab, a, b, c *labNode) {
		l.form(a, b, c)
		c.change(func(s *Settings) { s.Patience = 20 * time.Millisecond })
		c.ring.close()
		weirtest.Eventually(l, time.Minute, func() bool {
			l.run(1, a, b)
			return len(a.ring.members.uses()) == 1 && len(b.ring.members.uses()) == 1
		}, "the ring skips the node")
		l.open(a)
	})
}

// The other nodes still have the record of the previous process, and must not pass packets to the new one too early.
func TestRestartedNodeIsUsedOnceItIsReady(t *testing.T) {
	inLab(t, func(l *lab, a, b, c *labNode) {
		l.form(a, b, c)
		outdated := l.records[c.Name]
		c.ring.close()
		c.start()
		l.run(1, c)
		l.records[c.Name] = outdated
		weirtest.Eventually(l, time.Minute, func() bool {
			l.run(1, a, b)
			return len(a.ring.members.uses()) == 1 && len(b.ring.members.uses()) == 1
		}, "the ring skips the node")
		l.routeTo(b) // its next node was c
		if _, err := ask(l.dial("udp", 80), 1); err != nil {
			l.Fatal(err)
		}
		l.form(a, b, c)
	})
}

// Connections in the kernel outlast a crash. Node b skips the new process before node a does.
func TestRestartedNodeKeepsItsConnections(t *testing.T) {
	inLab(t, func(l *lab, a, b, c *labNode) {
		l.form(a, b, c)
		tcp, _ := l.open(c)
		c.ring.close()
		c.start()
		l.run(1, c)
		l.run(1, b)
		for i := 0; i < noticeRounds && len(b.ring.members.uses()) > 1; i++ {
			l.run(1, a, b)
		}
		l.routeTo(b)
		if _, err := io.WriteString(tcp, "x\n"); err != nil {
			l.Fatal(err)
		}
		l.form(a, b, c)
		l.awaitResponse(c, tcp)
	})
}
