//go:build system

package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// trialTime is longer than nodes need to notice that others cannot be reached.
var trialTime = timeLimit(failureTime+3*time.Second, 30*time.Second)

// splitDuringTrial: the cluster is split while one node tries a configuration. Only its side takes it; the other side keeps its own, and
// can be changed. After the split, all nodes take the later configuration.
func splitDuringTrial(c *testCluster) {
	left, right := c.nodes[:len(c.nodes)/2], c.nodes[len(c.nodes)/2:]
	trial := c.startApply(left[0], 0, trialTime)
	heal := c.network.Part(weirtest.Fault{}, hosts(left), hosts(right))
	c.checkBalancing(right, allBut()...)
	trial.check(1, right)
	c.checkBalancing(left, allBut(0)...)
	c.awaitMembers(right...)
	c.checkBalancing(right, allBut()...)
	c.startApply(right[0], 1, 0).check(1, left)
	heal()
	c.awaitMembers(c.nodes...)
	weirtest.Await(c.t, soon, func() string {
		if text := c.weir(left[0], "cluster", "nodes"); strings.Contains(text, "config differs") {
			return "weir cluster nodes shows a difference:\n" + text
		}
		return ""
	})
	c.checkBalancing(c.nodes, allBut(1)...)
	c.startApply(right[0], 2, 0).check(0, nil)
	c.checkBalancing(c.nodes, allBut(2)...)
}

// killedDuringTrial: the node that tries a configuration crashes. The others keep theirs and can be changed. The node comes back with
// their configuration.
func killedDuringTrial(c *testCluster) {
	victim, others := c.last()
	trial := c.startApply(victim, 0, time.Minute)
	c.checkBalancing([]*balancer{victim}, allBut(0)...)
	c.checkBalancing(others, allBut()...)
	victim.Kill()
	trial.check(3, nil)
	c.awaitMembers(others...)
	c.startApply(others[0], 1, 0).check(1, []*balancer{victim})
	c.checkBalancing(others, allBut(1)...)
	victim.Start()
	c.awaitMembers(c.nodes...)
	c.awaitUp(victim)
	c.checkBalancing([]*balancer{victim}, allBut(1)...)
	c.startApply(others[0], 2, 0).check(0, nil)
	c.checkBalancing(c.nodes, allBut(2)...)
}

// applying is a "weir config apply" under way.
type applying struct {
	c       *testCluster
	process *os.Process
	result  chan applied
}

type applied struct {
	code int
	text string
}

// startApply runs "weir config apply" at a node, with a configuration that sends no clients to a backend. It returns when the node has it.
func (c *testCluster) startApply(at *balancer, without int, trial time.Duration) applying {
	c.t.Helper()
	return c.startApplyFor(at, at, without, trial)
}

// startApplyFor is like startApply, but returns when trialNode has the configuration.
func (c *testCluster) startApplyFor(at, trialNode *balancer, without int, trial time.Duration) applying {
	c.t.Helper()
	server := fmt.Sprintf("{ address: %q", c.backends[without].Addr)
	text := strings.Replace(c.config(at, rightKey), server, server+", weight: 0", 1)
	file := filepath.Join(c.t.TempDir(), "new.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	before := trialNode.Generation()
	var out strings.Builder
	cmd := at.host.Command(weirtest.Binary(c.t), "config", "apply", "--trial", trial.String(), "--admin", at.Admin, file)
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	a := applying{c, cmd.Process, make(chan applied, 1)}
	go func() {
		_ = cmd.Wait() // check compares the exit code
		a.result <- applied{cmd.ProcessState.ExitCode(), out.String()}
	}()
	activated := func() bool { return trialNode.Generation() > before }
	weirtest.Eventually(c.t, time.Minute, activated, trialNode.name+" has the configuration")
	return a
}

// check waits for the end of the command. It must exit with a code, and name exactly the nodes that have not taken the configuration.
func (a applying) check(code int, missing []*balancer) {
	a.c.t.Helper()
	got := <-a.result
	if got.code != code {
		a.c.t.Errorf("weir config apply exits with %d, not %d:\n%s", got.code, code, got.text)
	}
	for _, b := range a.c.nodes {
		named, want := strings.Contains(got.text, "failed on node "+b.name), false
		for _, m := range missing {
			want = want || m == b
		}
		if named != want {
			a.c.t.Errorf("weir config apply names %s: %v, want %v\n%s", b.name, named, want, got.text)
		}
	}
}

// weir runs a command at a node and returns its output.
func (c *testCluster) weir(at *balancer, args ...string) string {
	out, err := at.host.Command(weirtest.Binary(c.t), append(args, "--admin", at.Admin)...).CombinedOutput()
	if err != nil {
		c.t.Errorf("weir %s at %s: %v\n%s", strings.Join(args, " "), at.name, err, out)
	}
	return string(out)
}
