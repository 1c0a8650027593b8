package server

import (
	"fmt"
	"net/netip"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
)

func (v *view) entrypoint(name string, ended map[string]uint64) admin.Entrypoint {
	e, p := v.entrypoints[name], v.plan.entrypoints[name]
	stats := e.live.Stats()
	out := admin.Entrypoint{
		Name: name, Protocol: "tcp", Address: addressOf(e.addrs, p.addrs),
		Connections: uint64(stats.Opened), Active: stats.Active, Max: int64(p.options.MaxConnections),
		BytesIn: uint64(stats.BytesIn), BytesOut: uint64(stats.BytesOut),
		AcceptErrors: uint64(e.live.Pauses()), Rejected: map[string]uint64{},
	}
	if f := v.http.entrypoints[name]; f != nil {
		http := f.Stats()
		out.HTTP = httpStats(http)
		out.HTTP2, out.HTTP3 = http2Stats(f.SessionStats()), v.http3Stats(name)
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

func (v *view) router(name string) admin.Router {
	p := v.plan.routers[name]
	service, _ := cutKey(p.service)
	return admin.Router{
		Name: name, Protocol: "tcp", Rule: p.text, Priority: p.priority, TLS: tlsModeNames[p.tls],
		Middlewares: p.middlewares, Service: service, Entrypoints: v.routerEntrypoints.tcp[name],
	}
}

var tlsModeNames = map[l4.TLSMode]string{l4.Passthrough: "passthrough", l4.Terminate: "terminated"}

func (v *view) service(key string) admin.Service {
	p, stats := v.plan.services[key], v.services[key].Stats()
	name, _ := cutKey(key)
	out := admin.Service{
		Name: name, Protocol: "tcp", Kind: "weighted", Services: cutKeys(p.children()),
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
	case p.failover != nil:
		out.Kind = "failover"
	case p.pool != nil:
		v.addPool(&out, key, p.pool)
	}
	return out
}

// addPool adds the pool of a service.
func (v *view) addPool(out *admin.Service, key string, p *poolPlan) {
	pool := v.pools[key].Stats()
	out.Kind, out.Strategy = "loadBalancer", string(p.options.Strategy)
	out.Backends, out.InUse, out.Tier, out.Panic = pool.Backends, pool.InUse, pool.Tier, pool.Panic
	out.Waiting, out.QueueOverflows, out.RetriesRefused = pool.Waiting, pool.QueueOverflows, pool.RetriesRefused
}
