package providers

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/loadbalancer"
	"github.com/weirlb/weir/server/internal/plan"
)

// Rejection says which object of a provider is omitted from the configuration, and why.
type Rejection struct {
	provider string
	config.Problem
}

// Compilation is a configuration that was compiled together with the objects of providers. It is immutable.
type Compilation struct {
	Plan     *plan.Plan
	Rejected []Rejection // the objects that Plan omits

	// The remaining fields are for Update.
	*reconciled
	cfg        *config.Config   // without the objects
	obstacles  map[string]error // by protocol: why none of its objects can be patched
	references index            // see referencesOf
}

// CompileFunc compiles a configuration into a plan.
type CompileFunc = func(*config.Config) (*plan.Plan, error)

// Compile compiles a configuration together with the objects of providers, which are sorted by path. It omits the
// invalid objects.
func Compile(cfg *config.Config, objects []*config.Provided, compile CompileFunc) (_ *Compilation, err error) {
	c := &Compilation{cfg: cfg, reconciled: newReconciled(objects), obstacles: make(map[string]error)}
	c.references = newIndex(c.objects, referencesOf)
	all := make([]config.Provided, 0, len(objects))
	for _, o := range c.objects {
		if !loadbalancer.IsAddress(o.Path) {
			all = append(all, *o)
		}
	}
	merged, problems := cfg.WithChecked(all, func(merged *config.Config) (err error) {
		c.Plan, err = compile(merged)
		return err
	})
	c.reject(problems)
	if merged == cfg {
		c.Plan, err = compile(cfg)
	}
	if err == nil {
		provideAddresses(c.Plan, cfg, c.objects)
	}
	for _, protocol := range []string{"http", "tcp", "udp", "tls"} {
		if merged == cfg && len(all) > 0 {
			c.obstacles[protocol] = errors.New("none of the previous objects could be used")
		} else {
			c.obstacles[protocol] = checkIndependent(merged, protocol)
		}
	}
	return c, err
}

func (c *Compilation) reject(problems config.Problems) {
	for _, problem := range problems {
		c.Rejected = append(c.Rejected, Rejection{objectid.ProviderOf(problem.Path), problem})
	}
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
