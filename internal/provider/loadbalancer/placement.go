package loadbalancer

import (
	"cmp"
	"slices"
)

// place restricts an address to the nodes that its pool and its Services allow. Only the oldest running Service can
// exclude a node. Newer Services express a preference, so they cannot take down the address.
func (t *translator) place(a *sharedAddress) {
	if pool := t.PoolOf(a.IP); len(pool.Nodes) > 0 && !slices.Contains(pool.Nodes, t.Self) {
		a.Ineligible = cmp.Or(a.Ineligible, "pools."+pool.Name+".nodes does not list this node")
	}
	if !slices.ContainsFunc(a.holders, t.followsPods) {
		return
	}
	family := familyOf(a.IP)
	running := slices.DeleteFunc(slices.Clone(a.holders), func(s *service) bool {
		return len(a.holders) > 1 && len(t.endpoints(s, family)) == 0
	})
	var common []string // the Nodes that can serve the Services so far; empty means all
	for i, s := range running {
		if !t.followsPods(s) {
			continue
		}
		hosts := t.hosts(s, family)
		if len(common) > 0 {
			hosts = intersection(hosts, common)
		}
		isReadyHere := func(e endpoint) bool { return e.ready && e.node == t.Node }
		switch {
		case i == 0 && !slices.Contains(hosts, t.Node):
			a.Ineligible = cmp.Or(a.Ineligible, "the "+s.String()+" has no ready endpoint on this node")
		case len(hosts) == 0: // no Node can serve it together with the older Services
			continue
		case !slices.ContainsFunc(t.endpoints(s, family), isReadyHere):
			a.Reluctant = true
		}
		common = hosts
	}
}

// hosts returns the sorted names of the Nodes that have an endpoint of a Service.
func (c *cluster) hosts(s *service, family string) (names []string) {
	for _, e := range c.endpoints(s, family) {
		if e.node != "" {
			names = append(names, e.node)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// intersection returns the names that are also in a sorted list.
func intersection(names, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, found := slices.BinarySearch(sorted, name)
		return !found
	})
}
