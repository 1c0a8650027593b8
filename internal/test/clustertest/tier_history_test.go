//go:build system && !race

package clustertest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// history records what happens to a tier and what its clients see. Events open windows, in which a guarantee is relaxed for the
// documented time. Outside the windows, the checker accepts no failure at all.
type history struct {
	created time.Time
	linger  time.Duration // how much longer than usual two nodes have the address in a handover

	harmlessStall time.Duration // the longest stall of the machine that excuses no lost session

	mu         sync.Mutex
	began      time.Time // when the tier had first settled
	entries    []entry
	windows    []*window
	attempts   []attempt
	losses     []loss
	tenures    []*tenure
	reroutes   []time.Time // when the router's paths have changed
	violations []violation

	lastStall   time.Time    // see watchStalls
	provisional []*time.Time // limits to postpone until the tier has settled
}

type entry struct {
	at   time.Time
	text string
}

// attempt is a request of a client.
type attempt struct {
	service    *service
	client     string
	through    string // the node, if the client did not use the common address
	inSession  bool   // on a long-lived connection
	start, end time.Time
	server     *server // that has answered
	source     string  // of a datagram, as the server saw it
	err        error
}

// loss is a long-lived connection that has ended or hung.
type loss struct{ opened, last attempt }

// tenure is a time during which a node had the virtual IP.
type tenure struct {
	node     string
	from, to time.Time
}

type windowKind string

const (
	outageWindow    windowKind = "requests may fail"
	waitWindow      windowKind = "requests may wait"
	lossWindow      windowKind = "connections may end"
	keepWindow      windowKind = "earlier events excuse no lost session"
	moveWindow      windowKind = "the address may move"
	splitWindow     windowKind = "the address may have two owners"
	dropWindow      windowKind = "a node may drop datagrams"
	forbiddenWindow windowKind = "no requests allowed"
)

// window is a time in which the checker relaxes a guarantee, or forbids a server. Fields with a zero value do not restrict it.
type window struct {
	kind     windowKind
	from, to time.Time // to is forever while it is open
	service  *service
	server   *server

	node        string // only connections that this node may have accepted before the window
	onlyRelayed bool   // only connections that were opened during another window, when weir may have relayed them
	onlyMoved   bool   // only connections that an earlier move has left behind
	alsoMoving  bool   // with onlyMoved, a move during the window counts too
	doomed      bool   // connections from before it may also end later, when a node removes what is left of them
	guarantee   string // that a forbidden request violates

	spares func(opened attempt) bool // connections that must not end
}

var forever = time.Now().AddDate(1, 0, 0)

func newHistory() *history { return &history{created: time.Now(), began: forever} }

func (h *history) record(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *history) begin()              { h.record(func() { h.began = time.Now() }) }
func (h *history) attempted(a attempt) { h.record(func() { h.attempts = append(h.attempts, a) }) }
func (h *history) lost(l loss)         { h.record(func() { h.losses = append(h.losses, l) }) }

func (h *history) note(format string, args ...any) {
	h.record(func() { h.entries = append(h.entries, entry{time.Now(), fmt.Sprintf(format, args...)}) })
}

func (h *history) violate(guarantee, format string, args ...any) {
	h.record(func() {
		h.violations = append(h.violations, violation{guarantee, entry{time.Now(), fmt.Sprintf(format, args...)}})
	})
}

// open opens a window now. It lasts until it is closed, or until the tier has settled.
func (h *history) open(w window) *window {
	w.from, w.to = time.Now(), forever
	h.record(func() { h.windows = append(h.windows, &w) })
	return &w
}

func (h *history) relax(from, to time.Time, kinds ...windowKind) (limits []*time.Time) {
	for _, kind := range kinds {
		w := &window{kind: kind, from: from, to: to}
		h.record(func() { h.windows = append(h.windows, w) })
		limits = append(limits, &w.to)
	}
	return limits
}

// closeAfter closes windows after a time.
func (h *history) closeAfter(d time.Duration, windows ...*window) {
	h.record(func() {
		for _, w := range windows {
			w.to = time.Now().Add(d)
		}
	})
}

// forbid forbids requests to a server after a delay. The window stays open until it is closed.
func (h *history) forbid(guarantee string, s *server, after time.Duration) *window {
	w := h.open(window{kind: forbiddenWindow, server: s, guarantee: guarantee})
	h.record(func() { w.from = w.from.Add(after) })
	return w
}

