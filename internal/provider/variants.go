package provider

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Unrelated objects often use the same name, such as auth or web. Each distinct definition then becomes a variant, such
// as auth.3fa2c1d09b77@docker. Labels cannot define such a name, because it has a dot. An object's references resolve
// to its own variant, or else to its project's. All other references get the plain name, which the oldest object owns.

// joinedPath holds all definitions of one path and the variants that result from them.
type joinedPath struct {
	defined  []*definition
	variants []*variant
	refused  []Refusal

	// The paths of the variants. Both maps are nil if there is only one variant.
	byObject  map[*Object]string
	byProject map[string]string
}

type variant struct {
	item    Item
	claim   claim
	members []*definition
	sources [][]*definition // the equal definitions of the item and of each alternative, oldest first
	stale   bool            // its path has been joined again
}

func (v *variant) isStale() bool { return v.stale }

func byPath(a, b *variant) int { return cmp.Compare(a.item.Path, b.item.Path) }

// maxAlternatives limits the definitions of a variant that are tried, so that the cost stays linear.
const maxAlternatives = 4

// joinPath groups the definitions of a path into variants.
func joinPath(path string, all []*definition) *joinedPath {
	j := &joinedPath{defined: all}
	oldestFirst := slices.SortedFunc(slices.Values(all), byAge)
	var groups [][]*definition
	var poolKeys []string
	switch objectid.Parse(path).Kind {
	case "services":
		groups, poolKeys = poolsOf(oldestFirst)
	case "routers":
		groups = separateRouters(oldestFirst)
	default:
		groups = groupBy(oldestFirst, (*definition).deepSum)
	}
	for i, members := range groups {
		own := path
		if objectid.Parse(path).Kind == "services" && len(groups) > 1 {
			own = variantPath(path, poolKeys[i])
		} else if i > 0 {
			own = variantPath(path, members[0].deepSum())
		}
		j.addVariant(own, members)
		if i > 0 {
			j.refused = append(j.refused, Refusal{Path: path, From: objectNames(members), Reason: fmt.Sprintf(
				"%s has another definition of this name; this one is served as %s: rename one of them",
				groups[0][0].object.Name, objectid.Parse(own).Name)})
		}
	}
	j.demoteUnready()
	if len(groups) > 1 {
		j.indexVariants(path)
	}
	return j
}

func byAge(a, b *definition) int {
	return cmp.Or(a.object.Created.Compare(b.object.Created), cmp.Compare(a.object.Name, b.object.Name))
}

func variantPath(path, key string) string {
	id := objectid.Parse(path)
	return id.WithBase(fmt.Sprintf("%s.%.6x", id.Base(), sha256.Sum256([]byte(key)))).Path()
}

// separateRouters groups the definitions of a router. Different definitions share a group only during a rolling update,
// when they belong to one application and match the same requests.
func separateRouters(oldestFirst []*definition) (groups [][]*definition) {
	if len(oldestFirst) == 1 {
		return [][]*definition{oldestFirst}
	}
	// Replicas often share a router whose middlewares only some of them define. The oldest replica then decides.
	var distinct []*definition
	for _, same := range groupBy(oldestFirst, (*definition).sum) {
		defines := len(same[0].uses) > 0
		same = slices.DeleteFunc(same, func(d *definition) bool { return len(d.uses) > 0 != defines })
		distinct = append(distinct, same...)
	}
	for _, same := range groupBy(groupBy(distinct, (*definition).deepSum), func(equal []*definition) string {
		c := claimOf(equal[0].path, equal[0].value, nil)
		return fmt.Sprint(equal[0].object.Base, "\n", c.priority, "\n", c.traffic)
	}) {
		groups = append(groups, slices.Concat(same...))
	}
	return groups
}

// addVariant adds the highest-ranked definition, with the others as alternatives. A definition that may restrict access
// gets no further alternative: an error in it must block requests, not revive an earlier definition.
func (j *joinedPath) addVariant(path string, members []*definition) {
	ranked := rank(members)
	for _, d := range slices.Concat(ranked[1:]...) {
		reason := fmt.Sprintf("differs from that of %s, which comes first", ranked[0][0].object.Name)
		j.refused = append(j.refused, Refusal{Path: path, From: d.object.Name, Reason: reason})
	}
	last := slices.IndexFunc(ranked, func(equal []*definition) bool { return hasRestrictingKey(equal[0].value) })
	if last < 0 {
		last = len(ranked) - 1
	}
	v := &variant{members: members}
	next := &v.item
	for i, equal := range ranked[:min(last+1, maxAlternatives)] {
		if i > 0 {
			next.Else = new(Item)
			next = next.Else
		}
		*next = Item{Path: path, From: objectNames(equal), Value: equal[0].value}
		if objectid.Parse(path).Kind == "services" {
			next.Value = dynamic.Encode(balancer(equal[0], members))
		}
		v.sources = append(v.sources, slices.SortedFunc(slices.Values(equal), byAge))
	}
	v.claim = claimOf(path, v.item.Value, members)
	if objectid.Parse(path).Kind == "services" &&
		!slices.ContainsFunc(members, func(d *definition) bool { return d.server != nil }) {
		j.refused = append(j.refused, idle(path, members[0].object))
	}
	j.variants = append(j.variants, v)
}

