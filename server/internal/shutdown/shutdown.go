// Package shutdown stops the server gracefully.
package shutdown

import (
	"log/slog"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/announce"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/endpoint"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// Shutdown stops the server gracefully. Readiness fails at once. Each entrypoint accepts connections for
// requestAcceptGraceTimeout, and its open connections then have graceTimeOut to finish. Only the control goroutine may call
// its methods.
type Shutdown struct {
	control.Stateless
	loop     *control.Loop
	log      *slog.Logger
	topology *topology.Topology
	kernel   *kernel.Forwarder
	announce *announce.Announcer
	endpoint *endpoint.Endpoint
	systemd  *system.Systemd

	stages    []*entrypointStop
	hurried   bool      // a replaced process was told to stop
	released  bool      // all entrypoints are closed, and their addresses are free
	drained   bool      // HTTP closes all idle connections
	retiredAt time.Time // when all HTTP clients will have been told to reconnect
}

// New returns a shutdown that has not begun.
func New(loop *control.Loop, t *topology.Topology, k *kernel.Forwarder, a *announce.Announcer, e *endpoint.Endpoint, sd *system.Systemd) *Shutdown {
	return &Shutdown{loop: loop, log: loop.Log, topology: t, kernel: k, announce: a, endpoint: e, systemd: sd}
}

// entrypointStop is the schedule by which an entrypoint stops.
type entrypointStop struct {
	name         string
	entrypoint   *topology.Entrypoint
	closeAt      time.Time // stop accepting
	forceCloseAt time.Time // close the remaining connections
	closed       bool
	forceClosed  bool
	cancel       func() // leaves alone what endEvenly has not ended yet; nil = it was not called
}

func (g *entrypointStop) hasFlow(entrypoint string, _ *upstream.Backend) bool {
	return entrypoint == g.name
}

// drainPoll is how often a stop checks for remaining connections.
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
		closes := now.Add(p.AcceptGrace)
		s.stages = append(s.stages, &entrypointStop{name: name, entrypoint: e, closeAt: closes, forceCloseAt: closes.Add(p.Grace)})
	}
	s.topology.HTTPServer().Terminate()
	s.systemd.NotifyStopping()
	s.loop.Events.Info(admin.Event{Kind: "stop", Text: "stopping: " + cause})
	s.log.Info("stopping", "cause", cause, "connections", s.kernel.AllConnections())
	s.Tick(now)
}

// BeginReplaced begins the shutdown of a replaced process, whose connections have engine.upgradeDrainTimeout to finish.
func (s *Shutdown) BeginReplaced() {
	now, limit := time.Now(), s.topology.Plan().UpgradeDrain
	s.loop.SetStopping(now)
	s.released = true
	for name, e := range s.topology.Entrypoints() {
		e.Close() // does nothing if the successor has the entrypoint
		g := &entrypointStop{name: name, entrypoint: e, closed: true, forceCloseAt: drainEnd(now, limit)}
		s.stages = append(s.stages, g)
		s.retire(g, now)
		if limit > 0 {
			s.endEvenly(g, now)
		}
	}
	s.drainHTTP(now)
}

// Hurry gives the open connections of a replaced process the time that they have at any other stop. The second call closes
// them.
func (s *Shutdown) Hurry(cause string) {
	if s.hurried {
		s.Force(cause)
		return
	}
	s.hurried = true
	now := time.Now()
	for _, g := range s.stages {
		g.forceCloseAt = control.Earlier(g.forceCloseAt, now.Add(s.topology.Plan().Entrypoints[g.name].Grace))
		s.endEvenly(g, now)
	}
	s.log.Info("stopping", "cause", cause, "connections", s.topology.OpenConnections())
}

// drainEnd returns when the last connections of a replaced process are closed; a limit of 0 means never.
func drainEnd(now time.Time, limit time.Duration) time.Time {
	if limit == 0 {
		return now.AddDate(100, 0, 0)
	}
	return now.Add(limit)
}

