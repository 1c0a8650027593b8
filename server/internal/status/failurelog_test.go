package status

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

func TestFailureLog(t *testing.T) {
	client, backend := netip.MustParseAddrPort("192.0.2.1:5"), netip.MustParseAddrPort("10.0.0.1:80")
	request := func(reason accesslog.Reason, status, origin int) accesslog.Record {
		return accesslog.Record{
			Protocol: accesslog.HTTP, Reason: reason, Status: status, OriginStatus: origin, Client: client, Entrypoint: "web", Service: "shop",
			Method: "GET", Host: "shop.test", Target: "/a b\nlevel=ERROR",
		}
	}
	withDetail := func(r accesslog.Record, detail string) accesslog.Record { r.Detail = detail; return r }
	for _, tt := range []struct {
		name string
		r    accesslog.Record
		want string // part of the line; empty = none
	}{
		{"no backend", request(accesslog.NoBackend, 503, 0), `level=WARN msg="request failed" entrypoint=web client=192.0.2.1:5 method=GET host=shop.test path="/a b\nlevel=ERROR" service=shop status=503 reason=no-backend`},
		{"the backend broke off", request(accesslog.BackendAbort, 200, 200), "reason=backend-abort"},
		{"a limit", request(accesslog.RateLimited, 429, 0), "reason=rate-limited"},
		{"a middleware's own 500", request(accesslog.Answered, 500, 0), "status=500"},
		{"the authentication server failed", request(accesslog.Denied, 503, 0), "status=503"},
		{"a wrong password", request(accesslog.Denied, 401, 0), ""},
		{"the backend's own 500", request(accesslog.Done, 500, 500), ""},
		{"the client's fault", request(accesslog.BadRequest, 400, 0), ""},
		{"large headers", withDetail(request(accesslog.BadRequest, 431, 0), "long-head"), "http.maxHeaderBytes"},
		{"many headers", withDetail(request(accesslog.BadRequest, 431, 0), "many-fields"), "http.maxHeaders"},
		{"a flood", withDetail(request(accesslog.BadRequest, 0, 0), "h2-flood"), "http2.maxControlFramesPerSecond"},
		{"cancellations", withDetail(request(accesslog.Limit, 0, 0), accesslog.Throttled), "http2.maxResetsPerSecond"},
		{"a silent stream", request(accesslog.IdleTimeout, 200, 200), "streamIdleTimeout"},
		{"no route", request(accesslog.NoRoute, 404, 0), ""},
		{"a connection", accesslog.Record{Reason: accesslog.Refused, Client: client, Entrypoint: "db", Service: "orders", Backend: backend, Retries: 2, Total: time.Second},
			`msg="connection failed" entrypoint=db client=192.0.2.1:5 service=orders backend=10.0.0.1:80 reason=refused retries=2 took=1s`},
		{"a flow", accesslog.Record{Protocol: accesslog.UDP, Reason: accesslog.NoBackend, Client: client}, `msg="flow failed"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v, log, w := withFailureLog(t, true)
			w.NewBuffer().Append(&tt.r)
			last := logFailures(slog.New(slog.NewTextHandler(log, nil)), v, 0)
			if got := log.String(); !strings.Contains(got, tt.want) || strings.Count(got, "\n") != min(len(tt.want), 1) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			log.Reset()
			logFailures(slog.New(slog.NewTextHandler(log, nil)), v, last)
			if log.Len() > 0 {
				t.Errorf("logged again: %s", log)
			}
		})
	}
}

// withFailureLog returns the view of a server whose access log is off, and a buffer for its log.
func withFailureLog(t *testing.T, on bool) (*topology.View, *strings.Builder, *accesslog.Writer) {
	t.Helper()
	w := accesslog.New(nil)
	t.Cleanup(func() {
		if err := w.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return &topology.View{AccessLog: w, Plan: &plan.Plan{Log: plan.Log{Failures: on}}}, new(strings.Builder), w
}

// A flood does not fill the log, and what it leaves out is counted.
func TestFailureLogIsLimited(t *testing.T) {
	v, log, w := withFailureLog(t, true)
	for range 5 * maxLoggedFailures {
		w.NewBuffer().Append(&accesslog.Record{Reason: accesslog.Refused}) // a loop of its own each
	}
	logFailures(slog.New(slog.NewTextHandler(log, nil)), v, 0)
	if n := strings.Count(log.String(), "\n"); n != maxLoggedFailures+1 || !strings.Contains(log.String(), "omitted=40") {
		t.Errorf("%d lines:\n%s", n, log)
	}
}

func TestFailureLogIsOff(t *testing.T) {
	r := accesslog.Record{Reason: accesslog.Refused}
	v, log, w := withFailureLog(t, false)
	w.NewBuffer().Append(&r)
	logFailures(slog.New(slog.NewTextHandler(log, nil)), v, 0)
	if log.Len() > 0 {
		t.Errorf("log.failures is off: %s", log)
	}
	v, log, w = withFailureLog(t, true)
	v.Plan.AccessLog.Format = accesslog.JSON
	w.NewBuffer().Append(&r)
	logFailures(slog.New(slog.NewTextHandler(log, nil)), v, 0)
	if !strings.Contains(log.String(), "reason=refused") {
		t.Errorf("an access log must not turn it off: %q", log)
	}
}

func TestFailuresOfClientsAreLoggedAtDebugLevel(t *testing.T) {
	v, log, w := withFailureLog(t, true)
	w.NewBuffer().Append(&accesslog.Record{Protocol: accesslog.HTTP, Reason: accesslog.NoRoute, Target: "/a?key=secret"})
	logFailures(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})), v, 0)
	for _, want := range []string{"level=DEBUG", "path=/a?(hidden) ", `cause="no router matches the request"`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %s in %s", want, log)
		}
	}
}
