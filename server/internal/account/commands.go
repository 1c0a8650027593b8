package account

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/upstream"
)

// The methods in this file implement admin.Live. They are safe on any goroutine except the control goroutine.

// Connections returns the largest or oldest matching connections of this node, and how many match in total.
func (a *Account) Connections(f admin.ConnectionFilter, byAge bool, limit int) ([]admin.Connection, int, error) {
	q := query{Action: listAction, Filter: f, ByAge: byAge, Limit: limit}
	if err := a.resolve(&q); err != nil {
		return nil, 0, err
	}
	r := a.askNode(q)
	if len(r.Errors) > 0 {
		return nil, 0, fmt.Errorf("cannot list all connections: %s", strings.Join(r.Errors, "; "))
	}
	return r.Connections, r.Count, nil
}

// ConnectionsByNode counts the matching connections of each node, and lists them for this node or for all nodes.
func (a *Account) ConnectionsByNode(ctx context.Context, req admin.ConnectionQuery) (admin.ConnectionReport, error) {
	q := query{Action: listAction, Filter: req.ConnectionFilter, ByAge: req.ByAge, Limit: req.Limit}
	if err := a.resolve(&q); err != nil {
		return admin.ConnectionReport{}, err
	}
	remote := q
	if !req.AllNodes {
		remote.Limit = 0
	}
	var report admin.ConnectionReport
	for _, r := range a.peers.askAll(ctx, q, remote) {
		report.Nodes = append(report.Nodes, r.summary())
		for _, c := range r.Connections {
			c.Node = r.node
			report.Connections = append(report.Connections, c)
		}
	}
	report.Connections = q.first(report.Connections)
	return report, nil
}

// ActiveByNode counts the connections that each node has to the servers that a service, protocol and address select.
func (a *Account) ActiveByNode(ctx context.Context, f admin.ConnectionFilter) (all []admin.NodeConnections, err error) {
	q := query{Action: countAction, Filter: f}
	if addr, err := netip.ParseAddrPort(f.Backend); err == nil { // only other nodes may still have the server
		q.Backend = netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
		q.addServers(a.topology.View())
	} else if err := a.resolve(&q); err != nil {
		return nil, err
	}
	for _, r := range a.peers.askAll(ctx, q, q) {
		all = append(all, r.summary())
	}
	return all, nil
}

// CloseConnections closes the matching connections, and returns their number. It fails if some may remain.
func (a *Account) CloseConnections(req admin.CloseConnections) (int, error) {
	q := query{Action: closeAction, Filter: req.ConnectionFilter, By: req.By}
	if err := a.resolve(&q); err != nil {
		return 0, err
	}
	var all result
	if req.AllNodes {
		for _, r := range a.peers.askAll(a.loop.Context(), q, q) {
			all.Count += r.Count
			for _, text := range r.Errors {
				all.Errors = append(all.Errors, "node "+r.node+": "+text)
			}
		}
	} else {
		all = a.askNode(q)
	}
	if len(all.Errors) > 0 {
		return all.Count, fmt.Errorf("closed %d, but more connections may be open: %s", all.Count,
			strings.Join(all.Errors, "; "))
	}
	return all.Count, nil
}

// resolve sets q.Backend. It rejects unknown entrypoints and backends, because an empty list would hide the mistake.
func (a *Account) resolve(q *query) error {
	if _, err := q.filter(); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	v, f := a.topology.View(), q.Filter
	hasEntrypoint := f.Entrypoint == "" || v.Entrypoints[f.Entrypoint] != nil
	consider := func(addr netip.AddrPort) {
		if f.Backend != "" && upstream.Show(addr) == f.Backend {
			q.Backend = addr
		}
	}
	for _, b := range v.Backends {
		consider(b.Backend.Addr())
	}
	for _, c := range *a.contacts.Load() {
		for _, g := range c.usage.Groups {
			consider(g.Backend.Addr)
			hasEntrypoint = hasEntrypoint || g.Entrypoint == f.Entrypoint
		}
	}
	q.addServers(v)
	switch {
	case !hasEntrypoint:
		return fmt.Errorf("%w: no entrypoint is named %s", admin.ErrNoSuch, f.Entrypoint)
	case f.Backend != "" && !q.Backend.IsValid():
		return fmt.Errorf("%w: no backend has the address %s", admin.ErrNoSuch, f.Backend)
	}
	return nil
}
