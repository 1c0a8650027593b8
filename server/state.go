package server

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
)

// State implements admin.Weir.
func (s *Server) State() *admin.State { return s.StateOf(admin.AllParts) }

// StateOf implements admin.Partial.
func (s *Server) StateOf(parts admin.Part) *admin.State {
	v := s.view.Load()
	now := time.Now()
	out := &admin.State{
		Now: now, Version: s.options.Build.Version, Commit: s.options.Build.Commit, GoVersion: runtime.Version(), PID: os.Getpid(), Started: s.startedAt,
		NotReady: v.notReady, Generation: v.generation, ConfigHash: v.hash, Reloads: v.reloads,
		LogLevel: strings.ToLower(s.options.Log.level.Level().String()),
		Ended:    map[string]uint64{},
	}
	if v.engine == nil {
		return out // startup has not come that far
	}
	s.counters.refresh(v.syncCounters, now)
	out.Connections = admin.Connections{
		Active: v.engine.Active(), Max: int64(v.maxConnections),
		HTTPBackend: v.http.server.UpstreamConns(), MaxHTTPBackend: int64(v.maxUpstreamConns),
	}
	out.Flows = admin.Flows{Active: v.engine.Flows(), Max: int64(v.maxFlows)}
	out.Conntrack = admin.Conntrack{Active: int64(sysctl("net.netfilter.nf_conntrack_count")), Max: int64(sysctl("net.netfilter.nf_conntrack_max"))}
	stats := v.accessLog.Stats()
	out.AccessLog = admin.AccessLog{Written: stats.Written, Dropped: stats.Dropped, Errors: stats.Errors}
	spans := v.spans.Stats()
	out.Spans = admin.Spans{Exported: spans.Exported, Failed: spans.Failed, Dropped: spans.Dropped}
	out.Loops = make([]admin.Loop, v.engine.Loops())
	for _, name := range sortedKeys(v.entrypoints) {
		if f := s.kernelFlows.Load(); f != nil {
			if problem := f.Problem(name); problem != "" {
				out.Forwarding = append(out.Forwarding, problem)
			}
		}
		if v.entrypoints[name].udp != nil {
			out.Entrypoints = append(out.Entrypoints, v.udpEntrypoint(name))
			continue
		}
		out.Entrypoints = append(out.Entrypoints, v.entrypoint(name, out.Ended))
		for i, n := range v.entrypoints[name].live.ActiveByLoop() {
			out.Loops[i].Active += n
		}
	}
	out.TotalRouters = len(v.plan.routers) + len(v.plan.udpRouters) + len(v.plan.http.routers)
	out.TotalServices = len(v.services) + len(v.udpServices) + len(v.http.services)
	if parts&admin.Routers != 0 {
		v.addRouters(out)
	}
	if parts&admin.Services != 0 {
		v.addServices(out)
	}
	out.BGP = s.bgpSessions()
	out.Expiries = slices.Concat(v.expiries, v.orderedExpiries)
	for _, name := range sortedKeys(v.http.compressions) {
		out.Compressions = append(out.Compressions, v.http.compression(name))
	}
	if parts&admin.Sources != 0 {
		out.Sources = slices.Concat(s.providers.sources(), s.containers.sources(now), missingSources(v.plan.missing))
		for _, s := range v.sources {
			if !s.provided || s.kept > 0 { // a provider is one source, whatever the number of its services
				out.Sources = append(out.Sources, s.state())
			}
		}
	}
	if parts&admin.Backends != 0 {
		for _, b := range v.backends {
			out.Backends = append(out.Backends, b.state(v, now))
		}
	}
	s.replacedView.Load().addTo(out)
	if v.cluster != nil && parts&(admin.Backends|admin.InCluster) != 0 {
		s.addCluster(out, v)
		s.addExplanations(out, v, now)
	}
	hideInState(out)
	return out
}

func (v *view) addRouters(out *admin.State) {
	for _, name := range sortedKeys(v.plan.routers) {
		out.Routers = append(out.Routers, v.router(name))
	}
	for _, name := range sortedKeys(v.plan.udpRouters) {
		out.Routers = append(out.Routers, v.udpRouter(name))
	}
	for _, name := range sortedKeys(v.plan.http.routers) {
		out.Routers = append(out.Routers, v.httpRouter(name))
	}
}

func (v *view) addServices(out *admin.State) {
	for _, name := range sortedKeys(v.services) {
		out.Services = append(out.Services, v.service(name))
	}
	for _, key := range sortedKeys(v.udpServices) {
		out.Services = append(out.Services, v.udpService(key))
	}
	used := v.httpConnections()
	for _, name := range sortedKeys(v.http.services) {
		out.Services = append(out.Services, v.httpService(name, used[httpKey(name)]))
	}
}
