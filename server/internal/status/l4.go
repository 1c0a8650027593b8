package status

import (
	"fmt"
	"net/netip"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// tcpEntrypointState also adds the entrypoint's ended connections to ended, by reason.
func tcpEntrypointState(v *topology.View, name string, ended map[string]uint64) admin.Entrypoint {
	e, p := v.Entrypoints[name], v.Plan.Entrypoints[name]
	stats := e.TCP().Stats()
	out := admin.Entrypoint{
		Name: name, Protocol: "tcp", Address: formatAddress(e.Addrs(), p.Addrs),
		Connections: uint64(stats.Opened), Active: stats.Active, Max: int64(p.Options.MaxConnections),
		BytesIn: uint64(stats.BytesIn), BytesOut: uint64(stats.BytesOut),
		AcceptErrors: uint64(e.TCP().Pauses()), Rejected: map[string]uint64{},
	}
	if web := v.HTTP.Entrypoints[name]; web != nil {
		requests := web.Stats()
		out.HTTP, out.HTTP2, out.HTTP3 = httpStats(requests), http2Stats(web.SessionStats()), http3Stats(v, name)
		out.BytesIn += uint64(requests.In)
		out.BytesOut += uint64(requests.Out)
	}
	for i, n := range stats.Ended {
		reason := accesslog.Reason(i)
		if n != 0 {
			ended[reason.String()] += uint64(n)
			if reason.Rejected() {
				out.Rejected[reason.String()] = uint64(n)
			}
		}
	}
	return out
}

func udpEntrypointState(v *topology.View, name string) admin.Entrypoint {
	e, p := v.Entrypoints[name], v.Plan.Entrypoints[name]
	stats := e.UDP().Stats()
	udp := udpStats(stats)
	for reason := flow.NotDropped + 1; int(reason) < flow.NumDropReasons; reason++ {
		udp.Dropped[reason.String()] += 0 // a metric must exist before it grows, or its rate misses the first increase
	}
	return admin.Entrypoint{
		Name: name, Protocol: "udp", Address: formatAddress(e.Addrs(), p.Addrs),
		Connections: stats.Opened, Active: int64(stats.Active), Max: int64(p.UDP.Options.MaxFlows),
		BytesIn: stats.In.Bytes, BytesOut: stats.Out.Bytes, Rejected: map[string]uint64{}, UDP: udp,
	}
}

// formatAddress formats bound addresses as in the configuration, with a range for several ports.
func formatAddress(bound, configured []netip.AddrPort) string {
	if len(bound) == 0 {
		return ""
	}
	first, last := bound[0], bound[len(bound)-1]
	text := first.String()
	if !configured[0].Addr().IsValid() && first.Addr().IsUnspecified() {
		text = fmt.Sprintf(":%d", first.Port())
	}
	if first.Port() != last.Port() {
		text += fmt.Sprintf("-%d", last.Port())
	}
	return text
}

var tlsModeNames = map[l4.TLSMode]string{l4.Passthrough: "passthrough", l4.Terminate: "terminated"}

func tcpRouterState(v *topology.View, name string) admin.Router {
	p := v.Plan.Routers[name]
	return admin.Router{
		Name: name, Protocol: "tcp", Rule: p.Text, Priority: p.Priority, TLS: tlsModeNames[p.TLS],
		Middlewares: p.Middlewares, Service: p.Service.Name, Entrypoints: v.RouterEntrypoints.TCP[name],
	}
}

func udpRouterState(v *topology.View, name string) admin.Router {
	p := v.Plan.UDPRouters[name]
	out := admin.Router{Name: name, Protocol: "udp", Rule: p.Text, Service: p.Service.Name, Middlewares: p.Middlewares}
	if p.Text != "" {
		out.Priority = p.Priority
	}
	out.Entrypoints = v.RouterEntrypoints.UDP[name]
	return out
}

// l4ServiceState returns the fields that TCP and UDP services have in common.
func l4ServiceState(v *topology.View, key plan.ServiceKey, t Totals, active int64) admin.Service {
	p := v.Plan.Services[key]
	out := admin.Service{
		Name: key.Name, Protocol: string(key.Protocol), Kind: "weighted", Services: p.Children(),
		Connections: t.Connections, Active: active, BytesIn: t.in, BytesOut: t.out, Ended: map[string]uint64{},
	}
	if p.Failover != nil {
		out.Kind = "failover"
	} else if p.Pool != nil {
		addPool(&out, v, key)
	}
	return out
}

func tcpServiceState(v *topology.View, key plan.ServiceKey) admin.Service {
	stats := v.Services[key].Stats()
	out := l4ServiceState(v, key, tcpTotals(stats), stats.Active)
	out.Retries, out.QueueSeconds = uint64(stats.Retries), stats.Queued.Seconds()
	for i, n := range stats.Ended {
		if n > 0 {
			out.Ended[accesslog.Reason(i).String()] = uint64(n)
		}
	}
	return out
}

func udpServiceState(v *topology.View, key plan.ServiceKey) admin.Service {
	stats := v.UDPServices[key].Stats()
	out := l4ServiceState(v, key, udpTotals(stats), int64(stats.Active))
	out.UDP = udpStats(stats)
	return out
}

// addPool adds the state of a service's pool.
func addPool(out *admin.Service, v *topology.View, key plan.ServiceKey) {
	pool := v.Pools[key].Stats()
	out.Kind, out.Strategy = "loadBalancer", string(v.Pools[key].Options().Strategy)
	out.Backends, out.InUse, out.Tier, out.Panic = pool.Backends, pool.InUse, pool.Tier, pool.Panic
	out.Held = pool.Hold != nil
	out.Waiting, out.QueueOverflows, out.RetriesRefused = pool.Waiting, pool.QueueOverflows, pool.RetriesRefused
}

func udpStats(s flow.Stats) *admin.UDPStats {
	out := &admin.UDPStats{
		DatagramsIn: s.In.Datagrams, DatagramsOut: s.Out.Datagrams, Moved: s.Moved, Failed: udpTotals(s).Errors,
		Retried: s.Retried, Dropped: map[string]uint64{}, Ended: map[string]uint64{},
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