func (j *joinedPath) indexVariants(path string) {
	j.byObject, j.byProject = make(map[*Object]string), make(map[string]string)
	for _, v := range slices.Backward(j.variants) {
		for _, d := range v.members {
			j.byObject[d.object], j.byProject[d.object.project()] = v.item.Path, v.item.Path
		}
	}
	delete(j.byProject, "")
	if first := j.variants[0].item; first.Path != path {
		// The plain name is only an alias. Servers change without a reload, so they could otherwise move to a new owner
		// while the previous owner's routers are still active.
		target := []dynamic.WeightedService{{Name: objectid.Parse(first.Path).Name}}
		alias := dynamic.Encode(dynamic.Service{Weighted: &dynamic.Weighted{Services: target}})
		j.variants = append(j.variants, &variant{item: Item{Path: path, From: first.From, Value: alias}})
	}
}

// conflicts holds the paths that have several variants.
type conflicts map[string]*joinedPath

// resolve points an item's references to the right variants. sources defines the item and its alternatives.
func (c conflicts) resolve(item Item, sources [][]*definition) Item {
	if len(c) == 0 || len(sources) == 0 {
		return item
	}
	if d := sources[0][0]; slices.ContainsFunc(d.references, func(path string) bool { return c[path] != nil }) {
		item.Value = d.mapReferences(item.Value, func(path string) string {
			if p := c[path]; p != nil {
				return cmp.Or(p.ownVariant(path, sources[0]), p.byProject[d.object.project()], path)
			}
			return path
		})
	}
	if item.Else != nil {
		other := c.resolve(*item.Else, sources[1:])
		item.Else = &other
	}
	return item
}

// ownVariant returns the variant that the oldest of some equal definitions uses, or "". If their objects are in several
// pools of a service, it returns the pool with most of the ready objects, so that a router follows a rolling update.
func (j *joinedPath) ownVariant(path string, equal []*definition) string {
	best := j.byObject[equal[0].object]
	if best == "" || objectid.Parse(path).Kind != "services" {
		return best
	}
	ready := make(map[string]int)
	for _, d := range equal {
		if pool := j.byObject[d.object]; pool != "" && d.object.Ready {
			ready[pool]++
			if ready[pool] > ready[best] {
				best = pool
			}
		}
	}
	return best
}

// poolsOf groups the definitions of a service into pools, and returns a key that identifies each pool.
func poolsOf(oldestFirst []*definition) (pools [][]*definition, keys []string) {
	for _, related := range separatePools(oldestFirst) {
		parts := separateRestrictions(related)
		for _, part := range parts {
			key := poolKey(part)
			if len(parts) > 1 {
				key = fmt.Sprintf("%q", restrictionsOf(part[0]))
			}
			pools = append(pools, part)
			keys = append(keys, key)
		}
	}
	return pools, keys
}

// separatePools groups the definitions of a service. As in Traefik, they usually form one pool. Applications whose
// routers share no rule get separate pools if their settings differ or a router may restrict access. Otherwise, one
// application's open router would reach another's protected servers. Objects without a router join the oldest pool.
func separatePools(oldestFirst []*definition) [][]*definition {
	whole := [][]*definition{oldestFirst}
	separate := func(d *definition) bool { return d.restricted || d.deepSum() != oldestFirst[0].deepSum() }
	if len(oldestFirst) == 1 || !slices.ContainsFunc(oldestFirst, separate) {
		return whole
	}
	// Union-find over applications and routes.
	parents := make(map[string]string)
	var root func(string) string
	root = func(key string) string {
		if parent, ok := parents[key]; ok && parent != key {
			parents[key] = root(parent)
			return parents[key]
		}
		return key
	}
	application := func(d *definition) string { return "application " + strconv.Quote(d.object.Base) }
	for _, d := range oldestFirst {
		for _, route := range d.routes {
			parents[root(application(d))] = root(route)
		}
	}
	var pools [][]*definition
	var unrouted []*definition
	for _, pool := range groupBy(oldestFirst, func(d *definition) string { return root(application(d)) }) {
		if poolKey(pool) == "" {
			unrouted = append(unrouted, pool...)
		} else {
			pools = append(pools, pool)
		}
	}
	if len(pools) < 2 {
		return whole
	}
	pools[0] = append(pools[0], unrouted...)
	return pools
}

// poolKey identifies a pool independently of its current members. It is empty if no router uses the pool.
func poolKey(pool []*definition) (key string) {
	for _, d := range pool {
		for _, route := range d.routes {
			if key == "" || route < key {
				key = route
			}
		}
	}
	return key
}
