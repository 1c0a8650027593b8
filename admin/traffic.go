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
	"time"
)

// Live has the functions for what happens now and happened of late. They must be safe for concurrent use. If one is nil,
// the response has status 501.
type Live struct {
	// Findings returns the current problems and notices. If it is nil, there are none.
	Findings func() Findings
	// Traffic returns rates and latencies. It may be called often: it returns the same value for a second. Nobody may
	// modify it.
	Traffic func() *TrafficReport
	// ServiceTraffic is like Traffic, but may omit other services and their backends. If it is nil, Traffic is used.
	ServiceTraffic func(service string) *TrafficReport
	// TrafficHistory returns the last five minutes of a backend, or of the service if backend is empty, the oldest
	// point first.
	TrafficHistory func(service, protocol, backend string) []TrafficPoint
	// Clients returns the clients that did most in the last minute and those with the most open connections, by bytes. The
	// same holds for its result.
	Clients func() []ClientTraffic
	// Events and Failures return new lists of what happened of late, the newest first.
	Events   func() []Event
	Failures func() []Failure
	// Connections returns the first limit connections and flows that match, those with the most bytes or the oldest first,
	// and how many match. CloseConnections ends all that match and returns their number. Errors are as in Commands.
	Connections      func(f ConnectionFilter, byAge bool, limit int) (list []Connection, matching int, err error)
	CloseConnections func(CloseConnections) (closed int, err error)
}

// TrafficReport has everything that is known about the traffic of late. The lists of a server are complete and in display
// order; those of Client.Top have the worst first.
type TrafficReport struct {
	Traffic
	Services []ServiceTraffic `json:"services"`
	Backends []BackendTraffic `json:"backends"`
	Slowest  []BackendTraffic `json:"slowest,omitempty"` // this and Clients are only in the result of Client.Top
	Clients  []ClientTraffic  `json:"clients,omitempty"`
}

// Traffic has the rates and latencies of the last minutes, for everything and for each entrypoint.
type Traffic struct {
	Time        time.Time           `json:"time"`
	Total       TotalTraffic        `json:"total"`
	Entrypoints []EntrypointTraffic `json:"entrypoints"`
}

// Rates are what was counted in a time window, per second, and its latencies.
type Rates struct {
	Seconds     float64 `json:"seconds"`     // length of the window
	Connections float64 `json:"connections"` // new ones; for UDP: flows
	Requests    float64 `json:"requests"`    // HTTP requests that ended
	Aborted     float64 `json:"aborted"`     // HTTP requests without a complete response, mostly because the client left
	Errors      float64 `json:"errors"`      // HTTP responses 5xx; connections and flows that weir or a backend failed
	ErrorShare  float64 `json:"errorShare"`  // errors among requests, or among connections if there were no requests: 0 to 1
	BytesIn     float64 `json:"bytesIn"`     // from clients
	BytesOut    float64 `json:"bytesOut"`    // to clients

	Datagrams    float64 `json:"datagrams,omitempty"`    // forwarded from UDP clients; not counted for backends
	Open         int64   `json:"open,omitempty"`         // connections and flows at the end of the window
	QueueSeconds float64 `json:"queueSeconds,omitempty"` // average wait of a TCP service's new connections

	// Quantiles of the latency, at most 12.5 % off. For HTTP, latency is the time from the request to the backend's
	// response; for TCP, that of connecting to the backend; for UDP, that until the first response to a flow.
	P50 float64 `json:"p50,omitempty"` // seconds; missing if there is no latency
	P90 float64 `json:"p90,omitempty"` // likewise
	P99 float64 `json:"p99,omitempty"` // likewise
}

// Recent has the rates of three windows. Each ends now and is a few seconds longer than its name, or shorter soon after
// the start.
type Recent struct {
	Last10s Rates `json:"last10s"`
	Last1m  Rates `json:"last1m"`
	Last5m  Rates `json:"last5m"`
}

// TrafficPoint has the rates of five seconds. In the history of a service or backend, the points before the last minute
// cover up to a minute each.
type TrafficPoint struct {
	Time time.Time `json:"time"` // end of the window
	Rates
}

// TotalTraffic is the traffic of all entrypoints.
type TotalTraffic struct {
	Active int64 `json:"active"` // open connections and flows
	Max    int64 `json:"max"`    // limit of connections; 0 = none
	Recent
	History []TrafficPoint `json:"history,omitempty"` // the last 5 minutes, oldest first
}

// EntrypointTraffic is the traffic of an entrypoint.
type EntrypointTraffic struct {
	Name     string `json:"name"`
	Protocol string `json:"protocol"` // tcp or udp
	Address  string `json:"address"`
	Active   int64  `json:"active"`
	Max      int64  `json:"max"` // 0 = no separate limit
	Recent
	History []TrafficPoint `json:"history,omitempty"` // as in TotalTraffic
}

