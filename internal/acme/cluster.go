package acme

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

// The nodes of a cluster share certificates, their keys and the accounts. Each node has all on its own disk:
//
//  1. One node orders. It sends each file that it saves to the others, and goes on when they have it.
//  2. All nodes publish a checksum of their files. Where it differs, they request from each other what is newer.
//  3. Before the CA is told to look, all nodes have confirmed that they know the answer to its challenge.

// Peers are the other nodes of a cluster. Its methods are safe for concurrent use.
type Peers interface {
	// Nodes returns what is known of the cluster now.
	Nodes() Nodes
	// Announce tells all nodes the standing of this one.
	Announce(Standing)
	// Ask sends a request to a live node, and returns what Answer returns there.
	Ask(ctx context.Context, node string, request []byte) ([]byte, error)
	// Keys returns the keys for stored files; nil = the cluster is not encrypted.
	Keys() Keys
}

// Nodes is a cluster as one of its nodes sees it.
type Nodes struct {
	Self    string
	Settled bool                 // the others have been heard since the start
	Live    map[string]Standing  // other nodes that share certificates
	Alive   int                  // all live nodes, this one included
	Failed  map[string]time.Time // nodes that have stopped answering, and since when
}

const (
	syncInterval       = time.Second
	callTimeout        = 5 * time.Second  // of one request to a node
	initialSyncTimeout = 30 * time.Second // how long a starting node waits for the files of the others
	leaderDelay        = 2 * time.Second  // before the first order, so that two nodes that begin at the same time notice each other
	evenSplitDelay     = 10 * time.Minute // before the second of two equal parts of a cluster orders certificates for names that have none
	challengeLifetime  = 15 * time.Minute // of another node's answer to a challenge, should that node not take it back
)

// clusterNode is this node's part in its cluster. Its methods are safe for concurrent use; nil means that there is no cluster.
type clusterNode struct {
	*Manager
	peers Peers
	log   *slog.Logger
	wake  wakeup

	mu            sync.Mutex
	role          Role
	roleSince     time.Time       // of role
	leaderCtx     context.Context // ends with the role Ordering
	stepDown      context.CancelFunc
	synced        bool
	minoritySince time.Time                  // since when this node is not in the largest part of its cluster
	evenSplit     bool                       // its part is as large as the other
	challenges    map[sharedChallenge]func() // to challenges of this node's orders: nil; to those of others: what takes them back
	skipUntil     map[string]time.Time       // nodes that have not confirmed a file in time, which nobody waits for until then

	// Only run uses these.
	settledAt    time.Time
	lastChecksum map[string]uint64    // the last checksum of each node
	reconciled   map[string][2]uint64 // checksums of this node and another one after which there was nothing to request
	keyID        string               // of the key that encrypts the files

	reencryptAt time.Time // when to try again to encrypt files
}

func newClusterNode(m *Manager, p Peers) *clusterNode {
	return &clusterNode{
		Manager: m, peers: p, log: m.options.Log, wake: make(wakeup, 1), stepDown: func() {},
		challenges: make(map[sharedChallenge]func()), skipUntil: make(map[string]time.Time),
		lastChecksum: make(map[string]uint64), reconciled: make(map[string][2]uint64),
	}
}

// run takes part until the context ends. Others then order instead.
func (c *clusterNode) run(ctx context.Context) {
	for ctx.Err() == nil {
		c.tick(ctx)
		c.wake.wait(ctx, syncInterval)
	}
	c.setRole(Learning, false, false)
	c.peers.Announce(Standing{Learning, c.checksum()})
}

// tick compares this node with the others, and decides what it does.
func (c *clusterNode) tick(ctx context.Context) {
	if len(c.allSchedulers()) == 0 {
		return // no resolver is configured
	}
	c.reencrypt()
	n := c.peers.Nodes()
	now := time.Now()
	if !n.Settled {
		c.setRole(Learning, false, false)
		c.peers.Announce(Standing{Learning, c.checksum()})
		return
	}
	if c.settledAt.IsZero() {
		c.settledAt = now
	}
	sum, upToDate := c.pullAll(ctx, n)
	c.mu.Lock()
	c.synced = c.synced || upToDate || now.Sub(c.settledAt) >= initialSyncTimeout
	role := nextRole(c.role, c.synced, n)
	minority := inMinority(n) || !c.minoritySince.IsZero() && !upToDate // the larger part may have ordered meanwhile
	c.mu.Unlock()
	c.setRole(role, minority, isEvenSplit(n))
	c.peers.Announce(Standing{role, sum})
}

// Role is what a node does about the certificates of its cluster.
type Role byte

const (
	Learning Role = iota // it may lack files of the others
	Waiting              // it could order
	Ordering
)

// Standing is what a node tells the others about itself.
type Standing struct {
	Role Role
	Sum  uint64 // checksum of its files
}

// nextRole returns what a node does next. The one that orders goes on with it; the first by name begins.
func nextRole(current Role, synced bool, n Nodes) Role {
	if !synced {
		return Learning
	}
	first := true
	for name, other := range n.Live {
		if other.Role == Ordering && (current != Ordering || name < n.Self) {
			return Waiting
		}
		first = first && (other.Role != Waiting || n.Self < name)
	}
	if current == Ordering || first {
		return Ordering
	}
	return Waiting
}

// inMinority reports whether a cluster has broken into parts and this node is not in the largest one. Of equal halves, the one with the first
// name counts as the larger.
func inMinority(n Nodes) bool {
	if !isEvenSplit(n) {
		return n.Alive < len(n.Failed)
	}
	first := n.Self
	for name := range n.Live {
		first = min(first, name)
	}
	return slices.Min(slices.Collect(maps.Keys(n.Failed))) < first
}

func isEvenSplit(n Nodes) bool { return n.Alive == len(n.Failed) }

// setRole sets the role of this node.
func (c *clusterNode) setRole(role Role, minority, evenSplit bool) {
	c.mu.Lock()
	old, wasMinority := c.role, !c.minoritySince.IsZero()
	c.evenSplit = evenSplit
	if !minority {
		c.minoritySince = time.Time{}
	} else if !wasMinority {
		c.minoritySince = time.Now()
	}
	if c.role = role; role != old {
		c.roleSince = time.Now()
		c.stepDown()
		if role == Ordering {
			c.leaderCtx, c.stepDown = context.WithCancel(context.Background())
		}
	}
	c.mu.Unlock()
	if role != old && role == Ordering {
		c.log.Info("this node orders the certificates of the cluster")
	}
	switch {
	case !minority || wasMinority:
	case evenSplit:
		c.log.Warn("half of the cluster cannot be reached; this part orders only certificates that are about to expire, and after ten minutes those for names that have none")
	default:
		c.log.Warn("more than half of the cluster cannot be reached; this part orders only certificates that are about to expire")
	}
	if role != old || minority != wasMinority {
		for _, s := range c.allSchedulers() {
			s.wake.signal()
		}
	}
}

// leadership reports whether this node orders, and returns a context that ends when it no longer does.
func (c *clusterNode) leadership() (context.Context, bool) {
	if c == nil {
		return context.Background(), true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leaderCtx, c.role == Ordering && time.Since(c.roleSince) >= leaderDelay
}

// mayOrder reports whether a certificate may be ordered or renewed at present; r is nil if there is none.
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

// isSynced reports whether this node has what the others had when it started, or waits no longer for it.
func (c *clusterNode) isSynced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.synced
}
