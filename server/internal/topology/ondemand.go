package topology

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/command"
	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/server/internal/plan"
)

// starter runs the onDemand hook of a pool, once for all waiting clients.
type starter struct {
	running atomic.Bool
	last    time.Time // start of the last run
}

// start runs the hook in the background, unless it is running or started less than p.Interval ago.
func (s *starter) start(p plan.OnDemand, service string, log *slog.Logger, now time.Time) {
	if (p.URL == "" && len(p.Command) == 0) || (!s.last.IsZero() && now.Sub(s.last) < p.Interval) || s.running.Swap(true) {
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