// ServiceTraffic is the traffic of a service.
type ServiceTraffic struct {
	Service  string    `json:"service"`
	Protocol string    `json:"protocol"`
	State    string    `json:"state"` // one of serviceStates
	Reason   string    `json:"reason,omitempty"`
	Since    time.Time `json:"since,omitzero"` // time of the last change of State; zero if it is ok
	Backends int       `json:"backends"`
	InUse    int       `json:"inUse"` // backends that get new connections
	Active   int64     `json:"active"`
	Waiting  int64     `json:"waiting"` // queued connections and requests
	Recent
}

// BackendTraffic is the traffic of a backend.
type BackendTraffic struct {
	Service    string    `json:"service"`
	Protocol   string    `json:"protocol"`
	Address    string    `json:"address"`
	Name       string    `json:"name,omitempty"`
	State      string    `json:"state"` // one of backendStates
	Reason     string    `json:"reason,omitempty"`
	Since      time.Time `json:"since,omitzero"`       // time of the last change of State; zero if it is up
	Health     string    `json:"health"`               // up, down or unknown
	Role       string    `json:"role,omitempty"`       // as in Backend
	LagSeconds float64   `json:"lagSeconds,omitempty"` // as in Backend
	Ejected    bool      `json:"ejected"`
	Draining   bool      `json:"draining"`
	Weight     int       `json:"weight"`
	Active     int64     `json:"active"`
	Max        int64     `json:"max"` // 0 = no limit
	Recent
}

// The states, the worst first.
var (
	serviceStates = []string{"down", "panic", "queueing", "held", "failing", "degraded", "ok"}
	backendStates = []string{"down", "ejected", "failing", "draining", "unused", "unknown", "up", "standby"}
)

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

// ranked is what services and backends are filtered and sorted by.
type ranked struct {
	service, protocol, state string
	address                  string // empty for a service
	active                   int64
	recent                   *Recent
	names                    []string // what ?q= is compared with
}

// isSame reports whether both have the same identity. A removed backend that still drains can have the same address as a
// configured backend.
func (v *ranked) isSame(other *ranked) bool {
	return v.service == other.service && v.protocol == other.protocol && v.address == other.address
}

// rankings are the values that ?sort= compares, besides worst, the default, and name, the order of the lists. The greatest comes first.
var rankings = map[string]func(*ranked) float64{
	"errors":  func(v *ranked) float64 { return v.recent.Last1m.Errors },
	"latency": func(v *ranked) float64 { return v.recent.Last1m.P99 },
	"rate":    func(v *ranked) float64 { return v.recent.Last10s.rate() },
	"bytes":   func(v *ranked) float64 { return v.recent.Last10s.BytesIn + v.recent.Last10s.BytesOut },
	"active":  func(v *ranked) float64 { return float64(v.active) },
}

// rate returns requests or datagrams if there are any, else connections.
func (r *Rates) rate() float64 { return cmp.Or(r.Requests, r.Datagrams, r.Connections) }

// replyRanked responds with a list, filtered by ?service=, ?protocol=, ?backend=, ?state= and ?q=, and sorted by ?sort=.
// ?history=true is limited to one item, because each history is computed on request.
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

// rankedFilter is what a request for ranked items asks for.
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

// Top fetches the traffic of late, with up to rows services, backends and slowest backends, the worst first.
func (c *Client) Top(ctx context.Context, rows int) (*TrafficReport, error) {
	t := new(TrafficReport)
	var err error
	if t.Traffic, err = get[Traffic](ctx, c, "/api/v1/traffic"); err != nil {
		return nil, err
	}
	if t.Services, err = get[[]ServiceTraffic](ctx, c, fmt.Sprintf("/api/v1/traffic/services?per_page=%d", rows)); err != nil {
		return nil, err
	}
	if t.Backends, err = get[[]BackendTraffic](ctx, c, fmt.Sprintf("/api/v1/traffic/backends?per_page=%d", rows)); err != nil {
		return nil, err
	}
	t.Slowest, err = get[[]BackendTraffic](ctx, c, fmt.Sprintf("/api/v1/traffic/backends?sort=latency&per_page=%d", rows))
	if err != nil {
		return nil, err
	}
	t.Slowest = slices.DeleteFunc(t.Slowest, func(b BackendTraffic) bool { return b.Last1m.P99 == 0 })
	t.Clients, err = get[[]ClientTraffic](ctx, c, fmt.Sprintf("/api/v1/traffic/clients?per_page=%d", rows))
	return t, err
}
