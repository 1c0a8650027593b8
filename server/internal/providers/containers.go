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
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/docker"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/plan"
)

// Each node of a cluster reads only its own machine's Docker, and shares the containers with the other nodes:
//
//  1. It publishes the checksums of the pieces of its container list in a cluster record.
//  2. Nodes that lack pieces request them over TCP.
//  3. Each node combines the containers of all nodes as if one Docker ran them.

// errNoResponseYet is the state of a Docker that has neither responded nor failed.
var errNoResponseYet = errors.New("no response yet")

// sharedContainers exchanges containers with the other nodes. It outlives a restart of the Docker provider.
type sharedContainers struct {
	changed  chan struct{}     // capacity 1: the control goroutine has received a cluster update
	messages chan cluster.Data // from other nodes, forwarded by the control goroutine

	joining context.Context // ends when this node first joins the cluster
	joined  context.CancelFunc

	synced      atomic.Bool                         // the other nodes' initial lists are in use, or have timed out
	globalAddrs atomic.Pointer[map[netip.Addr]bool] // addresses that mean the same server on all nodes; may be nil
	status      atomic.Pointer[[]inventory.Status]  // of the other nodes; nil if unknown

	// Only the provider's goroutine uses the remaining fields.
	log    *slog.Logger
	reach  inventory.Reach
	docker *config.DockerProvider

	listed         []provider.Object // this node's containers, as Docker lists them
	local          []provider.Object // this node's containers, as this node reaches them
	shared         []provider.Object // the containers that other nodes can reach, as these nodes reach them
	pieces         inventory.Pieces  // the encoded shared containers; nil until they are known
	remoteDocker   bool              // Docker runs on another machine, so every node reads it directly
	dockerErr      error             // of the last attempt to list the containers
	loggedUnshared map[string]bool   // by container name
	warned         map[string]string // probable label mistakes that were logged, by service or container

	nodes     *inventory.Nodes
	emitted   uint64       // nodes.Changes() when the containers were last emitted
	self      *node.Member // the cluster node that has published the record
	published []byte
	joinedAt  time.Time // when this process first had a cluster node
	unsaved   bool      // the state file is out of date
	savedAt   time.Time

	probing  bool // the containers of unreachable nodes are being probed
	probedAt time.Time
	probed   chan map[netip.AddrPort]bool // capacity 1: which addresses accept connections

	background sync.WaitGroup // the goroutines that watch has started
}

func newSharedContainers() *sharedContainers {
	joining, joined := context.WithCancel(context.Background())
	return &sharedContainers{
		joining: joining, joined: joined,
		changed: make(chan struct{}, 1), messages: make(chan cluster.Data, 64), dockerErr: errNoResponseYet,
		loggedUnshared: make(map[string]bool), warned: make(map[string]string),
		probed: make(chan map[netip.AddrPort]bool, 1),
	}
}

// watch emits the containers of all nodes whenever they change, until ctx ends.
func (c *sharedContainers) watch(
	ctx context.Context, m *Manager, reach inventory.Reach, cfg *config.DockerProvider, emit objectsFunc,
) {
	c.log, c.reach, c.docker, c.published = m.log, reach, cfg, nil
	c.probing = len(c.probed) > 0 // a probe that has panicked sends no result
	file := m.statePath(containersFile)
	if c.nodes == nil {
		c.nodes = inventory.NewNodes(reach.Addr)
		c.restoreRecent(m, file, time.Now())
	}
	type listing struct {
		objects []provider.Object
		err     error
	}
	listings := make(chan listing)
	defer c.background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // ends the goroutines after a panic
	c.background.Go(panics.Guard(ctx, func() {
		docker.Watch(ctx, dockerOptions(cfg), func(objects []provider.Object, err error) {
			select {
			case listings <- listing{objects, err}:
			case <-ctx.Done():
			}
		})
	}))
	tick := time.NewTicker(syncInterval)
	defer tick.Stop()
	for {
		listed := false
		select {
		case l := <-listings:
			listed, c.dockerErr = true, l.err
			if l.err == nil {
				c.setLocal(l.objects)
			}
		case d := <-c.messages:
			c.receive(d)
		case accepted := <-c.probed:
			c.probing = false
			c.nodes.Checked(accepted, time.Now())
		case <-c.changed:
		case <-tick.C:
			c.save(m, file, minSaveInterval)
		case <-ctx.Done():
			c.save(m, file, 0)
			return
		}
		synced := c.synced.Load()
		if self := m.node.Current(); self != nil { // nil during the start, or if another process is the node
			c.sync(ctx, self, time.Now())
			synced = synced || (self.IsSettled() && (c.nodes.Complete() || time.Since(c.joinedAt) >= initialSyncTimeout))
		}
		// Waiting for synced makes the initial lists of all nodes a single change.
		if changes := c.nodes.Changes(); listed || (synced && changes != c.emitted) {
			c.emitted, c.unsaved = changes, true
			c.emitAll(emit)
		}
		if synced && !c.synced.Swap(true) {
			m.loop.Wake() // the process may be ready now
		}
	}
}

