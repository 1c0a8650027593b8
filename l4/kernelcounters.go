package l4

import (
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
)

// Tally adds the connections or flows that the kernel forwards to the loops' counters. It is safe for concurrent use.
type Tally interface {
	Open(n int64) // 1, or -1 if another process counts it from now on
	Pass(in, out flow.Traffic)
	End(accesslog.Reason)
}

// Tally returns the kernel's counters for the entrypoint's connections.
func (e *Entrypoint) Tally() Tally { return entrypointTally{&e.loopCounters[len(e.loopCounters)-1], e} }

// Tally returns the kernel's counters for the service's connections.
func (v *Service) Tally() Tally { return &v.loopCounters[len(v.loopCounters)-1] }

// Tally returns the kernel's counters for the entrypoint's flows.
func (e *UDPEntrypoint) Tally() Tally { return flowTally{e.loopCounters[len(e.loopCounters)-1]} }

// Tally returns the kernel's counters for the service's flows.
func (v *UDPService) Tally() Tally { return flowTally{v.loopCounters[len(v.loopCounters)-1]} }

// Open implements Tally.
func (c *counters) Open(n int64) { c.opened.Add(n) }

// Pass implements Tally.
func (c *counters) Pass(in, out flow.Traffic) {
	c.in.Add(int64(in.Bytes))
	c.out.Add(int64(out.Bytes))
}

// End implements Tally.
func (c *counters) End(why accesslog.Reason) { c.ended[why].Add(1) }

// entrypointTally also counts toward the limit, which an entrypoint can get when it stops forwarding in the kernel.
type entrypointTally struct {
	*counters
	entrypoint *Entrypoint
}

// Open implements Tally.
func (t entrypointTally) Open(n int64) {
	t.counters.Open(n)
	t.entrypoint.active.Add(n)
}

// End implements Tally.
func (t entrypointTally) End(why accesslog.Reason) {
	t.counters.End(why)
	t.entrypoint.active.Add(-1)
}

type flowTally struct{ *flow.Counters }

// End implements Tally.
func (t flowTally) End(why accesslog.Reason) {
	reason := flow.Removed
	if why == accesslog.IdleTimeout {
		reason = flow.Idle
	}
	t.Counters.End(reason)
}
