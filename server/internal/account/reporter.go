package account

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

const (
	measureInterval = 50 * time.Millisecond
	measurePause    = 20          // times the duration of a measurement; limits the CPU time to 5%
	repeatInterval  = time.Second // for an unchanged usage
	// roomTimeout ends the wait for a reply, which a further upgrade may lose, and earlier releases do not send.
	roomTimeout = 2 * time.Second
)

// Reporter accounts for the connections of this process to its successor.
type Reporter struct {
	// Moving must be held while connections move to the successor. An older report would count them a second time.
	Moving sync.Mutex

	own     ownConnections
	replies chan room     // capacity 1
	fenced  chan struct{} // capacity 1
}

func newReporter(own ownConnections) *Reporter {
	return &Reporter{own: own, replies: make(chan room, 1), fenced: make(chan struct{}, 1)}
}

// run reports the usage until ctx ends.
func (r *Reporter) run(ctx context.Context, link *handover.Link) {
	var cost backoff.Cost
	var last usage
	var sentAt time.Time
	for {
		r.own.loop.Settle(ctx) // the kernel's flows have been handed over
		r.Moving.Lock()
		began := time.Now()
		u := measure(r.own.topology.View(), nil)
		u.Number = last.Number + 1
		pause := max(measureInterval, measurePause*cost.Observe(time.Since(began)))
		due := u.needsRoom() || !sameGroups(u, last) || time.Since(sentAt) >= repeatInterval
		sent := false
		if due && !u.Offloaded { // offloaded connections are about to move
			sent = link.Send(messageUsage, u) == nil
		}
		r.Moving.Unlock()
		if sent {
			last, sentAt = u, began
			r.awaitRoom(ctx, u)
		}
		select {
		case <-ctx.Done():
			return
		case <-r.fenced:
			sentAt = time.Time{}
		case <-time.After(pause):
		}
	}
}

// needsRoom reports whether a client may yet ask for a slot of a server with a limit.
func (u usage) needsRoom() bool {
	return len(u.Claims) > 0 && slices.ContainsFunc(u.Groups, func(g group) bool { return !g.Backend.Addr.IsValid() })
}

func sameGroups(a, b usage) bool {
	setOf := func(u usage) map[group]bool {
		set := make(map[group]bool, len(u.Groups))
		for _, g := range u.Groups {
			set[g] = true
		}
		return set
	}
	return maps.Equal(setOf(a), setOf(b))
}

// awaitRoom reserves the slots that other processes use. It keeps what has been reserved since the measurement.
func (r *Reporter) awaitRoom(ctx context.Context, u usage) {
	ctx, cancel := context.WithTimeout(ctx, roomTimeout)
	defer cancel()
	var reply room
	for reply.Number != u.Number || len(reply.Slots) != len(u.Claims) {
		select {
		case reply = <-r.replies:
		case <-ctx.Done():
			return
		}
	}
	for i, c := range u.Claims {
		c.pool.Reserve(c.backend, c.Limit-reply.Slots[i]-c.reserved)
	}
}

// Receive handles a message from the successor on the control goroutine. It ignores the messages of other parts.
func (r *Reporter) Receive(m *handover.Message) {
	switch m.Kind {
	case messageRoom:
		var reply room
		if m.Decode(&reply) == nil {
			offer(r.replies, reply)
		}
	case messageFence:
		var all []fence
		if m.Decode(&all) == nil {
			r.fence(all)
		}
	case messageQuery:
		if link, err := m.Branch(); err == nil {
			r.own.loop.Go(func() { r.respond(link, m) })
		}
	}
}

// offer sends a value unless the channel is full, and reports whether it did.
func offer[T any](c chan<- T, value T) bool {
	select {
	case c <- value:
		return true
	default:
		return false
	}
}

func (r *Reporter) fence(all []fence) {
	reasons := make(map[upstream.Key]accesslog.Reason)
	for _, f := range all {
		reasons[f.Backend] = accesslog.Drain
		if f.Down {
			reasons[f.Backend] = accesslog.BackendDown
		}
	}
	v := r.own.topology.View()
	v.Engine.CloseBackends(reasons)
	for _, b := range v.Backends {
		if reason, ok := reasons[b.Backend.Key()]; ok && b.Service.Protocol == plan.HTTP {
			v.HTTP.Server.EndRequests(b.Backend, reason)
		}
	}
	offer(r.fenced, struct{}{})
}

func (r *Reporter) respond(link *handover.Link, m *handover.Message) {
	defer link.Close()
	var q query
	if m.Decode(&q) != nil {
		return
	}
	r.Moving.Lock()
	found := r.own.ask(q)
	r.Moving.Unlock()
	_ = link.Send(messageQuery, found) // fails only if the successor has given up
}
