package status

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	probed "github.com/weirlb/weir/internal/outcome"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// symptoms are the objects that a traffic report has found in an unusual state. Several symptoms can have one cause.
type symptoms struct {
	view     *topology.View
	servers  []serverSymptom
	services []symptom
	bypassed []bypassedServer
	dropping map[string]uint64 // by UDP entrypoint: datagrams of the last minute that weir had no capacity for

	at          time.Time
	switchovers map[plan.ServiceKey]time.Time // see switchoverEnds
}

type symptom struct {
	service       plan.ServiceKey
	state, reason string
	since         time.Time
	failing       bool // see stillFailing
}

type serverSymptom struct {
	symptom
	addr  netip.AddrPort
	title string // the address and the name
	check health.Status

	drained, removed bool
	staleSessions    int64 // see topology.BackendView.StaleSessions
}

// causes holds a problem of each service's sources or servers.
type causes map[plan.ServiceKey]*admin.Finding

// stillFailing reports whether the last minute had too many errors, unless the last seconds show a recovery.
func stillFailing(counted *windowTotals) bool {
	recent := &counted[tenSeconds]
	return failing(&counted[oneMinute]) != "" && (recent.Errors > 0 || recent.attempts() < minErrors)
}

func affected(key plan.ServiceKey) admin.AffectedService {
	return admin.AffectedService{Service: key.Name, Protocol: string(key.Protocol)}
}

func (s *symptoms) diagnose(l *problem.List) {
	s.diagnoseServices(l, s.diagnoseSources(l), s.diagnoseServers(l))
	diagnoseBypassed(l, s.bypassed, s.at)
	diagnoseRefusedRecursion(l, s.view, s.at)
	for name, n := range s.dropping {
		cause := fmt.Sprintf("%d datagrams were dropped in the last minute, because a limit or buffer was full", n)
		l.Add(problem.DatagramsLost, "entrypoint "+name, cause).Hint = "raise the limit that the log names"
	}
}

func (s *symptoms) diagnoseSources(l *problem.List) causes {
	found := make(causes)
	for _, source := range s.view.Sources {
		kind, cause := problem.DiscoveryEmpty, "it lists no servers"
		switch status := source.Status; {
		case source.Kept > 0 && status.Outcome == discovery.OK:
			cause = "it lists no healthy server, so the previous servers stay in use"
		case source.Provided:
			continue
		case status.Outcome == discovery.Failed && status.Stale:
			kind, cause = problem.DiscoveryFailed, "its last result is stale: "+status.Error
		case status.Outcome == discovery.Failed:
			kind, cause = problem.DiscoveryFailed, status.Error
		case status.Incomplete: // this does not explain an outage of the other targets
			l.Add(problem.DiscoveryFailed, "discovery "+source.Name, "addresses are stale or missing: "+status.Error, affected(source.Key))
			continue
		case status.Outcome == discovery.OK && status.Unresolved: // likewise
			l.Add(problem.TargetUnresolved, "discovery "+source.Name, status.Error, affected(source.Key))
			continue
		case status.Outcome != discovery.Empty:
			continue
		case status.Unresolved:
			cause = status.Error
		case source.Resolver != "":
			cause = "the name does not exist (NXDOMAIN), or has no usable records"
		}
		found[source.Key] = l.Add(kind, "discovery "+source.Name, cause, affected(source.Key))
	}
	return found
}

