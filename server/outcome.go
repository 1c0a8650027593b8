package server

import (
	"fmt"
	"maps"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// outcomes are what clients got since some time, by what was counted, such as "requests of router shop with status 5xx".
type outcomes map[string]outcome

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

// since returns what was counted since earlier.
func (o outcomes) since(earlier outcomes) outcomes {
	d := make(outcomes, len(o))
	for what, now := range o {
		was := earlier[what]
		d[what] = outcome{grown(now.bad, was.bad), grown(now.all, was.all)}
	}
	return d
}

// worse returns what is worse than before, empty if nothing is.
func (o outcomes) worse(before outcomes, atEnd bool) string {
	for _, what := range sortedKeys(o) {
		if now, was := o[what], before[what]; now.worseThan(was, atEnd) {
			return fmt.Sprintf("%d of %d %s; before, %d of %d", now.bad, max(now.all, now.bad), what, was.bad, max(was.all, was.bad))
		}
	}
	return ""
}

// clientOutcomes reads the counters. Requests to a router in gone were routed as well, though v no longer has it.
func (v *view) clientOutcomes(gone map[string]*exchange.Counters) outcomes {
	o := make(outcomes)
	var requests, routed uint64
	routers := maps.Clone(v.http.routers)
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
	for name, e := range v.entrypoints {
		if e.udp != nil {
			continue
		}
		if web := v.http.entrypoints[name]; web != nil {
			requests += requestsOf(web.Stats()).all
		}
		stats := e.live.Stats()
		o["connections to entrypoint "+name+" found no router"] = outcome{uint64(stats.Ended[accesslog.NoRoute]), uint64(stats.Opened)}
	}
	o["requests found no router"] = outcome{grown(requests, routed), requests}
	for name, s := range v.services {
		c := totalsOfTCP(s.Stats())
		o["connections to service "+name+" failed"] = outcome{c.errors, c.connections}
	}
	for key, s := range v.udpServices {
		name, _ := cutKey(key)
		c := totalsOfUDP(s.Stats())
		o["flows to service "+name+" failed"] = outcome{c.errors, c.connections}
	}
	for _, b := range v.backends {
		stats := b.backend.Stats()
		name, protocol := cutKey(b.backend.Key().Service)
		what := "connects to servers of " + protocol + " service " + name + " failed"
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

// usable returns the pools that have a server for new connections.
func (v *view) usable() map[string]bool {
	all := make(map[string]bool)
	for key, pool := range v.pools {
		if pool.Stats().InUse > 0 {
			all[key] = true
		}
	}
	return all
}

// lostServers returns the services that had a usable server before and have none now.
func (v *view) lostServers(before map[string]bool) []string {
	var keys []string
	now := v.usable()
	for _, key := range sortedKeys(before) {
		if v.pools[key] != nil && !now[key] {
			keys = append(keys, key)
		}
	}
	return keys
}
