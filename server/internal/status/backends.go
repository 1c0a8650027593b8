package status

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

func backendState(b topology.BackendView, v *topology.View, now time.Time) admin.Backend {
	status, stats := b.Backend.Status(), b.Backend.Stats()
	out := admin.Backend{
		Service: b.Service.Name, Protocol: string(b.Service.Protocol), Address: upstream.Show(b.Backend.Addr()),
		Name: status.Name, Health: status.Health.String(),
		Weight: status.Weight, Priority: status.Priority, Active: stats.Active, Max: int64(status.MaxConnections),
		Connections: stats.Connections, ConnectFailures: stats.ConnectFailures, ConnectTimeouts: stats.ConnectTimeouts,
		ConnectSeconds: stats.LastConnect.Seconds(), BytesIn: stats.BytesIn, BytesOut: stats.BytesOut,
		Ejections: uint64(stats.Ejections), EjectedUntil: status.EjectedUntil, Draining: status.Draining,
	}
	if b.Checker != nil {
		known := b.Checker.Status()
		out.Since, out.LastCheck, out.Checks, out.CheckFailures = known.Since, known.At, known.Probes, known.Failures
		out.Role, out.LagSeconds, out.RoleConflict = string(known.Role), known.Lag.Seconds(), known.Conflict
		if known.Err != nil {
			out.LastCheckError = known.Err.Error()
		}
	}
	out.Sources = sourcesOf(v, b.Service, b.Backend.Addr())
	if b.Service.Protocol == plan.HTTP {
		out.HTTP = httpStats(v.HTTP.Server.BackendStats(b.Backend))
	}
	if pool := v.Plan.Pool(b.Service); pool != nil && !status.Since.IsZero() {
		if until := status.Since.Add(pool.Options.SlowStart); until.After(now) {
			out.SlowStartUntil = until
		}
	}
	return out
}

// sourcesOf returns where a backend comes from: the configuration, discovery sources, or both. It is empty if the service has no
// discovery.
func sourcesOf(v *topology.View, key plan.ServiceKey, addr netip.AddrPort) (places []string) {
	first, seeks := slices.BinarySearchFunc(v.Sources, key, func(s topology.SourceView, key plan.ServiceKey) int { return s.Key.Compare(key) })
	if !seeks {
		return nil
	}
	if plan := v.Plan.Pool(key); plan != nil && slices.ContainsFunc(plan.Endpoints, func(e upstream.Endpoint) bool { return e.Addr == addr }) {
		places = append(places, "configuration")
	}
	for _, s := range v.Sources[first:] {
		if s.Key != key {
			break
		}
		if s.Addrs()[addr] {
			places = append(places, s.Name)
		}
	}
	return places
}

func sourceState(s topology.SourceView) admin.Source {
	resolver, _ := strings.CutSuffix(s.Resolver, plan.ServerNamesSuffix)
	return admin.Source{
		Service: s.Key.Name, Protocol: string(s.Key.Protocol), Source: s.Name, Resolver: resolver,
		Outcome: s.Status.Outcome.String(), Error: s.Status.Error,
		Asked: s.Status.Asked, Answered: s.Status.Answered, Next: s.Status.Next, TTLSeconds: s.Status.TTL.Seconds(),
		Held: s.Status.Held || s.Kept > 0, Stale: s.Status.Stale, Endpoints: len(s.Found), Unconfirmed: s.Kept,
		Attempts: map[string]uint64{
			"ok": s.Status.Counters.OK, "empty": s.Status.Counters.Empty, "failed": s.Status.Counters.Failed,
		},
	}
}

// missingSources shows references of the files to what providers have not defined, as sources that fail.
func missingSources(all []config.Missing) (sources []admin.Source) {
	for _, m := range all {
		sources = append(sources, admin.Source{Source: m.File + ": " + m.Path, LeftOut: m.Object(), Outcome: "failed", Error: m.Message, Attempts: map[string]uint64{}})
	}
	return sources
}

// A backend or service is failing if this share of the last minute's requests or connections failed, and at least so many.
const (
	failingShare  = 0.05
	failingErrors = 5
)

// failing describes the errors of the last minute; it is empty if there are few.
func failing(minute *Totals) string {
	share := minute.ErrorShare()
	if minute.Errors < failingErrors || share < failingShare {
		return ""
	}
	return fmt.Sprintf("%.0f %% failed in the last minute", 100*share)
}

// backendCondition returns the most important thing to know about a backend, and the reason for it. The admin package sorts by the first.
func backendCondition(b topology.BackendView, status *upstream.Status, minute *Totals) (state, reason string) {
	errors := failing(minute)
	switch {
	case status.Health == upstream.Down:
		return "down", downReason(b)
	case status.Ejected():
		return "ejected", "gets no new connections until " + status.EjectedUntil.UTC().Format("15:04:05") + " UTC, because connections failed"
	case status.Draining:
		return "draining", "gets no new connections: drained by an operator, or no longer configured"
	case errors != "":
		return "failing", errors
	case status.Weight == 0:
		return "unused", "weight 0"
	case status.Health == upstream.Unknown && b.Checker != nil:
		return "unknown", "not checked yet"
	}
	return "up", ""
}

// downReason returns why a backend is down. In a cluster, that can be what other nodes have seen.
func downReason(b topology.BackendView) string {
	if b.Checker != nil {
		if err := b.Checker.Status().Err; err != nil {
			return "health check: " + err.Error()
		}
	}
	return "other nodes cannot reach it; see weir backends"
}

// poolCondition does the same for a service.
func poolCondition(s *upstream.PoolStats, minute *Totals) (state, reason string) {
	errors := failing(minute)
	switch {
	case s.InUse == 0:
		return "down", fmt.Sprintf("none of %d backends is usable", s.Backends)
	case s.Panic:
		return "panic", fmt.Sprintf("only %d of %d backends are healthy, so health is ignored", s.Usable, s.Backends)
	case s.Waiting > 0:
		return "queueing", fmt.Sprintf("%d wait because all backends are at their limit", s.Waiting)
	case errors != "":
		return "failing", errors
	case s.Usable < s.Backends:
		return "degraded", fmt.Sprintf("only %d of %d backends are usable", s.Usable, s.Backends)
	}
	return "ok", ""
}
