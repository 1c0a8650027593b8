package status

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/account"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	failureLogInterval = time.Second
	maxLoggedFailures  = 10 // per interval
)

// watchFailures logs failures at each interval, and a last time when the loop is closed.
func (r *Reader) watchFailures() {
	for last, stopping := uint64(0), false; !stopping; {
		stopping = backoff.Sleep(r.loop.Context(), r.loop.Grid.Adjust(failureLogInterval)) != nil
		last = logFailures(r.log, r.topology.View(), last)
	}
}

// logFailures logs the failures whose IDs are above last, and returns the latest ID. Failures that a client caused, and
// a server's own 5xx responses, are logged only at the debug level, because anybody can provoke them.
func logFailures(log *slog.Logger, v *topology.View, last uint64) uint64 {
	if v.AccessLog == nil {
		return last
	}
	logged, omitted, latest := 0, uint64(0), last
	for _, failure := range slices.Backward(v.AccessLog.Failures()) { // from oldest to newest
		latest = failure.ID
		if !v.Plan.Log.Failures || failure.ID <= last {
			continue
		}
		f := parseFailure(&failure)
		switch {
		case !f.isServerSide():
			f.logTo(log, slog.LevelDebug)
		case logged == maxLoggedFailures:
			omitted += 1 + f.Skipped
		default:
			logged++
			f.logTo(log, slog.LevelWarn)
		}
	}
	if omitted > 0 {
		log.Warn("more failures than the log shows; the access log records all of them", "omitted", omitted)
	}
	return latest
}

// loggedFailure adds details to a failure. The field names are keys of the access log.
type loggedFailure struct {
	*accesslog.Failure `json:"-"`

	SNI, RequestMethod, RequestAddr, RequestPath string
	RouterName, ServiceAddr, Detail, RequestID   string
	MiddlewareName, Cause, Hint                  string
	OriginStatus, RetryAttempts                  int
	Duration                                     time.Duration
}

func parseFailure(failure *accesslog.Failure) *loggedFailure {
	f := &loggedFailure{Failure: failure}
	_ = json.Unmarshal(failure.Line, f) // this process has written the line
	f.RequestPath = account.RedactQuery(f.RequestPath)
	if f.MiddlewareName != "" {
		f.Cause = "middleware " + f.MiddlewareName + ": " + f.Cause
	}
	return f
}

// isServerSide reports whether weir or a backend has failed, or a limit was reached. Otherwise the failure is the
// client's fault, or the backend's own response.
func (f *loggedFailure) isServerSide() bool {
	switch f.Reason {
	case accesslog.Limit, accesslog.CircuitOpen, accesslog.BodyTooLarge:
		return true
	case accesslog.RateLimited:
		return f.Protocol != accesslog.UDP // dropped datagrams have a warning of their own
	case accesslog.BadRequest:
		return accesslog.ExceedsLimit(f.Reason, f.Detail)
	case accesslog.Refused:
		return f.Detail != accesslog.Retried // the client has an answer
	case accesslog.RequestTimeout:
		return f.RouterName != "" // scanners often send incomplete headers
	case accesslog.Done, accesslog.Answered, accesslog.ClientAbort, accesslog.Drain, accesslog.Shutdown,
		accesslog.Denied:
		return f.Status >= 500 && f.Status != f.OriginStatus
	}
	return !f.Reason.Rejected()
}

func (f *loggedFailure) logTo(log *slog.Logger, level slog.Level) {
	attrs := []slog.Attr{slog.String("entrypoint", f.Entrypoint), slog.String("client", f.client())}
	empty := []slog.Value{slog.StringValue(""), slog.IntValue(0), slog.Uint64Value(0)}
	for _, a := range []slog.Attr{
		slog.String("sni", f.SNI), slog.String("method", f.RequestMethod), slog.String("host", f.RequestAddr),
		slog.String("path", f.RequestPath), slog.String("router", f.RouterName), slog.String("service", f.Service),
		slog.String("backend", f.ServiceAddr), slog.Int("status", f.Status), slog.String("reason", f.Reason.String()),
		slog.String("detail", f.Detail), slog.String("request_id", f.RequestID), slog.Int("retries", f.RetryAttempts),
		slog.Duration("took", f.Duration), slog.Uint64("omitted", f.Skipped), slog.String("cause", f.Cause),
		slog.String("hint", f.Hint),
	} {
		if !slices.ContainsFunc(empty, a.Value.Equal) {
			attrs = append(attrs, a)
		}
	}
	message := "connection failed"
	switch {
	case f.Detail == accesslog.Throttled:
		message = "connection throttled"
	case f.Protocol == accesslog.HTTP:
		message = "request failed"
	case f.Protocol == accesslog.UDP:
		message = "flow failed"
	}
	log.LogAttrs(context.Background(), level, message, attrs...)
}

// client returns the client's address, or "" if the failure is on a socket that several clients share.
func (f *loggedFailure) client() string {
	if !f.Client.IsValid() {
		return ""
	}
	return f.Client.String()
}

// Failures returns the latest failed connections, flows and requests, the newest first.
func (r *Reader) Failures() (all []admin.Failure) {
	v := r.topology.View()
	if v.AccessLog == nil {
		return nil // still starting
	}
	names := topology.NamesOf(v)
	for _, failure := range v.AccessLog.Failures() {
		f := parseFailure(&failure)
		out := admin.Failure{
			ID: f.ID, Time: f.Time, Protocol: f.Protocol.String(), Reason: f.Reason.String(), By: f.By.String(),
			Entrypoint: f.Entrypoint, Service: f.Service, Backend: account.ShowBackend(f.Backend), Status: f.Status,
			Method: f.RequestMethod, Host: f.RequestAddr, Path: f.RequestPath, Cause: f.Cause, Hint: f.Hint,
			Skipped: f.Skipped, Count: 1 + f.Following(), Record: redactRecord(f.Line), Client: f.client(),
		}
		out.BackendName = names[out.Backend]
		all = append(all, out)
	}
	return all
}
