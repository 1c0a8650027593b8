package server

import (
	"context"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/consul"
)

// consulPlans returns a provider for each namespace.
func (s *Server) consulPlans(p *config.ConsulProvider) (all []providerPlan) {
	namespaces := p.Namespaces
	if len(namespaces) == 0 {
		namespaces = []string{""}
	}
	for _, namespace := range namespaces {
		name := "consul"
		if namespace != "" {
			name += "-" + namespace
		}
		options := consul.Options{Root: p.RootKey, Token: p.Token, Namespace: namespace, TLS: providerTLS(p.TLS)}
		all = append(all, s.storePlan(name, strings.Join(p.Endpoints, ", "), p, store.Options{
			Root: p.RootKey, Endpoints: p.Endpoints,
			Open: func(_ context.Context, endpoint string) (store.System, error) { return consul.Open(endpoint, options) },
		}))
	}
	return all
}