func (s *symptoms) diagnoseServers(l *problem.List) causes {
	found, down := make(causes), make(map[netip.AddrPort]bool)
	for _, b := range s.servers {
		if b.state == "down" && !b.check.Conflict && !b.check.Rejected {
			down[b.addr] = true
		}
	}
	lossy := make(map[plan.ServiceKey]bool) // their problem is DatagramsLost
	for _, v := range s.services {
		lossy[v.service] = v.failing && v.service.Protocol == plan.UDP
	}
	elsewhere := sync.OnceValue(func() map[netip.AddrPort]bool { return passingHTTPChecks(s.view) })
	var unchecked []serverSymptom
	add := func(b serverSymptom, kind problem.Kind, cause string) *admin.Finding {
		return b.countStale(l.Add(kind, "server "+upstream.Show(b.addr), cause, affected(b.service)))
	}
	for _, b := range s.servers {
		switch {
		case b.check.Conflict, hasOtherData(&b.check):
			found[b.service] = addConflict(l, &b, s.view.Pools[b.service])
			hintMovedName(found[b.service], &b, s.view.Sources)
		case b.check.Rejected:
			found[b.service] = add(b, problem.LoginRejected, b.check.Warning)
		case b.state == "down" && s.staysBroken(&b): // see diagnoseReplicas
		case b.state == "down" && declinesHTTPCheck(s.view, &b) && elsewhere()[b.addr]: // it has another role
		case b.state == "down":
			found[b.service] = add(b, downProblem(b.check.Outcome), b.reason)
			if b.drained {
				found[b.service].Hint = `it is drained; after its maintenance, start it and run "weir undrain"`
			}
			if b.check.Health == upstream.Down && wantedRole(s.view, b.service) == "" { // a healthy standby is down too
				found[b.service].Since = b.check.Since
			}
		case b.state == "ejected", b.state == "failing" && b.failing && !lossy[b.service]:
			unchecked = append(unchecked, b)
		case b.state == "draining":
			add(b, problem.ServerDraining, b.reason)
		case b.check.MayRefuseWrites():
			add(b, problem.ServerFailing, b.check.Warning).Hint = "check the server's log, disk and replicas"
		case b.check.AtConnectionLimit():
			add(b, problem.ServerFailing, b.check.Warning).Hint = "raise the server's limit, or shrink the clients' pools"
		case b.check.Warning != "":
			add(b, problem.CheckIncomplete, b.check.Warning)
		case roleUnknown(&b.check):
			add(b, problem.CheckIncomplete, b.check.Err.Error())
		}
	}
	for _, b := range unchecked { // last, because the health check of another service knows the cause better
		kind := problem.ServerDown
		if !down[b.addr] {
			kind = problem.ServerFailing
			kind.State = b.state
			if b.service.Protocol == plan.UDP {
				kind.Hint = udpServerHint
			}
		}
		found[b.service] = add(b, kind, b.reason)
	}
	s.diagnoseReplicas(l, found)
	return found
}

// downProblem returns the problem of a server that is down, with a hint that fits the outcome of its last probe.
func downProblem(o probed.Outcome) problem.Kind {
	kind := problem.ServerDown
	switch {
	case o.Kind == probed.Unwilling && o.Readable:
		kind.Hint = "check the replica's replication and load; if its lag is acceptable, raise maxLag"
	case o.Declared():
		kind.Hint = "the server reports this state itself; see its log"
	}
	return kind
}

// roleUnknown reports whether the last probe failed without counting against the server, because it returned no role.
func roleUnknown(check *health.Status) bool {
	return check.Err != nil && check.Streak == 0 && !check.Extra
}

func serviceObject(key plan.ServiceKey) string {
	return fmt.Sprintf("service %s (%s)", key.Name, key.Protocol)
}

func (s *symptoms) diagnoseServices(l *problem.List, sources, servers causes) {
	first := make(map[string]plan.ServiceKey) // services with the same problem and servers are listed together
	sentinels, outages := diagnoseSentinels(l, s.view), s.outages()
	covered := sync.OnceValue(func() map[plan.ServiceKey]string { return s.withFallback(outages) })
	for _, v := range s.services {
		pool, outage := s.view.Pools[v.service], outages[v.service]
		add := func(kind problem.Kind, cause string) *admin.Finding {
			id := kind.Code + kind.Hint + serverSet(pool)
			if _, ok := first[id]; !ok || kind == problem.ServiceHeld {
				first[id] = v.service
			}
			f := l.Add(kind, serviceObject(first[id]), cause, affected(v.service))
			f.Since = control.Earlier(f.Since, v.since)
			return f
		}
		switch stats := pool.Stats(); {
		case v.state == "held":
			add(problem.ServiceHeld, v.reason)
		case stats.Backends == 0 && sources[v.service] != nil:
			sources[v.service].Severity = problem.Critical
		case stats.Switching && pool.AwaitsDrain(): // the wait is planned, and the drain has its notice
		case stats.Switching:
			add(problem.NoActiveServer, switchReason(pool))
		case v.state == "down" && outage.onlyBarred():
			if wantedRole(s.view, v.service) == "primary" {
				l.Imply(problem.NoPrimary, serviceObject(v.service))
			}
			for _, b := range outage.servers {
				if isBarred(b) && !b.check.Conflict && covered()[v.service] == "" {
					f := l.Add(problem.LoginRejected, "server "+upstream.Show(b.addr), b.check.Warning)
					f.Severity = problem.Critical
					if s.view.Plan.Pool(v.service).ElectsPrimary() {
						f.Hint = fmt.Sprintf(`%s; until then, if this server is the primary, run "weir primary %s %s"`,
							problem.LoginRejected.Hint, v.service.Name, upstream.Show(b.addr))
					}
				}
			}
		case v.state == "down" && wantedRole(s.view, v.service) == "primary":
			kind, found := problem.NoPrimary, outage.missingPrimary()
			if f := sentinels[v.service]; f != nil {
				found = advice{"no Sentinel names a master", f.Hint}
			} else if outage.inSwitchover() {
				kind.Severity = problem.Warning
			}
			kind.Hint = found.hint
			add(kind, "it has no usable primary: "+found.cause)
		case v.state == "down":
			f := servers[v.service]
			if f == nil || stats.Backends > 1 {
				kind := problem.ServiceDown
				kind.Severity = problem.Warning
				if found := outage.localCause(); found.cause != "" {
					kind.Hint = found.hint
					v.reason += ": " + found.cause
				}
				f = add(kind, v.reason)
			}
			if detour := covered()[v.service]; detour == "" {
				f.Severity = problem.Critical
			} else {
				f.Reason += "; " + detour
			}
		case v.state == "panic":
			add(panicProblem(s.view.Plan.Pool(v.service)), v.reason)
		case v.state == "queueing":
			kind := problem.ServiceQueueing
			if stats.Refusing {
				kind.Hint = `wait for the restart or switchover, or see "weir servers"`
			}
			add(kind, v.reason)
		case v.failing && v.service.Protocol == plan.UDP:
			add(problem.DatagramsLost, "its servers refuse datagrams or do not respond: "+v.reason)
		case v.failing && servers[v.service] == nil:
			add(problem.ServiceFailing, v.reason)
		}
	}
}

