package status

import (
	"fmt"
	"maps"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// Outcomes count what has happened to clients, for the trial of a configuration. A key describes a kind of failure,
// such as "connections to service db failed".
type Outcomes map[string]outcome

type outcome struct{ bad, all uint64 }

func (o outcome) share() float64 { return float64(o.bad) / float64(max(o.all, o.bad, 1)) }

// worseThan reports whether the share of failures has grown significantly. At the end of a trial, a few failures are
// enough if nothing has succeeded.
func (o outcome) worseThan(before outcome, atEnd bool) bool {
	const minFailures, margin = 5, 0.01
	if atEnd && o.bad > 0 && o.bad >= o.all && before.share() < 0.5 {
		return true
	}
	return o.bad >= minFailures && o.share() > 2*before.share()+margin
}

// Since returns what was counted after earlier.
func (o Outcomes) Since(earlier Outcomes) Outcomes {
	delta := make(Outcomes, len(o))
	for what, now := range o {
		delta[what] = outcome{Increase(now.bad, earlier[what].bad), Increase(now.all, earlier[what].all)}
	}
	return delta
}

// Regression describes the first outcome that is worse than before, or returns "". atEnd means that the trial is over.
func (o Outcomes) Regression(before Outcomes, atEnd bool) string {
	for _, what := range control.SortedKeys(o) {
		if now, was := o[what], before[what]; now.worseThan(was, atEnd) {
			return fmt.Sprintf("%d of %d %s; before, %d of %d",
				now.bad, max(now.all, now.bad), what, was.bad, max(was.all, was.bad))
		}
	}
	return ""
}

// CountOutcomes reads the counters. Requests to the routers in previous count as routed, even if v lacks these routers.
func (r *Reader) CountOutcomes(v *topology.View, previous map[string]*exchange.Counters) Outcomes {
	r.counters.sync(v)
	o, routers := make(Outcomes), make(map[string]*exchange.Counters)
	maps.Copy(routers, previous)
	maps.Copy(routers, v.HTTP.Routers)
	var requests, routed uint64
	for name, counters := range routers {
		t := httpTotals(counters.Stats())
		routed += t.Requests
		o["requests of router "+name+" got a status 5xx"] = outcome{t.Errors, t.Requests}
	}
	for name, e := range v.Entrypoints {
		if e.UDP() != nil {
			continue
		}
		if web := v.HTTP.Entrypoints[name]; web != nil {
			requests += httpTotals(web.Stats()).Requests
		}
		stats := e.TCP().Stats()
		unrouted := outcome{uint64(stats.Ended[accesslog.NoRoute]), uint64(stats.Opened)}
		o["connections to entrypoint "+name+" found no router"] = unrouted
	}
	o["requests found no router"] = outcome{Increase(requests, routed), requests}
	for key, s := range v.Services {
		t := tcpTotals(s.Stats())
		o["connections to service "+key.Name+" failed"] = outcome{t.Errors, t.Connections}
	}
	for key, s := range v.UDPServices {
		stats := s.Stats()
		ended := &stats.Ended // single datagrams get lost under any configuration
		failed := ended[flow.Unreachable] + ended[flow.NoBackend] + ended[flow.NoRoom] + ended[flow.NoSocket]
		o["flows to service "+key.Name+" failed"] = outcome{failed, stats.Opened}
	}
	for _, b := range v.Backends {
		stats := b.Backend.Stats()
		what := "connects to servers of " + string(b.Service.Protocol) + " service " + b.Service.Name + " failed"
		o[what] = outcome{o[what].bad + stats.ConnectFailures, o[what].all + stats.Connections}
	}
	return o
}

// UsableServices returns the services that have a server for new connections.
func UsableServices(v *topology.View) map[plan.ServiceKey]bool {
	usable := make(map[plan.ServiceKey]bool)
	for key, pool := range v.Pools {
		if pool.Stats().InUse > 0 {
			usable[key] = true
		}
	}
	return usable
}

// NewlyUnusable returns the names of the services that had a usable server before, and have none now.
func NewlyUnusable(v *topology.View, before map[plan.ServiceKey]bool) (names []string) {
	for _, key := range plan.SortedKeys(before) {
		if pool := v.Pools[key]; pool != nil && pool.Stats().InUse == 0 && !pool.Stats().Switching {
			names = append(names, key.Name)
		}
	}
	return names
}

// Arrivals returns how many connections, flows and requests each entrypoint has received.
func (r *Reader) Arrivals() map[string]uint64 {
	v := r.topology.View()
	r.counters.sync(v)
	counts := make(map[string]uint64, len(v.Entrypoints))
	for name := range v.Entrypoints {
		t, _ := entrypointTotals(v, name)
		counts[name] = t.Connections + t.Requests
	}
	return counts
}
