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
	shareInterval   = time.Second
	confirmTimeout  = 5 * time.Second  // of one request to a node
	completeTimeout = 30 * time.Second // how long a starting node waits for the files of the others
	beginPause      = 2 * time.Second  // before the first order, so that two nodes that begin at the same time notice each other
	newNamesPause   = 10 * time.Minute // before the second of two equal parts of a cluster orders certificates for names that have none
	answerLifetime  = 15 * time.Minute // of another node's answer to a challenge, should that node not take it back
)

// sharing is this node's part in its cluster. Its methods are safe for concurrent use; nil means that there is no cluster.
type sharing struct {
	*Manager
	peers Peers
	log   *slog.Logger
	wake  wakeup

	mu       sync.Mutex
	role     Role
	since    time.Time       // of role
	reign    context.Context // ends with the role Ordering
	abdicate context.CancelFunc
	complete bool
	smaller  time.Time               // since when this node is not in the largest part of its cluster
	half     bool                    // its part is as large as the other
	answers  map[sharedAnswer]func() // to challenges of this node's orders: nil; to those of others: what takes them back
	late     map[string]time.Time    // nodes that have not confirmed a file in time, which nobody waits for until then

	// Only run uses these.
	settled  time.Time
	seen     map[string]uint64    // the last checksum of each node
	compared map[string][2]uint64 // checksums of this node and another one after which there was nothing to request
	keyID    string               // of the key that encrypts the files

	encryptAt time.Time // when to try again to encrypt files
}

func newSharing(m *Manager, p Peers) *sharing {
	return &sharing{
		Manager: m, peers: p, log: m.options.Log, wake: make(wakeup, 1), abdicate: func() {},
		answers: make(map[sharedAnswer]func()), late: make(map[string]time.Time),
		seen: make(map[string]uint64), compared: make(map[string][2]uint64),
	}
}

// run takes part until the context ends. Others then order instead.
func (s *sharing) run(ctx context.Context) {
	for ctx.Err() == nil {
		s.step(ctx)
		s.wake.wait(ctx, shareInterval)
	}
	s.take(Learning, false, false)
	s.peers.Announce(Standing{Learning, s.sum()})
}

// step compares this node with the others, and decides what it does.
func (s *sharing) step(ctx context.Context) {
	if len(s.all()) == 0 {
		return // no resolver is configured
	}
	s.encryptAgain()
	n := s.peers.Nodes()
	now := time.Now()
	if !n.Settled {
		s.take(Learning, false, false)
		s.peers.Announce(Standing{Learning, s.sum()})
		return
	}
	if s.settled.IsZero() {
		s.settled = now
	}
	sum, equal := s.requestAll(ctx, n)
	s.mu.Lock()
	s.complete = s.complete || equal || now.Sub(s.settled) >= completeTimeout
	role := nextRole(s.role, s.complete, n)
	smaller := isSmallerPart(n) || !s.smaller.IsZero() && !equal // the larger part may have ordered meanwhile
	s.mu.Unlock()
	s.take(role, smaller, isHalf(n))
	s.peers.Announce(Standing{role, sum})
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
func nextRole(now Role, complete bool, n Nodes) Role {
	if !complete {
		return Learning
	}
	first := true
	for name, other := range n.Live {
		if other.Role == Ordering && (now != Ordering || name < n.Self) {
			return Waiting
		}
		first = first && (other.Role != Waiting || n.Self < name)
	}
	if now == Ordering || first {
		return Ordering
	}
	return Waiting
}

// isSmallerPart reports whether a cluster has broken into parts and this node is not in the largest one. Of equal halves, the one with the first
// name counts as the larger.
func isSmallerPart(n Nodes) bool {
	if !isHalf(n) {
		return n.Alive < len(n.Failed)
	}
	first := n.Self
	for name := range n.Live {
		first = min(first, name)
	}
	return slices.Min(slices.Collect(maps.Keys(n.Failed))) < first
}

func isHalf(n Nodes) bool { return n.Alive == len(n.Failed) }

// take sets the role of this node.
func (s *sharing) take(role Role, smaller, half bool) {
	s.mu.Lock()
	before, wasSmaller := s.role, !s.smaller.IsZero()
	s.half = half
	if !smaller {
		s.smaller = time.Time{}
	} else if !wasSmaller {
		s.smaller = time.Now()
	}
	if s.role = role; role != before {
		s.since = time.Now()
		s.abdicate()
		if role == Ordering {
			s.reign, s.abdicate = context.WithCancel(context.Background())
		}
	}
	s.mu.Unlock()
	if role != before && role == Ordering {
		s.log.Info("this node orders the certificates of the cluster")
	}
	switch {
	case !smaller || wasSmaller:
	case half:
		s.log.Warn("half of the cluster cannot be reached; this part orders only certificates that are about to expire, and after ten minutes those for names that have none")
	default:
		s.log.Warn("more than half of the cluster cannot be reached; this part orders only certificates that are about to expire")
	}
	if role != before || smaller != wasSmaller {
		for _, own := range s.all() {
			own.wake.signal()
		}
	}
}

// orders reports whether this node orders, and returns a context that ends when it no longer does.
func (s *sharing) orders() (context.Context, bool) {
	if s == nil {
		return context.Background(), true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reign, s.role == Ordering && time.Since(s.since) >= beginPause
}

// allows reports whether a certificate may be ordered or renewed at present; r is nil if there is none.
func (s *sharing) allows(r *Record, now time.Time) bool {
	if s == nil {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.smaller.IsZero() {
		return true
	}
	if r == nil || r.leaf() == nil {
		return s.half && now.Sub(s.smaller) >= newNamesPause
	}
	return endsSoon(r.leaf(), now)
}

// isComplete reports whether this node has what the others had when it started, or waits no longer for it.
func (s *sharing) isComplete() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.complete
}
