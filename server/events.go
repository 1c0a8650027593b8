package server

import (
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/upstream"
)

// maxEvents is how many events are kept.
const maxEvents = 1000

// events are the latest events. Its methods are safe from any goroutine.
type events struct {
	mu   sync.Mutex
	ring [maxEvents]admin.Event
	last uint64 // ID of the latest; 0 = none
}

// info adds an event that needs no attention.
func (l *events) info(e admin.Event) { l.add("info", e) }

// warning adds an event that may need attention.
func (l *events) warning(e admin.Event) { l.add("warning", e) }

func (l *events) add(level string, e admin.Event) {
	e.Text = config.HideURLs(e.Text)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	e.ID, e.Time, e.Level = l.last, time.Now(), level
	l.ring[e.ID%maxEvents] = e
}

// list returns a new list, the newest first.
func (l *events) list() []admin.Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []admin.Event
	for id := l.last; id > 0 && l.last-id < maxEvents; id-- {
		all = append(all, l.ring[id%maxEvents])
	}
	return all
}

// backendEvent returns an event about a backend.
func backendEvent(kind string, b *upstream.Backend, text string) admin.Event {
	e := admin.Event{Kind: kind, Backend: upstream.Show(b.Addr()), Text: text}
	e.Service, e.Protocol = cutKey(b.Key().Service)
	return e
}

// healthEvent adds a change of health, as logHealth logs it.
func (l *events) healthEvent(c healthChange, before upstream.Health) {
	cause := ""
	if c.cause != "" {
		cause = ": " + c.cause
	}
	switch {
	case c.health == upstream.Down:
		l.warning(backendEvent("backend-down", c.backend.live, "backend is down"+cause))
	case c.health == upstream.Up || before == upstream.Down:
		l.info(backendEvent("backend-up", c.backend.live, "backend is up"+cause))
	}
}

// recentFailures returns the latest connections, flows and requests that ended badly, the newest first.
func (s *Server) recentFailures() []admin.Failure {
	v := s.view.Load()
	if v.accessLog == nil {
		return nil // startup has not come that far
	}
	var all []admin.Failure
	for _, f := range v.accessLog.Failures() {
		out := admin.Failure{
			ID: f.ID, Time: f.Time, Protocol: f.Protocol.String(), Reason: f.Reason.String(), By: f.By.String(),
			Entrypoint: f.Entrypoint, Service: f.Service, Status: f.Status, Skipped: f.Skipped, Record: hideInRecord(f.Line),
		}
		if f.Client.IsValid() {
			out.Client = f.Client.String()
		}
		if f.Backend.IsValid() {
			out.Backend = upstream.Show(f.Backend)
		}
		all = append(all, out)
	}
	return all
}

// orderEvent returns an event about an operator's order.
func orderEvent(c cluster.OperatorOrder) admin.Event {
	e := admin.Event{Kind: "order", Text: orderText(c), By: c.By}
	e.Service, e.Protocol, e.Backend = orderTarget(c)
	return e
}
