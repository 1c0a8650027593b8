package topology

import (
	"log/slog"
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

// rebalancer advances the rebalancing of pools.
type rebalancer struct {
	log    *slog.Logger
	closer *ConnCloser
}

// rebalance starts, restarts or ends the move of a pool's connections.
func (rb rebalancer) rebalance(p *Pool, trialEnd, now time.Time) {
	r := &p.rebalancing
	if r.moves != nil && !now.Before(r.until) {
		rb.endRebalance(p)
	}
	joined, next := p.joined(now)
	if r.moves != nil && !slices.Equal(joined, r.to) { // another server has joined, or a server is no longer usable
		stopped := *r
		p.stopRebalance()
		rb.logRebalance(p, &stopped, "stopped moving connections to new servers")
	}
	switch {
	case r.moves != nil:
		r.due = control.Earlier(next, r.until)
	case len(joined) == 0:
		r.due = next
	case now.Before(trialEnd): // a rollback may soon remove the new servers
		r.due = control.Earlier(next, trialEnd)
	default:
		r.to = joined
		rb.startRebalance(p, now)
		r.due = control.Earlier(next, r.until)
	}
}

// startRebalance begins to end the surplus connections of the other servers.
func (rb rebalancer) startRebalance(p *Pool, now time.Time) {
	all, to := make(map[*upstream.Backend]bool), make([]*upstream.Backend, len(p.rebalancing.to))
	for _, b := range p.backends {
		all[b.live] = true
	}
	r := &p.rebalancing
	for i, b := range r.to {
		to[i] = b.live
	}
	until := now.Add(p.Options().Rebalance)
	r.moves = p.live.Rebalance(to)
	filter := connFilter{protocol: p.service.Protocol, backends: all, moves: r.moves}
	r.stop = rb.closer.endBackendConns(filter, now, until)
	r.until = until.Add(forceCloseDelay)
	if _, surplus := r.moves.Progress(); surplus == 0 {
		rb.endRebalance(p)
		return
	}
	rb.logRebalance(p, r, "moving connections to new servers")
}

// endRebalance records that the servers have their share. Clients that reconnect later are still sent to them.
func (rb rebalancer) endRebalance(p *Pool) {
	r := &p.rebalancing
	for _, b := range r.to {
		b.balanced = b.live.Status().Since
	}
	if _, surplus := r.moves.Progress(); surplus > 0 {
		rb.logRebalance(p, r, "moved connections to new servers")
	}
	r.moves, r.until = nil, time.Time{}
}

func (rb rebalancer) logRebalance(p *Pool, r *rebalancing, text string) {
	var servers []string
	for _, b := range r.to {
		servers = append(servers, upstream.Show(b.live.Addr()))
	}
	moved, surplus := r.moves.Progress()
	rb.log.Info(text, "service", p.service.Name, "backends", servers, "moved", moved, "surplus", surplus)
}

// joined returns the servers that have joined, are past their slow start, and do not have their share yet. next is when
// the slow start of another such server ends.
func (p *Pool) joined(now time.Time) (ready []*Backend, next time.Time) {
	if p.Options().Rebalance <= 0 || p.live.Stats().Panic {
		return nil, next
	}
	for _, b := range p.backends {
		since := b.live.Status().Since
		if since.IsZero() || since.Equal(b.balanced) || !p.live.Uses(b.live) {
			continue
		}
		if full := since.Add(p.Options().SlowStart); now.Before(full) {
			next = control.Earlier(next, full)
			continue
		}
		ready = append(ready, b)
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
