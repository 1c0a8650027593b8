package server

import (
	"context"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/etcd"
)

func (s *Server) etcdPlan(p *config.EtcdProvider) providerPlan {
	options := etcd.Options{Root: p.RootKey, Username: p.Username, Password: p.Password, TLS: providerTLS(p.TLS)}
	return s.storePlan("etcd", strings.Join(p.Endpoints, ", "), p, store.Options{
		Root: p.RootKey, Endpoints: p.Endpoints,
		Open: func(_ context.Context, endpoint string) (store.System, error) { return etcd.Open(endpoint, options) },
	})
}
