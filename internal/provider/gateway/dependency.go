package gateway

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// A translation records what each route depends on, so that [Result.Refresh] can repeat it for only some routes. All
// code that lets one object affect another must therefore record a fact, in one of three ways:
//
//   - Lookups of Services, Secrets and similar objects read a fact. See objects.go.
//   - A route that stores something for other routes writes a fact, and these routes read it. A reader is always
//     translated together with the writers, and is translated again if one of them changes.
//   - If it matters only whether or how often something occurs, a route marks a fact. Marks outlast the translation, so
//     their readers do not need the routes that have set them.

// fact identifies something that a translation depends on. It is a hash to save memory.
type fact uint64

// factKind distinguishes facts with the same names.
type factKind int

const (
	serviceFact     factKind = iota // a Service
	endpointsFact                   // the EndpointSlices of a Service, if they are used outside a pool
	secretFact                      // a Secret or DataMap
	configMapFact                   // a ConfigMap
	namespaceFact                   // a Namespace
	grantsFact                      // the ReferenceGrants of a namespace
	objectFact                      // the objects with a namespace and name, whose items may have the same paths
	nameFact                        // the custom resources that compete for a name
	hostFact                        // the routes for a host or wildcard
	belowFact                       // the routes for the hosts that a wildcard covers
	tieFact                         // the routers with the same host and precedence
	originFact                      // the Ingresses that define an item
	secureFact                      // mark: a host has TLS
	securedByFact                   // mark: a namespace configures TLS for a host
	secureBelowFact                 // mark: a wildcard covers a host with TLS
	rivalFact                       // mark: an Ingress of the other provider has a host and path
	parentFact                      // mark: a router has a child
	attachedFact                    // mark: a listener has a route
	policyFact                      // mark: a gateway uses a policy
)

var factSeed = maphash.MakeSeed() // random, so that nobody can choose names that collide

// of returns the fact for up to three names.
func (k factKind) of(names ...string) fact {
	key := struct {
		kind  factKind
		names [3]string
	}{kind: k}
	copy(key.names[:len(names)], names)
	return fact(maphash.Comparable(factSeed, key))
}

// source is a Route, Ingress or Custom.
type source interface {
	kubernetes.Object
	String() string
}

// unit records the translation of a source. The common unit has no source. It records everything else, such as
// gateways, and is part of every translation.
type unit struct {
	source               source
	reads, writes, marks []fact
	paths                []string // of its items
	secrets              []string // the names of its secretFacts
	pools                []*pool
	refused              []provider.Refusal
	updates              []Update
}

// compareUnits orders units by age, with the common unit first.
func compareUnits(a, b *unit) int {
	if a.source == nil || b.source == nil {
		return bit(a.source != nil) - bit(b.source != nil)
	}
	if order := older(a.source, b.source); order != 0 {
		return order
	}
	return cmp.Compare(a.source.String(), b.source.String())
}

// dependencies holds the units of a result. Its methods record facts for the current unit.
type dependencies struct {
	units            map[source]*unit
	current          *unit
	readers, writers unitSets
	marks            map[fact]int
	definers         map[string]int // how often units define each path
	oldest           map[fact]*unit // by originFact: a current or former writer that is at least as old as all writers
	wasMarked        map[fact]bool  // the original state of the marks that a refresh has touched; nil outside one
}

func newDependencies() *dependencies {
	return &dependencies{
		units: make(map[source]*unit), readers: newUnitSets(), writers: newUnitSets(),
		marks: make(map[fact]int), definers: make(map[string]int), oldest: make(map[fact]*unit),
	}
}

// unit returns the unit of a source, or the common unit for nil.
func (d *dependencies) unit(s source) *unit {
	u := d.units[s]
	if u == nil {
		u = &unit{source: s}
		d.units[s] = u
	}
	return u
}

// enter makes the unit of a source the current one.
func (d *dependencies) enter(s source) { d.current = d.unit(s) }

