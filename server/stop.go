package server

import (
	"context"
	"fmt"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/http3"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// stopping is the state of a graceful stop. Readiness fails at once. Each entrypoint accepts connections for
// requestAcceptGraceTimeout, then its open connections have graceTimeOut to finish.
type stopping struct {
	begun, over bool
	replaced    bool      // another process has taken over: open connections have engine.upgradeDrainTimeout to finish
	hurried     bool      // a replaced process was told to stop
	released    bool      // all entrypoints are closed, and their addresses are free
	drained     bool      // HTTP closes all idle connections
	retiredAt   time.Time // when all HTTP clients have been told to connect elsewhere
	at          time.Time
	stages      []*entrypointStop
}

// entrypointStop is the schedule by which an entrypoint stops.
type entrypointStop struct {
	name         string
	entrypoint   *entrypoint
	closeAt      time.Time // stop accepting
	forceCloseAt time.Time // close the remaining connections
	closed       bool
	forceClosed  bool
	cancel       func() // leaves alone what endEvenly has not ended yet; nil = it was not called
}

// drainPoll is how often a stop checks for remaining connections.
const drainPoll = 20 * time.Millisecond

func (s *Server) beginStop(cause string) {
	if s.replaced() {
		s.beginDrain()
		s.hurryDrain(cause)
		return
	}
	if s.stop.begun {
		return
	}
	s.settle()
	s.stopOrdering()
	now := time.Now()
	s.stop = stopping{begun: true, at: now}
	for _, name := range sortedKeys(s.entrypoints) {
		p := s.plan.entrypoints[name]
		closes := now.Add(p.acceptGrace)
		s.stop.stages = append(s.stop.stages, &entrypointStop{name: name, entrypoint: s.entrypoints[name], closeAt: closes, forceCloseAt: closes.Add(p.grace)})
	}
	s.http.server.Terminate()
	s.notifyStopping()
	s.publish()
	s.events.info(admin.Event{Kind: "stop", Text: "stopping: " + cause})
	s.log.Info("stopping", "cause", cause, "connections", s.allConnections())
	s.continueStop(now)
}

// continueStop closes what is due and ends the stop when no connections are left to wait for.
func (s *Server) continueStop(now time.Time) {
	closed, cut := true, true
	for _, g := range s.stop.stages {
		if !g.closed && !now.Before(g.closeAt) && !s.awaitsSuccessor(now) {
			g.closed = true
			g.entrypoint.close() // first, so that clients that reconnect are refused and not accepted and closed
			s.retire(g, now)
			s.endEvenly(g, now)
		}
		if !g.forceClosed && !now.Before(g.forceCloseAt) {
			g.forceClosed = true
			s.forceCloseEntrypoint(g.entrypoint, accesslog.Shutdown)
			s.noteKernelEnds(accesslog.Shutdown, (*nat.Forwarder).End, ofEntrypoint(g.name))
		}
		closed, cut = closed && g.closed, cut && g.forceClosed
	}
	if closed {
		s.drainHTTP(now)
	}
	if closed && !s.stop.released {
		s.stop.released = true
		s.admin.Release() // frees the address for the next process, as the entrypoints did
		if n := s.allConnections(); n > 0 {
			s.log.Info("listeners closed; waiting for open connections", "connections", n)
		}
	}
	// Connections of removed entrypoints have their own deadlines.
	if closed && (s.openConnections()+s.kernelConnections() == 0 || cut && len(s.draining) == 0) {
		s.stop.over = true
	}
}

// retire tells the HTTP clients of an entrypoint one after the other to connect elsewhere. A replaced process leaves idle connections
// open: their clients may be sending a request, which a close would lose.
func (s *Server) retire(g *entrypointStop, now time.Time) {
	grace := g.forceCloseAt.Sub(now)
	if s.stop.replaced {
		grace = min(grace, replacedHTTP3Grace)
	}
	s.stopHTTP3(g.name, http3.Shutdown, grace)
	if f := s.http.entrypoints[g.name]; f != nil {
		took := f.RetireOver(g.forceCloseAt.Sub(now)/2, !s.stop.replaced) // the second half is for their last requests
		s.stop.retiredAt = later(s.stop.retiredAt, now.Add(took))
	}
}

// drainHTTP ends the remaining HTTP connections once all clients have been told: those that were accepted and had sent no request yet.
func (s *Server) drainHTTP(now time.Time) {
	switch {
	case s.stop.drained || now.Before(s.stop.retiredAt):
		return
	case s.stop.replaced:
		s.closeAfterNextRequest()
	default:
		s.http.server.Drain()
	}
	s.stop.drained = true
}

// endEvenly ends the lasting connections of an entrypoint one after the other until its deadline. UDP flows go on: their clients could
// not begin others.
func (s *Server) endEvenly(g *entrypointStop, now time.Time) {
	if g.cancel != nil {
		g.cancel()
	}
	if g.entrypoint.udp == nil {
		cancel := s.endLastingOfEntrypoint(g.entrypoint, s.http.entrypoints[g.name], accesslog.Shutdown, now, g.forceCloseAt)
		cancelKernel := s.endKernelFlowsOver(accesslog.Shutdown, g.forceCloseAt, ofEntrypoint(g.name))
		g.cancel = func() { cancel(); cancelKernel() }
	}
}

// stopNow closes all connections and ends the stop.
func (s *Server) stopNow(cause string) {
	s.log.Warn("stopping now; closing open connections", "cause", cause, "connections", s.allConnections())
	for _, g := range s.stop.stages {
		g.entrypoint.close()
	}
	s.engine.CloseAll(accesslog.Shutdown)
	s.stop.over = true
}

// nextStop returns when continueStop is due, zero if there is no stop.
func (s *Server) nextStop(now time.Time) time.Time {
	if !s.stop.begun {
		return time.Time{}
	}
	if s.stop.replaced && !s.stop.hurried {
		// It may last for an hour, but mostly ends at once.
		return now.Add(min(max(now.Sub(s.stop.at)/8, drainPoll), drainCheckInterval))
	}
	return now.Add(drainPoll)
}

// shutdown closes what is still open, in the order in which the parts depend on each other.
func (s *Server) shutdown() {
	s.leaveCluster()
	s.topology.close()
	s.closeHTTP3()
	s.engine.CloseAll(accesslog.Shutdown)
	s.http.server.Flush(accessLogFlushTime)
	s.engine.Close()
	s.endKernelForwarding() // before the deadline starts: with many flows it takes seconds
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if e := s.tracer.exporter; e != nil {
		e.Finish()
		e.Wait(ctx)
	}
	if err := s.accessLog.Close(ctx); err != nil {
		s.log.Error("cannot close access log", "error", err)
	}
	if s.admin.Shutdown(ctx) != nil {
		_ = s.admin.Close()
	}
	s.log.Info("stopped", "took", fmt.Sprint(time.Since(s.stop.at).Round(time.Millisecond)))
}

// accessLogFlushTime is how long shutdown waits for the last access log records.
const accessLogFlushTime = time.Second
