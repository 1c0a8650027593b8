package provider

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// unreadyOffset is subtracted from the priority of a router without a ready object. The result fits in 32 bits.
const unreadyOffset = 2_000_000_000

// demoteUnready puts the routers without a ready object behind all other routers. Traefik removes such routers. Here
// they remain, so that a request that matches nothing else gets 503.
func (j *joinedPath) demoteUnready() {
	if !slices.ContainsFunc(j.defined, func(d *definition) bool { return d.yields }) {
		return
	}
	kept := make(map[string]bool) // by checksum, because a variant's members may omit replicas
	for _, d := range j.defined {
		if !d.yields {
			kept[d.sum()] = true
		}
	}
	for _, v := range j.variants {
		if v.claim.traffic == "" || slices.ContainsFunc(v.members, func(d *definition) bool { return kept[d.sum()] }) {
			continue
		}
		v.claim.priority = min(max(v.claim.priority, 0), unreadyOffset/2) - unreadyOffset
		v.item = withPriority(v.item, v.claim.priority)
	}
}

func (o *Object) serves() bool { return o.Ready || o.Waiting == Paused }

// markYielding marks the routers whose requests the object leaves to other routers.
func (o *joinedObject) markYielding() {
	if o.object.serves() || KeepsRouters(o.object.Labels) {
		return
	}
	for _, d := range o.defined {
		d.yields = d.mayBeBypassed()
	}
}

// mayBeBypassed reports whether a router only forwards to its own object. A service or middleware that is defined
// elsewhere may restrict access.
func (d *definition) mayBeBypassed() bool {
	if d.service == nil || hasRestrictingKey(d.service.value) || len(d.references) != len(d.uses)+1 {
		return false
	}
	if dynamic.AsTree(d.service.value).GetFold("holdFor") != nil { // its clients wait for the object
		return false
	}
	router := maps.Clone(dynamic.AsTree(d.value))
	if len(d.uses) > 0 {
		router.DeleteFold("middlewares")
	}
	return routerRestrictions(router) == "" && d.usesOnlyOptional(make(map[*definition]bool))
}

// adaptingMiddlewares only adapt a request to the router's own service. addPrefix and replacePath are absent, because they
// can confine clients to a part of an application.
var adaptingMiddlewares = strings.Fields("grpcWeb requestID stripPrefix stripPrefixRegex timeout")

// usesOnlyOptional reports whether a request may skip all middlewares of a router or chain.
func (d *definition) usesOnlyOptional(seen map[*definition]bool) bool {
	for _, used := range d.uses {
		if seen[used] || isHarmlessMiddleware(used) {
			continue
		}
		seen[used] = true
		for kind, settings := range dynamic.AsTree(used.value) {
			adapts := known(adaptingMiddlewares, kind) != "" && !hasRestrictingKey(settings)
			chains := strings.EqualFold(kind, "chain") && len(dynamic.AsTree(settings)) == 1 && len(used.uses) > 0
			if !adapts && !chains {
				return false
			}
		}
		if len(used.references) != len(used.uses) || !used.usesOnlyOptional(seen) {
			return false
		}
	}
	return true
}

// KeepsRouters reports whether the label docker.allowNonRunning is true.
func KeepsRouters(labels map[string]string) bool {
	for label, value := range labels {
		switch strings.ToLower(label) {
		case "traefik.docker.allownonrunning", "weir.docker.allownonrunning":
			if keeps, _ := strconv.ParseBool(value); keeps {
				return true
			}
		}
	}
	return false
}
