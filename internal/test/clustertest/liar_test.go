//go:build system

package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// lieVariable makes the test binary act as a liar: a cluster member with the right key that reports every backend as down
// without probing any. Its value is a lie in JSON.
const lieVariable = "WEIR_TEST_LIE"

// liarName is the liar's name in the cluster.
const liarName = "liar"

// lie configures the liar.
type lie struct {
	Cluster, Bind string
	Keys          [][]byte
	Join          []string
	Anew          bool // changes its reports every second, so that old contradictions do not apply to them
}

func TestMain(m *testing.M) {
	if told := os.Getenv(lieVariable); told != "" {
		if err := liar(told); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	weirtest.RaisePriority() // nodes probe backends with short timeouts
	os.Exit(m.Run())
}

// env returns the environment variable for the liar.
func (l lie) env(t *testing.T) string {
	t.Helper()
	text, err := json.Marshal(l)
	if err != nil {
		t.Fatal(err)
	}
	return lieVariable + "=" + string(text)
}

// liar runs until SIGTERM.
func liar(told string) error {
	var l lie
	if err := json.Unmarshal([]byte(told), &l); err != nil {
		return err
	}
	bind, err := netip.ParseAddrPort(l.Bind)
	if err != nil {
		return err
	}
	node, err := cluster.New(cluster.NodeOptions{Name: l.Cluster, Node: liarName, Bind: bind, Keys: l.Keys, Join: l.Join})
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	report := cluster.Report{State: cluster.Down, For: time.Minute, Streak: 3, Failures: 3}
	backends := 0
	for ticks := time.Tick(time.Second); ctx.Err() == nil; {
		keys, err := healthKeys(node)
		if err != nil {
			return err
		}
		if l.Anew {
			report.Streak++
		}
		for key := range keys {
			if err := node.Set(key, report.Append(nil)); err != nil {
				return err
			}
		}
		if len(keys) != backends {
			backends = len(keys)
			fmt.Println("lying about", backends)
		}
		select {
		case <-ticks:
		case <-ctx.Done():
		}
	}
	return node.Leave(cluster.DefaultLeave)
}

// healthKeys returns the keys under which other members report the health of backends.
func healthKeys(node *cluster.Node) (map[cluster.Key]bool, error) {
	keys := map[cluster.Key]bool{}
	err := node.Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
		for _, name := range m.Names() {
			for record := range t.All(name) {
				if name != liarName && !record.Gone && record.Key.Kind() == cluster.KindHealth {
					keys[record.Key] = true
				}
			}
		}
	})
	return keys, err
}

// TestLiar checks that the liar reports every backend on which others report.
func TestLiar(t *testing.T) {
	l := lie{Cluster: "honest", Bind: weirtest.FreeAddr(t), Keys: [][]byte{[]byte("a secret of the test")}}
	honest, err := cluster.New(cluster.NodeOptions{
		Name: l.Cluster, Node: "honest", Bind: netip.MustParseAddrPort("127.0.0.1:0"), Keys: l.Keys, Join: []string{l.Bind},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := honest.Close(); err != nil {
			t.Error(err)
		}
	})
	keys := []cluster.Key{cluster.HealthKey(1, 1), cluster.HealthKey(2, 1)}
	up := cluster.Report{State: cluster.Up}.Append(nil)
	for _, key := range keys {
		if err := honest.Set(key, up); err != nil {
			t.Fatal(err)
		}
	}
	l.Join, l.Anew = []string{honest.Addr().String()}, true
	weirtest.Start(t, "env", []string{l.env(t), os.Args[0]}, func() bool {
		lied := 0
		if err := honest.Read(func(table *cluster.Store, _ cluster.Members, _ *cluster.OperatorOrders) {
			for _, key := range keys {
				for _, vote := range table.Votes(key) {
					if vote.Observer == liarName && vote.State == cluster.Down && vote.Streak > 4 {
						lied++
					}
				}
			}
		}); err != nil {
			t.Fatal(err)
		}
		return lied == len(keys)
	})
}
