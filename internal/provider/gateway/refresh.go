package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/provider"
)

// maxRounds limits how often a refresh translates its selection, which grows if a translation finds new dependencies.
const maxRounds = 6

// state is what a result keeps for [Result.Refresh].
type state struct {
	cluster   *Cluster
	options   Options
	provider  string
	translate func(*translator)
	deps      *dependencies
	objects   objects
	zone      string
	listeners []string       // see describeListeners
	ruleBytes map[string]int // by namespace: the sum over all translations, which is at least the actual size
	reporting []*unit        // the units with refusals or updates, sorted
}

func newState(c *Cluster, o Options, name string) *state {
	s := &state{cluster: c, options: o, provider: name, deps: newDependencies(), zone: o.zoneIn(c.Slices)}
	s.objects = newObjects(s.deps)
	s.objects.update(new(Cluster), c)
	return s
}

// zoneIn returns the zone of this process, or "" if no slice has it.
func (o *Options) zoneIn(all []*EndpointSlice) (zone string) {
	for _, s := range all {
		zone = cmp.Or(zone, s.zoneOf(o.Namespace, o.Host))
	}
	return zone
}

// translator returns a translator for the sources in a cluster.
func (s *state) translator(c *Cluster) *translator {
	s.deps.enter(nil)
	return &translator{
		Cluster: c, Options: s.options, objects: s.objects, deps: s.deps, provider: s.provider, zone: s.zone,
		items: make(map[string]provider.Item), taken: make(map[string]bool), pools: make(map[string]*pool),
		ruleBytes: make(map[string]int),
	}
}

// translateAll translates a whole cluster for the named provider.
func translateAll(c *Cluster, o Options, name string, translate func(*translator)) *Result {
	s := newState(c, o, name)
	t := s.translator(c)
	translate(t)
	s.translate, s.listeners, s.ruleBytes = translate, describeListeners(t), t.ruleBytes
	r := &Result{Secrets: make(map[string]bool), Addresses: assignedAddresses(t), state: s}
	r.replaceUnits(nil, slices.Collect(maps.Values(s.deps.units)), t.items)
	return r
}

// Refresh returns the result for a changed cluster, and translates only the routes that the changes affect. It returns
// nil if the whole cluster must be translated. r may be nil, and cannot be refreshed a second time.
func (r *Result) Refresh(c *Cluster, now time.Time) *Result {
	if r == nil || !r.state.cluster.sameSettings(c) {
		return nil
	}
	s, old, next := r.state, r.state.cluster, *r
	s.cluster, s.options.Now, s.options.Previous = c, now, r.Addresses
	changed, endpoints := s.objects.update(old, c)
	common := s.deps.unit(nil)
	if slices.ContainsFunc(changed, func(f fact) bool { return s.deps.readers.contains(f, common) }) ||
		(s.options.zoneIn(endpoints) != "" && s.options.zoneIn(c.Slices) != s.zone) {
		return nil
	}
	selected := newSelection(s.deps)
	selected.invalidate(changed)
	addChanged(selected, old.Routes, c.Routes)
	addChanged(selected, old.Ingresses, c.Ingresses)
	addChanged(selected, old.Customs, c.Customs)
	t := s.translator(c)
	// An address of the pool may become usable at any time.
	if len(selected.stale) > 0 || !old.sameStatuses(c) || len(s.options.Pool) > 0 {
		selected.add(common)
		if t = s.translateSelection(selected); t == nil {
			return nil
		}
		next.Addresses = assignedAddresses(t)
	}
	refreshPools(t, endpoints)
	before, after := slices.Collect(maps.Values(selected.original)), slices.Collect(maps.Keys(selected.original))
	next.replaceUnits(before, after, t.items)
	return &next
}

// translateSelection expands and translates a selection. It returns nil if other units may be affected too.
func (s *state) translateSelection(selected *selection) (t *translator) {
	s.deps.wasMarked = make(map[fact]bool)
	defer func() { s.deps.wasMarked = nil }()
	for round := 0; selected.expand() || round == 0; round++ {
		if round == maxRounds {
			return nil
		}
		t = s.translator(selected.reset(*s.cluster))
		s.translate(t)
	}
	for namespace, size := range t.ruleBytes {
		s.ruleBytes[namespace] += size
	}
	for u := range selected.original {
		if u.source != nil && s.ruleBytes[u.source.Meta().Namespace] > maxRuleBytes {
			return nil
		}
	}
	if !slices.Equal(describeListeners(t), s.listeners) {
		return nil
	}
	return t
}

// describeListeners returns the properties of listeners that depend on this machine and on the statuses of gateways.
func describeListeners(t *translator) (all []string) {
	for _, key := range slices.Sorted(maps.Keys(t.gateways)) {
		for _, l := range t.gateways[key].listeners {
			all = append(all, fmt.Sprint(l.accepted.ok(), l.entrypoints))
		}
	}
	return all
}

// refreshPools defines the pools for some slices again. This is the most common change, and affects no route.
func refreshPools(t *translator, changed []*EndpointSlice) {
	for _, slice := range changed {
		key := slice.serviceKey()
		service := t.services.byKey[key]
		for u := range t.deps.readers.of(serviceFact.of(key)) {
			for _, p := range u.pools {
				if p.service == service && !t.has(p.path) {
					path := p.path + "@" + t.provider
					t.items[path] = provider.Item{Path: path, From: "Service " + key, Value: t.loadBalancer(p)}
				}
			}
		}
	}
}

// sameSettings reports whether the objects that apply to all routes are equal, apart from their statuses.
func (c *Cluster) sameSettings(o *Cluster) bool {
	return slices.Equal(c.IngressClasses, o.IngressClasses) &&
		sameSpecs(c.Classes, o.Classes, func(c *GatewayClass) any { return c.Spec }) &&
		sameSpecs(c.Gateways, o.Gateways, func(g *Gateway) any { return g.Spec }) &&
		sameSpecs(c.Sets, o.Sets, func(s *ListenerSet) any { return s.Spec }) &&
		sameSpecs(c.Policies, o.Policies, func(p *BackendTLSPolicy) any { return p.Spec })
}

func sameSpecs[T object](a, b []T, spec func(T) any) bool {
	return slices.EqualFunc(a, b, func(a, b T) bool {
		return a == b || (older(a, b) == 0 && reflect.DeepEqual(spec(a), spec(b)))
	})
}

// sameStatuses reports whether the objects whose statuses the common unit computes are identical.
func (c *Cluster) sameStatuses(o *Cluster) bool {
	return slices.Equal(c.Classes, o.Classes) && slices.Equal(c.Gateways, o.Gateways) &&
		slices.Equal(c.Sets, o.Sets) && slices.Equal(c.Policies, o.Policies)
}
