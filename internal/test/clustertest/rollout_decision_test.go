//go:build system

package clustertest

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A trial node that has missed the abort rolls back once the leader reaches it, and not at the end of the trial.
func TestTrialNodeMissesAbort(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 2)
	leader, trialNode := c.nodes[0], c.nodes[1]
	c.checkBalancing([]*balancer{trialNode}, allBut()...) // the trial runs where the clients are
	command := c.startApplyFor(leader, trialNode, 0, 10*time.Minute)
	onTrial := trialNode.Generation()

	heal := loseMessages(leader, trialNode)
	if err := command.process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	command.check(-1, nil) // the signal ends the command
	c.during(3*time.Second, func() string {
		if trialNode.Generation() != onTrial {
			return "the trial has ended, although the leader's messages are lost"
		}
		return ""
	})
	heal()

	weirtest.Eventually(t, soon, func() bool { return trialNode.Generation() > onTrial }, "the trial node rolls back")
	c.checkBalancing(c.nodes, allBut()...)
}

// A trial node that has missed the commit keeps the configuration, instead of rolling it back and then catching up.
func TestTrialNodeMissesCommit(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, 2)
	leader, trialNode := c.nodes[0], c.nodes[1]
	c.checkBalancing([]*balancer{trialNode}, allBut()...)
	command := c.startApplyFor(leader, trialNode, 0, 10*time.Second)
	onTrial := trialNode.Generation()

	heal := loseMessages(leader, trialNode)
	command.check(1, []*balancer{trialNode})
	heal()

	committed := func() bool { return strings.Contains(trialNode.Log(), "the configuration has passed its trial") }
	weirtest.Eventually(t, soon, committed, "the trial node keeps the configuration")
	if got := trialNode.Generation(); got != onTrial {
		t.Errorf("the trial node has generation %d, want %d", got, onTrial)
	}
	c.checkBalancing(c.nodes, allBut(0)...)
}

// loseMessages makes the cluster connections that one node opens to another fail. Probes and the other direction still
// work, so both nodes remain members.
func loseMessages(from, to *balancer) (heal func()) {
	host := from.host.T(from.t)
	rule := fmt.Sprintf("ip daddr %s tcp dport %d reject with tcp reset", to.host.Addr, gossipPort)
	weirtest.Run(host, "nft", "table ip lossy { chain output { type filter hook output priority 0; "+rule+"; }; }")
	return func() { weirtest.Run(host, "nft", "delete table ip lossy") }
}
