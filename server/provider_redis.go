package server

import (
	"context"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/redis"
)

func (s *Server) redisPlan(p *config.RedisProvider) providerPlan {
	options := redis.Options{Root: p.RootKey, Username: p.Username, Password: p.Password, DB: p.DB, TLS: providerTLS(p.TLS)}
	if sentinel := p.Sentinel; sentinel != nil {
		options.Sentinel = &redis.Sentinel{
			Master: sentinel.MasterName, Username: sentinel.Username, Password: sentinel.Password,
			Replica: sentinel.LatencyStrategy || sentinel.RandomStrategy || sentinel.ReplicaStrategy, Disconnected: sentinel.UseDisconnectedReplicas,
		}
	}
	return s.storePlan("redis", strings.Join(p.Endpoints, ", "), p, store.Options{
		Root: p.RootKey, Endpoints: p.Endpoints,
		Open: func(ctx context.Context, endpoint string) (store.System, error) {
			return redis.Open(ctx, endpoint, options)
		},
	})
}