func (h *history) settled() {
	h.note("settled")
	h.record(func() {
		postpone(h.provisional)
		h.provisional = nil
		for _, w := range h.windows {
			if w.kind != forbiddenWindow && w.to.Equal(forever) {
				w.to = time.Now().Add(slack)
			}
		}
	})
}

func (h *history) setOwner(node string, has bool) {
	h.record(func() {
		i := slices.IndexFunc(h.tenures, func(t *tenure) bool { return t.node == node && t.to.Equal(forever) })
		switch {
		case has && i < 0:
			h.tenures = append(h.tenures, &tenure{node, time.Now(), forever})
			h.entries = append(h.entries, entry{time.Now(), node + " has the address"})
		case !has && i >= 0:
			h.tenures[i].to = time.Now()
			h.entries = append(h.entries, entry{time.Now(), node + " no longer has the address"})
		}
	})
}

func (h *history) owners() (nodes []string) {
	h.record(func() {
		for _, t := range h.tenures {
			if t.to.Equal(forever) {
				nodes = append(nodes, t.node)
			}
		}
	})
	return nodes
}

// routeChanged records that the router has other paths. It then sends some connections to nodes that do not know them.
func (h *history) routeChanged() {
	h.note("the router's paths have changed")
	h.record(func() { h.reroutes = append(h.reroutes, time.Now()) })
	h.relax(time.Now().Add(-slack), time.Now().Add(requestInterval), outageWindow, lossWindow) // the message may be late
}

// watchStalls relaxes the guarantees when the machine has not run this process for so long that nodes take each other for dead.
func (h *history) watchStalls() (stop func()) {
	const tick = 50 * time.Millisecond
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for last := time.Now(); ; last = time.Now() {
			select {
			case <-done:
				return
			case <-time.After(tick):
			}
			if late := time.Since(last) - tick; late > stallTime {
				h.note("the machine has stalled for %v", late.Round(time.Millisecond))
				h.stalled(last, late)
			}
		}
	})
	return func() { close(done); running.Wait() }
}

func (h *history) stalled(from time.Time, d time.Duration) {
	kinds := []windowKind{outageWindow, moveWindow, splitWindow}
	if d > h.harmlessStall {
		kinds = append(kinds, lossWindow)
	}
	limits := h.relax(from, from.Add(d+deadProcessTime+slack), kinds...)
	h.record(func() {
		h.lastStall = time.Now()
		h.provisional = append(h.provisional, limits...)
	})
}

func (h *history) stalledSince(t time.Time) (stalled bool) {
	h.record(func() { stalled = h.lastStall.After(t) })
	return stalled
}

// summary describes a run that has passed.
func (h *history) summary() (text string) {
	h.record(func() {
		var steps []string
		for _, e := range h.entries {
			if step, ok := strings.CutPrefix(e.text, "STEP "); ok {
				steps = append(steps, step)
			} else if strings.Contains(e.text, "stalled") {
				steps = append(steps, "("+e.text+")")
			}
		}
		text = fmt.Sprintf("%s: %d requests", strings.Join(steps, "; "), len(h.attempts))
	})
	return text
}

// timeline returns the violations, and then all events, with the windows and logs around the first violation.
func (h *history) timeline(violations []violation, logs []entry) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	seconds := func(at time.Time) string { return fmt.Sprintf("%7.3f", at.Sub(h.created).Seconds()) }
	var text strings.Builder
	all, counts, focus := slices.Clone(h.entries), make(map[string]int), time.Now()
	for i, v := range violations {
		if i == 0 {
			focus = v.at
		}
		if counts[v.guarantee]++; counts[v.guarantee] <= 3 || v.at.Sub(violations[i-1].at) > patience {
			all = append(all, entry{v.at, fmt.Sprintf("VIOLATION of %s: %s", v.guarantee, v.text)})
		}
	}
	for _, guarantee := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&text, "%d violations of %s\n", counts[guarantee], guarantee)
	}
	near := func(e entry) bool {
		return e.at.After(focus.Add(-6*time.Second)) && e.at.Before(focus.Add(2*time.Second))
	}
	for _, w := range h.windows {
		if e := (entry{w.from, "  " + string(w.kind) + " until " + seconds(w.to)}); near(e) && !w.to.Equal(forever) {
			all = append(all, e)
		}
	}
	logs = slices.DeleteFunc(logs, func(e entry) bool { return !near(e) })
	all = append(all, logs[:min(len(logs), 150)]...)
	slices.SortStableFunc(all, func(a, b entry) int { return a.at.Compare(b.at) })
	for _, e := range all {
		fmt.Fprintf(&text, "%s %.2000s\n", seconds(e.at), e.text)
	}
	return text.String()
}
