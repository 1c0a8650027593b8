package server

import (
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/gateway"
)

// reconcileKubernetes applies [gateway.Reconcile] to the objects of all providers.
func reconcileKubernetes(objects []config.Provided) {
	items := make([]provider.Item, len(objects))
	for i, o := range objects {
		items[i] = provider.Item{Path: o.Path, Value: o.Value}
	}
	gateway.Reconcile(items)
	for i, item := range items {
		objects[i].Value = item.Value
	}
}
