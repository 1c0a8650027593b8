package topology

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/command"
	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

const (
	// holdInterval is how often a pool's unusable servers are probed while clients wait for them.
	holdInterval = 50 * time.Millisecond
	// suspendedInterval is how often suspended servers are probed while no client waits.
	suspendedInterval = time.Second
	// ConnectProbeTimeout limits the TCP connect that probes a server without a health check.
	ConnectProbeTimeout = time.Second
)

// holding is the state of a pool whose clients wait for a usable server (holdFor).
type holding struct {
	starter starter
	begun   atomic.Bool // a client has begun to wait; set by event loops, cleared by checkHold
	due     time.Time   // when to probe the servers again, or zero
}

// checkHolds probes the servers of the pools that hold clients, when that is due, and runs their onDemand hooks.
func (t *Topology) checkHolds(now time.Time) {
	for _, p := range t.sorted {
		key, h := p.service, &p.holding
		if h.due.IsZero() && !h.begun.Load() || now.Before(h.due) {
			continue
		}
		p.checkHold(now)
		p.schedule()
		waiting := !h.due.IsZero() && !p.live.HasUsable() && p.live.Stats().Waiting > 0
		if want := t.plan.Pool(key); waiting && want != nil {
			h.starter.start(want.OnDemand, key.Name, t.log, now)
		}
	}
}

// checkHold resumes the suspended servers that have recovered, and probes the other unusable servers.
func (p *Pool) checkHold(now time.Time) {
	p.holding.begun.Store(false) // first, so that a client that arrives now is not missed
	suspended := false
	for _, b := range p.backends {
		since := b.live.SuspendedAt()
		switch {
		case !since.IsZero() && b.RespondedSince(since):
			p.live.Resume(b.live)
		case !since.IsZero() || b.live.Health() == upstream.Down:
			suspended = suspended || !since.IsZero()
			b.ProbeNow()
		}
	}
	p.holding.due = time.Time{}
	switch {
	case p.live.Stats().Waiting > 0:
		p.holding.due = now.Add(holdInterval)
	case suspended:
		p.holding.due = now.Add(suspendedInterval)
	}
}

// RespondedSince reports whether the server has passed a probe that began after t.
func (b *Backend) RespondedSince(t time.Time) bool {
	if b.checker == nil {
		return b.connectedAt.Load() > t.UnixNano()
	}
	s := b.checker.Status()
	return s.Err == nil && s.At.After(t)
}

// ProbeNow starts a probe. A server without a health check is probed with a TCP connect.
func (b *Backend) ProbeNow() {
	if b.checker != nil {
		b.checker.ProbeSoon(0)
		return
	}
	if b.connecting.Swap(true) {
		return
	}
	go func() {
		defer b.connecting.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), ConnectProbeTimeout)
		defer cancel()
		began := time.Now()
		if p, err := health.New("tcp", health.Params{}); err == nil && p.Probe(ctx, b.live.Addr()) == nil {
			b.connectedAt.Store(began.UnixNano())
		}
	}()
}

// starter runs the onDemand hook of a pool, once for all waiting clients.
type starter struct {
	running atomic.Bool
	last    time.Time // start of the last run
}

// start runs the hook in the background, unless it is running or started less than p.Interval ago.
func (s *starter) start(p plan.OnDemand, service string, log *slog.Logger, now time.Time) {
	if p.URL == "" && len(p.Command) == 0 || !s.last.IsZero() && now.Sub(s.last) < p.Interval || s.running.Swap(true) {
		return
	}
	s.last = now
	log = log.With("service", service)
	log.Info("clients are waiting; onDemand is starting the server")
	go func() {
		defer s.running.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), p.Timeout)
		defer cancel()
		run := requestStart
		if p.URL == "" {
			run = executeStart
		}
		if err := run(ctx, p, service); err != nil {
			log.Error("onDemand has failed to start the server", "error", err)
			return
		}
		log.Info("onDemand has finished", "took", time.Since(now).Round(time.Millisecond))
	}()
}

// requestStart posts to the hook's URL.
func requestStart(ctx context.Context, p plan.OnDemand, _ string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.URL, nil)
	if err != nil {
		return err
	}
	client := httpclient.FollowingRedirects(&http.Transport{DisableKeepAlives: true})
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%s responded with %s", req.URL.Redacted(), resp.Status)
	}
	return nil
}

// executeStart runs the command, without a shell.
func executeStart(ctx context.Context, p plan.OnDemand, service string) error {
	err := command.Launch(ctx, p.Command, "WEIR_SERVICE="+service)
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%s did not exit within %v", p.Command[0], p.Timeout)
	}
	return err
}
