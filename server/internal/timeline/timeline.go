// Package timeline stores the events of a node, and merges the events of all nodes. Events are not replicated: each query
// asks the other nodes. The same messages carry other queries of the admin API.
package timeline

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
)

// Timeline answers queries for events. Its queries are safe on any goroutine except the control goroutine.
type Timeline struct {
	loop     *control.Loop
	node     *node.Node
	list     func() []admin.Event
	peers    *peers
	recorder atomic.Pointer[Recorder] // nil before Open
}

// New returns a Timeline that stores nothing until Open is called. list returns the loop's events for display. view
// responds to a query of the admin API.
func New(loop *control.Loop, n *node.Node, list func() []admin.Event,
	view func(ctx context.Context, target string) admin.View) *Timeline {
	t := &Timeline{loop: loop, node: n, list: list}
	t.peers = newPeers(loop, n, t.report, view)
	return t
}

// Open restores the events in a directory, and stores new ones there until Close is called.
func (t *Timeline) Open(dir string) { t.recorder.Store(Record(t.loop, dir)) }

// Close stores the last events.
func (t *Timeline) Close() { t.recorder.Load().Close() }

// Events returns the events of this node, newest first.
func (t *Timeline) Events() []admin.Event {
	if r := t.recorder.Load(); r != nil {
		awaitDisk(r.loaded)
	}
	return t.list()
}

// report is the contribution of one node. It is a protocol between releases.
type report struct {
	Now    time.Time     `json:"now"`
	Events []admin.Event `json:"events,omitempty"` // newest first
	Error  string        `json:"error,omitempty"`
	View   *admin.View   `json:"view,omitempty"` // see message.View

	node   string
	offset time.Duration // of its clock; zero unless it certainly differs
}

func (t *Timeline) report(f admin.HistoryFilter) report {
	all := withoutFirstChecks(t.Events())
	out := report{Now: time.Now()}
	for _, e := range all {
		if f.Selects(&e, out.Now) {
			out.Events = append(out.Events, shortened(e))
		}
	}
	if r := t.recorder.Load(); r != nil && r.err() != nil {
		out.Error = "cannot store its events, so a restart loses them: " + r.err().Error()
	}
	return out
}

// withoutFirstChecks removes the events that say that a server works, unless it was down before. Each start has one for
// each server.
func withoutFirstChecks(events []admin.Event) (kept []admin.Event) {
	down := make(map[[3]string]bool)
	for _, e := range slices.Backward(events) {
		server := [3]string{e.Service, e.Protocol, e.Backend}
		switch e.Kind {
		case "backend-down":
			down[server] = true
		case "backend-up", "standby":
			if !down[server] {
				continue
			}
			down[server] = false
		}
		kept = append(kept, e)
	}
	slices.Reverse(kept)
	return kept
}

// Query returns the events of all nodes.
func (t *Timeline) Query(ctx context.Context, f admin.HistoryFilter) admin.Timeline {
	own := t.report(f)
	own.node = control.Hostname()
	self := t.node.Current()
	if self == nil {
		if t.loop.Phase().HandingOver() {
			own.Error = "is being upgraded, and has not asked other nodes"
		}
		return merge([]report{own})
	}
	own.node = self.Name
	others := self.Others()
	reports := make([]report, 1+len(others))
	reports[0] = own
	var asking sync.WaitGroup
	for i, name := range control.SortedKeys(others) {
		asking.Go(func() {
			r := report{Error: others[name]}
			if r.Error == "" {
				r = t.peers.ask(ctx, self, name, message{Query: new(query(f))})
			} else {
				r.Error += ", so its events are missing"
			}
			r.node = name
			reports[i+1] = r
		})
	}
	asking.Wait()
	return merge(reports)
}
