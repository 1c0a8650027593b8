package acme

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// The nodes of a cluster share certificates, private keys and accounts. Each node stores a full copy:
//
//  1. Only the leader places orders. It pushes each file that it saves to the other nodes, and waits for them.
//  2. Every node announces a checksum of its files. If checksums differ, nodes pull the newer files from each other.
//  3. Every node must confirm that it can respond to a challenge before the CA is asked to validate it.

// Peers connects a Manager to the other nodes of a cluster. Its methods must be safe for concurrent use.
type Peers interface {
	// View returns the current state of the cluster.
	View() ClusterView
	// Announce publishes this node's status to all nodes.
	Announce(NodeStatus)
	// Call sends a request to a live node, and returns the result of Manager.HandleRequest on that node.
	Call(ctx context.Context, node string, request []byte) ([]byte, error)
	// Keys returns the keys for stored files, or nil if the cluster is not encrypted.
	Keys() Keys
}

// ClusterView is the state of a cluster as one node sees it.
type ClusterView struct {
	Self       string
	Settled    bool                  // whether this node has learned the cluster's state since it started
	Live       map[string]NodeStatus // the other live nodes that share certificates
	AliveCount int                   // number of live nodes, including this one
	Failed     map[string]time.Time  // unreachable nodes, with the time of their failure
}

const (
	syncInterval       = time.Second
	callTimeout        = 5 * time.Second
	initialSyncTimeout = 30 * time.Second // how long a starting node waits for the other nodes' files
	leaderDelay        = 2 * time.Second  // before a new leader orders, so that two new leaders notice each other
	evenSplitDelay     = 10 * time.Minute // before the losing half of an even split orders for new names
	challengeLifetime  = 15 * time.Minute // limits another node's challenge, in case that node never ends it
)

// clusterNode elects a leader and replicates files. It is safe for concurrent use. nil means that there is no cluster.
type clusterNode struct {
	*Manager
	peers Peers
	log   *slog.Logger
	wake  wakeup

	mu            sync.Mutex
	role          Role
	roleSince     time.Time
	leaderCtx     context.Context // ends when this node stops being the leader
	stepDown      context.CancelFunc
	synced        bool
	minoritySince time.Time                  // when this node entered a minority partition; zero if it is in none
	evenSplit     bool                       // whether exactly half of the nodes are reachable
	challenges    map[sharedChallenge]func() // cleanup of each presented challenge; nil for this node's own
	skipUntil     map[string]time.Time       // nodes that failed to confirm a push; pushes skip them until then

	// The remaining fields belong to the goroutine of run.
	settledAt    time.Time
	lastChecksum map[string]uint64    // by node
	reconciled   map[string][2]uint64 // this node's and the other node's checksum after the last pull
	keyID        string               // ID of the key that encrypts the files
	reencryptAt  time.Time            // when to retry after reencrypt failed
}

func newClusterNode(m *Manager, p Peers) *clusterNode {
	return &clusterNode{
		Manager: m, peers: p, log: m.options.Log, wake: make(wakeup, 1), stepDown: func() {},
		challenges: make(map[sharedChallenge]func()), skipUntil: make(map[string]time.Time),
		lastChecksum: make(map[string]uint64), reconciled: make(map[string][2]uint64),
	}
}

// run participates in the cluster until the context ends, and then steps down so that another node can lead.
func (c *clusterNode) run(ctx context.Context) {
	for ctx.Err() == nil {
		c.tick(ctx)
		c.wake.wait(ctx, syncInterval)
	}
	c.setRole(Syncing, false, false)
	c.peers.Announce(NodeStatus{Syncing, c.checksum()})
}

