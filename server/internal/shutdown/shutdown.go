// Package shutdown stops the server gracefully.
package shutdown

import (
	"fmt"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/announce"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/endpoint"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

// Shutdown stops the server gracefully. Readiness fails immediately. Each entrypoint keeps accepting connections for
// requestAcceptGraceTimeout, and its open connections then have graceTimeOut to finish. Only the control goroutine may
// call the methods.
type Shutdown struct {
	control.Stateless
	loop     *control.Loop
	topology *topology.Topology
	kernel   *kernel.Forwarder
	announce *announce.Announcer
	endpoint *endpoint.Endpoint
	systemd  *system.Systemd

	stages    []*entrypointStop
	datagrams datagramDrain
	expedited bool      // a replaced process has been asked to stop
	released  bool      // all entrypoints are closed, and their addresses are free
	drained   bool      // drainHTTP has done its work
	tickedAt  time.Time // when Tick last ran during the shutdown
	retiredAt time.Time // when all HTTP clients will have been asked to reconnect
}

// New returns a shutdown that has not begun.
func New(loop *control.Loop, t *topology.Topology, k *kernel.Forwarder, a *announce.Announcer, e *endpoint.Endpoint,
	sd *system.Systemd) *Shutdown {
	return &Shutdown{loop: loop, topology: t, kernel: k, announce: a, endpoint: e, systemd: sd}
}

// entrypointStop is the shutdown schedule of one entrypoint.
type entrypointStop struct {
	name         string
	entrypoint   *topology.Entrypoint
	closeAt      time.Time // when to stop accepting
	forceCloseAt time.Time // when to close the remaining connections
	closed       bool
	forceClosed  bool
	cancel       func() // cancels the closes that closeGradually has scheduled; nil before its first call
}

// drainPoll is how often the shutdown checks for remaining connections.
const drainPoll = 20 * time.Millisecond

// Begin begins the shutdown, unless it has begun already.
func (s *Shutdown) Begin(cause string) {
	if s.loop.Phase().Stopping() {
		return
	}
	now := time.Now()
	s.loop.SetStopping(now)
	for name, e := range s.topology.Entrypoints() {
		p := s.topology.Plan().Entrypoints[name]
		g := &entrypointStop{name: name, entrypoint: e, closeAt: now.Add(p.AcceptGrace)}
		g.forceCloseAt = g.closeAt.Add(p.Grace)
		s.stages = append(s.stages, g)
	}
	if p := s.topology.Plan(); len(p.VirtualIPs) > 0 || p.KeepsBGPConnections() {
		s.closeUDPLast()
	}
	s.topology.HTTPServer().Terminate()
	s.systemd.NotifyStopping()
	event, open := admin.Event{Kind: "stop", Text: "stopping: " + cause}, s.kernel.AllConnections()
	if open > 0 {
		event.Impact = fmt.Sprint("open connections: ", open)
	}
	s.loop.Events.Info(event)
	s.loop.Log.Info("stopping", "cause", cause, "connections", open)
	s.Tick(now)
}

// closeUDPLast keeps UDP flows open as long as any connection. Other nodes forward their datagrams to this node
// until it has stopped, so their clients could not start new flows earlier.
func (s *Shutdown) closeUDPLast() {
	var last time.Time
	for _, g := range s.stages {
		last = control.Later(last, g.forceCloseAt)
	}
	for _, g := range s.stages {
		if g.entrypoint.UDP() != nil {
			g.forceCloseAt = last
		}
	}
}

// BeginReplaced begins the shutdown of a replaced process. Its connections have engine.upgradeDrainTimeout to finish.
func (s *Shutdown) BeginReplaced() {
	now, limit := time.Now(), s.topology.Plan().UpgradeDrain
	deadline := now.Add(limit)
	if limit == 0 {
		deadline = now.AddDate(100, 0, 0) // no limit
	}
	s.loop.SetStopping(now)
	s.released, s.tickedAt = true, now
	for name, e := range s.topology.Entrypoints() {
		e.Close() // does nothing if the successor has the entrypoint
		g := &entrypointStop{name: name, entrypoint: e, closed: true, forceCloseAt: deadline}
		s.stages = append(s.stages, g)
		s.retire(g, now)
		if limit > 0 {
			s.closeGradually(g, now)
		}
	}
	s.drainHTTP(now)
}

// Expedite shortens the drain of a replaced process to graceTimeOut. A second call closes all connections.
func (s *Shutdown) Expedite(cause string) {
	if s.expedited {
		s.Force(cause)
		return
	}
	s.expedited = true
	now := time.Now()
	for _, g := range s.stages {
		g.forceCloseAt = control.Earlier(g.forceCloseAt, now.Add(s.topology.Plan().Entrypoints[g.name].Grace))
		s.closeGradually(g, now)
	}
	s.loop.Log.Info("stopping", "cause", cause, "connections", s.topology.OpenConnections())
}

// Tick implements control.Ticker. It closes what is due, and exits the control loop when the drain is complete.
func (s *Shutdown) Tick(now time.Time) {
	if !s.loop.Phase().Stopping() {
		return
	}
	s.tickedAt = now
	closed, forced := true, true
	for _, g := range s.stages {
		if !g.closed && !now.Before(g.closeAt) && !s.announce.AwaitsMove(now) && !s.staysOpen(g, now) {
			g.closed = true
			s.datagrams.close(g, s.topology.Plan()) // first, so that reconnecting clients are refused instead of accepted and closed
			s.retire(g, now)
			s.closeGradually(g, now)
		}
		if !g.forceClosed && !now.Before(g.forceCloseAt) {
			g.forceClosed = true
			s.topology.Closer().ForceCloseEntrypoint(g.entrypoint, accesslog.Shutdown)
			s.kernel.EndFlows(topology.FlowFilter{Entrypoint: g.name}, accesslog.Shutdown, time.Time{})
		}
		closed, forced = closed && g.closed, forced && g.forceClosed
	}
	if !closed {
		return
	}
	s.drainHTTP(now)
	if !s.released {
		s.released = true
		s.endpoint.Release() // frees the admin address for the next process
		if n := s.kernel.AllConnections(); n > 0 {
			s.loop.Log.Info("listeners closed; waiting for open connections", "connections", n)
		}
	}
	s.datagrams.tick(s.topology, s.kernel.Flows(), now)
	if s.announce.AwaitsServices(now) {
		return
	}
	// Connections of removed entrypoints have their own deadlines.
	idle := s.topology.OpenConnections()+s.kernel.Flows() == 0 && !s.owesResets(now)
	if idle || (forced && !s.topology.Drains().InProgress()) {
		s.loop.Exit()
	}
}

// staysOpen reports whether an entrypoint would refuse clients that cannot go elsewhere, while the process waits anyway.
func (s *Shutdown) staysOpen(g *entrypointStop, now time.Time) bool {
	return now.Before(g.forceCloseAt) && s.announce.Attracts(g.name, now) &&
		(s.topology.OpenConnections() > 0 || s.announce.AwaitsServices(now))
}

// owesResets reports whether a replaced process has lost connections in the last minute whose servers it has not
// reached since. Its successor does not know these connections.
func (s *Shutdown) owesResets(now time.Time) bool {
	p := s.loop.Phase()
	return p.Replaced() && !s.expedited && s.kernel.Sweeper().Pending(control.Later(p.StopAt, now.Add(-time.Minute)))
}

// retire gradually asks the HTTP clients of an entrypoint to reconnect elsewhere. A replaced process leaves idle
// connections open, because closing one could lose a request that the client is just sending.
func (s *Shutdown) retire(g *entrypointStop, now time.Time) {
	left, replaced := g.forceCloseAt.Sub(now), s.loop.Phase().Replaced()
	http3Grace := left
	if replaced {
		http3Grace = min(left, topology.ReplacedHTTP3Grace)
	}
	s.topology.StopHTTP3(g.name, http3Grace)
	if e := s.topology.HTTPEntrypoint(g.name); e != nil {
		took := e.RetireOver(left/2, !replaced) // the second half is for the clients' last requests
		s.retiredAt = control.Later(s.retiredAt, now.Add(took))
	}
}

// drainHTTP runs once after retire has reached all clients. It drains the connections that had not sent a request yet.
func (s *Shutdown) drainHTTP(now time.Time) {
	switch {
	case s.drained || now.Before(s.retiredAt):
		return
	case s.loop.Phase().Replaced():
		s.topology.CloseAfterNextRequest()
	default:
		s.topology.HTTPServer().Drain()
	}
	s.drained = true
}

// closeGradually spreads the closing of an entrypoint's long-lived connections over the time until its deadline. UDP
// flows continue, because their clients would only start new ones here.
func (s *Shutdown) closeGradually(g *entrypointStop, now time.Time) {
	if g.cancel != nil {
		g.cancel()
	}
	if g.entrypoint.UDP() == nil {
		http := s.topology.HTTPEntrypoint(g.name)
		cancel := s.topology.Closer().EndLongLived(g.entrypoint, http, accesslog.Shutdown, now, g.forceCloseAt)
		cancelKernel := s.kernel.EndFlows(topology.FlowFilter{Entrypoint: g.name}, accesslog.Shutdown, g.forceCloseAt)
		g.cancel = func() { cancel(); cancelKernel() }
	}
}

// Force closes all connections and exits the control loop.
func (s *Shutdown) Force(cause string) {
	s.loop.Log.Warn("stopping now; closing open connections", "cause", cause, "connections", s.kernel.AllConnections())
	for _, g := range s.stages {
		g.entrypoint.Close()
	}
	s.topology.Engine().CloseAll(accesslog.Shutdown)
	s.loop.Exit()
}

// Reconcile implements control.Reconciler. The result depends on the last tick, so that other events cannot postpone it.
func (s *Shutdown) Reconcile(time.Time) time.Time {
	switch p := s.loop.Phase(); {
	case !p.Stopping():
		return time.Time{}
	case p.Replaced() && !s.expedited: // back off: this drain usually ends at once, but may take an hour
		return s.tickedAt.Add(min(max(s.tickedAt.Sub(p.StopAt)/8, drainPoll), time.Second))
	}
	return s.tickedAt.Add(drainPoll)
}