func (d *dependencies) read(f fact) {
	if d.readers.add(f, d.current) {
		d.current.reads = append(d.current.reads, f)
	}
}

func (d *dependencies) write(f fact) {
	if d.writers.add(f, d.current) {
		d.current.writes = append(d.current.writes, f)
	}
}

// share reads and writes a fact. Units that share a fact are always translated together.
func (d *dependencies) share(f fact) {
	d.read(f)
	d.write(f)
}

func (d *dependencies) mark(f fact) {
	d.current.marks = append(d.current.marks, f)
	d.count(f, 1)
}

// marked reports whether any unit marks a fact. The translation must have set all such marks.
func (d *dependencies) marked(f fact) bool {
	d.read(f)
	return d.marks[f] > 0
}

func (d *dependencies) count(f fact, n int) {
	if _, known := d.wasMarked[f]; !known && d.wasMarked != nil {
		d.wasMarked[f] = d.marks[f] > 0
	}
	if d.marks[f] += n; d.marks[f] == 0 {
		delete(d.marks, f)
	}
}

func (d *dependencies) define(path string) {
	d.current.paths = append(d.current.paths, path)
	d.definers[path]++
}

// addOrigin makes the current unit a candidate for the From of an item.
func (d *dependencies) addOrigin(path string) {
	f := originFact.of(path)
	d.write(f)
	if d.oldest[f] == nil || compareUnits(d.current, d.oldest[f]) <= 0 {
		d.oldest[f] = d.current
	}
}

// origin returns the oldest candidate for the From of an item, or nil.
func (d *dependencies) origin(path string) *unit {
	f := originFact.of(path)
	if u := d.oldest[f]; u != nil && !d.writers.contains(f, u) {
		d.oldest[f] = slices.MinFunc(slices.Collect(d.writers.of(f)), compareUnits)
	}
	return d.oldest[f]
}

func (d *dependencies) refuse(r provider.Refusal) { d.current.refused = append(d.current.refused, r) }

func (d *dependencies) update(all []Update) { d.current.updates = append(d.current.updates, all...) }

// reset discards everything that a unit has recorded.
func (d *dependencies) reset(u *unit) {
	for _, f := range u.reads {
		d.readers.remove(f, u)
	}
	for _, f := range u.writes {
		d.writers.remove(f, u)
		if !d.writers.has(f) {
			delete(d.oldest, f)
		}
	}
	for _, f := range u.marks {
		d.count(f, -1)
	}
	for _, path := range u.paths {
		if d.definers[path]--; d.definers[path] == 0 {
			delete(d.definers, path)
		}
	}
	*u = unit{source: u.source}
}

// unitSets maps facts to sets of units. Most facts have only one unit, which needs no map of its own.
type unitSets struct {
	one  map[fact]*unit
	more map[fact]map[*unit]bool
}

func newUnitSets() unitSets { return unitSets{make(map[fact]*unit), make(map[fact]map[*unit]bool)} }

// add reports whether the unit is new in the set.
func (s unitSets) add(f fact, u *unit) bool {
	switch one, more := s.one[f], s.more[f]; {
	case one == u || more[u]:
		return false
	case one == nil:
		s.one[f] = u
	case more == nil:
		s.more[f] = map[*unit]bool{u: true}
	default:
		more[u] = true
	}
	return true
}

func (s unitSets) remove(f fact, u *unit) {
	if s.one[f] == u {
		delete(s.one, f)
	} else {
		delete(s.more[f], u)
		if len(s.more[f]) == 0 {
			delete(s.more, f)
		}
	}
}

func (s unitSets) has(f fact) bool { return s.one[f] != nil || s.more[f] != nil }

func (s unitSets) contains(f fact, u *unit) bool { return s.one[f] == u || s.more[f][u] }

func (s unitSets) of(f fact) iter.Seq[*unit] {
	return func(yield func(*unit) bool) {
		if u := s.one[f]; u != nil && !yield(u) {
			return
		}
		for u := range s.more[f] {
			if !yield(u) {
				return
			}
		}
	}
}
