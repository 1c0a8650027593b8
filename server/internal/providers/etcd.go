//go:build !slim

package providers

import (
	"context"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/etcd"
)

func (m *Manager) etcdPlan(c *config.EtcdProvider) providerPlan {
	o := etcd.Options{Root: c.RootKey, Username: c.Username, Password: c.Password, TLS: providerTLS(c.TLS)}
	open := func(ctx context.Context, endpoint string) (store.System, error) { return etcd.Open(ctx, endpoint, o) }
	return m.keyValuePlan("etcd", c, c.RootKey, c.Endpoints, open)
}
