package providers

import (
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/server/internal/plan"
)

// Compile compiles a configuration together with what providers have found. Of that, objects with a problem are left out, and returned.
func Compile(cfg *config.Config, objects []*config.Provided, compile func(*config.Config) (*plan.Plan, error)) (p *plan.Plan, refused []Rejection, err error) {
	all := make([]config.Provided, len(objects))
	for i, o := range objects {
		all[i] = *o
	}
	reconcileKubernetes(all)
	merged, wrong := cfg.WithChecked(all, func(merged *config.Config) (err error) {
		p, err = compile(merged)
		return err
	})
	for _, problem := range wrong {
		refused = append(refused, Rejection{plan.ProviderOf(problem.Path), problem})
	}
	if merged == cfg {
		p, err = compile(cfg)
	}
	return p, refused, err
}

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
