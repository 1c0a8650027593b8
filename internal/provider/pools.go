package provider

import (
	"slices"
	"strconv"
)

// separatePools groups the definitions of a service. As in Traefik, they usually form one pool. Applications whose routers share no rule get separate pools if their settings differ or a router may restrict access. Otherwise, one application's open router would reach another's protected servers. Objects without a router join the oldest pool.
func separatePools(oldestFirst []*definition) [][]*definition {
	whole := [][]*definition{oldestFirst}
	if len(oldestFirst) == 1 || !slices.ContainsFunc(oldestFirst, func(d *definition) bool { return d.restricted || d.deepSum() != oldestFirst[0].deepSum() }) {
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
