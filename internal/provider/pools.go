package provider

import (
	"slices"
	"strconv"
)

// separatePools groups the definitions of a service. As in Traefik, all of them usually form one pool. But applications whose routers have no
// rule in common get a pool each if their settings differ, or if a router may restrict access: otherwise the open router of one application would
// lead to the protected servers of another. Objects without a router for the service join the oldest pool.
func separatePools(oldestFirst []*definition) [][]*definition {
	whole := [][]*definition{oldestFirst}
	if len(oldestFirst) == 1 || !slices.ContainsFunc(oldestFirst, func(d *definition) bool { return d.guarded || d.meaning() != oldestFirst[0].meaning() }) {
		return whole
	}
	// Union-find over the keys of the definitions.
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

// poolKey identifies a pool while its members come and go. It is empty if no router leads to the pool.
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
