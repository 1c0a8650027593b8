//go:build system && !race

package clustertest

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// event is something that happens to a tier. It opens its windows, and undoes its fault before it returns.
type event struct {
	name     string
	class    class
	weight   int
	possible func(*tier) bool // nil = always
	run      func(*action)
}

// Two events can overlap if their classes differ.
type class int

const (
	nodeFault class = iota
	serverFault
	databaseFault
	processChange
	addressChange
	configurationChange
	overrideChange
	exclusive // overlaps with nothing
)

// step is one event, or two that overlap.
type step struct {
	events []*event
	seeds  []uint64
	delay  time.Duration // of the second event
	victim *node         // of a node fault
	admin  *node         // that receives commands; not the victim of a fault, if there is another node
	owner  *node         // at the start; nil with BGP

	keepsSessions atomic.Bool // see action.keepSessions
}

// action is an event in progress.
type action struct {
	*tier
	*step
	rand    *rand.Rand
	started time.Time
	limits  []*time.Time // provisional; see await
}

func (c *tier) drawStep(r *rand.Rand) *step {
	s := &step{seeds: []uint64{r.Uint64(), r.Uint64()}, delay: time.Duration(r.IntN(2500)) * time.Millisecond}
	all := slices.Concat(nodeFaults, serverFaults, plannedChanges, c.features.events())
	s.events = []*event{c.drawEvent(r, all)}
	if first := s.events[0]; r.IntN(2) == 0 && first.class != exclusive {
		conflicts := func(e *event) bool { return e.class == first.class || e.class == exclusive }
		s.events = append(s.events, c.drawEvent(r, slices.DeleteFunc(all, conflicts)))
	}
	owner := c.ownerIndex()
	if !c.bgp {
		s.owner = c.nodes[owner]
	}
	// Half of the time, the owner is chosen on purpose.
	victim, admin, other := (owner+r.IntN(2)*r.IntN(c.size))%c.size, (owner+r.IntN(2)*r.IntN(c.size))%c.size, 1+r.IntN(max(1, c.size-1))
	if admin == victim && s.has(nodeFault) {
		admin = (victim + other) % c.size
	}
	s.victim, s.admin = c.nodes[victim], c.nodes[admin]
	return s
}

// drawEvent draws one of the events that are possible now.
func (c *tier) drawEvent(r *rand.Rand, from []*event) *event {
	var pool []*event
	for _, e := range from {
		if e.possible == nil || e.possible(c) {
			pool = append(pool, slices.Repeat([]*event{e}, e.weight)...)
		}
	}
	return pool[r.IntN(len(pool))]
}

// ownerIndex returns the index of the node that has the virtual IP, or 0.
func (c *tier) ownerIndex() int {
	owners := c.owners()
	return max(0, slices.IndexFunc(c.nodes, func(n *node) bool { return slices.Contains(owners, n.name) }))
}

func (s *step) has(c class) bool {
	return slices.ContainsFunc(s.events, func(e *event) bool { return e.class == c })
}

func (s *step) overlaps() bool { return len(s.events) > 1 }

func (c *tier) runStep(s *step) {
	name := s.events[0].name
	if s.overlaps() {
		name += " + " + s.events[1].name
	}
	c.note("STEP %s", name)
	if slices.ContainsFunc(s.events, interruptsNode) {
		c.open(window{kind: dropWindow, node: s.victim.name})
	}
	var all sync.WaitGroup
	for i, e := range s.events {
		all.Go(func() {
			time.Sleep(time.Duration(i) * s.delay)
			a := &action{tier: c, step: s, rand: rand.New(rand.NewPCG(s.seeds[i], 0)), started: time.Now()}
			e.run(a)
			c.record(func() { c.provisional = append(c.provisional, a.limits...) })
		})
	}
	all.Wait()
}

// disturbed reports whether another event or a stall of the machine may have interfered with this event.
func (a *action) disturbed() bool {
	return a.overlaps() || (!exactTimes && a.stalledSince(a.started.Add(-deadProcessTime)))
}

// must reports the error of a command, unless the event was disturbed. It returns whether the command has succeeded.
func (a *action) must(err error) bool {
	if err != nil && !a.disturbed() {
		a.violate(agreement, "%v", err)
	}
	return err == nil
}

// insist repeats a command until it succeeds, as an operator would.
func (a *action) insist(command func() error) {
	deadline := time.Now().Add(reactionTimeout)
	for err := command(); !a.must(err) && a.disturbed(); err = command() {
		if time.Now().After(deadline) {
			a.violate(agreement, "%v", err)
			return
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func pick[T any](a *action, from []T) T { return from[a.rand.IntN(len(from))] }
