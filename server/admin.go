package server

import (
	"context"
	"errors"
	"net/http"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
)

// adminOptions connects the admin endpoint to the server.
func (s *Server) adminOptions(access admin.Access) admin.Options {
	return admin.Options{
		Pprof:      profiling,
		Weir:       s,
		Log:        s.loop.Log,
		ConfigView: s.configView,
		ReloadBy: func(ctx context.Context, o admin.ReloadOptions) error {
			defer s.certs.ACME().Retry()
			return s.reload.Reload(ctx, o)
		},
		SetLogLevel:    func(level string) error { return s.logLevel.set(level, 0) },
		SetLogLevelFor: s.logLevel.set,
		Access:         access,
		Upgrade: func(ctx context.Context, timeout, probation time.Duration) (admin.Upgraded, error) {
			return s.upgrade.Upgrade(ctx, "admin", timeout, probation)
		},
		Commands: admin.Commands{
			Order: s.operator.Override, Orders: query(s, s.operator.Overrides),
			Keys: s.node.Keys, ChangeKeys: s.node.ChangeKeys, ForgetNode: s.node.Forget,
		},
		Holds:          admin.Holds{Hold: s.operator.Hold, Held: query(s, s.operator.HeldServices)},
		Addresses:      admin.Addresses{MoveAddress: s.announce.MoveVirtualIP},
		ConfirmSources: s.topology.Discovery().Confirm,
		HAProxyStats:   s.haproxy.ServeHTTP,

		Configurations: admin.Configurations{
			Records: query(s, s.options.history.List), Rollback: s.rollout.Rollback, Apply: s.rollout.Apply,
			Recorded: s.reload.Recorded, PreviewReload: s.reload.PreviewFiles,
		},

		Explain: func(q admin.Question) ([]admin.Explanation, error) {
			defer s.loop.BeginQuery()()
			return s.status.Explain(q)
		},
		ExplainAddress: func(name string) []admin.ExplainedAddress {
			defer s.loop.BeginQuery()()
			return s.status.ExplainAddress(name)
		},
		Certificates:      query(s, s.certs.States),
		RenewCertificates: s.certs.Renew,
		Live: admin.Live{
			Traffic: query(s, s.status.Traffic), Clients: s.status.Clients, Events: query(s, s.timeline.Events),
			Timeline:    s.timeline.Query,
			ViewOf:      s.timeline.ViewOf,
			Failures:    s.status.Failures,
			Connections: s.account.Connections, CloseConnections: s.account.CloseConnections,
			ConnectionsByNode: s.account.ConnectionsByNode, ActiveByNode: s.account.ActiveByNode,
			Findings:       s.status.Findings,
			TrafficHistory: s.status.History,
			ServiceTraffic: func(service string) *admin.TrafficReport {
				defer s.loop.BeginQuery()()
				return s.status.ServiceTraffic(service)
			},
		},
	}
}

// query returns a function like read, whose result is in effect when it returns.
func query[T any](s *Server, read func() T) func() T {
	return func() T {
		defer s.loop.BeginQuery()()
		return read()
	}
}

// serveView responds to another node's query of the admin API.
func (s *Server) serveView(ctx context.Context, target string) admin.View {
	if endpoint := s.endpoint.Routed.Load(); endpoint != nil {
		return endpoint.ServeView(ctx, target)
	}
	return admin.View{Status: http.StatusServiceUnavailable, Body: []byte(`{"error": "that node is starting"}`)}
}

// configView returns the active configuration without secrets.
func (s *Server) configView() (admin.ConfigView, error) {
	defer s.loop.BeginQuery()()
	if view := s.topology.View().Config.Hidden; view != nil {
		return view, nil
	}
	return nil, errors.New("no configuration is active yet")
}

// State implements admin.StateSource. It waits briefly until the changes that it shows are in effect.
func (s *Server) State() *admin.State { return s.StateOf(admin.AllParts) }

// StateOf implements admin.Partial.
func (s *Server) StateOf(parts admin.Part) *admin.State {
	return s.FilteredState(parts, admin.Filter{})
}

// FilteredState implements admin.Filterable.
func (s *Server) FilteredState(parts admin.Part, f admin.Filter) *admin.State {
	defer s.loop.BeginQuery()()
	return s.readState(parts, f)
}

// readState is like FilteredState, but may show a change that is still in progress.
func (s *Server) readState(parts admin.Part, f admin.Filter) *admin.State {
	out := &admin.State{
		Now: time.Now(), Version: s.options.Build.Version, Commit: s.options.Build.Commit, GoVersion: runtime.Version(),
		PID: os.Getpid(), Started: s.readiness.started, NotReady: s.NotReady(),
		LogLevel: strings.ToLower(s.options.Log.level.Level().String()), Ended: map[string]uint64{},
	}
	s.status.Fill(out, parts, f)
	return out
}

// SetPrimary implements admin.PrimarySetter.
func (s *Server) SetPrimary(ctx context.Context, want admin.SetPrimary) (admin.Ordered, error) {
	return s.operator.SetPrimary(ctx, want)
}
