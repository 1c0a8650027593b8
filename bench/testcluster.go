package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

// testCluster is a cluster of weir nodes, or a single one, with the backends of its only service.
type testCluster struct {
	weir    string // path of weir
	dir     string
	spec    clusterSpec
	nodes   []*node
	origins []*origin
	log     *clusterLog
	began   int // log position when the cluster was ready
}

// clusterSpec has the size of a cluster and its probe settings.
type clusterSpec struct {
	nodes, origins    int
	interval, timeout time.Duration // of probes
}

// node is a weir node.
type node struct {
	name                   string
	admin, gossip, listens string
	p                      *proc.Process // nil = not running
	heard                  chan struct{} // closed when its log has been read completely
}

const (
	// clusterTimeout is how long a cluster, or a restarted node, may take to become ready.
	clusterTimeout = 60 * time.Second
	// stableTimeout is how long it may then take to become stable.
	stableTimeout = 30 * time.Second
)

// nodeConfig is the configuration template of a node. The defaults apply to everything else, so a single balancer marks a
// backend down after three failed probes, half a second apart.
const nodeConfig = `log: { level: info, format: json }
admin: { address: "{{.Node.Admin}}" }
entryPoints: { bench: { address: "{{.Node.Listens}}" } }
{{- if gt (len .Nodes) 1}}
cluster:
  name: bench
  node: {{.Node.Name}}
  bind: "{{.Node.Gossip}}"
  stateFile: "{{.Dir}}/{{.Node.Name}}.json"
  join:
{{- range .Nodes}}
    - "{{.Gossip}}"
{{- end}}
{{- end}}
tcp:
  routers: { all: { entryPoints: [bench], rule: "HostSNI(` + "`*`" + `)", service: origin } }
  services:
    origin:
      loadBalancer:
        # A client always reaches the same backend, so the test knows
        # which one it is.
        strategy: maglev
        hashKey: sourceIP
        slowStart: 0s
        healthCheck: { interval: {{.Interval}}, timeout: {{.Timeout}} }
        servers:
{{- range .Origins}}
          - { address: "{{.}}" }
{{- end}}
`

// newTestCluster starts a cluster. It returns when all nodes are members and all backends are up. An error includes the end
// of the node's log.
func newTestCluster(ctx context.Context, weir, dir string, spec clusterSpec) (*testCluster, error) {
	c := &testCluster{weir: weir, dir: dir, spec: spec, log: newClusterLog()}
	if err := c.begin(ctx); err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

func (c *testCluster) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	var err error
	if c.origins, err = newOrigins(c.spec.origins); err != nil {
		return err
	}
	for i := range c.spec.nodes {
		n := &node{name: fmt.Sprintf("lb-%d", i+1)}
		if err := c.assignAddresses(n); err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		if err := c.write(n); err != nil {
			return err
		}
		if err := c.start(n); err != nil {
			return err
		}
	}
	names, addrs := c.names(), c.addrs()
	if _, err := c.awaitLines(ctx, 0, expectedLines{memberThere, names, names}); err != nil {
		return err
	}
	if _, err := c.awaitLines(ctx, 0, expectedLines{backendUp, names, addrs}); err != nil {
		return err
	}
	for _, n := range c.nodes {
		if err := c.ready(ctx, n); err != nil {
			return err
		}
	}
	c.awaitStable(ctx)
	c.began = c.log.mark()
	return ctx.Err()
}

// assignAddresses gives a node its addresses, all different.
func (c *testCluster) assignAddresses(n *node) error {
	for _, addr := range []*string{&n.admin, &n.gossip, &n.listens} {
		for *addr == "" {
			found, err := freeAddr("tcp", "127.0.0.1")
			if err != nil {
				return err
			}
			taken := slices.ContainsFunc(append(c.nodes, n), func(o *node) bool {
				return slices.Contains([]string{o.admin, o.gossip, o.listens}, found)
			})
			if !taken && free("udp", found) == nil { // gossip uses TCP and UDP
				*addr = found
			}
		}
	}
	return nil
}

