//go:build system && !race

package clustertest

import (
	"fmt"
	"net"
	"slices"
	"time"
)

const udpSessions = "UDP sessions"

// checkUDPSessions checks what happens to relayed flows when the virtual IP moves. It also allows the datagrams to be
// lost that a former owner receives while its connections may end, or while its links drop frames.
func checkUDPSessions(c *tier) {
	if !c.udp || c.bgp || c.inKernel() {
		return
	}
	var entries []entry
	c.record(func() { entries = slices.Clone(c.entries) })
	reasons := reasonsToMove(c, entries)
	hadReason := func(from, to time.Time) bool {
		return slices.ContainsFunc(reasons, func(w *window) bool { return w.covers(nil, from, to) })
	}
	pinned := c.strategy != "wrr" || c.uses("stickTable")
	c.record(func() {
		first := make(map[string]attempt) // of each client's current flow
		latest := make(map[string]attempt)
		openings := make(map[string][]attempt) // a client resumes an earlier flow when a former owner returns
		for _, a := range c.attempts {
			if a.service != c.echo {
				continue
			}
			opened, known := first[a.client]
			if a.err != nil {
				onFormerOwner := func(o attempt) bool {
					return o.source == opened.source && c.movedBetween(o.start, a.end) && (c.flowMayEnd(o, a) || c.flowInterrupted(o, a))
				}
				if c.handsOn() && slices.ContainsFunc(openings[a.client], onFormerOwner) {
					c.windows = append(c.windows, &window{kind: outageWindow, service: c.echo, from: a.start, to: a.start})
				}
				continue
			}
			before := latest[a.client]
			latest[a.client] = a
			if a.source == opened.source && a.server == opened.server {
				continue
			}
			first[a.client] = a
			openings[a.client] = append(openings[a.client], a)
			if known && staysOnNode(before, a) && !c.movedBetween(before.start, a.end) {
				openings[a.client] = append(openings[a.client], withSource(openings[a.client], before.source, a.source)...)
			}
			if !known || !c.relays() || !c.movedBetween(before.start.Add(-healTime), a.end) {
				continue
			}
			a.start = before.start
			lostServer := pinned && a.server != opened.server && !hadReason(c.created, a.end)
			outage := c.within(outageWindow, c.echo, a.start, a.end.Sub(a.start))
			lostFlow := c.handsOn() && !outage && !hadReason(a.start, a.end) && !c.flowMayEnd(opened, a)
			if lostServer || lostFlow {
				text := fmt.Sprintf("%v reached %s from %s, want %s from %s",
					a, a.server.name, a.source, opened.server.name, opened.source)
				c.violations = append(c.violations, violation{udpSessions, entry{a.end, text}})
			}
		}
	})
}

// staysOnNode reports whether a node has moved a flow to another server. A former owner then still serves the flow.
func staysOnNode(before, after attempt) bool {
	from, _, _ := net.SplitHostPort(before.source)
	to, _, _ := net.SplitHostPort(after.source)
	return from == to
}

// withSource returns copies of the openings from one source, with another source.
func withSource(openings []attempt, old, source string) (copies []attempt) {
	for _, o := range openings {
		if o.source == old && old != source {
			o.source = source
			copies = append(copies, o)
		}
	}
	return copies
}

// movedBetween reports whether a node took the address between two times.
func (h *history) movedBetween(from, to time.Time) bool {
	return slices.ContainsFunc(h.tenures, func(t *tenure) bool { return t.from.After(from) && t.from.Before(to) })
}

// flowMayEnd reports whether a flow may end at a request: if a TCP connection may, or if the flow began during the
// move.
func (h *history) flowMayEnd(opened, last attempt) bool {
	return slices.ContainsFunc(h.windows, func(w *window) bool { return h.excuses(w, loss{opened, last}) }) ||
		h.movedBetween(opened.start, opened.end.Add(slack))
}

func interruptsNode(e *event) bool {
	return e.class == nodeFault && (slices.Contains(briefFaults, e) || e.name == "link flap")
}

// flowInterrupted reports whether the node on which a flow began had a brief fault during a request.
func (h *history) flowInterrupted(opened, request attempt) bool {
	return slices.ContainsFunc(h.windows, func(w *window) bool {
		hasFlow := func(t *tenure) bool { return t.node == w.node && t.from.Before(opened.end) && t.to.After(opened.start) }
		return w.kind == dropWindow && w.covers(nil, request.start, request.end) && slices.ContainsFunc(h.tenures, hasFlow)
	})
}
