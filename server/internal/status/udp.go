package status

import (
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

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