// write writes the configuration of a node.
func (c *testCluster) write(n *node) error {
	type place struct{ Name, Admin, Gossip, Listens string }
	data := struct {
		Node              place
		Nodes             []place
		Dir               string
		Origins           []string
		Interval, Timeout time.Duration
	}{Dir: c.dir, Origins: c.addrs(), Interval: c.spec.interval, Timeout: c.spec.timeout}
	for _, o := range c.nodes {
		at := place{o.name, o.admin, o.gossip, o.listens}
		data.Nodes = append(data.Nodes, at)
		if o == n {
			data.Node = at
		}
	}
	t, err := template.New("").Parse(nodeConfig)
	if err != nil {
		return err
	}
	var b strings.Builder
	if err := t.Execute(&b, data); err != nil {
		return err
	}
	return os.WriteFile(c.file(n, ".yaml"), []byte(b.String()), 0o600)
}

func (c *testCluster) file(n *node, kind string) string { return filepath.Join(c.dir, n.name+kind) }

// start starts a node.
func (c *testCluster) start(n *node) error {
	r, w, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("start %s: %w", n.name, err)
	}
	n.p, err = proc.Start(proc.Command{
		Path: c.weir, Args: []string{"run", "-c", c.file(n, ".yaml")}, Dir: c.dir, CPU: proc.Anywhere,
		Log: c.file(n, ".out"), Errors: w,
	})
	if err != nil {
		r.Close()
		return err
	}
	heard := make(chan struct{})
	n.heard = heard
	go func() {
		defer close(heard)
		defer r.Close()
		c.log.read(n.name, r)
	}()
	return nil
}

// ready waits until /readyz of a node succeeds.
func (c *testCluster) ready(ctx context.Context, n *node) error {
	b := balancer{name: n.name, ready: "http://" + n.admin + "/readyz"}
	if err := b.await(ctx, n.p, site{}); err != nil {
		select {
		case <-n.p.Done():
			<-n.heard
		default:
		}
		return fmt.Errorf("%s: %w; end of its log:\n%s", n.name, err, indent(c.log.last(n.name, 10)))
	}
	return nil
}

// awaitStable waits until no node considers itself unreliable, as nodes do that have just started or respond slowly. On a
// busy machine it gives up after stableTimeout.
func (c *testCluster) awaitStable(ctx context.Context) {
	c.until(ctx, func(s clusterStatus) bool {
		return s.Settled && s.Awareness == 0 && !slices.ContainsFunc(s.Members, func(m memberStatus) bool {
			return m.State == "alive" && m.Doubt != ""
		})
	})
}

// awaitQuiet waits until no node has gossip messages left to send.
func (c *testCluster) awaitQuiet(ctx context.Context) {
	c.until(ctx, func(s clusterStatus) bool { return s.GossipQueue == 0 })
}

