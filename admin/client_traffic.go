package admin

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Top fetches the recent traffic, with up to rows services, backends and slowest backends, the worst first.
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

// Connections fetches up to limit open connections and flows that match, by "bytes" or "age", and how many match.
func (c *Client) Connections(ctx context.Context, f ConnectionFilter, sort string, limit int) (list []Connection, matching int, err error) {
	header, err := c.exchange(ctx, http.MethodGet, "/api/v1/connections?"+f.query(sort, limit), nil, &list)
	if err != nil {
		return nil, 0, err
	}
	matching, err = strconv.Atoi(header.Get("X-Total-Count"))
	return list, matching, err
}

func (f *ConnectionFilter) query(sort string, limit int) string {
	query := queryOf("kind", f.Kind, "client", f.Client, "service", f.Service, "protocol", f.Protocol, "backend", f.Backend, "entrypoint", f.Entrypoint,
		"sort", sort, "per_page", strconv.Itoa(limit))
	if f.MinAge > 0 {
		query += fmt.Sprintf("&min_age=%v", f.MinAge)
	}
	for _, id := range f.IDs {
		query += "&id=" + url.QueryEscape(id)
	}
	if f.SourcePort != 0 {
		query += "&source_port=" + strconv.Itoa(f.SourcePort)
	}
	return query
}

// ConnectionsByNode fetches the first matching connections, and their number on each node.
func (c *Client) ConnectionsByNode(ctx context.Context, q ConnectionQuery) (ConnectionReport, error) {
	sort, list := "bytes", "self"
	if q.ByAge {
		sort = "age"
	}
	if q.AllNodes {
		list = "all"
	}
	return get[ConnectionReport](ctx, c, "/api/v1/connections/nodes?"+q.query(sort, q.Limit)+"&list="+list)
}

// ActiveByNode fetches the number of connections, flows and requests that each node has to some backends. An empty
// argument selects all.
func (c *Client) ActiveByNode(ctx context.Context, service, protocol, backend string) ([]NodeConnections, error) {
	query := queryOf("service", service, "protocol", protocol, "backend", backend)
	return get[[]NodeConnections](ctx, c, "/api/v1/connections/active?"+query)
}

// CloseConnections ends all connections and flows that match.
func (c *Client) CloseConnections(ctx context.Context, want CloseConnections) (*ClosedConnections, error) {
	var done ClosedConnections
	err := c.do(ctx, http.MethodPost, "/api/v1/connections/close", want, &done)
	return &done, err
}

// HistoryFilter selects events and failures. Empty fields select all.
type HistoryFilter struct {
	Kind                       string // comma-separated kinds of events
	Service, Protocol, Backend string // Backend may be an IP address, which selects all its ports
	After                      uint64 // selects higher IDs

	MaxAge time.Duration // selects newer events; not for failures
}

// Selects reports whether the filter, except for After, selects an event.
func (f *HistoryFilter) Selects(e *Event, now time.Time) bool {
	is := func(wanted, value string) bool { return wanted == "" || wanted == value }
	return is(f.Service, e.Service) && is(f.Protocol, e.Protocol) && f.selectsBackend(e.Backend) &&
		(f.Kind == "" || slices.Contains(strings.Split(f.Kind, ","), e.Kind)) &&
		(f.MaxAge == 0 || now.Sub(e.Time) <= f.MaxAge)
}

func (f *HistoryFilter) selectsBackend(address string) bool {
	ip, _, _ := net.SplitHostPort(address) // empty for a Unix socket
	return f.Backend == "" || f.Backend == address || f.Backend == ip
}

func (f *HistoryFilter) query() string {
	backend := f.Backend
	if net.ParseIP(backend) != nil {
		backend = "" // the API needs a port, so the client filters the response
	}
	after := ""
	if f.After > 0 {
		after = strconv.FormatUint(f.After, 10)
	}
	age := ""
	if f.MaxAge > 0 {
		age = strconv.FormatFloat(f.MaxAge.Seconds(), 'f', 3, 64)
	}
	return queryOf("kind", f.Kind, "service", f.Service, "protocol", f.Protocol, "backend", backend, "after", after,
		"max_age", age)
}

// queryOf returns a query with the pairs whose value is not empty.
func queryOf(pairs ...string) string {
	q := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			q.Set(pairs[i], pairs[i+1])
		}
	}
	return q.Encode()
}

// Events fetches the latest events, newest first.
func (c *Client) Events(ctx context.Context, f HistoryFilter) ([]Event, error) {
	list, err := get[[]Event](ctx, c, "/api/v1/events?"+f.query())
	return slices.DeleteFunc(list, func(e Event) bool { return !f.selectsBackend(e.Backend) }), err
}

// Timeline fetches the events of all nodes. It ignores f.After.
func (c *Client) Timeline(ctx context.Context, f HistoryFilter) (Timeline, error) {
	t, err := get[Timeline](ctx, c, "/api/v1/timeline?"+f.query())
	t.Events = slices.DeleteFunc(t.Events, func(e TimelineEvent) bool { return !f.selectsBackend(e.Backend) })
	return t, err
}

// Failures fetches the connections, flows and requests that failed recently, newest first.
func (c *Client) Failures(ctx context.Context, f HistoryFilter) ([]Failure, error) {
	list, err := get[[]Failure](ctx, c, "/api/v1/errors?"+f.query())
	return slices.DeleteFunc(list, func(e Failure) bool { return !f.selectsBackend(e.Backend) }), err
}

// Explain asks which router, middlewares, services and servers a request would get. weir does not send the request.
func (c *Client) Explain(ctx context.Context, q Question) ([]Explanation, error) {
	v := url.Values{"url": {q.URL.String()}, "method": {q.Method}, "entrypoint": {q.Entrypoint}}
	if q.Client.IsValid() {
		v.Set("client", q.Client.String())
	}
	for name, values := range q.Header {
		for _, value := range values {
			v.Add("header", name+": "+value)
		}
	}
	return get[[]Explanation](ctx, c, "/api/v1/explain?"+v.Encode())
}

// ExplainAddress fetches the state of the virtual IPs and servers with an address or a name, or of a service's servers.
func (c *Client) ExplainAddress(ctx context.Context, name string) ([]ExplainedAddress, error) {
	return get[[]ExplainedAddress](ctx, c, "/api/v1/explain/address?"+queryOf("name", name))
}
