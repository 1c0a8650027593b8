package server

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

const renamedServer = "127.0.0.1:1"

// rollingRename is a pair of nodes that rename their service from old to new.
type rollingRename struct {
	*testCluster
	names [2]string
}

func (c *rollingRename) config(i int) string {
	return c.text(i, listenAs(c.names[i], "127.0.0.1:0", "strategy: wrr", renamedServer))
}

func (c *rollingRename) launch(i int) {
	file := filepath.Join(c.t.TempDir(), "weir.yaml") // the history stores only configurations from files
	parttest.Write(c.t, file, configHead+c.config(i))
	cfg, err := config.Loader{Paths: []string{file}}.Load()
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[i] = launchAs(c.t, configHead+c.config(i), nil, func(r *running) {
		r.options.Config = cfg
		r.options.StateDir = cmp.Or(r.options.StateDir, c.dir)
		r.options.history = history.Open(filepath.Join(c.dir, fmt.Sprint("history-", i)), r.options.Log.Logger)
		r.Server = New(r.options)
	})
}

// command drains the server and holds the service, or undoes both.
func (c *rollingRename) command(i int, on bool) {
	r, hold := c.nodes[i], admin.Hold{Service: c.names[i]}
	if on {
		hold.For = time.Hour
	}
	began := time.Now().UnixMilli()
	r.eventually(func() bool { return time.Now().UnixMilli() > began }, "the command gets a later timestamp")
	r.mustOverride(admin.Order{Service: c.names[i], Backend: renamedServer, Drain: &on})
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel() // a node with another name never confirms
	go func() { _, _ = r.operator.Hold(ctx, hold) }()
	r.eventually(func() (stored bool) {
		_ = r.node.Current().Read(func(store *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
			copies := 0
			service := plan.TCP.Key(c.names[i]).String()
			for _, name := range []string{service, cluster.PartOf(service, "unclaimed")} {
				for _, h := range store.Holds(name, m) {
					if h.Stamp.Wall > began {
						copies++
					}
				}
			}
			stored = copies >= len(m.Names())
		})
		return stored
	}, "all members have stored the hold")
}

// Each step ends with the number of its node. reload and start use the new name.
func TestLatestCommandWinsAfterRollingRename(t *testing.T) {
	t.Parallel()
	for steps, want := range map[string]bool{
		"reload1 on1 reload0":           true,
		"reload1 on0 stop0 start0":      true,
		"on0 stop1 start1":              true,
		"on0 reload1 off1 on0 reload0":  true,
		"on0 reload1 off0 reload0":      false,
		"on0 reload1 off1 reload0":      false,
		"on0 reload1 off0 stop0 start0": false,
		"on0 stop1 off0 start1":         false,
		"on0 stop1 reload0 off0 start1": false,
	} {
		t.Run(steps, func(t *testing.T) {
			t.Parallel()
			c := rollingRename{&testCluster{t: t, dir: t.TempDir(), nodes: make([]*running, 2)}, [2]string{"old", "old"}}
			c.binds = []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
			c.launch(0)
			c.launch(1)
			c.settle()
			for step := range strings.FieldsSeq(steps) {
				switch action, i := step[:len(step)-1], int(step[len(step)-1]-'0'); action {
				case "reload":
					c.names[i] = "new"
					c.nodes[i].mustReload(c.config(i))
				case "stop":
					c.stop(i)
				case "start":
					c.names[i] = "new"
					c.launch(i)
					c.settle()
				default:
					c.command(i, action == "on")
				}
			}
			c.eventually("the latest drain applies", func(r *running) bool { return r.backend(renamedServer).Draining == want })
			c.eventually("the latest hold applies", func(r *running) bool { return (len(r.operator.HeldServices()) > 0) == want })
		})
	}
}

func TestOldReleaseEndsAnEarlierHold(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, listenAs("db", "127.0.0.1:0", "strategy: wrr", renamedServer))
	var last cluster.Hold
	for _, period := range []time.Duration{time.Hour, 0} {
		h := cluster.Hold{Service: plan.TCP.Key("db").String(), For: period}
		last = h.After(last, "lb-0", time.Now().Add(-10*time.Minute))
		if err := c.nodes[0].node.Current().Set(last.Record()); err != nil {
			t.Fatal(err)
		}
		c.eventually("the command applies", func(r *running) bool { return (len(r.operator.HeldServices()) > 0) == (period > 0) })
	}
}

func TestNodeWithAnotherNameDoesNotConfirmOverride(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, listenAs("old", "127.0.0.1:0", "strategy: wrr", renamedServer))
	for _, tt := range []struct {
		name, server string
		missing      int
	}{{"old", renamedServer, 0}, {"new", renamedServer, 1}, {"unrelated", "127.0.0.1:2", 0}} {
		c.nodes[1].mustReload(c.text(1, listenAs(tt.name, "127.0.0.1:0", "strategy: leastconn", tt.server)))
		for _, server := range []string{renamedServer, ""} {
			for _, on := range []bool{true, false} {
				got, err := c.nodes[0].operator.Override(t.Context(), admin.Order{Service: "old", Backend: server, Drain: &on})
				if err != nil || len(got.Missing) != tt.missing || len(got.Acked) != 2-tt.missing {
					t.Errorf("%s: drain %q %v: got %+v, %v; want %d missing", tt.name, server, on, got, err, tt.missing)
				}
			}
		}
	}
}

func TestNodeWithAnotherNameFromProviderDoesNotConfirmOverride(t *testing.T) {
	t.Parallel()
	var polls atomic.Int64
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, siteOf(fmt.Sprint("version-", polls.Add(1)), "http://"+renamedServer))
	}))
	defer site.Close()
	c := startCluster(t, 2, webOnly+fmt.Sprintf("providers: { http: { endpoint: %q, pollInterval: 1h } }\n", site.URL))
	c.eventually("the service is loaded", func(r *running) bool { return len(r.topology.View().Backends) == 1 })
	on := true
	order := admin.Order{Service: c.nodes[0].topology.View().Backends[0].Service.Name, Drain: &on}
	if got, err := c.nodes[0].operator.Override(t.Context(), order); err != nil || len(got.Missing) != 1 {
		t.Errorf("got %+v, %v; want 1 missing node", got, err)
	}
}

func TestSimultaneousOverridesAreConfirmed(t *testing.T) {
	t.Parallel()
	var servers []string
	for i := range 100 {
		servers = append(servers, fmt.Sprintf("127.0.0.%d:1", i+1))
	}
	c := startCluster(t, 2, listenAs("db", "127.0.0.1:0", "strategy: wrr", servers...))
	on := true
	var commands sync.WaitGroup
	for i, server := range servers {
		commands.Go(func() {
			got, err := c.nodes[i%2].operator.Override(t.Context(), admin.Order{Service: "db", Backend: server, Drain: &on})
			if err != nil || len(got.Acked) != 2 {
				t.Errorf("drain %s: got %+v, %v; want both nodes", server, got, err)
			}
		})
	}
	commands.Wait()
}
