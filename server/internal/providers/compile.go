package providers

import (
	"maps"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/server/internal/plan"
)

// Rejection says which object of a provider is omitted from the configuration, and why.
type Rejection struct {
	provider string
	config.Problem
}

// Compile compiles a configuration together with the objects of providers. It omits and returns the invalid objects.
func Compile(
	cfg *config.Config, objects []*config.Provided, compile func(*config.Config) (*plan.Plan, error),
) (p *plan.Plan, rejected []Rejection, err error) {
	items := make([]provider.Item, len(objects))
	for i, o := range objects {
		items[i] = provider.Item{Path: o.Path, Value: o.Value}
	}
	gateway.Reconcile(items) // needs the objects of all Kubernetes providers together
	all := make([]config.Provided, len(objects))
	for i, o := range objects {
		all[i] = *o
		all[i].Value = items[i].Value
	}
	merged, problems := cfg.WithChecked(all, func(merged *config.Config) (err error) {
		p, err = compile(merged)
		return err
	})
	for _, problem := range problems {
		rejected = append(rejected, Rejection{plan.ProviderOf(problem.Path), problem})
	}
	if merged == cfg {
		p, err = compile(cfg)
	}
	return p, rejected, err
}

// rejections returns the objects of a result that the provider itself or Compile has rejected.
func (m *Manager) rejections(r *result) (all []Rejection) {
	if r.content != nil {
		all = slices.Clone(r.content.rejected)
	}
	if rejected := m.rejected.Load(); rejected != nil {
		for _, rejection := range *rejected {
			if rejection.provider == r.provider {
				rejection.File = r.content.origin(rejection.Path, rejection.File)
				all = append(all, rejection)
			}
		}
	}
	return all
}

// rejectionMemory is how long a rejection is remembered, so that a container that keeps restarting is logged only once.
const rejectionMemory = 10 * time.Minute

// logRejections logs the rejections that are new.
func (m *Manager) logRejections(now time.Time) {
	for _, r := range m.Latest().all() {
		for _, rejection := range m.rejections(r) {
			key := rejection.Path + ": " + rejection.Message
			if _, logged := m.loggedAt[key]; !logged {
				m.log.Warn("ignoring invalid object from provider", "provider", r.provider, "error", rejection.Problem)
			}
			m.loggedAt[key] = now
		}
	}
	maps.DeleteFunc(m.loggedAt, func(_ string, at time.Time) bool { return now.Sub(at) > rejectionMemory })
}
