package status

import (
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
