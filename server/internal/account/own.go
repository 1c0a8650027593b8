package account

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// ownConnections runs queries on the event loops and the kernel's flows. It is not for the control goroutine.
type ownConnections struct {
	loop     *control.Loop
	topology *topology.Topology
	kernel   *kernel.Forwarder
}

func (o ownConnections) ask(q query) result {
	defer o.loop.BeginQuery()()
	v := o.topology.View()
	if v.Engine == nil {
		return result{} // still starting
	}
	filter, err := q.filter()
	if err != nil {
		return failure(err)
	}
	filter.NoFlows = o.loop.Phase().Replaced() // the successor has them
	switch q.Action {
	case countAction:
		return o.count(filter)
	case listAction:
		return o.list(v, filter, q)
	case closeAction:
		return o.close(v, filter)
	}
	return failure(fmt.Errorf("unknown action %q", q.Action))
}

func (o ownConnections) count(f *connlist.Filter) (r result) {
	var uncounted map[plan.ServiceKey]bool
	if !o.loop.Phase().Replaced() {
		r = failure(o.kernel.AwaitAdoption())
		uncounted = o.topology.View().Plan.UncountedServices()
	}
	for _, b := range o.topology.View().Backends {
		c := connlist.Conn{Service: b.Service.Name, Protocol: string(b.Service.Protocol), Backend: b.Backend.Addr()}
		if b.Service.Protocol == plan.UDP {
			c.ID.Kind = connlist.Flow
		}
		if f.Matches(&c) {
			r.Count += int(b.Backend.Active())
			r.Uncounted = r.Uncounted || uncounted[b.Service]
		}
	}
	return r
}

func (o ownConnections) list(v *topology.View, f *connlist.Filter, q query) result {
	order := connlist.MostBytes
	if q.ByAge {
		order = connlist.Oldest
	}
	inKernel, err := o.kernel.ListFlows(f, order, q.Limit)
	lists := slices.Concat(v.Engine.Conns(f, order, q.Limit), v.HTTP.Server.Requests(f, order, q.Limit))
	http3 := connlist.NewFirst(f, order, q.Limit)
	for _, l := range v.HTTP3.Listeners {
		l.List(http3, http3Loop(v))
	}
	conns, n := connlist.Merge(append(lists, inKernel, http3))
	r, now := failure(err), time.Now()
	r.Count = n
	names := topology.NamesOf(v)
	for i := range conns {
		c := describe(&conns[i], now)
		c.BackendName = names[c.Backend]
		r.Connections = append(r.Connections, c)
	}
	return r
}

func (o ownConnections) close(v *topology.View, f *connlist.Filter) result {
	inKernel, err := o.kernel.CloseFlows(f)
	r := failure(err)
	r.Count = inKernel + v.HTTP.Server.CloseRequests(f) + v.Engine.CloseConns(f)
	for _, l := range v.HTTP3.Listeners {
		r.Count += l.Close(f, http3Loop(v))
	}
	return r
}

// http3Loop is the loop number in the IDs of HTTP/3 connections. The event loops and the kernel have lower numbers.
func http3Loop(v *topology.View) int { return v.Engine.Loops() + 1 }

func describe(c *connlist.Conn, now time.Time) admin.Connection {
	out := admin.Connection{
		ID: c.ID.String(), Kind: c.ID.Kind.String(), Protocol: c.Protocol, State: c.Phase, Client: c.Client.String(),
		Entrypoint: c.Entrypoint, Service: c.Service, Backend: ShowBackend(c.Backend), ServerName: c.ServerName,
		Method: c.Method, Host: c.Host, Path: RedactQuery(c.Path), SourcePort: int(c.SourcePort),
		Started: c.Start, Seconds: now.Sub(c.Start).Seconds(), BytesIn: c.In, BytesOut: c.Out,
	}
	if !c.LastActive.IsZero() {
		out.IdleSeconds = new(min(now.Sub(c.LastActive).Seconds(), out.Seconds))
	}
	return out
}

// ShowBackend formats the address of a backend, or returns "" if there is none.
func ShowBackend(addr netip.AddrPort) string {
	if !addr.IsValid() {
		return ""
	}
	return upstream.Show(addr)
}

// RedactQuery hides the query in a request target.
func RedactQuery(target string) string {
	if path, query, _ := strings.Cut(target, "?"); query != "" {
		return path + "?(hidden)"
	}
	return target
}
