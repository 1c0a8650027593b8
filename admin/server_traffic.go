package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Live has the functions that report current and recent activity. They must be safe for concurrent use. If one is nil,
// the response has status 501.
type Live struct {
	// Findings returns the current problems and notices. If it is nil, there are none.
	Findings func() Findings
	// Traffic returns rates and latencies. It may be called often: it returns the same value for a second. The caller
	// must not modify it.
	Traffic func() *TrafficReport
	// ServiceTraffic is like Traffic, but may omit other services and their backends. If it is nil, Traffic is used.
	ServiceTraffic func(service string) *TrafficReport
	// TrafficHistory returns the last five minutes of a backend, or of the service if backend is empty, the oldest
	// point first.
	TrafficHistory func(service, protocol, backend string) []TrafficPoint
	// Clients returns the busiest clients of the last minute and the clients with the most open connections, sorted by
	// bytes. The caller must not modify the result.
	Clients func() []ClientTraffic
	// Events and Failures return copies of the recent entries, newest first.
	Events   func() []Event
	Failures func() []Failure
	// Timeline asks all nodes for their events.
	Timeline func(context.Context, HistoryFilter) Timeline
	// ViewOf returns the result of Server.ServeView on a node. Errors are as in Commands.
	ViewOf func(ctx context.Context, node, target string) (View, error)
	// Connections returns up to limit matching connections and flows, sorted by bytes or by age, and the number of
	// matches. CloseConnections ends all matches and returns their number. Errors are as in Commands.
	Connections      func(f ConnectionFilter, byAge bool, limit int) (list []Connection, matching int, err error)
	CloseConnections func(CloseConnections) (closed int, err error)
	// ConnectionsByNode is like Connections, but asks all nodes, and reports the nodes whose result is incomplete.
	ConnectionsByNode func(context.Context, ConnectionQuery) (ConnectionReport, error)
	// ActiveByNode returns the sum of Backend.Active on each node. The filter has only Service, Protocol and Backend.
	ActiveByNode func(context.Context, ConnectionFilter) ([]NodeConnections, error)
}

// traffic responds with the total and the entrypoints.
func (s *Server) traffic(w http.ResponseWriter, r *http.Request) {
	t := s.trafficNow(w)
	if t == nil {
		return
	}
	out := Traffic{Time: t.Time, Total: t.Total, Entrypoints: notNil(slices.Clone(t.Entrypoints))}
	if r.URL.Query().Get("history") != "true" {
		out.Total.History = nil
		for i := range out.Entrypoints {
			out.Entrypoints[i].History = nil
		}
	}
	replyJSON(w, http.StatusOK, out)
}

// trafficNow returns the traffic. If it is not available, it sends an error response and returns nil.
func (s *Server) trafficNow(w http.ResponseWriter) *TrafficReport {
	if s.o.Traffic == nil {
		replyError(w, http.StatusNotImplemented, "traffic is not available")
		return nil
	}
	return s.o.Traffic()
}

// selectedTraffic is like trafficNow, but may omit the services that a request does not select.
func (s *Server) selectedTraffic(w http.ResponseWriter, r *http.Request) *TrafficReport {
	if service := selectedService(r); service != "" && s.o.ServiceTraffic != nil {
		return s.o.ServiceTraffic(service)
	}
	return s.trafficNow(w)
}

func (s *Server) trafficServices(w http.ResponseWriter, r *http.Request) {
	if t := s.selectedTraffic(w, r); t != nil {
		rank := func(v *ServiceTraffic) ranked {
			return ranked{
				service: v.Service, protocol: v.Protocol, state: v.State, active: v.Active, recent: &v.Recent,
				names: []string{v.Service},
			}
		}
		replyRanked(w, r, t.Services, serviceStates, rank, func(v ServiceTraffic) any {
			return struct {
				ServiceTraffic
				History []TrafficPoint `json:"history"`
			}{v, s.trafficHistory(v.Service, v.Protocol, "")}
		})
	}
}

func (s *Server) trafficBackends(w http.ResponseWriter, r *http.Request) {
	if t := s.selectedTraffic(w, r); t != nil {
		rank := func(b *BackendTraffic) ranked {
			return ranked{
				service: b.Service, protocol: b.Protocol, state: b.State, active: b.Active, recent: &b.Recent,
				address: b.Address, names: []string{b.Service, b.Address, b.Name},
			}
		}
		replyRanked(w, r, t.Backends, backendStates, rank, func(b BackendTraffic) any {
			return struct {
				BackendTraffic
				History []TrafficPoint `json:"history"`
			}{b, s.trafficHistory(b.Service, b.Protocol, b.Address)}
		})
	}
}

func (s *Server) trafficHistory(service, protocol, backend string) []TrafficPoint {
	if s.o.TrafficHistory == nil {
		return []TrafficPoint{}
	}
	return notNil(s.o.TrafficHistory(service, protocol, backend))
}

