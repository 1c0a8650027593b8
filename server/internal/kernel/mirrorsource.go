package kernel

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	// sourceCheckInterval keeps the logins to MySQL less than 2 s apart; see SourceProbe.ResetsErrorCount.
	sourceCheckInterval = 1500 * time.Millisecond
	// acceptanceLifetime is how long a server that has accepted the virtual IP is not probed again.
	acceptanceLifetime = 10 * time.Second
)

// sourceCheck finds servers that accept this node's own address, which health checks use, but not the virtual IP from
// which kept connections come.
type sourceCheck struct {
	offload  *offloader
	accepted map[sourcePath]time.Time
}

type sourcePath struct {
	called netip.Addr
	server netip.AddrPort
}

func (s *sourceCheck) run(ctx context.Context) {
	for backoff.Sleep(ctx, s.offload.loop.Grid.Adjust(sourceCheckInterval)) == nil {
		var probes map[sourcePath]topology.SourceProbe
		if s.offload.loop.Do(ctx, func() { probes = s.list() }) {
			s.round(ctx, probes)
		}
	}
}

// list must run on the control goroutine.
func (s *sourceCheck) list() map[sourcePath]topology.SourceProbe {
	t, all := s.offload.topology, make(map[sourcePath]topology.SourceProbe)
	for _, e := range t.Plan().Entrypoints {
		if !e.Options.KeepConnections {
			continue
		}
		called := s.ownedAddrs(e.Addrs[0].Addr())
		for _, router := range e.Routers {
			for _, probe := range topology.SourceProbes(t, t.Plan().Routers[router].Service) {
				for _, ip := range called {
					all[sourcePath{ip, probe.Server.Addr}] = probe
				}
			}
		}
	}
	return all
}

// ownedAddrs returns this node's virtual IPs that lead to a listener.
func (s *sourceCheck) ownedAddrs(listen netip.Addr) (all []netip.Addr) {
	for _, a := range s.offload.topology.Plan().VirtualIPs {
		if v := s.offload.engine.Load().VirtualIP(a.IP); v != nil && v.Lease.Load() != nil {
			all = append(all, v.Addrs...)
		}
	}
	return slices.DeleteFunc(all, func(ip netip.Addr) bool { return listen.IsValid() && !listen.IsUnspecified() && ip != listen })
}

func (s *sourceCheck) round(ctx context.Context, probes map[sourcePath]topology.SourceProbe) {
	accepted, rejected := make(map[sourcePath]time.Time), make(map[netip.AddrPort]string)
	for path, probe := range probes {
		accepted[path] = s.accepted[path]
		recent := time.Since(accepted[path]) < acceptanceLifetime && !probe.ResetsErrorCount()
		if recent || rejected[path.server] != "" {
			continue
		}
		source := s.sourceOf(path)
		if !source.IsValid() {
			continue
		}
		if probe.Run(ctx, source) == nil {
			accepted[path] = time.Now()
			continue
		}
		if probe.Run(ctx, netip.Addr{}) != nil {
			continue
		}
		if err := probe.Run(ctx, source); err != nil && s.sourceOf(path) == source { // so it was no brief fault or move
			rejected[path.server] = fmt.Sprintf("its health check fails from the virtual IP %s: %v", source, err)
		}
	}
	s.accepted = accepted
	s.offload.engine.Load().SetRejections(rejected)
}

func (s *sourceCheck) sourceOf(path sourcePath) (source netip.Addr) {
	loop := s.offload.topology.Engine().EventLoops()[0]
	worker := s.offload.engine.Load().Worker(loop)
	// This fails only if the loop has ended.
	_ = loop.Call(func() { source = worker.MovableSource(path.called, netip.Addr{}, path.server, nil) })
	return source
}
