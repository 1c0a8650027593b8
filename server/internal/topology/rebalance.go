package topology

import (
	"slices"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// rebalancing moves a pool's long-lived connections to servers that have joined it: new or recovered servers.
type rebalancing struct {
	due   time.Time           // when to check again although the pool has not changed; zero means never
	moves *upstream.Rebalance // nil unless connections are being moved
	to    []*Backend          // the servers that get the connections
	until time.Time           // when the move ends
	stop  func()              // keeps the remaining connections open
}

// rebalance moves connections of all pools that are due.
func (t *Topology) rebalance(now time.Time) {
	for _, p := range t.pools {
		if r := &p.rebalancing; !r.due.IsZero() && !now.Before(r.due) {
			t.rebalancePool(p, now)
		}
	}
}

func (t *Topology) rebalancePool(p *Pool, now time.Time) {
	r := &p.rebalancing
	if r.moves != nil && !now.Before(r.until) {
		t.endRebalance(p)
	}
	joined, next := p.joined(now)
	if r.due = next; r.moves != nil {
		if slices.Equal(joined, r.to) {
			r.due = control.Earlier(next, r.until)
			return
		}
		stopped := *r
		p.stopRebalance() // another server has joined, or a server is no longer usable
		t.logRebalance(p, &stopped, "stopped moving connections to new servers")
	}
	if len(joined) > 0 && now.Before(t.trialEnd) { // a rollback may soon remove them
		r.due = control.Earlier(next, t.trialEnd)
		return
	}
	if len(joined) == 0 {
		return
	}
	r.to = joined
	t.startRebalance(p, now)
	r.due = control.Earlier(next, r.until)
}

// startRebalance begins to end the surplus connections of the other servers.
func (t *Topology) startRebalance(p *Pool, now time.Time) {
	all, to := make(map[*upstream.Backend]bool), make([]*upstream.Backend, len(p.rebalancing.to))
	for _, m := range p.backends {
		all[m.live] = true
	}
	r := &p.rebalancing
	for i, m := range r.to {
		to[i] = m.live
	}
	until := now.Add(p.options.Rebalance)
	r.moves = p.live.Rebalance(to)
	r.stop = t.endBackendConns(connFilter{protocol: p.service.Protocol, backends: all, moves: r.moves}, now, until)
	r.until = until.Add(forceCloseDelay)
	if _, surplus := r.moves.Progress(); surplus == 0 {
		t.endRebalance(p)
		return
	}
	t.logRebalance(p, r, "moving connections to new servers")
}

// endRebalance records that the servers have their share. Clients that reconnect later are still sent to them.
func (t *Topology) endRebalance(p *Pool) {
	r := &p.rebalancing
	for _, m := range r.to {
		m.balanced = m.live.Status().Since
	}
	if _, surplus := r.moves.Progress(); surplus > 0 {
		t.logRebalance(p, r, "moved connections to new servers")
	}
	r.moves, r.until = nil, time.Time{}
}

func (t *Topology) logRebalance(p *Pool, r *rebalancing, text string) {
	var servers []string
	for _, m := range r.to {
		servers = append(servers, upstream.Show(m.live.Addr()))
	}
	moved, surplus := r.moves.Progress()
	t.log.Info(text, "service", p.service.Name, "backends", servers, "moved", moved, "surplus", surplus)
}

// joined returns the servers that have joined, are past their slow start, and do not have their share yet. next is when the slow start of another such server ends.
func (p *Pool) joined(now time.Time) (ready []*Backend, next time.Time) {
	if p.options.Rebalance <= 0 || p.live.Stats().Panic {
		return nil, next
	}
	for _, m := range p.backends {
		since := m.live.Status().Since
		if since.IsZero() || since.Equal(m.balanced) || !p.live.Uses(m.live) {
			continue
		}
		if full := since.Add(p.options.SlowStart); now.Before(full) {
			next = control.Earlier(next, full)
			continue
		}
		ready = append(ready, m)
	}
	return ready, next
}

// stopRebalance stops moving connections.
func (p *Pool) stopRebalance() {
	if r := &p.rebalancing; r.moves != nil {
		r.stop()
		r.moves.Stop()
		r.moves = nil
	}
}
