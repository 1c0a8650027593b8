package providers

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/docker"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
)

// Each node of a cluster reads the Docker of its own machine only, and tells the others what runs there:
//
//  1. It publishes the checksums of its list, in a record of the cluster.
//  2. Nodes that lack pieces of the list request them, over connections.
//  3. Each node joins the containers of all nodes as if one Docker had them.

// errNotAnswered is the state of a Docker that has neither answered nor failed yet.
var errNotAnswered = errors.New("no answer yet")

// sharedContainers is the containers of this node that others use, and those of others that this one uses. It stays when the provider is started
// anew. Only the goroutine of watch uses the fields after the first ones.
type sharedContainers struct {
	changed  chan struct{}     // capacity 1: the cluster has news; sent by Run's goroutine
	messages chan cluster.Data // of other nodes; sent by Run's goroutine

	complete atomic.Bool                         // what the other nodes had when this one started is in use, or late
	common   atomic.Pointer[map[netip.Addr]bool] // addresses that mean the same on all nodes; nil = none
	status   atomic.Pointer[[]inventory.Status]  // of the other nodes; nil = unknown

	log    *slog.Logger
	reach  inventory.Reach
	docker *config.DockerProvider
	use    func([]provider.Object, error)

	listed []provider.Object // of this node
	own    []provider.Object // the same as this node uses them
	told   []provider.Object // those of them that the others reach, as they do
	remote bool              // they run on another machine, whose Docker each node reads itself
	err    error             // of the last attempt to list them
	pieces inventory.Pieces  // of told; nil = nothing is known yet
	logged map[string]bool   // why containers are not told, by their names
	warned map[string]string // probable mistakes in labels that are in the log, by what has them

	nodes     *inventory.Nodes
	used      uint64       // nodes.Changes() when the containers were last joined
	node      *node.Member // that published has been given to
	published []byte
	began     time.Time // when node was first seen
	checks    containerChecks
	unsaved   bool // the file is not up to date
	savedAt   time.Time

	background sync.WaitGroup // goroutines of watch
}

func newSharedContainers() *sharedContainers {
	return &sharedContainers{
		changed: make(chan struct{}, 1), messages: make(chan cluster.Data, 64), err: errNotAnswered,
		logged: make(map[string]bool), warned: make(map[string]string), checks: containerChecks{done: make(chan map[netip.AddrPort]bool, 1)},
	}
}

// dockerAnswer is a list of containers, or the error.
type dockerAnswer struct {
	objects []provider.Object
	err     error
}

// watch calls use with the containers of all nodes, and when they change, until ctx ends.
func (c *sharedContainers) watch(ctx context.Context, m *Manager, r inventory.Reach, p *config.DockerProvider, use func([]provider.Object, error)) {
	c.log, c.reach, c.docker, c.use, c.published = m.log, r, p, use, nil
	file := m.containersFile()
	if c.nodes == nil {
		c.nodes = inventory.NewNodes(r.Addr)
		c.restoreRecent(m, file, time.Now())
	}
	answers := make(chan dockerAnswer)
	defer c.background.Wait()
	c.background.Go(func() {
		docker.Watch(ctx, dockerOptions(p), func(objects []provider.Object, err error) {
			select {
			case answers <- dockerAnswer{objects, err}:
			case <-ctx.Done():
			}
		})
	})
	compare := time.NewTicker(compareInterval)
	defer compare.Stop()
	for {
		answered := false
		select {
		case a := <-answers:
			c.list(a)
			answered = true
		case d := <-c.messages:
			c.receive(d)
		case accepted := <-c.checks.done:
			c.checks.running = false
			c.nodes.Checked(accepted, time.Now())
		case <-c.changed:
		case <-compare.C:
			c.save(m, file, saveInterval)
		case <-ctx.Done():
			c.save(m, file, 0)
			return
		}
		t := m.node.Current()
		if t != nil { // else weir is starting, or another process is the node now
			c.compare(ctx, t, time.Now())
		}
		started := c.complete.Load() || t != nil && c.isComplete(t, time.Now()) // at the start, the lists of all nodes are one change
		if changes := c.nodes.Changes(); answered || started && changes != c.used {
			c.used, c.unsaved = changes, true
			c.join()
		}
		if started && !c.complete.Swap(true) {
			m.loop.Wake() // checks readiness
		}
	}
}

