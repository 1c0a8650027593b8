package topology

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/httpclient"
	"github.com/weirlb/weir/server/internal/plan"
)

const (
	// maxStarterOutput is how much of a command's output the log shows.
	maxStarterOutput = 1 << 10
	// outputDelay is how long output is read after a command exits. A server that it started may keep the pipe open.
	outputDelay = time.Second
)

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
	cmd := exec.CommandContext(ctx, p.Command[0], p.Command[1:]...)
	cmd.Env, cmd.WaitDelay = append(os.Environ(), "WEIR_SERVICE="+service), outputDelay
	var out lastOutput
	cmd.Stdout, cmd.Stderr = &out, &out
	err := cmd.Run()
	if ctx.Err() != nil {
		return fmt.Errorf("%s did not exit within %v", p.Command[0], p.Timeout)
	}
	if err != nil && cmd.ProcessState != nil && cmd.ProcessState.Success() {
		return nil // the command succeeded, and a server that it started still holds the pipe
	}
	if err != nil && len(out.text) > 0 {
		return fmt.Errorf("%s: %w: %s", p.Command[0], err, strings.TrimSpace(string(out.text)))
	}
	return err
}

// lastOutput is a writer that keeps only the last maxStarterOutput bytes.
type lastOutput struct{ text []byte }

func (o *lastOutput) Write(b []byte) (int, error) {
	o.text = append(o.text, b...)
	if more := len(o.text) - maxStarterOutput; more > 0 {
		o.text = bytes.Clone(o.text[more:])
	}
	return len(b), nil
}
