package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// awaitRoster waits until a node misses exactly the named nodes, and lists no other node that is gone.
func (c *testCluster) awaitRoster(name string, want ...string) {
	c.t.Helper()
	c.eventually(time.Minute, func() error {
		var got []string
		known, _ := c.nodes[name].Roster()
		for _, k := range known {
			if !k.Forgotten && !slices.Contains(strings.Fields(c.alive(name)), k.Name) {
				got = append(got, k.Name)
			}
		}
		members, _ := c.nodes[name].Members()
		unexpected := func(m MemberView) bool { return m.State != MemberAlive && !slices.Contains(want, m.Name) }
		if !slices.Equal(got, want) || slices.ContainsFunc(members, unexpected) {
			return fmt.Errorf("%s misses %v and lists %v, want it to miss %v", name, got, members, want)
		}
		return nil
	})
}

func TestForget(t *testing.T) {
	for name, stop := range map[string]func(*testCluster, string){"leave": (*testCluster).leave, "crash": (*testCluster).crash} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, c *testCluster) {
				forget := func(node string, want error) {
					t.Helper()
					if _, err := c.nodes["a"].Forget(node); !errors.Is(err, want) {
						t.Fatalf("Forget(%s): got %v, want %v", node, err, want)
					}
				}
				c.startWithStateFiles()
				forget("a", ErrRunning)
				forget("moved", ErrRunning)
				forget("typo", ErrUnknownNode)
				stop(c, "moved")
				c.awaitRoster("b", "moved")

				c.leave("b") // it misses the command
				c.awaitRoster("a", "b", "moved")
				forget("moved", nil)
				c.awaitRoster("a", "b")
				c.crash("a")
				c.start("a", c.withStateFile("a"))
				c.awaitRoster("a", "b")
				c.start("b", c.withStateFile("b"), c.addrs["a"].String())
				c.awaitRoster("b")

				c.start("moved", c.withStateFile("moved"), c.addrs["a"].String())
				c.awaitFormed()
				stop(c, "moved")
				c.awaitRoster("a", "moved")
				c.awaitRoster("b", "moved")
			})
		})
	}
}

func FuzzParseForgotten(f *testing.F) {
	f.Add("lb1", []byte("\x07192.0.2.1:7946"))
	f.Fuzz(func(t *testing.T, name string, value []byte) {
		k, ok := parseForgotten(Record{Key: forgottenKey + Key(name), Value: value})
		key, value := k.record()
		if again, _ := parseForgotten(Record{Key: key, Value: value}); ok && again != k {
			t.Errorf("got %v after encoding, want %v", again, k)
		}
	})
}
