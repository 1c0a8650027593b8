package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
)

// holdCountInterval is how often a node counts, and tells the others, what is under way in a service that is held.
const holdCountInterval = 100 * time.Millisecond

// operatorHold is the last order to hold or release the service of a pool. The zero value is none.
type operatorHold struct {
	cluster.Hold
	until     time.Time // by this node's clock
	countedAt time.Time // when Open was last counted
	published bool      // the other nodes know Open
}

// hold holds a service on all nodes, or releases it. The admin endpoint calls it.
func (s *Server) hold(ctx context.Context, o admin.Hold) (admin.Held, error) {
	if o.For > cluster.MaxHold {
		return admin.Held{}, fmt.Errorf("%w: a service is held for at most %v", admin.ErrInvalid, cluster.MaxHold)
	}
	var target cluster.OperatorOrder
	var failure error
	if !s.do(ctx, func() {
		if s.suspended != nil {
			failure = errSuspended
			return
		}
		if _, failure = s.resolveTarget(&target, admin.Order{Service: o.Service, Protocol: o.Protocol}); failure != nil {
			return
		}
		h := cluster.Hold{Service: target.Service, For: o.For, By: o.By}
		s.adoptHold(h.After(s.pools[h.Service].ordered.Hold, s.nodeName(), time.Now()), time.Now())
	}) {
		return admin.Held{}, errStopping
	}
	if failure != nil {
		return admin.Held{}, failure
	}
	ctx, cancel := context.WithTimeout(ctx, ackWait)
	defer cancel()
	for {
		held := s.heldService(target.Service)
		if len(held.Missing) == 0 || pause(ctx, ackPoll) != nil {
			return held, nil
		}
	}
}

// nodeName names this process in orders.
func (s *Server) nodeName() string {
	if s.cluster != nil {
		return s.cluster.plan.node
	}
	return hostName()
}

// adoptHold follows an order, which this node has got from an operator or from another node.
func (s *Server) adoptHold(h cluster.Hold, now time.Time) {
	p := s.pools[h.Service]
	if p == nil || !h.Supersedes(p.ordered.Hold) || h.Past(now) {
		return
	}
	h.Open = 0
	p.ordered = operatorHold{Hold: h, until: now.Add(h.For)}
	service, protocol := cutKey(h.Service)
	text := "release service " + service
	if h.For > 0 {
		text = fmt.Sprintf("hold service %s for %v", service, h.For)
	}
	s.log.Info("operator order", "what", text, "by", h.By, "node", h.Stamp.Node)
	s.events.info(admin.Event{Kind: "order", Text: text, By: h.By, Service: service, Protocol: protocol})
	p.options.HeldUntil = p.ordered.until
	p.update(now)
	s.forwardInKernel() // before the count, see countUnseen
	s.countOpen(p, now)
	for _, r := range s.replacedProcesses { // clients may wait there
		_ = r.link.Send(messageHold, h) // fails only if it is ending
	}
}

// followHold follows an order of the process that has replaced this one.
func (s *Server) followHold(m *handover.Message) {
	var h cluster.Hold
	if m.Decode(&h) == nil {
		s.adoptHold(h, time.Now())
	}
}

// countHeld counts what is under way in the services that are held, if that is due.
func (s *Server) countHeld(now time.Time) {
	for _, p := range s.pools {
		if !p.ordered.until.IsZero() && now.Sub(p.ordered.countedAt) >= holdCountInterval {
			s.countOpen(p, now)
		}
	}
}

// nextHeldCount returns when countHeld is to be called, zero if nothing is held.
func (s *Server) nextHeldCount() (next time.Time) {
	for _, p := range s.pools {
		if !p.ordered.until.IsZero() {
			next = earlier(next, p.ordered.countedAt.Add(holdCountInterval))
		}
	}
	return next
}