// until waits until a condition is true for all nodes, or until stableTimeout.
func (c *testCluster) until(ctx context.Context, holds func(clusterStatus) bool) {
	ctx, cancel := context.WithTimeout(ctx, stableTimeout)
	defer cancel()
	for !c.all(ctx, holds) {
		if pause(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

func (c *testCluster) all(ctx context.Context, holds func(clusterStatus) bool) bool {
	if len(c.nodes) == 1 {
		return true
	}
	for _, n := range c.nodes {
		if n.p == nil {
			continue
		}
		if s, err := n.clusterStatus(ctx); err != nil || !holds(s) {
			return false
		}
	}
	return true
}

// awaitLines waits for log lines after a position. An error includes the state of the backend on the first node without its
// line.
func (c *testCluster) awaitLines(ctx context.Context, mark int, t expectedLines) ([]entry, error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	for _, n := range c.nodes {
		if p, heard := n.p, n.heard; p != nil && slices.Contains(t.nodes, n.name) {
			go func() {
				select {
				case <-p.Done():
					<-heard
					end(&endedError{n.name, p.Err()})
				case <-ctx.Done():
				}
			}()
		}
	}
	heard, err := c.log.await(ctx, mark, t)
	var late *missingError
	if errors.As(err, &late) {
		m := late.lines[0]
		node := m.node
		if ended := new(endedError); errors.As(err, &ended) {
			node = ended.node
		}
		err = fmt.Errorf("%w; %s\nend of the log of %s:\n%s", err, c.backendJSON(m), node, indent(c.log.last(node, 10)))
	}
	return heard, err
}

// endedError says that the process of a node has ended.
type endedError struct {
	node string
	exit error
}

func (e *endedError) Error() string { return fmt.Sprintf("%s has ended (%v)", e.node, e.exit) }

// backendJSON returns the state of a backend on a node in JSON.
func (c *testCluster) backendJSON(m missing) string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var all []json.RawMessage
	for _, n := range c.nodes {
		if n.name != m.node {
			continue
		}
		if err := n.get(ctx, "/api/v1/backends", &all); err != nil {
			return err.Error()
		}
	}
	for _, one := range all {
		if strings.Contains(string(one), `"`+m.subject+`"`) {
			return string(one)
		}
	}
	return m.node + " has no backend " + m.subject
}

// names returns the names of the running nodes.
func (c *testCluster) names() []string {
	var names []string
	for _, n := range c.nodes {
		if n.p != nil {
			names = append(names, n.name)
		}
	}
	return names
}

func (c *testCluster) addrs() []string {
	var addrs []string
	for _, o := range c.origins {
		addrs = append(addrs, o.addr)
	}
	return addrs
}

// kill sends SIGKILL to a node and returns the time before that.
func (c *testCluster) kill(n *node) time.Time {
	at := time.Now()
	c.log.add(entry{At: at, Message: killed, Member: n.name})
	n.p.Kill()
	n.p = nil
	return at
}

// restart starts a killed node and returns when it is ready and a member again.
func (c *testCluster) restart(ctx context.Context, n *node) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	mark, others := c.log.mark(), c.names()
	if err := c.start(n); err != nil {
		return err
	}
	if _, err := c.awaitLines(ctx, mark, expectedLines{memberThere, others, []string{n.name}}); err != nil {
		return err
	}
	if err := c.ready(ctx, n); err != nil {
		return err
	}
	c.awaitStable(ctx)
	return ctx.Err()
}

// stop kills all nodes and closes the backends. A graceful stop is not measured.
func (c *testCluster) stop() {
	for _, n := range c.nodes {
		if n.p != nil {
			n.p.Kill()
			n.p = nil
		}
	}
	closeOrigins(c.origins)
}

// unexpected returns log lines since the start that should not be there: failures without a kill, recoveries, and errors.
func (c *testCluster) unexpected() []string {
	entries, _ := c.log.since(c.began)
	var odd []string
	kills := make(map[string]int)
	deaths := make(map[missing]int) // failures correctly reported by a node
	for _, e := range entries {
		m := missing{e.Node, e.about()}
		wrong := e.At.IsZero() || e.Level == "ERROR"
		switch e.Message {
		case killed:
			kills[m.subject]++
		case backendDown, memberGone:
			if wrong = deaths[m] >= kills[m.subject]; !wrong {
				deaths[m]++
			}
		case backendUp: // also logged at startup
			wrong = deaths[m] > 0
		}
		if wrong {
			odd = append(odd, e.Node+": "+e.text)
		}
	}
	return odd
}

// clusterStatus is the response of /api/v1/cluster.
type clusterStatus struct {
	Settled     bool           `json:"settled"`
	Awareness   int            `json:"awareness"`
	GossipQueue int            `json:"gossipQueue"` // packets
	Members     []memberStatus `json:"members"`
	Sent        traffic        `json:"sent"`
}

// memberStatus is a member in clusterStatus.
type memberStatus struct {
	State string `json:"state"`
	Doubt string `json:"doubt"`
}

// traffic has the counters of what a node has sent to other nodes since its start.
type traffic struct {
	Packets     uint64 `json:"packets"`
	PacketBytes uint64 `json:"packetBytes"`
	Streams     uint64 `json:"streams"`
	StreamBytes uint64 `json:"streamBytes"`
}

func (n *node) clusterStatus(ctx context.Context) (clusterStatus, error) {
	var s clusterStatus
	return s, n.get(ctx, "/api/v1/cluster", &s)
}

// get requests a path of a node's admin API.
func (n *node) get(ctx context.Context, path string, into any) error {
	res, err := fetch(ctx, "http://"+n.admin+path)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	return json.NewDecoder(res.Body).Decode(into)
}