// outages returns the services that are down, with their servers.
func (s *symptoms) outages() map[plan.ServiceKey]*outage {
	all := make(map[plan.ServiceKey]*outage)
	lostLinks := sync.OnceValue(findLostLinks)
	for _, v := range s.services {
		if v.state == "down" {
			pool := s.view.Pools[v.service]
			all[v.service] = &outage{size: pool.Stats().Backends, lostLinks: lostLinks, at: s.at, holdFor: pool.Options().HoldFor}
			if p := s.view.Plan.Pool(v.service); p != nil {
				all[v.service].check = p.Check
			}
		}
	}
	for _, b := range s.servers {
		if o := all[b.service]; o != nil && !b.removed {
			o.servers = append(o.servers, b)
		}
	}
	return all
}

// serverSet returns a text that is equal for pools with the same servers, unless they have none.
func serverSet(pool *topology.PoolView) string {
	var addrs []string
	for _, b := range pool.Backends() {
		addrs = append(addrs, b.Addr().String())
	}
	slices.Sort(addrs)
	return cmp.Or(strings.Join(addrs, " "), pool.Service())
}

// withFallback returns the TCP and UDP services for which a failover service has a fallback that is usable, or in a
// switchover. The values say where the clients go.
func (s *symptoms) withFallback(outages map[plan.ServiceKey]*outage) map[plan.ServiceKey]string {
	covered := make(map[plan.ServiceKey]string)
	for _, key := range plan.SortedKeys(s.view.Plan.Services) {
		if f := s.view.Plan.Services[key].Failover; f != nil {
			fallback := key.Protocol.Key(f.Fallback)
			pool, outage := s.view.Pools[fallback], outages[fallback]
			if (pool != nil && pool.Stats().InUse > 0) || (outage != nil && outage.inSwitchover()) {
				covered[key.Protocol.Key(f.Service)] = "new clients of " + key.Name + " go to " + describeFallback(s.view, fallback)
			}
		}
	}
	return covered
}

func describeFallback(v *topology.View, key plan.ServiceKey) string {
	if wantedRole(v, key) == "primary" {
		return "the primary of " + key.Name
	}
	return key.Name
}

// switchReason returns why the clients of a pool with activeStandby wait.
func switchReason(pool *topology.PoolView) string {
	if o := pool.Options(); o.Active != nil && !o.Switching {
		return "this node cannot use the active server " + topology.ShowServer(o.Active.Endpoint()) +
			", and the nodes have not chosen another"
	}
	return "clients wait until the nodes have agreed on the active server"
}

// panicProblem returns the problem of a pool in panic mode. "weir proxy" gives any UDP service on port 53 a dns check
// without a name, and cannot know whether its servers are name servers.
func panicProblem(p *plan.Pool) problem.Kind {
	kind := problem.ServicePanic
	if p != nil && p.Check != nil && p.Check.Kind == "dns" && p.Check.Params.DNS.Name == "" {
		kind.Hint = `restore the servers; if they are not name servers, remove the dns health check ` +
			`("weir proxy --print" prints a configuration to edit)`
	}
	return kind
}