// ranked holds the fields by which services and backends are filtered and sorted.
type ranked struct {
	service, protocol, state string
	address                  string // empty for a service
	active                   int64
	recent                   *Recent
	names                    []string // searched by ?q=
}

// isSame reports whether both have the same identity. A removed backend that still drains can have the same address as
// a configured backend.
func (v *ranked) isSame(other *ranked) bool {
	return v.service == other.service && v.protocol == other.protocol && v.address == other.address
}

// rankings has the sort keys for ?sort=, apart from "worst" and "name". Items are sorted in descending order.
var rankings = map[string]func(*ranked) float64{
	"errors":  func(v *ranked) float64 { return v.recent.Last1m.Errors },
	"latency": func(v *ranked) float64 { return v.recent.Last1m.P99 },
	"rate":    func(v *ranked) float64 { return v.recent.Last10s.rate() },
	"bytes":   func(v *ranked) float64 { return v.recent.Last10s.BytesIn + v.recent.Last10s.BytesOut },
	"active":  func(v *ranked) float64 { return float64(v.active) },
}

// replyRanked responds with a list, filtered by ?service=, ?protocol=, ?backend=, ?state= and ?q=, and sorted by
// ?sort=. ?history=true is limited to one item, because each history is computed on request.
func replyRanked[T any](
	w http.ResponseWriter, r *http.Request, list []T, states []string, rank func(*T) ranked, withHistory func(T) any,
) {
	q := r.URL.Query()
	wanted, err := newRankedFilter(q, states)
	if err != nil {
		replyError(w, http.StatusBadRequest, err.Error())
		return
	}
	type item struct {
		ranked
		of *T
	}
	var items []item
	for i := range list {
		if v := rank(&list[i]); wanted.matches(&v) {
			items = append(items, item{v, &list[i]})
		}
	}
	slices.SortStableFunc(items, func(a, b item) int { return wanted.compare(&a.ranked, &b.ranked) })
	out := make([]T, len(items))
	for i := range items {
		out[i] = *items[i].of
	}
	switch {
	case q.Get("history") != "true" || len(out) == 0:
		replyList(w, r, out)
	case !slices.ContainsFunc(items, func(v item) bool { return !v.isSame(&items[0].ranked) }):
		replyList(w, r, []any{withHistory(out[0])})
	default:
		replyError(w, http.StatusBadRequest, fmt.Sprintf(
			"history is available for one item, but %d match: select one with service, protocol and backend", len(out)))
	}
}

// rankedFilter holds the filters and the sort order of a request.
type rankedFilter struct {
	query   url.Values
	text    string
	states  []string // wanted; nil = all
	all     []string
	compare func(a, b *ranked) int
}

func newRankedFilter(q url.Values, states []string) (*rankedFilter, error) {
	f := &rankedFilter{query: q, text: strings.ToLower(q.Get("q")), all: states}
	if protocol := q.Get("protocol"); q.Has("protocol") && !slices.Contains(protocols, protocol) {
		return nil, errors.New(unknownProtocol(protocol))
	}
	if q.Get("state") != "" {
		f.states = strings.Split(q.Get("state"), ",")
		for _, state := range f.states {
			if !slices.Contains(states, state) {
				return nil, fmt.Errorf("state %q is none of %s", state, strings.Join(states, ", "))
			}
		}
	}
	switch order := cmp.Or(q.Get("sort"), "worst"); order {
	case "worst":
		f.compare = f.worse
	case "name":
		f.compare = func(a, b *ranked) int { return 0 }
	default:
		value, ok := rankings[order]
		if !ok {
			return nil, fmt.Errorf("sort %q is none of worst, errors, latency, rate, bytes, active, name", order)
		}
		f.compare = func(a, b *ranked) int { return cmp.Compare(value(b), value(a)) }
	}
	return f, nil
}

func (f *rankedFilter) matches(v *ranked) bool {
	switch {
	case f.query.Has("service") && !slices.Contains(f.query["service"], v.service),
		f.query.Has("protocol") && v.protocol != f.query.Get("protocol"),
		f.query.Has("backend") && v.address != "" && v.address != f.query.Get("backend"),
		f.states != nil && !slices.Contains(f.states, v.state):
		return false
	}
	return f.text == "" || slices.ContainsFunc(v.names, func(name string) bool { return strings.Contains(strings.ToLower(name), f.text) })
}

// worse sorts by state, then by the share of errors, then by latency.
func (f *rankedFilter) worse(a, b *ranked) int {
	return cmp.Or(
		cmp.Compare(slices.Index(f.all, a.state), slices.Index(f.all, b.state)),
		cmp.Compare(b.recent.Last1m.ErrorShare, a.recent.Last1m.ErrorShare),
		cmp.Compare(b.recent.Last1m.P99, a.recent.Last1m.P99),
	)
}

func (s *Server) trafficClients(w http.ResponseWriter, r *http.Request) {
	if s.o.Clients == nil {
		replyError(w, http.StatusNotImplemented, "traffic of clients is not available")
		return
	}
	replyList(w, r, s.o.Clients())
}
