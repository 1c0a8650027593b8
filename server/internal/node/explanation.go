package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// healthExplanations caches the evaluator's explanations for the admin API, because explaining delays decisions.
type healthExplanations struct {
	mu   sync.Mutex
	at   time.Time
	last map[upstream.Key]cluster.Explanation

	outdated atomic.Bool // a backend's health has changed since at
}

const (
	explanationsTTL  = 250 * time.Millisecond // how long explanations count as current
	explanationsWait = time.Second            // how long a caller waits for new explanations
)

// explainHealth returns why each backend is up or down. It must not be called on the control goroutine.
func (n *Node) explainHealth(now time.Time) map[upstream.Key]cluster.Explanation {
	cache := &n.explanations
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if !cache.outdated.Swap(false) && now.Sub(cache.at) < explanationsTTL {
		return cache.last
	}
	ctx, cancel := context.WithTimeout(context.Background(), explanationsWait)
	defer cancel()
	n.loop.Do(ctx, func() {
		if n.session != nil { // otherwise an upgrade has just suspended the node
			cache.last, cache.at = n.session.explain(now), now
		}
	})
	return cache.last
}

// explain asks the evaluator. Only the control goroutine calls it.
func (s *session) explain(now time.Time) map[upstream.Key]cluster.Explanation {
	all := make(map[upstream.Key]cluster.Explanation, len(s.backends))
	// Read fails only if the node has stopped.
	_ = s.node.Read(func(table *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
		for key, b := range s.backends {
			if o, ok := s.evaluator.Explain(key, table, m, now); ok {
				all[b.backend.Live().Key()] = o
			}
		}
	})
	return all
}

// addExplanations adds the explanations to the backends.
func (n *Node) addExplanations(out *admin.State, v *topology.View, now time.Time) {
	if len(out.Backends) == 0 {
		return
	}
	explanations := n.explainHealth(now)
	for i, b := range v.Backends {
		if o, ok := explanations[b.Backend.Key()]; ok && b.Checker != nil {
			to := &out.Backends[i]
			to.Reason, to.Votes, to.Duty, to.Probers, to.Since = o.Reason, o.Votes, o.Duty.On, o.Probers, o.Verdict.Since
		}
	}
}
