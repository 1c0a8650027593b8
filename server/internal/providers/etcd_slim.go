//go:build slim

package providers

import (
	"context"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/flavor"
)

func (*Manager) etcdPlan(c *config.EtcdProvider) providerPlan {
	watch := func(_ context.Context, emit emitFunc) { emit(nil, nil, flavor.Missing("the etcd client")) }
	return providerPlan{name: "etcd", config: c, watch: watch}
}
