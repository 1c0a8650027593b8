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

// connectionList is the last list of connections, which is shared for connectionsTTL, or longer if it is costly.
type connectionList struct {
	mu     sync.Mutex
	query  connectionQuery
	at     time.Time
	took   time.Duration
	list   []admin.Connection
	amount int
}

// connectionQuery is what was asked for. Lists for identifiers are not shared.
type connectionQuery struct {
	client, kind                           string
	service, protocol, backend, entrypoint string
	minAge                                 float64
	byAge                                  bool
	limit                                  int
}

// connectionsTTL is how long a list is shared. A walk over 100,000 connections takes some 50 ms of the event loops,
// and over as many that the kernel forwards 700 ms.
const connectionsTTL = time.Second

// Connections returns the first connections and flows that match, the biggest or the oldest, and how many match.
func (s *Reader) Connections(f admin.ConnectionFilter, byAge bool, limit int) (list []admin.Connection, matching int, err error) {
	v := s.topology.View()
	if v.Engine == nil {
		return nil, 0, nil // startup has not come that far
	}
	want, err := connFilter(v, f, time.Now())
	if err != nil {
		return nil, 0, err
	}
	l := &s.connectionList
	l.mu.Lock()
	defer l.mu.Unlock()
	query := connectionQuery{f.Client, f.Kind, f.Service, f.Protocol, f.Backend, f.Entrypoint, f.MinAge, byAge, limit}
	if f.IDs == nil && query == l.query && time.Since(l.at) < max(connectionsTTL, 10*l.took) {
		return l.list, l.amount, nil
	}
	began, order := time.Now(), connlist.MostBytes
	if byAge {
		order = connlist.Oldest
	}
	inKernel, err := s.kernel.List(want, order, limit)
	if err != nil {
		return nil, 0, err
	}
	found, matching := connlist.Merge(slices.Concat(v.Engine.Conns(want, order, limit), v.HTTP.Server.Requests(want, order, limit), []*connlist.First{inKernel, http3Conns(v, want, order, limit)}))
	now := time.Now()
	for i := range found {
		list = append(list, connectionState(&found[i], now))
	}
	if f.IDs == nil {
		l.query, l.at, l.took, l.list, l.amount = query, now, now.Sub(began), list, matching
	}
	return list, matching, nil
}

func connectionState(c *connlist.Conn, now time.Time) admin.Connection {
	out := admin.Connection{
		ID: c.ID.String(), Kind: c.ID.Kind.String(), Protocol: c.Protocol, Client: c.Client.String(), Entrypoint: c.Entrypoint,
		ServerName: c.ServerName, State: c.Phase, Started: c.Start, Seconds: now.Sub(c.Start).Seconds(), BytesIn: c.In, BytesOut: c.Out,
	}
	out.Service, out.Method, out.Host, out.Path = c.Service, c.Method, c.Host, hideQuery(c.Path)
	if c.Backend.IsValid() {
		out.Backend = upstream.Show(c.Backend)
	}
	return out
}

// CloseConnections ends the connections and flows that match and returns their number.
func (s *Reader) CloseConnections(want admin.CloseConnections) (int, error) {
	v := s.topology.View()
	if v.Engine == nil {
		return 0, nil
	}
	f, err := connFilter(v, want.ConnectionFilter, time.Now())
	if err != nil {
		return 0, err
	}
	closed, err := s.kernel.CloseMatching(f)
	if err != nil {
		return closed, err
	}
	closed += v.HTTP.Server.CloseRequests(f) + v.Engine.CloseConns(f) + closeHTTP3Conns(v, f)
	s.log.Info("operator closed connections", "connections", closed, "where", want.ConnectionFilter.String(), "by", want.By)
	s.loop.Events.Info(admin.Event{
		Kind: "order", Service: want.Service, Protocol: want.Protocol, Backend: want.Backend, By: want.By,
		Text: fmt.Sprintf("closed %d connections: %s", closed, want.ConnectionFilter.String()),
	})
	return closed, nil
}

// connFilter converts a filter. Names that do not exist are errors, because a list without connections would look the same.
func connFilter(v *topology.View, f admin.ConnectionFilter, now time.Time) (*connlist.Filter, error) {
	client, err := f.ClientNetwork()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	want := &connlist.Filter{Kind: connlist.ParseKind(f.Kind), Client: client, Service: f.Service, Protocol: f.Protocol, Entrypoint: f.Entrypoint}
	for _, text := range f.IDs {
		id, err := connlist.ParseID(text)
		if err != nil {
			return want, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
		}
		want.IDs = append(want.IDs, id)
	}
	if f.MinAge > 0 {
		want.Before = now.Add(-time.Duration(f.MinAge * float64(time.Second)))
	}
	if f.Entrypoint != "" {
		if _, ok := v.Entrypoints[f.Entrypoint]; !ok {
			return want, fmt.Errorf("%w: no entrypoint is named %s", admin.ErrNoSuch, f.Entrypoint)
		}
	}
	if f.Backend != "" {
		if want.Backend = findBackendAddr(v, f.Backend); !want.Backend.IsValid() {
			return want, fmt.Errorf("%w: no backend has the address %s", admin.ErrNoSuch, f.Backend)
		}
	}
	return want, nil
}

// findBackendAddr returns the address that is written like text; it is invalid if no backend has it.
func findBackendAddr(v *topology.View, text string) netip.AddrPort {
	i := slices.IndexFunc(v.Backends, func(b topology.BackendView) bool { return upstream.Show(b.Backend.Addr()) == text })
	if i < 0 {
		return netip.AddrPort{}
	}
	return v.Backends[i].Backend.Addr()
}
