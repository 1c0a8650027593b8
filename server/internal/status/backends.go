package status

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/server/internal/verdict"
	"github.com/weirlb/weir/upstream"
)

func backendState(v *topology.View, b topology.BackendView, now time.Time) admin.Backend {
	status, stats := b.Backend.Status(), b.Backend.Stats()
	out := admin.Backend{
		Service: b.Service.Name, Protocol: string(b.Service.Protocol), Address: upstream.Show(b.Backend.Addr()),
		Name: status.Name, Health: status.Health.String(), Sources: backendSources(v, b.Service, b.Backend.Addr()),
		Weight: status.Weight, Priority: status.Priority, Active: stats.Active, Max: int64(status.MaxConnections),
		Connections: stats.Connections, ConnectFailures: stats.ConnectFailures, ConnectTimeouts: stats.ConnectTimeouts,
		ConnectSeconds: stats.LastConnect.Seconds(), BytesIn: stats.BytesIn, BytesOut: stats.BytesOut,
		Ejections: uint64(stats.Ejections), EjectedUntil: status.EjectedUntil, Draining: status.Draining,
		Standby: b.IsStandby(), Host: status.ServerName(), Zone: b.Zone(), BackendHistory: backendHistory(b, now),
	}
	out.Backup, _ = b.IsBackup()
	if !b.Removed {
		out.WantedRole = wantedRole(v, b.Service)
	}
	if b.Checker != nil {
		check := b.Checker.Status()
		out.Since, out.LastCheck, out.Checks, out.CheckFailures = check.Since, check.At, check.Probes, check.Failures
		out.Role, out.LagSeconds, out.RoleConflict = string(check.Role), check.Lag.Seconds(), check.Conflict
		out.LagKnown = check.Replication.LagKnown
		out.OtherRole = check.Standby && status.Health == upstream.Down
		out.ReplicationError = check.Replication.Fault
		if check.Err != nil {
			out.LastCheckError = check.Err.Error()
		}
	}
	if pool := v.Plan.Pool(b.Service); pool != nil && status.Since.Add(pool.Options.SlowStart).After(now) {
		out.SlowStartUntil = status.Since.Add(pool.Options.SlowStart)
	}
	return out
}

// wantedRole returns the value of admin.Backend.WantedRole for the servers of a service.
func wantedRole(v *topology.View, key plan.ServiceKey) string {
	switch p := v.Plan.Pool(key); {
	case p == nil:
	case p.Standby != nil && v.Pools[key].Options().ActiveStandby:
		return "active"
	case p.Check != nil:
		return string(p.Check.Params.Role.Want)
	}
	return ""
}

// backendSources returns where a backend comes from: the configuration, discovery sources, or both. It returns nil if
// the service has no discovery.
func backendSources(v *topology.View, key plan.ServiceKey, addr netip.AddrPort) (names []string) {
	compare := func(s *topology.SourceView, key plan.ServiceKey) int { return s.Key.Compare(key) }
	i, found := slices.BinarySearchFunc(v.Sources, key, compare)
	if !found {
		return nil
	}
	hasAddr := func(e upstream.Endpoint) bool { return e.Addr == addr }
	if pool := v.Plan.Pool(key); pool != nil && slices.ContainsFunc(pool.Endpoints, hasAddr) {
		names = append(names, "configuration")
	}
	for ; i < len(v.Sources) && v.Sources[i].Key == key; i++ {
		if v.Sources[i].Addrs()[addr] {
			names = append(names, v.Sources[i].Name)
		}
	}
	return names
}

// sourceStates returns the discovery sources. References from the files to objects that no provider has defined come
// first, as sources that fail.
func sourceStates(v *topology.View) (all []admin.Source) {
	for _, m := range v.Plan.Missing {
		all = append(all, admin.Source{
			Source: m.File + ": " + m.Path, LeftOut: m.Object(), Outcome: "failed", Error: m.Message,
			Attempts: map[string]uint64{},
		})
	}
	for _, s := range v.Sources {
		if s.Provided && s.Kept == 0 {
			continue // a provider is shown as one source, however many services it has
		}
		status, count := s.Status, s.Status.Counters
		all = append(all, admin.Source{
			Service: s.Key.Name, Protocol: string(s.Key.Protocol), Source: s.Name, Outcome: status.Outcome.String(),
			Resolver: strings.TrimSuffix(s.Resolver, plan.ServerNamesSuffix), Error: status.Error,
			Asked: status.Asked, Answered: status.Answered, Next: status.Next, TTLSeconds: status.TTL.Seconds(),
			Held: status.Held || s.Kept > 0, Stale: status.Stale, Endpoints: len(s.Endpoints), Unconfirmed: s.Kept,
			Attempts: map[string]uint64{"ok": count.OK, "empty": count.Empty, "failed": count.Failed},
		})
	}
	return all
}

// An object is failing from this number and share of errors in a minute.
const minErrors, minShare = 5, 0.05

// failing describes the errors of the last minute. It returns "" unless they reach both a count and a share.
func failing(minute *Totals) string {
	if minute.Errors >= minErrors && minute.oneWay > 0 { // the share says little: hosts send about one ICMP error a second
		return fmt.Sprintf("at least %d datagrams were lost in the last minute", minute.Errors)
	}
	if minute.Errors < minErrors || minute.ErrorShare() < minShare {
		return ""
	}
	return fmt.Sprintf("%.0f %% failed in the last minute", 100*minute.ErrorShare())
}

