package topology

import (
	"slices"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// linkNested tells the TCP and UDP services that some steps have changed which services are nested in them.
func linkNested(t *Topology, to *plan.Plan, steps []plan.Step) {
	for _, step := range steps {
		if step.Kind != plan.MakeService && step.Kind != plan.SetChooser {
			continue
		}
		if s := t.udpServices[step.Key]; s != nil {
			s.SetNested(pathsToPools(t, to, step.Key, t.udpServices))
		} else {
			t.services[step.Key].SetNested(pathsToPools(t, to, step.Key, t.services))
		}
	}
}

// pathsToPools returns the services below root that lead to each pool. Of several paths, it returns the first.
func pathsToPools[S any](t *Topology, to *plan.Plan, root plan.ServiceKey,
	services map[plan.ServiceKey]S) map[*upstream.Pool][]S {
	if to.Pool(root) != nil {
		return nil
	}
	paths, seen := make(map[*upstream.Pool][]S), make(map[plan.ServiceKey]bool)
	var visit func(plan.ServiceKey, []S)
	visit = func(key plan.ServiceKey, path []S) {
		seen[key] = true
		if to.Pool(key) != nil {
			paths[t.pools[key].live] = slices.Clone(path)
		}
		for _, child := range to.ChildKeys(key) {
			if !seen[child] {
				visit(child, append(path, services[child]))
			}
		}
	}
	visit(root, nil)
	return paths
}
