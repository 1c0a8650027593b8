package provider

import (
	"crypto/sha256"
	"fmt"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// definition is a router, service or middleware as the labels of one object define it.
type definition struct {
	path   string // such as http.routers.shop@docker
	object *Object
	value  any
	server *dynamic.Server // for a service: the object as its server; nil unless it is ready or paused
	yields bool            // for a router: see markYielding

	// Set by link.
	references []string      // paths of the objects that the value refers to
	uses       []*definition // referenced middlewares and routers that the same object defines
	service    *definition   // for a router: its service, if the same object defines it
	routers    []*definition // for a service: the routers of the object that use it
	routes     []string      // entrypoints and rule of each of these routers
	restricted bool          // for a service: a router of the object that uses it may restrict access

	cachedSum, cachedDeepSum string // cached
}

// labelReferences lists, by kind, the keys that refer to objects that labels can define.
var labelReferences = map[string][]struct {
	kind string
	keys []string
}{
	"routers": {
		{"services", []string{"service"}}, {"middlewares", []string{"middlewares"}},
		{"routers", []string{"parentRefs"}},
	},
	"middlewares": {
		{"middlewares", []string{"chain", "middlewares"}}, {"middlewares", []string{"anyOf", "middlewares"}},
		{"services", []string{"errors", "service"}},
	},
}

// mapReferences returns a copy of value in which change has replaced the path of each reference.
func (d *definition) mapReferences(value any, change func(path string) string) any {
	id := objectid.Parse(d.path)
	for _, r := range labelReferences[id.Kind] {
		value = mapNames(value, r.keys, func(name string) string {
			path := id.Protocol + "." + r.kind + "." + objectid.Named(name).Qualified(id.Provider())
			if changed := change(path); changed != path {
				return objectid.Parse(changed).Name
			}
			return name
		})
	}
	return value
}

// link finds the references between the definitions of one object.
func link(defined []*definition) {
	own := make(map[string]*definition, len(defined))
	for _, d := range defined {
		own[d.path] = d
	}
	for _, d := range defined {
		d.mapReferences(d.value, func(path string) string {
			d.references = append(d.references, path)
			switch target := own[path]; {
			case target == nil:
			case objectid.Parse(path).Kind != "services":
				d.uses = append(d.uses, target)
			case objectid.Parse(d.path).Kind == "routers":
				router := dynamic.AsTree(d.value)
				route := fmt.Sprint("route ", router.GetFold("entryPoints"), " ", router.GetFold("rule"))
				d.service = target
				target.routers = append(target.routers, d)
				target.routes = append(target.routes, route)
				target.restricted = target.restricted || hasRestrictingKey(router) || routerRestrictions(router) != ""
			}
			return path
		})
	}
}

func (d *definition) sum() string {
	if d.cachedSum == "" {
		sum := sha256.Sum256(fmt.Appendf(nil, "%#v", d.value)) // with sorted keys
		d.cachedSum = string(sum[:])
	}
	return d.cachedSum
}

// deepSum returns a checksum of the value and of the definitions that it uses, such as the members of a chain.
func (d *definition) deepSum() string {
	if d.cachedDeepSum == "" {
		d.cachedDeepSum = d.sum() // breaks cycles
		parts := []byte(d.sum())
		for _, used := range d.uses {
			parts = append(parts, used.deepSum()...)
		}
		sum := sha256.Sum256(parts)
		d.cachedDeepSum = string(sum[:])
	}
	return d.cachedDeepSum
}