// backendCondition returns the state of a backend as the admin API names it, and the reason for it.
func backendCondition(b topology.BackendView, status *upstream.Status, minute *Totals) (state, reason string) {
	evidence := b.Evidence(status)
	check, failures := &evidence.Probe, failing(minute)
	switch s := evidence.State(); {
	case s == verdict.OtherRole && check.Replication.Fault != "":
		return "standby", "replication is broken: " + check.Replication.Fault
	case s == verdict.OtherRole:
		return "standby", "healthy; its role is " + string(check.Role)
	case s == verdict.Down, s == verdict.Silent:
		return "down", downReason(check.Err, b.Service.Protocol)
	case s == verdict.Ejected:
		until := status.EjectedUntil.UTC().Format(time.TimeOnly)
		if b.Service.Protocol == plan.UDP {
			return "ejected", "gets new traffic only as a last resort until " + until +
				" UTC, because it was unreachable or silent, or failed DNS queries"
		}
		return "ejected", "gets no new connections until " + until + " UTC, because connections failed"
	case s == verdict.Unlisted:
		return "draining", "gets no new connections, because DNS no longer lists it; its sessions continue"
	case s == verdict.Removed:
		return "draining", "gets no new connections, because it was removed from the service"
	case s == verdict.Drained && b.Checker != nil && drainedByAgent(b, status):
		return "draining", "gets no new clients, because its agent has drained it"
	case s == verdict.Drained:
		return "draining", "gets no new connections, because an operator has drained it"
	case failures != "":
		return "failing", failures
	case s == verdict.Unused:
		return "unused", "weight 0"
	case s == verdict.Unchecked:
		return "unknown", "not checked yet"
	case s == verdict.Standby:
		return "standby", "another server is active"
	case s == verdict.LastResort && check.Replication.Fault == "":
		return "up", "used only as a last resort, because it fails DNS queries over UDP"
	case s == verdict.LastResort:
		return "up", "used only as a last resort, because its replication is broken"
	}
	switch backup, inUse := b.IsBackup(); {
	case inUse:
		return "up", "a backup that is in use, because no preferred server is usable"
	case backup:
		return "up", "a backup, which gets traffic only while no preferred server is usable"
	}
	return "up", ""
}

// downReason explains why a server is down. err is the result of its last probe.
func downReason(err error, protocol plan.Protocol) string {
	if err == nil {
		return "it has failed recently, or other nodes cannot reach it; see weir servers"
	}
	reason := "health check: " + err.Error()
	if hint := accesslog.CertificateHint(err); hint != "" && protocol == plan.HTTP {
		reason += "; " + hint
	}
	return reason
}

// drainedByAgent reports whether a backend's agent asks for a drain, and the drain has been applied.
func drainedByAgent(b topology.BackendView, status *upstream.Status) bool {
	agent := b.Checker.Status().Agent
	return (agent.Drain && status.Weight == 0) || (agent.Maintenance && status.Draining)
}

// poolCondition returns the most important state of a service, and the reason for it.
func poolCondition(s *topology.PoolStats, minute *Totals) (state, reason string) {
	switch failures := failing(minute); {
	case s.Hold != nil:
		until := s.Hold.Until.UTC().Format(time.TimeOnly)
		return "held", fmt.Sprintf("held by %s until %s UTC; %d waiting",
			cmp.Or(s.Hold.By, "an operator"), until, s.Waiting)
	case s.Backends == 0:
		return "down", "it has no servers"
	case s.Switching:
		return "queueing", fmt.Sprintf("%d waiting, because this node has no active server", s.Waiting)
	case s.InUse == 0 && s.Backends == 1:
		return "down", "its only server is not usable"
	case s.InUse == 0:
		return "down", fmt.Sprintf("none of its %d servers is usable", s.Backends)
	case s.Panic:
		return "panic", fmt.Sprintf("only %d of %d servers are healthy, so health is ignored", s.Usable, s.Backends)
	case s.Waiting > 0 && s.Refusing:
		return "queueing", fmt.Sprintf("%d waiting, because no server accepts connections", s.Waiting)
	case s.Waiting > 0:
		return "queueing", fmt.Sprintf("%d waiting, because all servers are at their limit", s.Waiting)
	case failures != "":
		return "failing", failures
	case s.Usable < s.Backends:
		return "degraded", fmt.Sprintf("only %d of %d servers are usable", s.Usable, s.Backends)
	}
	return "ok", ""
}

// parentCondition returns the state of a service that distributes to other services, and the reason for it.
func parentCondition(v *topology.View, key plan.ServiceKey) (state, reason string) {
	var down []string
	state = "down"
	for below := range v.Plan.Reachable(key) {
		if pool := v.Pools[below]; pool != nil && pool.Stats().InUse == 0 && !pool.Held() {
			down = append(down, below.Name)
		} else if len(v.Plan.ChildKeys(below)) == 0 {
			state = "degraded"
		}
	}
	if len(down) == 0 {
		return "ok", ""
	}
	slices.Sort(down)
	return state, "no usable server in " + strings.Join(down, ", ")
}
