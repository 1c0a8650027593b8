package status

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// connectionsTTL is the minimum time for which a list is reused. Listing 100,000 connections takes about 50 ms on the
// event loops, or 700 ms if the kernel forwards them.
const connectionsTTL = time.Second

// connectionCache holds the last list of connections. A list that was expensive is reused for longer.
type connectionCache struct {
	mu       sync.Mutex
	query    connectionQuery
	expires  time.Time
	list     []admin.Connection
	matching int
}

// connectionQuery is the key of the cache. Queries for IDs are not cached.
type connectionQuery struct {
	client, kind, service, protocol, backend, entrypoint string

	minAge float64
	byAge  bool
	limit  int
}

// Connections returns the largest or oldest connections and flows that match a filter, and how many match in total.
func (r *Reader) Connections(f admin.ConnectionFilter, byAge bool,
	limit int) (list []admin.Connection, n int, err error) {
	v := r.topology.View()
	if v.Engine == nil {
		return nil, 0, nil // still starting
	}
	filter, err := convertFilter(v, f)
	if err != nil {
		return nil, 0, err
	}
	cache := &r.connections
	cache.mu.Lock()
	defer cache.mu.Unlock()
	query := connectionQuery{f.Client, f.Kind, f.Service, f.Protocol, f.Backend, f.Entrypoint, f.MinAge, byAge, limit}
	began, order := time.Now(), connlist.MostBytes
	if f.IDs == nil && query == cache.query && began.Before(cache.expires) {
		return cache.list, cache.matching, nil
	}
	if byAge {
		order = connlist.Oldest
	}
	inKernel, err := r.kernel.ListFlows(filter, order, limit)
	if err != nil {
		return nil, 0, err
	}
	lists := slices.Concat(v.Engine.Conns(filter, order, limit), v.HTTP.Server.Requests(filter, order, limit))
	http3 := connlist.NewFirst(filter, order, limit)
	for _, l := range v.HTTP3.Listeners {
		l.List(http3, http3Loop(v))
	}
	conns, n := connlist.Merge(append(lists, inKernel, http3))
	now := time.Now()
	for i := range conns {
		list = append(list, connectionState(&conns[i], now))
	}
	if f.IDs == nil {
		cache.query, cache.list, cache.matching = query, list, n
		cache.expires = now.Add(max(connectionsTTL, 10*now.Sub(began)))
	}
	return list, n, nil
}

// http3Loop is the loop number in the IDs of HTTP/3 connections. The event loops and the kernel have lower numbers.
func http3Loop(v *topology.View) int { return v.Engine.Loops() + 1 }

func connectionState(c *connlist.Conn, now time.Time) admin.Connection {
	return admin.Connection{
		ID: c.ID.String(), Kind: c.ID.Kind.String(), Protocol: c.Protocol, State: c.Phase, Client: c.Client.String(),
		Entrypoint: c.Entrypoint, Service: c.Service, Backend: showBackend(c.Backend), ServerName: c.ServerName,
		Method: c.Method, Host: c.Host, Path: redactQuery(c.Path),
		Started: c.Start, Seconds: now.Sub(c.Start).Seconds(), BytesIn: c.In, BytesOut: c.Out,
	}
}

// showBackend formats the address of a backend, or returns "" if there is none.
func showBackend(addr netip.AddrPort) string {
	if !addr.IsValid() {
		return ""
	}
	return upstream.Show(addr)
}

// CloseConnections closes the connections and flows that match a filter, and returns their number.
func (r *Reader) CloseConnections(req admin.CloseConnections) (int, error) {
	v := r.topology.View()
	if v.Engine == nil {
		return 0, nil // still starting
	}
	filter, err := convertFilter(v, req.ConnectionFilter)
	if err != nil {
		return 0, err
	}
	closed, err := r.kernel.CloseFlows(filter)
	if err != nil {
		return closed, err
	}
	closed += v.HTTP.Server.CloseRequests(filter) + v.Engine.CloseConns(filter)
	for _, l := range v.HTTP3.Listeners {
		closed += l.Close(filter, http3Loop(v))
	}
	where := req.ConnectionFilter.String()
	r.log.Info("operator closed connections", "connections", closed, "where", where, "by", req.By)
	r.loop.Events.Info(admin.Event{
		Kind: "order", Service: req.Service, Protocol: req.Protocol, Backend: req.Backend, By: req.By,
		Text: fmt.Sprintf("closed %d connections: %s", closed, where),
	})
	return closed, nil
}

// convertFilter rejects unknown entrypoints and backends, because an empty list would hide the mistake.
func convertFilter(v *topology.View, f admin.ConnectionFilter) (*connlist.Filter, error) {
	client, err := f.ClientNetwork()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	out := &connlist.Filter{
		Kind: connlist.ParseKind(f.Kind), Client: client, Service: f.Service, Protocol: f.Protocol,
		Entrypoint: f.Entrypoint,
	}
	for _, text := range f.IDs {
		id, err := connlist.ParseID(text)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
		}
		out.IDs = append(out.IDs, id)
	}
	if f.MinAge > 0 {
		out.Before = time.Now().Add(-time.Duration(f.MinAge * float64(time.Second)))
	}
	if _, ok := v.Entrypoints[f.Entrypoint]; !ok && f.Entrypoint != "" {
		return nil, fmt.Errorf("%w: no entrypoint is named %s", admin.ErrNoSuch, f.Entrypoint)
	}
	if f.Backend == "" {
		return out, nil
	}
	for _, b := range v.Backends {
		if out.Backend = b.Backend.Addr(); upstream.Show(out.Backend) == f.Backend {
			return out, nil
		}
	}
	return nil, fmt.Errorf("%w: no backend has the address %s", admin.ErrNoSuch, f.Backend)
}
