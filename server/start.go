package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
)

// startServing opens the admin endpoint first, so that it can report what startup waits for, then everything else.
func (s *Server) startServing(background context.Context) error {
	if err := s.history.checkLostOverride(s.options.Config); err != nil {
		return err
	}
	start := loadResult{origin: "start", custom: s.custom, found: s.awaitProviders(s.options.Config), cfg: s.options.Config}
	err := start.prepare(s.history)
	if err != nil && start.ignored != nil {
		return fmt.Errorf("load the configuration of the %s at %s: %w\nweir does not fall back to the configuration files, which may restrict less: fix the cause, or change the files to start with them",
			start.ignored.Since.Origin, start.ignored.Since.At.Format(time.RFC3339), err)
	}
	if err != nil {
		return err
	}
	first, hash := start.plan, start.hash
	s.options.Log.set(first.log)
	s.startOptions = first.start
	loops := s.applyLimits(first)
	ln, err := s.listenAdmin(first.start.admin)
	if err != nil {
		return err
	}
	s.admin = admin.New(s.adminOptions(first.access.access()))
	s.serveAdmin(ln)
	stored := primariesFile{primariesPath(first.start.cluster, s.options.historyFile), s.log}
	if err := s.joinAndOpen(first, loops, stored.read()); err != nil {
		_ = s.admin.Close()
		return err
	}
	s.reload.current, s.reload.hash, s.reload.generation = start.cfg, hash, 1
	s.remember(start, changes{})
	s.setProvided(start)
	s.reload.last = admin.LastReload{At: time.Now(), OK: true}
	s.timer = time.NewTimer(time.Hour)
	s.resetTimer()
	s.opened = true
	if s.predecessor != nil {
		s.inheritServers(s.predecessor.offer.State)
	}
	s.startPrimaries(background, stored)
	s.publishConfigSum()
	s.publish()
	s.logClientAddress(start.cfg)
	if start.cfg.TakenForTraefiks() {
		s.log.Info("defaults are those of Traefik, because the configuration has providers", "remedy", "write defaults: traefik to keep them, or defaults: weir")
	}
	s.log.Info("serving", "version", s.options.Build.Version, "entrypoints", len(s.entrypoints), "services", len(s.plan.services)+len(s.http.services),
		"loops", loops, "max_connections", s.maxConnections, "admin", ln.Addr().String(), "config", hash[:12], "generation", 1)
	s.events.info(admin.Event{Kind: "start", Text: "weir " + s.options.Build.Version + " serves"})
	s.checkReady()
	s.announce()
	if s.predecessor != nil {
		s.follow(s.predecessor.link, s.handlePredecessor)
	} else {
		s.awaitRestart()
		s.startOrdering()
	}
	s.watch(background)
	s.feedWatchdog(background)
	s.watchLimits(background)
	s.background.Go(func() { s.shareLimits(background) })
	s.background.Go(func() { s.recordTraffic(background) })
	s.watchFailures(background)
	s.background.Go(func() { s.keepProviders(background) })
	return nil
}

// applyLimits sets the process-wide limits, which reloads do not change, and returns the number of event loops.
func (s *Server) applyLimits(first *plan) (loops int) {
	if limit := setMemoryLimit("/"); limit > 0 {
		s.log.Info("Go memory limit set from cgroup", "bytes", limit)
	}
	s.memoryLimit = debug.SetMemoryLimit(-1)
	s.shareMemory()
	descriptors, err := raiseFileLimit()
	if err != nil {
		s.log.Warn("cannot raise open file limit", "limit", descriptors, "error", err)
	}
	loops = first.start.loops
	if loops == 0 {
		loops = runtime.GOMAXPROCS(0)
	}
	addSpareProcessor(loops)
	addrs := 0
	for _, e := range first.entrypoints {
		addrs += len(e.addrs)
	}
	s.maxFlows = flowLimit(descriptors, addrs*loops)
	s.maxConnections = first.start.maxConnections
	if s.maxConnections == 0 {
		s.maxConnections = connectionLimit(descriptors, addrs*loops)
	}
	s.maxUpstreamConns = upstreamConnLimit(descriptors, addrs*loops, s.maxConnections)
	return loops
}

// joinAndOpen joins the cluster, if there is one, and opens the entrypoints.
func (s *Server) joinAndOpen(first *plan, loops int, stored map[string]primaryEntry) error {
	if err := s.predecessor.takeClusterAddress(); err != nil {
		return err
	}
	if err := s.joinCluster(first.start.cluster); err != nil {
		return err
	}
	if err := s.openTopology(first, loops, stored); err != nil {
		s.leaveCluster()
		return err
	}
	return nil
}

// openTopology starts the event loops and applies the first plan.
func (s *Server) openTopology(first *plan, loops int, stored map[string]primaryEntry) error {
	accessLog := accesslog.New(func(err error) { s.log.Error("cannot write access log", "error", err) })
	engine, err := l4.NewServer(l4.Options{Loops: loops, MaxConnections: s.maxConnections, MaxFlows: s.maxFlows, AccessLog: accessLog, Log: s.log, Validation: s.acme.TLS})
	if err != nil {
		return errors.Join(err, accessLog.Close(context.Background()))
	}
	hostname, err := os.Hostname()
	if err != nil {
		s.log.Warn("cannot read host name; X-Forwarded-Server is not sent", "error", err)
	}
	spans := span.NewQueue()
	requests := exchange.NewServer(exchange.Options{
		Loops: engine.EventLoops(), Hostname: hostname, AccessLog: accessLog, Spans: spans, MaxLinks: s.maxUpstreamConns,
		Others: engine.Relayed, Log: s.log, Challenge: s.acme.HTTP,
	})
	s.topology = newTopology(engine, newHTTPTopology(requests, &s.routedAdmin), accessLog, s.log)
	s.ordered = s.acme
	s.tracer = tracer{queue: spans, version: s.options.Build.Version, host: hostname}
	s.files = &discovery.Watcher{Failed: s.warnPolling("discovery files")}
	s.probeCallbacks = probeCallbacks{onTransition: s.sendTransition, onWarning: s.logCheckWarning, pace: new(health.Pace)}
	s.wake, s.setLog, s.onSourceUpdate = s.signalFailure, s.options.Log.set, s.sendSourceUpdate
	s.setAdminAccess, s.provided = s.applyAdminAccess, s.providers.servers
	s.primaries.restore(stored)
	s.primaries.unsettled = s.cluster != nil && s.predecessor == nil
	if err := s.predecessor.passTo(s.topology); err != nil {
		engine.Close()
		return errors.Join(err, accessLog.Close(context.Background()))
	}
	if s.cluster != nil {
		s.probeCallbacks.onProbe, s.orders = s.cluster.pending.add, s.cluster.orders()
	}
	if _, err := s.apply(first, time.Now()); err != nil {
		engine.Close()
		return errors.Join(err, accessLog.Close(context.Background()))
	}
	return nil
}
