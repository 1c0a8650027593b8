package server

import (
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/upstream"
)

func (b backendView) state(v *view, now time.Time) admin.Backend {
	k, status, stats := b.backend.Key(), b.backend.Status(), b.backend.Stats()
	service, protocol := cutKey(k.Service)
	out := admin.Backend{
		Service: service, Protocol: protocol, Address: upstream.Show(k.Addr), Name: status.Name, Health: status.Health.String(),
		Weight: status.Weight, Priority: status.Priority, Active: stats.Active, Max: int64(status.MaxConnections),
		Connections: stats.Connections, ConnectFailures: stats.ConnectFailures, ConnectTimeouts: stats.ConnectTimeouts,
		ConnectSeconds: stats.LastConnect.Seconds(), BytesIn: stats.BytesIn, BytesOut: stats.BytesOut,
		Ejections: uint64(stats.Ejections), EjectedUntil: status.EjectedUntil, Draining: status.Draining,
	}
	if b.checker != nil {
		known := b.checker.Status()
		out.Since, out.LastCheck, out.Checks, out.CheckFailures = known.Since, known.At, known.Probes, known.Failures
		out.Role, out.LagSeconds, out.RoleConflict = string(known.Role), known.Lag.Seconds(), known.Conflict
		if known.Err != nil {
			out.LastCheckError = known.Err.Error()
		}
	}
	out.Sources = v.sourcesOf(k)
	if protocol == "http" {
		out.HTTP = httpStats(v.http.server.BackendStats(b.backend))
	}
	if pool := v.plan.pool(k.Service); pool != nil && !status.Since.IsZero() {
		if until := status.Since.Add(pool.options.SlowStart); until.After(now) {
			out.SlowStartUntil = until
		}
	}
	return out
}

// sourcesOf returns where a backend comes from: the configuration, discovery sources, or both. It is empty if the service has no
// discovery.
func (v *view) sourcesOf(k upstream.Key) (places []string) {
	first, seeks := slices.BinarySearchFunc(v.sources, k.Service, func(s sourceView, key string) int { return strings.Compare(s.key, key) })
	if !seeks {
		return nil
	}
	if plan := v.plan.pool(k.Service); plan != nil && slices.ContainsFunc(plan.endpoints, func(e upstream.Endpoint) bool { return e.Addr == k.Addr }) {
		places = append(places, "configuration")
	}
	for _, s := range v.sources[first:] {
		if s.key != k.Service {
			break
		}
		if s.addrs()[k.Addr] {
			places = append(places, s.name)
		}
	}
	return places
}