// list takes a new list of this node's containers.
func (c *sharedContainers) list(a dockerAnswer) {
	if c.err = a.err; a.err != nil {
		return
	}
	options, here := dockerLabels(c.docker), make(map[string]bool)
	c.listed, c.own, c.told = a.objects, nil, nil
	if c.remote = !isLocalDocker(c.docker.Endpoint, a.objects); c.remote {
		c.own, a.objects = a.objects, nil
	}
	for _, o := range a.objects {
		here[o.Name] = true
		own, told, shared := c.reach.Share(o)
		c.own = append(c.own, own)
		switch {
		case !options.Uses(&o):
		case shared:
			told.Labels = c.toldLabels(o.Labels)
			c.told = append(c.told, told)
		case hasOwnLabels(o.Labels):
			c.notTold(o.Name, "it publishes no port at this node's address")
		}
	}
	maps.DeleteFunc(c.logged, func(name string, _ bool) bool { return !here[name] })
	pieces, left, err := inventory.Pack(c.told, c.pieces)
	if err != nil {
		c.log.Error("cluster: cannot tell the other nodes which containers run here", "error", err)
		return
	}
	c.pieces = pieces
	for _, name := range left {
		c.notTold(name, "its labels are too long, or there are too many containers")
	}
}

// isLocalDocker reports whether a Docker runs on this machine. Each node reads that of another machine itself, and knows no address for its
// published ports.
func isLocalDocker(endpoint string, objects []provider.Object) bool {
	u, err := url.Parse(endpoint)
	if err != nil {
		return false // not reached: config has parsed it
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Scheme == "unix" || u.Hostname() == "localhost" || err == nil && ip.IsLoopback() ||
		slices.ContainsFunc(objects, func(o provider.Object) bool { return o.Self })
}

// notTold logs once why the other nodes do not serve a container.
func (c *sharedContainers) notTold(name, why string) {
	if !c.logged[name] {
		c.logged[name] = true
		c.log.Info("only this node serves a container", "name", name, "why", why)
	}
}

// hasOwnLabels reports whether somebody has written labels for weir.
func hasOwnLabels(labels map[string]string) bool {
	for name := range labels {
		if isOwnLabel(name) {
			return true
		}
	}
	return false
}

func isOwnLabel(name string) bool {
	prefix, _, _ := strings.Cut(name, ".")
	return strings.EqualFold(prefix, "traefik") || strings.EqualFold(prefix, "weir")
}

// toldLabels returns the labels that weir uses. Others may be secret.
func (c *sharedContainers) toldLabels(labels map[string]string) map[string]string {
	told := make(map[string]string)
	for name, value := range labels {
		if isOwnLabel(name) || name == provider.ComposeProject || strings.Contains(c.docker.Constraints+c.docker.DefaultRule, name) {
			told[name] = value
		}
	}
	return told
}

// join passes the containers of all nodes on.
func (c *sharedContainers) join() {
	if errors.Is(c.err, errNotAnswered) { // the saved containers are only for the case that Docker fails
		return
	}
	theirs, ours := c.nodes.Objects(), c.told
	if c.remote {
		ours = c.own
	}
	if c.pieces == nil && len(theirs) == 0 {
		c.use(nil, c.err) // nothing is known
		return
	}
	common := make(map[netip.Addr]bool)
	for _, all := range [][]provider.Object{ours, theirs} {
		for _, o := range all {
			for _, n := range o.Networks {
				common[n.Addr] = true
			}
			for _, p := range o.Ports {
				common[p.Host.Addr()] = true
			}
		}
	}
	c.common.Store(&common)
	c.use(append(append([]provider.Object{}, c.own...), theirs...), c.err)
}

// onlyHere reports whether the address of a server means another one on other nodes, such as that of a container on a private network. Any
// goroutine may call it.
func (c *sharedContainers) onlyHere(service plan.ServiceKey, server netip.AddrPort) bool {
	if !strings.HasSuffix(service.Name, "@docker") {
		return false
	}
	common := c.common.Load()
	return common == nil || !(*common)[server.Addr()]
}
