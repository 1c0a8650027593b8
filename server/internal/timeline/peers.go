package timeline

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/clustertag"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
)

const (
	nodeTimeout   = 5 * time.Second
	retryInterval = 2 * time.Second
	maxSent       = 5000 // events in a report
	// maxConcurrent limits the queries to one node, and the responses. The queue to a node is short, and also carries the
	// cluster's state.
	maxConcurrent = 2

	noResponse = "has not responded, so its events are missing; it may run a release without --all-nodes"
)

// message has a query or a report.
type message struct {
	ID     string  `json:"id"`
	Query  *query  `json:"query,omitempty"`
	Report *report `json:"report,omitempty"`
	View   string  `json:"view,omitempty"` // with Query: asks for this path of the admin API instead of events
}

// query is an admin.HistoryFilter as nodes exchange it. It has an age instead of a time, because clocks may differ.
type query struct {
	Kind     string        `json:"kind,omitempty"`
	Service  string        `json:"service,omitempty"`
	Protocol string        `json:"protocol,omitempty"`
	Backend  string        `json:"backend,omitempty"`
	After    uint64        `json:"-"`
	MaxAge   time.Duration `json:"maxAge,omitempty"`
}

func (m message) send(self *node.Member, to string) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return self.Send(to, append([]byte(clustertag.Events), text...))
}

func decodeMessage(data []byte) (m message, ok bool) {
	text, tagged := bytes.CutPrefix(data, []byte(clustertag.Events))
	if !tagged || json.Unmarshal(text, &m) != nil || (m.Query == nil) == (m.Report == nil) {
		return m, false
	}
	if r := m.Report; r != nil {
		r.Events = slices.DeleteFunc(r.Events, func(e admin.Event) bool { return !isValid(&e) })
		return m, len(r.Events) <= maxSent
	}
	return m, true
}

// peers passes queries and reports between the nodes.
type peers struct {
	loop       *control.Loop
	node       *node.Node
	report     func(admin.HistoryFilter) report
	view       func(context.Context, string) admin.View
	responding chan struct{} // a semaphore
	asking     sync.Map      // a semaphore for each node's name
	waiting    sync.Map      // a chan report for each ID
}

func newPeers(loop *control.Loop, n *node.Node, own func(admin.HistoryFilter) report,
	view func(context.Context, string) admin.View) *peers {
	p := &peers{loop: loop, node: n, report: own, view: view, responding: make(chan struct{}, maxConcurrent)}
	n.Subscribe(node.Subscriber{Update: p.handleUpdate})
	return p
}

func (p *peers) handleUpdate(u cluster.Update) {
	if u.Members {
		p.asking.Clear() // forgets the nodes that have left
	}
	for _, d := range u.Data {
		if bytes.HasPrefix(d.Bytes, []byte(clustertag.Events)) {
			p.loop.Go(func() { p.handle(d.From, d.Bytes) }) // a report may have megabytes
		}
	}
}

func (p *peers) handle(from string, data []byte) {
	m, ok := decodeMessage(data)
	if !ok {
		return
	}
	if m.Report != nil {
		if c, ok := p.waiting.LoadAndDelete(m.ID); ok {
			c.(chan report) <- *m.Report
		}
		return
	}
	select {
	case p.responding <- struct{}{}:
		defer func() { <-p.responding }()
	default:
		return // the other node asks again
	}
	r := p.respond(m)
	if self := p.node.Current(); self != nil {
		_ = message{ID: m.ID, Report: &r}.send(self, from) // the other node reports a missing response
	}
}

func (p *peers) respond(m message) report {
	if m.View != "" {
		ctx, cancel := context.WithTimeout(p.loop.Context(), nodeTimeout)
		defer cancel()
		return report{View: new(p.view(ctx, m.View))}
	}
	r := p.report(admin.HistoryFilter(*m.Query))
	if len(r.Events) > maxSent {
		r.Events = r.Events[:maxSent]
		r.Error = fmt.Sprintf("has sent only its latest %d events; select a kind or a service", maxSent)
	}
	return r
}

func (p *peers) ask(ctx context.Context, self *node.Member, to string, m message) report {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	stored, _ := p.asking.LoadOrStore(to, make(chan struct{}, maxConcurrent))
	asking := stored.(chan struct{})
	select {
	case asking <- struct{}{}:
		defer func() { <-asking }()
	case <-ctx.Done():
		return report{Error: noResponse}
	}
	m.ID = rand.Text()
	reports := make(chan report, 1)
	p.waiting.Store(m.ID, reports)
	defer p.waiting.Delete(m.ID)
	sent := time.Now()
	for {
		if err := m.send(self, to); err != nil {
			return report{Error: "cannot be asked for its events: " + err.Error()}
		}
		select {
		case r := <-reports:
			r.offset = clockOffset(sent, r.Now, time.Now())
			return r
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return report{Error: noResponse}
		}
	}
}

// clockOffset estimates how far a clock is ahead that showed remote between sent and received. It returns zero unless the
// offset exceeds a second, however the delay was divided.
func clockOffset(sent, remote, received time.Time) time.Duration {
	uncertainty := received.Sub(sent) / 2
	offset := remote.Sub(sent.Add(uncertainty))
	if offset.Abs()-uncertainty <= time.Second {
		return 0
	}
	return offset
}
