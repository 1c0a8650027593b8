package status

import (
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

const (
	failureLogInterval = time.Second
	maxLoggedFailures  = 10 // in an interval
)

// watchFailures logs, until ctx ends, what weir or a backend failed to serve, while there is no access log.
func (s *Reader) watchFailures(ctx context.Context) {
	s.loop.Go(func() {
		last := uint64(0)
		tick := time.NewTicker(failureLogInterval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				last = logFailures(s.log, s.topology.View(), last)
			case <-ctx.Done():
				logFailures(s.log, s.topology.View(), last)
				return
			}
		}
	})
}

// logFailures logs failures with an ID above last, and returns the latest ID.
func logFailures(log *slog.Logger, v *topology.View, last uint64) uint64 {
	if v.AccessLog == nil {
		return last
	}
	all := v.AccessLog.Failures() // the newest first
	if len(all) == 0 {
		return last
	}
	if !v.Plan.Log.Failures || v.Plan.AccessLog.Format != accesslog.Off {
		return all[0].ID
	}
	logged, omitted := 0, uint64(0)
	for i := len(all) - 1; i >= 0; i-- {
		if all[i].ID <= last {
			continue
		}
		f := loggedFailureOf(&all[i])
		switch {
		case !f.ofServer():
		case logged == maxLoggedFailures:
			omitted += 1 + f.Skipped
		default:
			logged++
			log.LogAttrs(context.Background(), slog.LevelWarn, f.title(), f.attrs()...)
		}
	}
	if omitted > 0 {
		log.Warn("more failures than the log shows; turn on accessLog to see all", "omitted", omitted)
	}
	return all[0].ID
}

// loggedFailure is a failure with details from its line for the access log.
type loggedFailure struct {
	*accesslog.Failure                                                                       `json:"-"`
	SNI, RequestMethod, RequestAddr, RequestPath, RouterName, ServiceAddr, Detail, RequestID string
	OriginStatus, RetryAttempts                                                              int
	Duration                                                                                 time.Duration
}

func loggedFailureOf(f *accesslog.Failure) loggedFailure {
	out := loggedFailure{Failure: f}
	_ = json.Unmarshal(f.Line, &out) // the line was written by this process
	return out
}

// ofServer reports whether weir or a backend failed, or a limit was reached. Otherwise it is the client's fault, or the backend's
// own answer.
func (f *loggedFailure) ofServer() bool {
	switch f.Reason {
	case accesslog.Limit, accesslog.RateLimited, accesslog.CircuitOpen, accesslog.BodyTooLarge:
		return true
	case accesslog.Done, accesslog.Answered, accesslog.ClientAbort, accesslog.IdleTimeout, accesslog.Drain, accesslog.Shutdown:
		return f.Status >= 500 && f.Status != f.OriginStatus
	}
	return !f.Reason.Rejected()
}

func (f *loggedFailure) title() string {
	switch f.Protocol {
	case accesslog.HTTP:
		return "request failed"
	case accesslog.UDP:
		return "flow failed"
	}
	return "connection failed"
}

func (f *loggedFailure) attrs() []slog.Attr {
	attrs := []slog.Attr{slog.String("entrypoint", f.Entrypoint), slog.String("client", f.Client.String())}
	for _, a := range []slog.Attr{
		slog.String("sni", f.SNI), slog.String("method", f.RequestMethod), slog.String("host", f.RequestAddr), slog.String("path", f.RequestPath),
		slog.String("router", f.RouterName), slog.String("service", f.Service), slog.String("backend", f.ServiceAddr),
		slog.Int("status", f.Status), slog.String("reason", f.Reason.String()), slog.String("detail", f.Detail), slog.String("request_id", f.RequestID),
		slog.Int("retries", f.RetryAttempts), slog.Duration("took", f.Duration), slog.Uint64("omitted", f.Skipped),
	} {
		if !a.Value.Equal(slog.StringValue("")) && !a.Value.Equal(slog.IntValue(0)) && !a.Value.Equal(slog.Uint64Value(0)) {
			attrs = append(attrs, a)
		}
	}
	return attrs
}

// Failures returns the latest connections, flows and requests that ended badly, the newest first.
func (s *Reader) Failures() []admin.Failure {
	v := s.topology.View()
	if v.AccessLog == nil {
		return nil // startup has not come that far
	}
	var all []admin.Failure
	for _, f := range v.AccessLog.Failures() {
		out := admin.Failure{
			ID: f.ID, Time: f.Time, Protocol: f.Protocol.String(), Reason: f.Reason.String(), By: f.By.String(),
			Entrypoint: f.Entrypoint, Service: f.Service, Status: f.Status, Skipped: f.Skipped, Record: hideInRecord(f.Line),
		}
		if f.Client.IsValid() {
			out.Client = f.Client.String()
		}
		if f.Backend.IsValid() {
			out.Backend = upstream.Show(f.Backend)
		}
		all = append(all, out)
	}
	return all
}
