package providers

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/gateway"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// reconciled holds the objects of all providers, with the dependencies between the Kubernetes providers resolved. It is
// immutable.
type reconciled struct {
	emitted []*config.Provided // sorted by path
	objects []*config.Provided // after gateway.Reconcile
	scales  [gateway.HighScale + 1]int
	links   index // of emitted; see linksOf
}

func itemOf(o *config.Provided) provider.Item { return provider.Item{Path: o.Path, Value: o.Value} }

// scaleOf accepts a nil object.
func scaleOf(o *config.Provided) gateway.Scale {
	if o == nil {
		return gateway.NoScale
	}
	return gateway.ScaleOf(itemOf(o))
}

func newReconciled(emitted []*config.Provided) *reconciled {
	r := &reconciled{emitted: emitted, objects: reconcile(emitted)}
	for _, o := range emitted {
		r.scales[scaleOf(o)]++
	}
	r.links = newIndex(emitted, r.linksOf)
	return r
}

// reconcile applies gateway.Reconcile to objects. Unchanged objects keep their identity.
func reconcile(objects []*config.Provided) []*config.Provided {
	items := make([]provider.Item, len(objects))
	for i, o := range objects {
		items[i] = itemOf(o)
	}
	gateway.Reconcile(items)
	objects = slices.Clone(objects)
	for i, o := range objects {
		if !dynamic.Equal(o.Value, items[i].Value) {
			objects[i] = &config.Provided{Path: o.Path, From: o.From, Value: items[i].Value, Else: o.Else}
		}
	}
	return objects
}

// mixed reports whether both scales of priorities are in use.
func (r *reconciled) mixed() bool {
	return r.scales[gateway.LowScale] > 0 && r.scales[gateway.HighScale] > 0
}

// hostsOf returns the hosts through which an object may affect the priorities of routers. o may be nil.
func (r *reconciled) hostsOf(o *config.Provided) []string {
	if !r.mixed() || scaleOf(o) == gateway.NoScale {
		return nil
	}
	return gateway.Hosts(itemOf(o))
}

// linksOf returns the paths and the hosts through which other objects may affect an object.
func (r *reconciled) linksOf(o *config.Provided) []string {
	return append(gateway.Needs(itemOf(o)), r.hostsOf(o)...)
}

// update is like newReconciled, but reconciles only the objects that a change may affect. It also returns the changes
// of the reconciled objects.
func (r *reconciled) update(emitted []*config.Provided) (*reconciled, []change) {
	next, changes := &reconciled{emitted: emitted, scales: r.scales}, changesOf(r.emitted, emitted)
	for _, c := range changes {
		next.scales[scaleOf(c.old)]--
		next.scales[scaleOf(c.now)]++
	}
	if next.mixed() != r.mixed() ||
		slices.ContainsFunc(changes, func(c change) bool { return r.isBroad(c.old) || r.isBroad(c.now) }) {
		next = newReconciled(emitted)
		return next, changesOf(r.objects, next.objects)
	}
	next.links = r.links.update(changes, r.linksOf)
	paths := next.affected(changes)
	results := reconcile(findObjects(emitted, next.withContext(paths)))
	changes = changesOf(findObjects(r.objects, paths), findObjects(results, paths))
	var removed, added []*config.Provided
	for _, c := range changes {
		removed = append(removed, &config.Provided{Path: c.path()})
		if c.now != nil {
			added = append(added, c.now)
		}
	}
	next.objects = sorted.Patch(r.objects, removed, added,
		func(a, b *config.Provided) int { return compareWithPath(a, b.Path) })
	return next, changes
}

// isBroad reports whether a router may affect routers for other hosts.
func (r *reconciled) isBroad(o *config.Provided) bool {
	return scaleOf(o) == gateway.HighScale &&
		slices.ContainsFunc(r.hostsOf(o), func(host string) bool { return host == "" || strings.HasPrefix(host, "*") })
}

// affected returns the sorted paths of the changed objects, and of the objects that are linked to them.
func (r *reconciled) affected(changes []change) []string {
	paths, seen := make(map[string]bool), make(map[string]bool)
	var queue []string
	for _, c := range changes {
		paths[c.path()] = true
		if c.old == nil || c.now == nil {
			queue = append(queue, c.path())
		}
		queue = append(append(queue, r.hostsOf(c.old)...), r.hostsOf(c.now)...)
	}
	for ; len(queue) > 0; queue = queue[1:] {
		if seen[queue[0]] {
			continue
		}
		seen[queue[0]] = true
		for path := range r.links.find(queue[0]) {
			if o := findObject(r.emitted, path); !paths[path] && scaleOf(o) == gateway.LowScale {
				queue = append(queue, r.hostsOf(o)...)
			}
			paths[path] = true
		}
	}
	return slices.Sorted(maps.Keys(paths))
}

// withContext adds the paths of the objects that gateway.Reconcile reads for the affected objects.
func (r *reconciled) withContext(affected []string) []string {
	paths, seen := slices.Clone(affected), make(map[string]bool)
	for _, o := range findObjects(r.emitted, affected) {
		paths = append(paths, gateway.Needs(itemOf(o))...)
		if scaleOf(o) != gateway.LowScale {
			continue
		}
		for _, host := range r.hostsOf(o) {
			for _, broader := range gateway.BroaderHosts(host) {
				if !seen[broader] {
					seen[broader], paths = true, slices.AppendSeq(paths, r.links.find(broader))
				}
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}
