package providers

import (
	"slices"
	"time"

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

// Rejection is what is left out of the configuration, and why.
type Rejection struct {
	provider string
	config.Problem
}

// leftOut returns what is left out of a provider's answer: by the provider, and because it does not go with the rest of the configuration.
func (p *Manager) leftOut(a *providerAnswer) (all []Rejection) {
	if a.content != nil {
		all = slices.Clone(a.content.refused)
	}
	if refused := p.refused.Load(); refused != nil {
		for _, r := range *refused {
			if r.provider == a.provider {
				r.File = a.content.from(r.Path, r.File)
				all = append(all, r)
			}
		}
	}
	return all
}

// reportedFor is how long it is remembered that something was logged: a container that restarts all the time is not news each time.
const reportedFor = 10 * time.Minute

// logLeftOut logs what is left out, each object once.
func (p *Manager) logLeftOut(now time.Time) {
	f := p.found.Load()
	if f == nil {
		return
	}
	if p.reported == nil {
		p.reported = make(map[string]time.Time)
	}
	for _, a := range f.answers {
		for _, r := range p.leftOut(a) {
			key := r.Path + ": " + r.Message
			if _, known := p.reported[key]; !known {
				p.log.Warn("left out what a provider has found", "provider", r.provider, "error", r.Problem)
			}
			p.reported[key] = now
		}
	}
	for key, last := range p.reported {
		if now.Sub(last) > reportedFor {
			delete(p.reported, key)
		}
	}
}
