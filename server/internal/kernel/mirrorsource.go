package kernel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/network/offload"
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
	offload    *offloader
	reannounce func(netip.Addr)
	accepted   map[sourcePath]time.Time
}

// SetReannounce sets the function that announces a virtual IP again. Call it before the first Reconcile.
func (k *Forwarder) SetReannounce(f func(netip.Addr)) { k.keeper.sources.reannounce = f }

type sourcePath struct {
	called netip.Addr
	server netip.AddrPort
}

func (s *sourceCheck) run(ctx context.Context) {
	for backoff.Sleep(ctx, s.offload.loop.Grid.Adjust(sourceCheckInterval)) == nil {
		var probes map[sourcePath]topology.SourceProbe
		if s.offload.loop.Do(ctx, func() { probes = s.list(s.ownedAddrs) }) {
			s.followLogins(probes)
			s.round(ctx, probes)
		}
	}
}

// followLogins lets the event loops record the results of clients' logins to the servers.
func (s *sourceCheck) followLogins(probes map[sourcePath]topology.SourceProbe) {
	e, all := s.offload.engine.Load(), make(map[netip.AddrPort]*offload.Logins)
	for path := range probes {
		all[path.server] = cmp.Or(e.Logins()[path.server], new(offload.Logins))
	}
	e.SetLogins(all)
}

// list returns the probes for the virtual IPs that addrsOf selects for a listener. It must run on the control goroutine.
func (s *sourceCheck) list(addrsOf func(listen netip.Addr) []netip.Addr) map[sourcePath]topology.SourceProbe {
	t, all := s.offload.topology, make(map[sourcePath]topology.SourceProbe)
	for _, e := range t.Plan().Entrypoints {
		if !e.Options.KeepConnections {
			continue
		}
		called := addrsOf(e.Addrs[0].Addr())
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
	return leadingTo(listen, all)
}

// leadingTo removes the addresses that do not lead to a listener.
func leadingTo(listen netip.Addr, all []netip.Addr) []netip.Addr {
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
		if s.offload.engine.Load().Rejections()[path.server] == "" {
			s.reannounce(source) // a server that has missed a move sends its replies to the former owner
		}
		err := probe.Run(ctx, source)
		if err != nil && !mayHaveCollided(path.server, err) && s.sourceOf(path) == source { // so it was no brief fault or move
			rejected[path.server] = fmt.Sprintf("its health check fails from the virtual IP %s: %v", source, err)
		}
	}
	s.accepted = accepted
	s.offload.engine.Load().SetRejections(rejected)
}

// mayHaveCollided reports whether a probe may have failed because it got the port of an offloaded connection. No socket
// reserves the ports of connections to a server on this host.
func mayHaveCollided(server netip.AddrPort, err error) bool {
	var failure net.Error
	own, _ := topology.HostAddrs() // without them, the failure counts
	return errors.As(err, &failure) && failure.Timeout() && slices.Contains(own, server.Addr())
}

func (s *sourceCheck) sourceOf(path sourcePath) (source netip.Addr) {
	loop := s.offload.topology.Engine().EventLoops()[0]
	worker := s.offload.engine.Load().Worker(loop)
	// This fails only if the loop has ended.
	_ = loop.Call(func() { source = worker.MovableSource(path.called, netip.Addr{}, path.server, nil) })
	return source
}
