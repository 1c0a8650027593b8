package status

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

func tcpEntrypointState(v *topology.View, name string, ended map[string]uint64) admin.Entrypoint {
	e, p := v.Entrypoints[name], v.Plan.Entrypoints[name]
	stats := e.TCP().Stats()
	out := admin.Entrypoint{
		Name: name, Protocol: "tcp", Address: addressOf(e.Addrs(), p.Addrs),
		Connections: uint64(stats.Opened), Active: stats.Active, Max: int64(p.Options.MaxConnections),
		BytesIn: uint64(stats.BytesIn), BytesOut: uint64(stats.BytesOut),
		AcceptErrors: uint64(e.TCP().Pauses()), Rejected: map[string]uint64{},
	}
	if f := v.HTTP.Entrypoints[name]; f != nil {
		http := f.Stats()
		out.HTTP = httpStats(http)
		out.HTTP2, out.HTTP3 = http2Stats(f.SessionStats()), http3Stats(v, name)
		out.BytesIn += uint64(http.In)
		out.BytesOut += uint64(http.Out)
	}
	for i, n := range stats.Ended {
		if n == 0 {
			continue
		}
		reason := accesslog.Reason(i)
		ended[reason.String()] += uint64(n)
		if reason.Rejected() {
			out.Rejected[reason.String()] = uint64(n)
		}
	}
	return out
}

// addressOf formats bound addresses as in the configuration, with one range for several ports.
func addressOf(bound, asked []netip.AddrPort) string {
	if len(bound) == 0 {
		return ""
	}
	first, last := bound[0], bound[len(bound)-1]
	text := first.String()
	if !asked[0].Addr().IsValid() {
		text = fmt.Sprintf(":%d", first.Port())
	}
	if first != last {
		text += fmt.Sprintf("-%d", last.Port())
	}
	return text
}

func tcpRouterState(v *topology.View, name string) admin.Router {
	p := v.Plan.Routers[name]
	return admin.Router{
		Name: name, Protocol: "tcp", Rule: p.Text, Priority: p.Priority, TLS: tlsModeNames[p.TLS],
		Middlewares: p.Middlewares, Service: p.Service.Name, Entrypoints: v.RouterEntrypoints.TCP[name],
	}
}

var tlsModeNames = map[l4.TLSMode]string{l4.Passthrough: "passthrough", l4.Terminate: "terminated"}

func tcpServiceState(v *topology.View, key plan.ServiceKey) admin.Service {
	p, stats := v.Plan.Services[key], v.Services[key].Stats()
	out := admin.Service{
		Name: key.Name, Protocol: "tcp", Kind: "weighted", Services: p.Children(),
		Connections: uint64(stats.Opened), Active: stats.Active,
		BytesIn: uint64(stats.BytesIn), BytesOut: uint64(stats.BytesOut), Retries: uint64(stats.Retries),
		Ended: map[string]uint64{},
	}
	for i, n := range stats.Ended {
		if n > 0 {
			out.Ended[accesslog.Reason(i).String()] = uint64(n)
		}
	}
	switch {
	case p.Failover != nil:
		out.Kind = "failover"
	case p.Pool != nil:
		addPool(v, &out, key, p.Pool)
	}
	return out
}

// addPool adds the pool of a service.
func addPool(v *topology.View, out *admin.Service, key plan.ServiceKey, p *plan.Pool) {
	pool := v.Pools[key].Stats()
	out.Kind, out.Strategy = "loadBalancer", string(p.Options.Strategy)
	out.Backends, out.InUse, out.Tier, out.Panic = pool.Backends, pool.InUse, pool.Tier, pool.Panic
	out.Waiting, out.QueueOverflows, out.RetriesRefused = pool.Waiting, pool.QueueOverflows, pool.RetriesRefused
}

func udpEntrypointState(v *topology.View, name string) admin.Entrypoint {
	e, p := v.Entrypoints[name], v.Plan.Entrypoints[name]
	stats := e.UDP().Stats()
	udp := udpStats(stats)
	for cause := flow.NotDropped + 1; int(cause) < flow.NumDropReasons; cause++ {
		udp.Dropped[cause.String()] += 0 // the series must exist before it grows, or the first increase is not in its rate
	}
	return admin.Entrypoint{
		Name: name, Protocol: "udp", Address: addressOf(e.Addrs(), p.Addrs),
		Connections: stats.Opened, Active: int64(stats.Active), Max: int64(p.UDP.Options.MaxFlows),
		BytesIn: stats.In.Bytes, BytesOut: stats.Out.Bytes, Rejected: map[string]uint64{}, UDP: udp,
	}
}

func udpRouterState(v *topology.View, name string) admin.Router {
	p := v.Plan.UDPRouters[name]
	out := admin.Router{Name: name, Protocol: "udp", Rule: p.Text, Service: p.Service.Name, Middlewares: p.Middlewares}
	if p.Text != "" {
		out.Priority = p.Priority
	}
	for _, entrypoint := range control.SortedKeys(v.Plan.Entrypoints) {
		if udp := v.Plan.Entrypoints[entrypoint].UDP; udp != nil && slices.Contains(udp.Routers, name) {
			out.Entrypoints = append(out.Entrypoints, entrypoint)
		}
	}
	return out
}

func udpServiceState(v *topology.View, key plan.ServiceKey) admin.Service {
	p, stats := v.Plan.Services[key], v.UDPServices[key].Stats()
	out := admin.Service{
		Name: key.Name, Protocol: "udp", Kind: "weighted", Services: p.Children(),
		Connections: stats.Opened, Active: int64(stats.Active), BytesIn: stats.In.Bytes, BytesOut: stats.Out.Bytes,
		Ended: map[string]uint64{}, UDP: udpStats(stats),
	}
	switch {
	case p.Failover != nil:
		out.Kind = "failover"
	case p.Pool != nil:
		addPool(v, &out, key, p.Pool)
	}
	return out
}

func udpStats(s flow.Stats) *admin.UDPStats {
	out := &admin.UDPStats{
		DatagramsIn: s.In.Datagrams, DatagramsOut: s.Out.Datagrams, Moved: s.Moved,
		Dropped: map[string]uint64{}, Ended: map[string]uint64{},
	}
	for i, n := range s.Dropped {
		if n > 0 {
			out.Dropped[flow.DropReason(i).String()] = n
		}
	}
	for i, n := range s.Ended {
		if n > 0 {
			out.Ended[l4.ReasonOf(flow.EndReason(i)).String()] += n
		}
	}
	return out
}