// countOpen counts what is under way in a service, and tells the other nodes. It ends with the hold; the order is kept for a while, so
// that an older one is not taken for news.
func (s *Server) countOpen(p *pool, now time.Time) {
	h, open := &p.ordered, 0
	for _, m := range p.backends {
		open += int(m.live.Active())
	}
	if over := !now.Before(h.until); over && !h.until.IsZero() {
		h.until, h.For, h.published = time.Time{}, 0, false // a node that joins now must not hold the service again
	}
	h.countedAt = now
	if h.published && h.Open == open || s.cluster == nil {
		h.Open = open
		return
	}
	h.Open, h.published = open, true
	if err := s.cluster.node.Set(h.Record()); err != nil {
		s.log.Warn("cannot tell the other nodes about a held service", "service", h.Service, "error", err)
	}
}

// handleHolds follows the orders in an update of the cluster.
func (s *Server) handleHolds(n cluster.Update) {
	now := time.Now()
	records := n.Cells
	if n.Missed {
		_ = s.cluster.node.Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) { // fails only when the node has stopped
			for pool := range s.pools {
				for _, h := range t.Holds(pool, m) {
					key, value := h.Record()
					records = append(records, cluster.Record{Key: key, Value: value})
				}
			}
		})
	}
	for _, r := range records {
		if r.Key.Kind() != cluster.KindHold || r.Gone {
			continue
		}
		if h, err := cluster.ParseHold(r.Key, r.Value); err != nil {
			s.log.Warn("cannot read another node's order to hold a service", "node", r.Observer, "error", err)
		} else {
			s.adoptHold(h, now)
		}
	}
}

// heldServices returns the services that are held. The admin endpoint calls it.
func (s *Server) heldServices() []admin.Held {
	var pools []string
	s.do(context.Background(), func() {
		for _, pool := range slices.Sorted(maps.Keys(s.pools)) {
			if time.Now().Before(s.pools[pool].ordered.until) {
				pools = append(pools, pool)
			}
		}
	})
	var out []admin.Held
	for _, pool := range pools {
		out = append(out, s.heldService(pool))
	}
	return out
}

// heldService returns what the nodes say about a service.
func (s *Server) heldService(pool string) admin.Held {
	var held admin.Held
	s.do(context.Background(), func() {
		held = admin.Held{Nodes: []admin.HeldNode{}, Missing: []string{}}
		held.Service, held.Protocol = cutKey(pool)
		p := s.pools[pool]
		if p == nil {
			return // removed by a reload
		}
		s.countOpen(p, time.Now())
		h := &p.ordered
		held.Until, held.By, held.Waiting = h.until, h.By, p.live.Stats().Waiting
		if s.cluster == nil {
			held.Nodes = append(held.Nodes, admin.HeldNode{Name: h.Stamp.Node, Open: h.Open})
			return
		}
		_ = s.cluster.node.Read(func(t *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) { // fails only when the node has stopped
			copies := t.Holds(pool, m)
			for _, name := range m.Names() {
				if c, ok := copies[name]; ok && c.Stamp.Compare(h.Stamp) >= 0 {
					held.Nodes = append(held.Nodes, admin.HeldNode{Name: name, Open: c.Open})
				} else {
					held.Missing = append(held.Missing, name)
				}
			}
		})
	})
	return held
}

// heldState is a service that is held, for a process that replaces this one, or that this one has replaced.
type heldState struct {
	Hold  cluster.Hold `json:"hold"`
	Until time.Time    `json:"until"`
}

// holdStates returns the services that are held.
func (s *Server) holdStates() []heldState {
	var held []heldState
	for _, name := range sortedKeys(s.pools) {
		if h := s.pools[name].ordered; !h.until.IsZero() {
			held = append(held, heldState{h.Hold, h.until})
		}
	}
	return held
}

// holdBefore returns the order for a new pool that the process had which this one replaces. The zero value is none.
func (t *topology) holdBefore(pool string) operatorHold {
	for _, h := range t.heldBefore {
		if h.Hold.Service == pool {
			return operatorHold{Hold: h.Hold, until: h.Until}
		}
	}
	return operatorHold{}
}

// inheritHolds applies the holds and releases that were ordered while this process started.
func (s *Server) inheritHolds(held []heldState) {
	s.heldBefore = held
	for name, p := range s.pools {
		if now := s.holdBefore(name); s.cluster == nil && now.Hold != p.ordered.Hold {
			p.ordered = now
			p.options.HeldUntil = now.until
			p.update(time.Now())
		}
	}
}
