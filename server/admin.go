package server

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/admin"
)

// adminOptions connects the admin endpoint to the server.
func (s *Server) adminOptions(access admin.Access) admin.Options {
	return admin.Options{
		Pprof:  profiling,
		Weir:   s,
		Log:    s.log,
		Config: s.configJSON,
		ReloadBy: func(ctx context.Context, o admin.ReloadOptions) error {
			defer s.acme.Retry()
			return s.reloadBy(ctx, o)
		},
		SetLogLevel: s.setLogLevel,
		Access:      access,
		Upgrade: func(ctx context.Context, timeout, probation time.Duration) (admin.Upgraded, error) {
			return s.upgrade(ctx, "admin", timeout, probation)
		},
		Commands:       admin.Commands{Order: s.order, Orders: s.activeOrders, Keys: s.keys, ChangeKeys: s.changeKeys},
		Holds:          admin.Holds{Hold: s.hold, Held: s.heldServices},
		Addresses:      admin.Addresses{MoveAddress: s.moveAddress},
		ConfirmSources: s.confirmSources,

		Configurations: admin.Configurations{Records: s.history.list, Rollback: s.rollback, Apply: s.applyTexts},

		Certificates: func() []admin.Certificate { return hideInCertificates(s.certificateStates()) },
		Live: admin.Live{
			Traffic: s.recentTraffic, Clients: s.busiestClients, Events: s.events.list, Failures: s.recentFailures,
			Connections: s.connections, CloseConnections: s.closeConnections,
		},
	}
}

// setLogLevel sets the level until log.level changes in the configuration.
func (s *Server) setLogLevel(level string) error {
	l, ok := levels[level]
	if !ok {
		return fmt.Errorf("unknown log level %q", level)
	}
	s.options.Log.level.Set(l)
	s.log.Info("log level set", "level", level)
	return nil
}

// configJSON returns the configuration in force, defaults included.
func (s *Server) configJSON(context.Context) ([]byte, error) {
	v := s.view.Load()
	if v.config == nil {
		return nil, fmt.Errorf("no configuration is in force yet")
	}
	text, err := v.config()
	if err != nil {
		return nil, err
	}
	var effective map[string]any
	if err := yaml.Unmarshal(text, &effective); err != nil {
		return nil, fmt.Errorf("read back the configuration: %w", err)
	}
	return json.MarshalIndent(effective, "", "  ")
}
