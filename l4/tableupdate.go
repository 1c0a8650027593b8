package l4

import (
	"cmp"
	"maps"
	"slices"

	"github.com/weirlb/weir/internal/provider/sorted"
	"github.com/weirlb/weir/internal/rule"
)

// Update returns the same as NewTable. It is much faster if the routes of both tables are sorted by name, and are the
// same pointers apart from a few TLS routes for exact server names.
func (t *Table) Update(routes []*Route, http Handler, https HostHandler) (*Table, error) {
	removed, added := sorted.Diff(t.routes, routes, func(a, b *Route) int { return cmp.Compare(a.Name, b.Name) })
	fresh, obsolete := make(map[string][]*match), make(map[*Route]bool) // fresh has all affected names
	for i, r := range slices.Concat(removed, added) {
		names, all := rule.Hosts(r.Rule)
		if all || len(names) == 0 || r.TLS == NoTLS || len(t.postgres) > 0 || rule.ReadsPostgres(r.Rule) ||
			slices.ContainsFunc(names, func(p rule.HostPattern) bool { return p.Kind != rule.Exact }) {
			return NewTable(routes, http, https)
		}
		for _, name := range names {
			if i < len(removed) {
				fresh[name.Name], obsolete[r] = nil, true
				continue
			}
			left, _ := rule.Residual(r.Rule, name)
			fresh[name.Name] = append(fresh[name.Name], &match{Route: r, residual: compile(left)})
		}
	}
	next := *t
	var err error
	next.named, err = t.named.Update(slices.Collect(maps.Keys(fresh)), func(name string, old []*match) ([]*match, bool) {
		all := append(slices.DeleteFunc(slices.Clone(old), func(m *match) bool { return obsolete[m.Route] }), fresh[name]...)
		slices.SortFunc(all, func(a, b *match) int { return compareRoutes(a.Route, b.Route) })
		return all, len(all) > 0
	})
	if err != nil {
		return NewTable(routes, http, https) // its error names the router
	}
	next.routes = routes
	next.setHandlers(http, https)
	return &next, nil
}
