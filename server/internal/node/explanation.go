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
	o := &n.explanations
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.outdated.Swap(false) && now.Sub(o.at) < explanationsTTL {
		return o.last
	}
	ctx, cancel := context.WithTimeout(context.Background(), explanationsWait)
	defer cancel()
	n.loop.Do(ctx, func() {
		if n.session != nil { // else an upgrade has just closed the node
			o.last, o.at = n.session.explain(now), now
		}
	})
	return o.last
}

// explain asks the evaluator. Only Run's goroutine calls it.
func (t *session) explain(now time.Time) map[upstream.Key]cluster.Explanation {
	all := make(map[upstream.Key]cluster.Explanation, len(t.backends))
	_ = t.node.Read(func(table *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) { // an error means that the node has stopped
		for key, at := range t.backends {
			if o, ok := t.evaluator.Explain(key, table, m, now); ok {
				all[at.backend.Live().Key()] = o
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
	opinions := n.explainHealth(now)
	for i, b := range v.Backends {
		if o, ok := opinions[b.Backend.Key()]; ok && b.Checker != nil {
			addExplanation(&out.Backends[i], o)
		}
	}
}

func addExplanation(b *admin.Backend, o cluster.Explanation) {
	b.Reason, b.Votes, b.Duty, b.Probers = o.Reason, o.Votes, o.Duty.On, o.Probers
	b.Since = o.Verdict.Since
}
