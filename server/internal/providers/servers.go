package providers

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Servers change without a reload, and therefore before the routes that change together with them. This file holds back
// the servers of such services, so that no request finds a previous route with an emptied pool or with the servers of
// the next route.

const (
	// minServerGap is the minimum time between two updates of servers, so that a thousand containers that start at once
	// cause only a few updates.
	minServerGap = 20 * time.Millisecond
	// switchGrace is how long a service keeps its last servers after its routes have changed. A request or connection
	// that has just matched a previous route may still need them.
	switchGrace = 250 * time.Millisecond
)

// serverUpdates is the state of passing servers to the pools.
type serverUpdates struct {
	served   *Results        // the pools have the servers of these results, except for the held services
	held     map[string]hold // the services whose servers wait for a reload, by path
	next     time.Time       // when the next update may run
	prepared *Results        // the results whose plan is being activated, or was activated last
}

// hold says how long the servers of a service have been held back.
type hold struct {
	since    time.Time
	switched time.Time // when the new routes became active; zero if they are not active yet
}

// updateServers passes the latest servers to the pools, as far as the routes allow.
func (m *Manager) updateServers(now time.Time) {
	s, latest := &m.servers, m.Latest()
	services := changedServices(s.served, latest)
	services = slices.AppendSeq(services, maps.Keys(s.held))
	if s.served != latest {
		m.logRejections(now)
	}
	s.served = latest
	if len(services) == 0 {
		return
	}
	rerouted, delayed, before := m.rerouted(latest), m.reloadDelayed(now), s.held
	s.held = make(map[string]hold)
	m.setServers(services, latest, now,
		func(service plan.ProvidedService, current []upstream.Endpoint) []upstream.Endpoint {
			r := latest.of(service.Provider)
			endpoints, known := r.content.servers(service)
			h, wasHeld := before[service.Service]
			name := objectid.Parse(service.Service).Name
			// a failover there must not wait for stopped servers
			inFiles := len(endpoints) == 0 && m.active.MayReferTo(name)
			switch {
			case known && !rerouted[service.Service]:
				h.switched = control.Earlier(h.switched, now)
				if !wasHeld || len(endpoints) > 0 || inFiles || now.Sub(h.switched) >= switchGrace {
					return endpoints
				}
				m.mergeAt(h.switched.Add(switchGrace))
			case delayed && known && (len(endpoints) > 0 || inFiles): // the previous servers may have stopped
				return endpoints
			default:
				h = hold{since: control.Earlier(h.since, now)}
				if r.exact && now.Sub(h.since) >= addressMaxAge { // the addresses may belong to other workloads by now
					return endpoints
				}
				m.mergeAt(now.Add(time.Minute))
			}
			s.held[service.Service] = h
			return remaining(current, endpoints)
		})
	s.next = time.Now().Add(max(minServerGap, time.Since(now)))
}

// remaining returns the current servers that are still listed, or all current servers if none is.
func remaining(current, listed []upstream.Endpoint) []upstream.Endpoint {
	addrs := plan.AddrSet(listed)
	rest := slices.DeleteFunc(slices.Clone(current), func(e upstream.Endpoint) bool { return !addrs[e.Addr] })
	if len(rest) == 0 {
		return current
	}
	return rest
}

// chooseServers returns the servers for a service, given those that its pool has now.
type chooseServers = func(service plan.ProvidedService, current []upstream.Endpoint) []upstream.Endpoint

// setServers updates the pools of the services with the given paths. It skips providers that have no result.
func (m *Manager) setServers(paths []string, results *Results, now time.Time, choose chooseServers) {
	slices.Sort(paths)
	var keys []plan.ServiceKey
	for _, path := range slices.Compact(paths) {
		id := objectid.Parse(path)
		keys = append(keys, plan.Protocol(id.Protocol).Key(id.Name))
	}
	lookup := func(service plan.ProvidedService, current []upstream.Endpoint) (topology.ProvidedServers, bool) {
		r := results.of(service.Provider)
		if r == nil {
			return topology.ProvidedServers{}, false
		}
		return topology.ProvidedServers{Endpoints: choose(service, current), Exact: r.exact, QueriedAt: r.attempted},
			true
	}
	m.topology.UpdateProvidedServers(keys, lookup, now, m.node.Reevaluate)
}

// changedServices returns the paths of the services that differ between two results, in their servers or otherwise.
func changedServices(before, after *Results) (paths []string) {
	for old, now := range differing(before.Objects(), after.Objects()) {
		path := cmp.Or(now, old).Path
		if id := objectid.Parse(path); id.Kind == "services" {
			paths = append(paths, path)
		}
	}
	return paths
}

// rerouted returns the paths of the objects that latest changes or removes, and of all objects that these refer to. It
// compares latest with the active routes, and with those that are about to become active.
func (m *Manager) rerouted(latest *Results) map[string]bool {
	all := make(map[string]bool)
	for _, from := range []*Results{m.applied, m.compiling} {
		if from == nil {
			continue
		}
		objects, found := from.Objects(), make(map[string]bool)
		var add func(o *config.Provided)
		add = func(o *config.Provided) {
			if o == nil || found[o.Path] {
				return
			}
			found[o.Path] = true
			protocol := objectid.Parse(o.Path).Protocol
			for name := range o.Names() {
				if objectid.HasProvider(name) {
					add(findObject(objects, protocol+".services."+name))
					add(findObject(objects, protocol+".middlewares."+name))
				}
			}
		}
		for old, now := range differing(objects, latest.Objects()) {
			if !sameObject(old, now) {
				add(old)
			}
		}
		maps.Copy(all, found)
	}
	return all
}

// Prepare must be called before the topology applies a plan that was compiled from results. It fills the empty pools
// that the new routes need.
func (m *Manager) Prepare(results *Results) {
	s := &m.servers
	s.prepared = results
	if m.active == nil { // there are no pools yet
		s.served = results
		return
	}
	compiling := m.compiling
	m.compiling = results
	m.updateServers(time.Now())
	m.compiling = compiling
	m.releaseHeld(results, func(current []upstream.Endpoint) bool { return len(current) == 0 })
}

// releaseHeld gives some held services their servers in results, unless they have none there.
func (m *Manager) releaseHeld(results *Results, wanted func(current []upstream.Endpoint) bool) {
	held := slices.Collect(maps.Keys(m.servers.held))
	m.setServers(held, results, time.Now(),
		func(service plan.ProvidedService, current []upstream.Endpoint) []upstream.Endpoint {
			if endpoints, _ := results.of(service.Provider).content.servers(service); len(endpoints) > 0 &&
				wanted(current) {
				return endpoints
			}
			return current
		})
}

// switchServers gives the held services the servers that belong to the routes of results, which have just become
// active. It then catches up with the latest results.
func (m *Manager) switchServers(results *Results) {
	m.releaseHeld(results, func([]upstream.Endpoint) bool { return true })
	s := &m.servers
	for _, path := range changedServices(results, s.served) { // new pools have started with the servers of results
		if _, held := s.held[path]; !held {
			s.held[path] = hold{}
		}
	}
	m.updateServers(time.Now())
}

// Servers returns the servers that a new pool starts with. They belong to the results that Prepare has received, or to
// the latest results before the first call of Prepare.
func (m *Manager) Servers(service plan.ProvidedService) (endpoints []upstream.Endpoint) {
	if r := cmp.Or(m.servers.prepared, m.Latest()).of(service.Provider); r != nil {
		endpoints, _ = r.content.servers(service)
	}
	return endpoints
}
