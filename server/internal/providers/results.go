package providers

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
)

// Results holds the latest result of each provider. It is immutable, and its methods accept a nil receiver.
type Results struct {
	objects []*config.Provided // of all results, sorted by path
	results []*result          // in the order in which the providers first reported
	serial  uint64             // higher for later results
}

// result is the latest state of one provider. It is immutable.
type result struct {
	provider  string
	endpoint  string
	settings  string     // see savedResult.Settings
	exact     bool       // see providerPlan.exact
	content   *objectSet // the objects that the provider emitted last; nil if there are none yet
	withheld  *objectSet // the saved content with its servers, for use if the provider is unreachable; may be nil
	expired   bool       // content was saved, and is too old to be served
	err       error      // of the last attempt
	attempted time.Time  // the last attempt; zero if this process has made none
	succeeded time.Time  // the last successful attempt; zero if there was none
	successes uint64
	failures  uint64
}

// Objects returns the objects of all providers, without their servers.
func (rs *Results) Objects() []*config.Provided {
	if rs == nil {
		return nil
	}
	return rs.objects
}

// Precedes reports whether other is later than rs and has other objects. It is false if either is nil.
func (rs *Results) Precedes(other *Results) bool {
	return rs != nil && other != nil && rs.serial < other.serial && !sameObjects(rs.objects, other.objects)
}

func (rs *Results) all() []*result {
	if rs == nil {
		return nil
	}
	return rs.results
}

// of returns the result of a provider, or nil.
func (rs *Results) of(provider string) *result {
	for _, r := range rs.all() {
		if r.provider == provider {
			return r
		}
	}
	return nil
}

// contents returns the content of each result that has one.
func (rs *Results) contents() (sets []*objectSet) {
	for _, r := range rs.all() {
		if r.content != nil {
			sets = append(sets, r.content)
		}
	}
	return sets
}

// objects returns the objects without their servers. r may be nil.
func (r *result) objects() []*config.Provided {
	if r == nil || r.content == nil {
		return nil
	}
	return r.content.objects
}

// usable reports whether the result can be served. r may be nil.
func (r *result) usable() bool { return r != nil && r.content != nil && !r.expired }

// settled reports whether the result can be served, and this process has tried to read the provider. r may be nil.
func (r *result) settled() bool { return r.usable() && !r.attempted.IsZero() }

// record stores what a provider has emitted. After an error without items, the previous content stays in use. It is
// safe on any goroutine.
func (m *Manager) record(p providerPlan, items []provider.Item, refused []provider.Refusal,
	err error) (old, r *result) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, r = m.Latest().of(p.name), &result{provider: p.name}
	if old != nil {
		*r = *old
	}
	r.endpoint, r.settings, r.exact = p.endpoint, p.settingsSum(), p.exact
	r.attempted, r.err = time.Now(), err
	if err != nil {
		r.failures++
	} else {
		r.successes++
		r.succeeded = r.attempted
	}
	if err == nil || items != nil {
		r.content, r.expired = newObjectSet(p.name, items, refused, r.content), false
	} else if r.withheld != nil && addressesStillValid(r.succeeded, r.attempted) {
		r.content = r.withheld
	}
	r.withheld = nil
	m.replace(old, r)
	return old, r
}

// replace publishes r in place of old, which may be nil. The caller holds m.mu.
func (m *Manager) replace(old, r *result) {
	next := &Results{objects: m.Latest().Objects(), results: slices.Clone(m.Latest().all())}
	if i := slices.Index(next.results, old); i >= 0 {
		next.results[i] = r
	} else {
		next.results = append(next.results, r)
	}
	if old == nil || old.content != r.content {
		next.collectObjects()
	}
	m.publish(next)
}

// publish makes results the latest. The caller holds m.mu.
func (m *Manager) publish(next *Results) {
	if last := m.Latest(); last != nil {
		next.serial = last.serial + 1
	}
	m.latest.Store(next)
}

// retain drops the results of providers that are no longer configured.
func (m *Manager) retain(plans []providerPlan) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := m.Latest().all()
	kept := slices.DeleteFunc(slices.Clone(all), func(r *result) bool { return findPlan(plans, r.provider) == nil })
	if len(kept) < len(all) {
		next := &Results{results: kept}
		next.collectObjects()
		m.publish(next)
	}
}

// collectObjects fills in rs.objects before rs is published.
func (rs *Results) collectObjects() {
	rs.objects = nil
	for _, r := range rs.results {
		rs.objects = mergeSorted(rs.objects, r.objects())
	}
}

// mergeSorted merges two lists that are sorted by path. It returns one of the lists if the other is empty.
func mergeSorted(a, b []*config.Provided) []*config.Provided {
	if len(a) < len(b) {
		a, b = b, a
	}
	if len(b) == 0 {
		return a
	}
	all := make([]*config.Provided, 0, len(a)+len(b))
	for _, o := range b {
		i, _ := slices.BinarySearchFunc(a, o.Path, compareWithPath)
		all, a = append(append(all, a[:i]...), o), a[i:]
	}
	return append(all, a...)
}

func compareWithPath(o *config.Provided, path string) int { return strings.Compare(o.Path, path) }

// findObject returns the object with a path in a sorted list, or nil.
func findObject(sorted []*config.Provided, path string) *config.Provided {
	if i, ok := slices.BinarySearchFunc(sorted, path, compareWithPath); ok {
		return sorted[i]
	}
	return nil
}

// differing yields the previous and the current version of each object that is not identical in two sorted lists. One
// version is nil if the object was added or removed. The versions may be equal, for example if only servers have
// changed.
func differing(before, after []*config.Provided) iter.Seq2[*config.Provided, *config.Provided] {
	return func(yield func(old, now *config.Provided) bool) {
		for a, b := before, after; len(a)+len(b) > 0; {
			var old, now *config.Provided
			switch {
			case len(a) > 0 && len(b) > 0 && (a[0] == b[0] || a[0].Path == b[0].Path):
				old, now, a, b = a[0], b[0], a[1:], b[1:]
			case len(b) == 0 || (len(a) > 0 && a[0].Path < b[0].Path):
				old, a = a[0], a[1:]
			default:
				now, b = b[0], b[1:]
			}
			if old != now && !yield(old, now) {
				return
			}
		}
	}
}