// setLocal replaces this node's containers, and encodes those that it shares.
func (c *sharedContainers) setLocal(objects []provider.Object) {
	options, exists := dockerLabels(c.docker), make(map[string]bool)
	c.listed, c.local, c.shared = objects, nil, nil
	if c.remoteDocker = !isLocalDocker(c.docker.Endpoint, objects); c.remoteDocker {
		c.local, objects = objects, nil
	}
	for _, o := range objects {
		exists[o.Name] = true
		local, shared, reachable := c.reach.Share(o)
		c.local = append(c.local, local)
		switch {
		case !options.Uses(&o):
		case reachable:
			shared.Labels = c.sharedLabels(o.Labels)
			c.shared = append(c.shared, shared)
		case slices.ContainsFunc(slices.Collect(maps.Keys(o.Labels)), isWeirLabel):
			c.logUnshared(o.Name, "it publishes no port at this node's address")
		}
	}
	maps.DeleteFunc(c.loggedUnshared, func(name string, _ bool) bool { return !exists[name] })
	pieces, omitted, err := inventory.Pack(c.shared, c.pieces)
	if err != nil {
		c.log.Error("cluster: cannot share this node's containers", "error", err)
		return
	}
	c.pieces = pieces
	for _, name := range omitted {
		c.logUnshared(name, "its labels are too long, or there are too many containers")
	}
}

// isLocalDocker reports whether Docker runs on this machine. Every node reads a remote Docker directly, and does not
// know the address of its published ports.
func isLocalDocker(endpoint string, objects []provider.Object) bool {
	u, err := url.Parse(endpoint)
	if err != nil {
		return false // not reached: config has validated the endpoint
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Scheme == "unix" || u.Hostname() == "localhost" || (err == nil && ip.IsLoopback()) ||
		slices.ContainsFunc(objects, func(o provider.Object) bool { return o.Self })
}

// logUnshared logs once why the other nodes do not serve a container.
func (c *sharedContainers) logUnshared(name, reason string) {
	if !c.loggedUnshared[name] {
		c.loggedUnshared[name] = true
		c.log.Info("only this node serves a container", "name", name, "why", reason)
	}
}

func isWeirLabel(name string) bool {
	prefix, _, _ := strings.Cut(name, ".")
	return strings.EqualFold(prefix, "traefik") || strings.EqualFold(prefix, "weir")
}

// sharedLabels returns only the labels that weir uses, because other labels may be secret.
func (c *sharedContainers) sharedLabels(labels map[string]string) map[string]string {
	shared, templates := make(map[string]string), c.docker.Constraints+c.docker.DefaultRule
	for name, value := range labels {
		if isWeirLabel(name) || name == provider.ComposeProject || strings.Contains(templates, name) {
			shared[name] = value
		}
	}
	return shared
}

// emitAll emits the containers of all nodes.
func (c *sharedContainers) emitAll(emit objectsFunc) {
	if errors.Is(c.dockerErr, errNoResponseYet) { // the saved containers are used only if Docker fails
		return
	}
	theirs, ours := c.nodes.Objects(), c.shared
	if c.remoteDocker {
		ours = c.local
	}
	if c.pieces == nil && len(theirs) == 0 {
		emit(nil, c.dockerErr) // nothing is known
		return
	}
	global := make(map[netip.Addr]bool)
	for _, o := range slices.Concat(ours, theirs) {
		for _, n := range o.Networks {
			global[n.Addr] = true
		}
		for _, p := range o.Ports {
			global[p.Host.Addr()] = true
		}
	}
	c.globalAddrs.Store(&global)
	emit(append(append([]provider.Object{}, c.local...), theirs...), c.dockerErr)
}

// isNodeLocal reports whether a server's address means another server on other nodes, as the address of a container on
// a private network does. It is safe on any goroutine.
func (c *sharedContainers) isNodeLocal(service plan.ServiceKey, server netip.AddrPort) bool {
	global := c.globalAddrs.Load()
	return objectid.Named(service.Name).Provider() == "docker" && (global == nil || !(*global)[server.Addr()])
}
