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

// Compilation is a configuration that was compiled together with the objects of providers. It is immutable.
type Compilation struct {
	Plan     *plan.Plan
	Rejected []Rejection // the objects that Plan omits

	// The remaining fields are for Update.
	updatable  bool
	cfg        *config.Config     // without the objects
	objects    []*config.Provided // after reconcile
	references []reference        // of all objects
}

// CompileFunc compiles a configuration into a plan.
type CompileFunc = func(*config.Config) (*plan.Plan, error)

// Compile compiles a configuration together with the objects of providers, which are sorted by path. It omits the
// invalid objects.
func Compile(cfg *config.Config, objects []*config.Provided, compile CompileFunc) (_ *Compilation, err error) {
	c := &Compilation{cfg: cfg, objects: reconcile(objects)}
	all := make([]config.Provided, len(objects))
	for i, o := range c.objects {
		all[i], c.references = *o, appendReferences(c.references, o)
	}
	merged, problems := cfg.WithChecked(all, func(merged *config.Config) (err error) {
		c.Plan, err = compile(merged)
		return err
	})
	for _, problem := range problems {
		c.Rejected = append(c.Rejected, Rejection{plan.ProviderOf(problem.Path), problem})
	}
	if merged == cfg {
		c.Plan, err = compile(cfg)
	}
	c.updatable = (merged != cfg || len(objects) == 0) && !merged.RoutersInteract()
	return c, err
}

// reconcile resolves the dependencies between the Kubernetes providers. Unchanged objects keep their identity.
func reconcile(objects []*config.Provided) []*config.Provided {
	if !slices.ContainsFunc(objects, func(o *config.Provided) bool { return gateway.NeedsReconcile(o.Path) }) {
		return objects
	}
	items := make([]provider.Item, len(objects))
	for i, o := range objects {
		items[i] = provider.Item{Path: o.Path, Value: o.Value}
	}
	gateway.Reconcile(items)
	objects = slices.Clone(objects)
	for i, o := range objects {
		if !sameValue(o.Value, items[i].Value) {
			objects[i] = &config.Provided{Path: o.Path, From: o.From, Value: items[i].Value, Else: o.Else}
		}
	}
	return objects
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