// Tick implements control.Ticker. It closes what is due, and ends the control loop when no connections are left to wait for.
func (s *Shutdown) Tick(now time.Time) {
	if !s.loop.Phase().Stopping() {
		return
	}
	closed, cut := true, true
	for _, g := range s.stages {
		if !g.closed && !now.Before(g.closeAt) && !s.announce.AwaitsMove(now) {
			g.closed = true
			g.entrypoint.Close() // first, so that clients that reconnect are refused and not accepted and closed
			s.retire(g, now)
			s.endEvenly(g, now)
		}
		if !g.forceClosed && !now.Before(g.forceCloseAt) {
			g.forceClosed = true
			s.topology.ForceCloseEntrypoint(g.entrypoint, accesslog.Shutdown)
			s.kernel.EndFlows(g.hasFlow, accesslog.Shutdown, time.Time{})
		}
		closed, cut = closed && g.closed, cut && g.forceClosed
	}
	if closed {
		s.drainHTTP(now)
	}
	if closed && !s.released {
		s.released = true
		s.endpoint.Release() // frees the address for the next process, as the entrypoints did
		if n := s.kernel.AllConnections(); n > 0 {
			s.log.Info("listeners closed; waiting for open connections", "connections", n)
		}
	}
	// Connections of removed entrypoints have their own deadlines.
	if closed && (s.topology.OpenConnections()+s.kernel.Flows() == 0 || cut && !s.topology.Drains().InProgress()) {
		s.loop.Exit()
	}
}

// retire tells the HTTP clients of an entrypoint one after the other to connect elsewhere. A replaced process leaves idle connections
// open: their clients may be sending a request, which a close would lose.
func (s *Shutdown) retire(g *entrypointStop, now time.Time) {
	grace := g.forceCloseAt.Sub(now)
	if s.loop.Phase().Replaced() {
		grace = min(grace, topology.ReplacedHTTP3Grace)
	}
	s.topology.StopHTTP3(g.name, grace)
	if f := s.topology.HTTPEntrypoint(g.name); f != nil {
		took := f.RetireOver(g.forceCloseAt.Sub(now)/2, !s.loop.Phase().Replaced()) // the second half is for their last requests
		s.retiredAt = control.Later(s.retiredAt, now.Add(took))
	}
}

// drainHTTP ends the remaining HTTP connections once all clients have been told: those that were accepted and had sent no request yet.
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

// endEvenly ends the lasting connections of an entrypoint one after the other until its deadline. UDP flows go on: their clients could
// not begin others.
func (s *Shutdown) endEvenly(g *entrypointStop, now time.Time) {
	if g.cancel != nil {
		g.cancel()
	}
	if g.entrypoint.UDP() == nil {
		cancel := s.topology.EndLongLived(g.entrypoint, s.topology.HTTPEntrypoint(g.name), accesslog.Shutdown, now, g.forceCloseAt)
		cancelKernel := s.kernel.EndFlows(g.hasFlow, accesslog.Shutdown, g.forceCloseAt)
		g.cancel = func() { cancel(); cancelKernel() }
	}
}

// Force closes all connections and ends the stop.
func (s *Shutdown) Force(cause string) {
	s.log.Warn("stopping now; closing open connections", "cause", cause, "connections", s.kernel.AllConnections())
	for _, g := range s.stages {
		g.entrypoint.Close()
	}
	s.topology.Engine().CloseAll(accesslog.Shutdown)
	s.loop.Exit()
}

// Reconcile implements control.Reconciler. It only computes when Tick is due.
func (s *Shutdown) Reconcile(now time.Time) time.Time {
	if !s.loop.Phase().Stopping() {
		return time.Time{}
	}
	if s.loop.Phase().Replaced() && !s.hurried {
		// It may last for an hour, but mostly ends at once.
		return now.Add(min(max(now.Sub(s.loop.Phase().StopAt)/8, drainPoll), time.Second))
	}
	return now.Add(drainPoll)
}
