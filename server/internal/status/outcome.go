package status

import (
	"fmt"
	"maps"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// Outcomes are what clients got since some time, by what was counted, such as "requests of router shop with status 5xx".
type Outcomes map[string]outcome

// outcome is how much of something ended badly.
type outcome struct{ bad, all uint64 }

func (o outcome) share() float64 { return float64(o.bad) / float64(max(o.all, o.bad, 1)) }

const (
	// minBad is how many bad outcomes end a trial early.
	minBad = 5
	// badShare is by how much their share must have grown.
	badShare = 0.01
)

// worseThan reports whether clients fare worse than before. At the end of a trial, a few bad outcomes are enough if there was no good
// one.
func (o outcome) worseThan(before outcome, atEnd bool) bool {
	if atEnd && o.bad > 0 && o.bad >= o.all && before.share() < 0.5 {
		return true
	}
	return o.bad >= minBad && o.share() > 2*before.share()+badShare
}

// Since returns what was counted since earlier.
func (o Outcomes) Since(earlier Outcomes) Outcomes {
	d := make(Outcomes, len(o))
	for what, now := range o {
		was := earlier[what]
		d[what] = outcome{Increase(now.bad, was.bad), Increase(now.all, was.all)}
	}
	return d
}

// Worse returns what is worse than before, empty if nothing is.
func (o Outcomes) Worse(before Outcomes, atEnd bool) string {
	for _, what := range control.SortedKeys(o) {
		if now, was := o[what], before[what]; now.worseThan(was, atEnd) {
			return fmt.Sprintf("%d of %d %s; before, %d of %d", now.bad, max(now.all, now.bad), what, was.bad, max(was.all, was.bad))
		}
	}
	return ""
}

// clientOutcomes reads the counters. Requests to a router in gone were routed as well, though v no longer has it.
func clientOutcomes(v *topology.View, gone map[string]*exchange.Counters) Outcomes {
	o := make(Outcomes)
	var requests, routed uint64
	routers := maps.Clone(v.HTTP.Routers)
	for name, counters := range gone {
		if routers[name] == nil {
			routers[name] = counters
		}
	}
	for name, counters := range routers {
		n := requestsOf(counters.Stats())
		routed += n.all
		o["requests of router "+name+" got a status 5xx"] = n
	}
	for name, e := range v.Entrypoints {
		if e.UDP() != nil {
			continue
		}
		if web := v.HTTP.Entrypoints[name]; web != nil {
			requests += requestsOf(web.Stats()).all
		}
		stats := e.TCP().Stats()
		o["connections to entrypoint "+name+" found no router"] = outcome{uint64(stats.Ended[accesslog.NoRoute]), uint64(stats.Opened)}
	}
	o["requests found no router"] = outcome{Increase(requests, routed), requests}
	for key, s := range v.Services {
		c := totalsOfTCP(s.Stats())
		o["connections to service "+key.Name+" failed"] = outcome{c.Errors, c.Connections}
	}
	for key, s := range v.UDPServices {
		c := totalsOfUDP(s.Stats())
		o["flows to service "+key.Name+" failed"] = outcome{c.Errors, c.Connections}
	}
	for _, b := range v.Backends {
		stats := b.Backend.Stats()
		what := "connects to servers of " + string(b.Service.Protocol) + " service " + b.Service.Name + " failed"
		sum := o[what]
		o[what] = outcome{sum.bad + stats.ConnectFailures, sum.all + stats.Connections}
	}
	return o
}

func requestsOf(s exchange.Stats) outcome {
	all := uint64(0)
	for _, n := range s.Requests {
		all += uint64(n)
	}
	return outcome{uint64(s.Requests[5]), all}
}

// UsableServices returns the pools that have a server for new connections.
func UsableServices(v *topology.View) map[plan.ServiceKey]bool {
	all := make(map[plan.ServiceKey]bool)
	for key, pool := range v.Pools {
		if pool.Stats().InUse > 0 {
			all[key] = true
		}
	}
	return all
}

// LostServers returns the names of the services that had a usable server before and have none now.
func LostServers(v *topology.View, before map[plan.ServiceKey]bool) []string {
	var names []string
	now := UsableServices(v)
	for _, key := range plan.SortedKeys(before) {
		if v.Pools[key] != nil && !now[key] {
			names = append(names, key.Name)
		}
	}
	return names
}

func (s *Reader) CountOutcomes(v *topology.View, gone map[string]*exchange.Counters) Outcomes {
	s.counters.refresh(v.SyncCounters, time.Now())
	return clientOutcomes(v, gone)
}

// Arrivals returns how many connections, flows and requests each entrypoint has had.
func (s *Reader) Arrivals() map[string]uint64 {
	v := s.topology.View()
	s.counters.refresh(v.SyncCounters, time.Now())
	counts := make(map[string]uint64, len(v.Entrypoints))
	for name, e := range v.Entrypoints {
		if e.UDP() != nil {
			counts[name] = totalsOfUDP(e.UDP().Stats()).Connections
			continue
		}
		counts[name] = totalsOfTCP(e.TCP().Stats()).Connections
		if web := v.HTTP.Entrypoints[name]; web != nil {
			counts[name] += requestsOf(web.Stats()).all
		}
	}
	return counts
}
