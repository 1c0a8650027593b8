package server

import (
	"context"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/zookeeper"
)

func (s *Server) zooKeeperPlan(p *config.ZooKeeperProvider) providerPlan {
	options := zookeeper.Options{Root: p.RootKey, Username: p.Username, Password: p.Password}
	return s.storePlan("zookeeper", strings.Join(p.Endpoints, ", "), p, store.Options{
		Root: p.RootKey, Endpoints: p.Endpoints,
		Open: func(ctx context.Context, endpoint string) (store.System, error) {
			return zookeeper.Open(ctx, endpoint, options)
		},
	})
}
