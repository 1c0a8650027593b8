package server

import (
	"context"
	"crypto/tls"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/store"
)

// storePlan plans a provider that reads a whole configuration.
func (s *Server) storePlan(name, endpoint string, config any, o store.Options) providerPlan {
	o.Provider = name
	plan := providerPlan{name: name, endpoint: endpoint, config: config, fixedAddresses: true}
	plan.watch = func(ctx context.Context, emit func([]provider.Item, []provider.Refusal, error)) {
		before := s.providers.found.Load().of(name)
		o.Known = before.usable() && before.settings == plan.settingsSum() && len(before.content.items) > 0
		store.Watch(ctx, o, emit)
	}
	return plan
}

// providerTLS returns what loads the TLS settings for a new connection; nil = none are configured.
func providerTLS(t *config.ProviderTLS) func() (*tls.Config, error) {
	if t == nil {
		return nil
	}
	return t.Client
}