// tick syncs files with the other nodes and updates this node's role.
func (c *clusterNode) tick(ctx context.Context) {
	if len(c.allSchedulers()) == 0 {
		return // no resolver is configured
	}
	c.reencrypt()
	n := c.peers.View()
	now := time.Now()
	if !n.Settled {
		c.setRole(Syncing, false, false)
		c.peers.Announce(NodeStatus{Syncing, c.checksum()})
		return
	}
	if c.settledAt.IsZero() {
		c.settledAt = now
	}
	sum, upToDate := c.pullAll(ctx, n)
	c.mu.Lock()
	c.synced = c.synced || upToDate || now.Sub(c.settledAt) >= initialSyncTimeout
	role := nextRole(c.role, c.synced, n)
	// After a partition heals, first pull what the majority may have ordered.
	minority := inMinority(n) || (!c.minoritySince.IsZero() && !upToDate)
	c.mu.Unlock()
	c.setRole(role, minority, isEvenSplit(n))
	c.peers.Announce(NodeStatus{role, sum})
}

// Role is a node's role in ordering the cluster's certificates. Its values are sent between nodes.
type Role byte

const (
	Syncing  Role = iota // may still lack files of other nodes
	Follower             // can become the leader
	Leader
)

// NodeStatus is what a node announces to the other nodes.
type NodeStatus struct {
	Role     Role
	Checksum uint64 // covers the names and versions of the node's files
}

// nextRole elects the leader. A leader keeps its role; among several leaders or followers, the lowest name wins.
func nextRole(current Role, synced bool, n ClusterView) Role {
	if !synced {
		return Syncing
	}
	first := true
	for name, other := range n.Live {
		if other.Role == Leader && (current != Leader || name < n.Self) {
			return Follower
		}
		first = first && (other.Role != Follower || n.Self < name)
	}
	if current == Leader || first {
		return Leader
	}
	return Follower
}

// inMinority reports whether this node is in a minority partition. In an even split, the half with the lowest node name
// is the majority.
func inMinority(n ClusterView) bool {
	if !isEvenSplit(n) {
		return n.AliveCount < len(n.Failed)
	}
	first := n.Self
	for name := range n.Live {
		first = min(first, name)
	}
	return slices.Min(slices.Collect(maps.Keys(n.Failed))) < first
}

func isEvenSplit(n ClusterView) bool { return n.AliveCount == len(n.Failed) }

func (c *clusterNode) setRole(role Role, minority, evenSplit bool) {
	c.mu.Lock()
	old, wasMinority := c.role, !c.minoritySince.IsZero()
	c.evenSplit = evenSplit
	if !minority {
		c.minoritySince = time.Time{}
	} else if !wasMinority {
		c.minoritySince = time.Now()
	}
	c.role = role
	if role != old {
		c.roleSince = time.Now()
		c.stepDown()
		if role == Leader {
			c.leaderCtx, c.stepDown = context.WithCancel(context.Background())
		}
	}
	c.mu.Unlock()
	if role != old && role == Leader {
		c.log.Info("this node orders the certificates of the cluster")
	}
	switch {
	case !minority || wasMinority:
	case evenSplit:
		c.log.Warn("half of the cluster cannot be reached; " +
			"this part orders only certificates that are about to expire, " +
			"and after ten minutes those for names that have none")
	default:
		c.log.Warn("more than half of the cluster cannot be reached; " +
			"this part orders only certificates that are about to expire")
	}
	if role != old || minority != wasMinority {
		for _, s := range c.allSchedulers() {
			s.wake.signal()
		}
	}
}

// leadership reports whether this node may order as the leader. If so, the context ends when the node steps down.
func (c *clusterNode) leadership() (context.Context, bool) {
	if c == nil {
		return context.Background(), true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leaderCtx, c.role == Leader && time.Since(c.roleSince) >= leaderDelay
}

// mayOrder reports whether this node's partition may order a certificate now. r is nil if there is no record yet.
func (c *clusterNode) mayOrder(r *Record, now time.Time) bool {
	if c == nil {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.minoritySince.IsZero() {
		return true
	}
	if r == nil || r.leaf() == nil {
		return c.evenSplit && now.Sub(c.minoritySince) >= evenSplitDelay
	}
	return expiresSoon(r.leaf(), now)
}

func (c *clusterNode) isSynced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.synced
}
