//go:build system && !race

package clustertest

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// An event relaxes a guarantee for the documented time. With exactTimes, that is all the time that weir gets. Otherwise
// the limit is provisional: the event keeps its fault in place until it sees weir react, and postpones the limit if the
// reaction was late. Limits for which an event does not wait are postponed until the tier has settled.

var (
	// reactionTimeout guards against hangs. A server that fails repeatedly stays out twice as long each time.
	reactionTimeout = timeLimit(settleTimeout, 4*settleTimeout)
	// overdue is when a request counts as hung.
	overdue = timeLimit(slow, patience/2)
	// handoverTime is how long two nodes may have the address outside a split.
	handoverTime = timeLimit(healTime+slack, patience)
	// stallTime is the scheduling delay from which weir's own timeouts may expire without a fault.
	stallTime = timeLimit(400*time.Millisecond, 200*time.Millisecond)
)

// observationTime is how long a fault lasts after its limit, so that clients can show whether the tier has recovered.
const observationTime = 700 * time.Millisecond

// limit returns the time that the checker allows for a documented time. If events overlap, the other one can delay the
// recovery once.
func (a *action) limit(documented time.Duration) time.Duration {
	if a.overlaps() {
		documented += deadProcessTime
	}
	return documented + slack
}

// allow opens a window for a documented time.
func (a *action) allow(w window, documented time.Duration) { a.expire(documented, a.open(w)) }

// expire closes windows after a documented time.
func (a *action) expire(documented time.Duration, windows ...*window) {
	a.closeAfter(a.limit(documented), windows...)
	for _, w := range windows {
		a.limits = append(a.limits, &w.to)
	}
}

// forbidAfter forbids requests to a server after a documented time.
func (a *action) forbidAfter(documented time.Duration, guarantee string, s *server) *window {
	w := a.forbid(guarantee, s, a.limit(documented))
	a.limits = append(a.limits, &w.from)
	return w
}

// postpone moves provisional limits so that they leave slack from now on. The caller holds history.mu.
func postpone(limits []*time.Time) {
	earliest := time.Now().Add(slack)
	for _, limit := range limits {
		if !exactTimes && limit.Before(earliest) {
			*limit = earliest
		}
	}
}

// reaction describes what weir has not done yet. The problem is empty once weir has reacted.
type reaction func() (guarantee, problem string)

// expect records a violation unless a reaction happens within a time.
func (c *tier) expect(d time.Duration, r reaction) {
	deadline := time.Now().Add(d)
	for guarantee, problem := r(); problem != ""; guarantee, problem = r() {
		if !time.Now().Before(deadline) {
			c.violate(guarantee, "%s", problem)
			return
		}
		time.Sleep(requestInterval)
	}
}

// await waits for reactions in turn, and then makes the event's limits final. With exactTimes, they already are.
func (a *action) await(reactions ...reaction) {
	if exactTimes {
		return
	}
	for _, r := range reactions {
		a.expect(reactionTimeout, r)
	}
	a.record(func() { postpone(a.limits) })
	a.limits = nil
}

// outlast waits long enough to see whether the tier recovers within a documented time, or after late reactions.
func (a *action) outlast(documented time.Duration, reactions ...reaction) {
	a.waitOut(a.limit(documented), reactions...)
	time.Sleep(observationTime)
}

// waitOut waits until a limit has passed, which late reactions postpone.
func (a *action) waitOut(limit time.Duration, reactions ...reaction) {
	end := time.Now().Add(limit)
	a.limits = append(a.limits, &end)
	a.await(reactions...)
	time.Sleep(time.Until(end))
}

// serves expects the success of a request that starts after the first check.
func (c *tier) serves(s *service) reaction {
	since := sync.OnceValue(time.Now)
	return func() (guarantee, problem string) {
		from := since()
		succeeded := func(a attempt) bool {
			return a.service == s && a.err == nil && a.through == "" && !a.inSession && a.start.After(from)
		}
		c.record(func() {
			if !slices.ContainsFunc(c.attempts, succeeded) {
				problem = "no request for " + s.name + " succeeds"
			}
		})
		return liveness, problem
	}
}

func (a *action) reportsDown(s *service, one *server) reaction {
	return a.reports(s, one, "down", func(b serverState) bool { return b.Health == "down" })
}

// reports expects all working nodes to report a server in the state that want describes.
func (a *action) reports(s *service, one *server, want string, ok func(serverState) bool) reaction {
	return func() (guarantee, problem string) {
		for _, n := range a.nodes {
			var state nodeState
			if (n == a.victim && a.has(nodeFault)) || n.call("backends", "", &state.Servers) != nil {
				continue
			}
			if got := state.server(a.nameOf(s), one); !ok(got) {
				return health, fmt.Sprintf("%s says that %s is %+v, want %s", n.name, one.name, got, want)
			}
		}
		return "", ""
	}
}

// replacesVictim expects other nodes to get the victim's traffic.
func (a *action) replacesVictim() (guarantee, problem string) {
	isOther := func(name string) bool { return name != a.victim.name }
	if (a.bgp && a.paths() < a.size) || slices.ContainsFunc(a.owners(), isOther) {
		return "", ""
	}
	return liveness, "no node takes over from " + a.victim.name
}
