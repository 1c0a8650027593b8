package route

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/weirlb/weir/internal/rule"
)

// Replace returns a table without the routes that have one of the names, and with further routes. These must each have
// one of the names. Replace is much faster than NewTable, because it compiles only the new routes, and rebuilds the
// index only for the affected hosts.
func (t *Table[T]) Replace(names []string, routes []*Route[T]) (*Table[T], error) {
	replaced := make(map[string]bool, len(names))
	for _, name := range names {
		replaced[name] = true
	}
	if i := slices.IndexFunc(routes, func(r *Route[T]) bool { return !replaced[r.Name] }); i >= 0 {
		return nil, fmt.Errorf("router %s: its name is not among those to replace", routes[i].Name)
	}
	if next := t.withValues(replaced, routes); next != nil {
		return next, nil
	}
	added, err := compileRoutes(routes)
	if err != nil {
		return nil, err
	}
	e := newTableEditor(t, len(routes))
	e.remove(replaced)
	for i, r := range added.routes {
		e.insert(r, added.places[i])
	}
	if e.crowded {
		return e.table.reranked(), nil
	}
	e.reindex(false)
	e.reindex(true)
	e.table.guarded = hasGuards(e.table.routes)
	return e.table, nil
}

// search returns the index in t.order at which a route is or belongs.
func (t *Table[T]) search(r *Route[T]) (at int, found bool) {
	return slices.BinarySearchFunc(t.order, r, func(other rank, r *Route[T]) int {
		return compareRoutes(t.routes[other.slot()], r)
	})
}

// withValues is Replace for routes that differ from their predecessors only in their values, so that both tables can
// share the index. It returns nil for any other change.
func (t *Table[T]) withValues(replaced map[string]bool, routes []*Route[T]) *Table[T] {
	slots := make(map[string]int, len(routes))
	for _, r := range routes {
		at, found := t.search(r)
		if _, twice := slots[r.Name]; !found || twice {
			return nil
		}
		slots[r.Name] = t.order[at].slot()
		if old := t.routes[slots[r.Name]]; old.TLS != r.TLS || !reflect.DeepEqual(old.Rule, r.Rule) {
			return nil
		}
	}
	if len(routes) < len(replaced) && slices.ContainsFunc(t.routes, func(r *Route[T]) bool {
		if r == nil || !replaced[r.Name] {
			return false
		}
		_, stays := slots[r.Name]
		return !stays
	}) {
		return nil
	}
	next := *t
	next.routes = slices.Clone(t.routes)
	for _, r := range routes {
		next.routes[slots[r.Name]] = r
	}
	next.guarded = hasGuards(next.routes)
	return &next
}

// tableEditor changes a copy of a table.
type tableEditor[T any] struct {
	table   *Table[T]
	free    []int // slots
	removed map[rank]bool
	added   []rank
	hosts   map[bool]map[rule.HostPattern]bool // of the removed and added routes, by Route.TLS
	crowded bool                               // an added route has the position of its neighbor
}

func newTableEditor[T any](t *Table[T], room int) *tableEditor[T] {
	next := *t
	next.routes, next.places, next.order = copyOf(t.routes, room), copyOf(t.places, room), copyOf(t.order, room)
	hosts := map[bool]map[rule.HostPattern]bool{false: {}, true: {}}
	return &tableEditor[T]{table: &next, removed: make(map[rank]bool), hosts: hosts}
}

// copyOf returns a copy of a list with room for further elements.
func copyOf[E any](list []E, room int) []E { return append(make([]E, 0, len(list)+room), list...) }

// markHosts records that the hosts of the route in a slot need a new index.
func (e *tableEditor[T]) markHosts(slot int) {
	for _, p := range e.table.places[slot] {
		e.hosts[e.table.routes[slot].TLS][p.host] = true
	}
}

// remove removes routes from everything but the index, and collects the free slots.
func (e *tableEditor[T]) remove(names map[string]bool) {
	t := e.table
	for slot, r := range t.routes {
		if r != nil && names[r.Name] {
			e.markHosts(slot)
			t.routes[slot], t.places[slot] = nil, nil
		}
		if t.routes[slot] == nil {
			e.free = append(e.free, slot)
		}
	}
	t.order = slices.DeleteFunc(t.order, func(r rank) bool {
		if t.routes[r.slot()] != nil {
			return false
		}
		e.removed[r] = true
		return true
	})
}

// insert adds a route to everything but the index. It ranks the route halfway between its neighbors.
func (e *tableEditor[T]) insert(r *Route[T], places []place) {
	t, slot := e.table, len(e.table.routes)
	if len(e.free) > 0 {
		slot, e.free = e.free[0], e.free[1:]
		t.routes[slot], t.places[slot] = r, places
	} else {
		t.routes, t.places = append(t.routes, r), append(t.places, places)
	}
	e.markHosts(slot)
	at, _ := t.search(r)
	low, high := int64(0), none.position()
	if at > 0 {
		low = t.order[at-1].position()
	}
	if at < len(t.order) {
		high = t.order[at].position()
	}
	rank := newRank((low+high)/2, slot)
	t.order, e.added, e.crowded = slices.Insert(t.order, at, rank), append(e.added, rank), e.crowded || high-low < 2
}

// reindex rebuilds the index of the marked hosts, either for TLS or for plaintext.
func (e *tableEditor[T]) reindex(tls bool) {
	t, side, marked := e.table, e.table.side(tls), e.hosts[tls]
	if len(marked) == 0 {
		return
	}
	*side = side.clone()
	for _, r := range side.removeAll(marked, e.removed, e.added) {
		for _, p := range t.places[r.slot()] {
			if marked[p.host] && t.routes[r.slot()].TLS == tls {
				side.at(&p).add(p.path, entry{r, p.left})
			}
		}
	}
	side.sortRegexps()
}

// removeAll removes the marked hosts, and returns the sorted ranks of the routes that must be indexed again.
func (h *hosts) removeAll(marked map[rule.HostPattern]bool, removed map[rank]bool, added []rank) []rank {
	var ranks []rank
	for host := range marked {
		ranks = append(ranks, h.remove(host).ranks()...)
	}
	ranks = append(slices.DeleteFunc(ranks, func(r rank) bool { return removed[r] }), added...)
	slices.Sort(ranks)
	return slices.Compact(ranks)
}

// sortRegexps is not inlined, so that importers of Table do not compile the sort again.
//
//go:noinline
func (h *hosts) sortRegexps() {
	slices.SortFunc(h.regexps, func(a, b hostRegexp) int { return cmp.Compare(a.best, b.best) })
}

// reranked returns a table with the same routes, evenly spaced ranks and a new index.
func (t *Table[T]) reranked() *Table[T] {
	next := &Table[T]{routes: make([]*Route[T], len(t.order)), places: make([][]place, len(t.order))}
	for i, r := range t.order {
		next.routes[i], next.places[i] = t.routes[r.slot()], t.places[r.slot()]
	}
	next.index()
	return next
}
