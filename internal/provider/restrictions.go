package provider

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// If replicas define a router differently, only one definition gets the requests. It must not lead to the replicas that
// ask for other restrictions, so these get their own pool.

// harmlessKeys are the keys of a router, and of its tls, that restrict nothing. Any other key may be a misspelling.
var harmlessKeys = strings.Fields(`entryPoints rule ruleSyntax priority service observability respondingTimeouts
	certResolver domains`)

// harmlessMiddlewares admit the same clients with any settings.
var harmlessMiddlewares = strings.Fields(`buffering circuitBreaker compress contentType errors headers inFlightConn
	inFlightReq rateLimit retry`)

// isHarmlessMiddleware reports whether a definition is a middleware that restricts nothing.
func isHarmlessMiddleware(d *definition) bool {
	for kind, settings := range dynamic.AsTree(d.value) {
		if known(harmlessMiddlewares, kind) == "" || dynamic.AsTree(settings).GetFold("allowedHosts") != nil {
			return false
		}
	}
	return !hasRestrictingKey(d.value)
}

// routerRestrictions returns the settings of a router that may restrict access, in a comparable form.
func routerRestrictions(router any) string {
	var settings []string
	for key, value := range dynamic.AsTree(router) {
		if strings.EqualFold(key, "tls") {
			settings = append(settings, routerRestrictions(value))
		} else if known(harmlessKeys, key) == "" {
			settings = append(settings, fmt.Sprintln(strings.ToLower(key), value))
		}
	}
	slices.Sort(settings)
	return strings.Join(settings, "")
}

// restrictionsOf returns what protects an object's service, by route and by the path of each router and middleware.
func restrictionsOf(service *definition) map[string]string {
	all := map[string]string{service.path: ""}
	eachKey(service.value, func(key string, _ any) {
		if MayRestrict(key) {
			all[service.path] += key
		}
	})
	for i, router := range service.routers {
		all[router.path] = routerRestrictions(router.value)
		all[service.routes[i]] += all[router.path]
		for _, used := range router.uses {
			all[used.path] = ""
			if !isHarmlessMiddleware(used) {
				all[used.path] = used.deepSum()
			}
		}
	}
	return all
}

// separateRestrictions groups the members of a pool by how they contradict the earlier members' restrictions.
func separateRestrictions(pool []*definition) [][]*definition {
	if len(pool) == 1 {
		return [][]*definition{pool}
	}
	earlier := make(map[string]string)
	return groupBy(pool, func(d *definition) string {
		differences := make(map[string]string)
		for key, value := range restrictionsOf(d) {
			switch first, seen := earlier[key]; {
			case !seen:
				earlier[key] = value
			case value != first:
				differences[key] = value
			}
		}
		return fmt.Sprintf("%q", differences)
	})
}
