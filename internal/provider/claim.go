package provider

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// claim describes the requests that a router matches. Of routers with equal claims, only one gets requests.
type claim struct {
	traffic  string    // protocol, entrypoints, TLS and rule; empty if the router has no rule
	priority int       // from the label, or the default for the rule
	since    time.Time // creation time of the oldest object that defines the router
}

// claimOf returns the claim of a router, or the zero claim for any other kind of object.
func claimOf(path string, value any, defined []*definition) claim {
	protocol, rest, _ := strings.Cut(path, ".")
	if !strings.HasPrefix(rest, "routers.") {
		return claim{}
	}
	var rule, entryPoints, priority, tls string
	for key, v := range dynamic.AsTree(value) {
		switch text, _ := v.(string); strings.ToLower(key) {
		case "rule":
			rule = strings.TrimSpace(text)
		case "entrypoints":
			entryPoints = fmt.Sprint(v)
		case "priority":
			priority = text
		case "tls":
			tls = "tls"
		}
	}
	if rule == "" {
		return claim{}
	}
	c := claim{traffic: strings.Join([]string{protocol, entryPoints, tls, rule}, "\n"), priority: len(rule)}
	if rule == "HostSNI(`*`)" {
		c.priority = -1
	}
	if n, err := strconv.Atoi(priority); err == nil && n != 0 {
		c.priority = n
	}
	for _, d := range defined {
		if c.since.IsZero() || d.object.Created.Before(c.since) {
			c.since = d.object.Created
		}
	}
	return c
}

// claimIndex groups routers by the requests that they match.
type claimIndex struct {
	routers   map[string][]*variant
	contested map[string]bool // the keys with more than one router
}

// update drops the stale variants, and adds others.
func (x *claimIndex) update(stale, added []*variant) {
	changed := make(map[string]bool)
	for _, v := range slices.Concat(stale, added) {
		if key := v.claim.traffic; key != "" {
			changed[key] = true
			if !v.stale {
				x.routers[key] = append(x.routers[key], v)
			}
		}
	}
	for key := range changed {
		delete(x.contested, key)
		x.routers[key] = slices.DeleteFunc(x.routers[key], (*variant).isStale)
		if n := len(x.routers[key]); n == 0 {
			delete(x.routers, key)
		} else if n > 1 {
			x.contested[key] = true
		}
	}
}

// demoteDuplicates lowers the priority of each router that has the same claim as an older one, so that a new container
// cannot take over the requests of another. It returns a refusal for each such router. It also puts the routers that
// yield behind all others. items is sorted by path.
func (x *claimIndex) demoteDuplicates(items []Item) (refused []Refusal) {
	for key := range x.contested {
		all := x.routers[key]
		slices.SortFunc(all, func(a, b *variant) int {
			return cmp.Or(cmp.Compare(b.claim.priority, a.claim.priority), a.claim.since.Compare(b.claim.since), byPath(a, b))
		})
		yielding := countYielding(all)
		for _, v := range all[:yielding] {
			i, _ := Find(items, v.item.Path)
			items[i] = withPriority(items[i], all[len(all)-1].claim.priority-len(all))
		}
		for _, equal := range groupBy(all[yielding:], func(v *variant) string { return strconv.Itoa(v.claim.priority) }) {
			winner := equal[0].item
			for n, v := range equal[1:] {
				i, _ := Find(items, v.item.Path)
				items[i] = withPriority(items[i], v.claim.priority-n-1)
				refused = append(refused, Refusal{Path: items[i].Path, From: items[i].From, Reason: fmt.Sprintf(
					"%s of %s has the same rule and is older, so it gets the requests: change a rule or a priority",
					winner.Path, winner.From)})
			}
		}
	}
	return refused
}

// countYielding returns how many of the first routers leave their requests to a router with a lower priority, because
// none of their objects is ready. A router with restrictions yields only to a router with the same restrictions.
func countYielding(byPriority []*variant) int {
	serves := func(d *definition) bool { return d.object.serves() }
	next := slices.IndexFunc(byPriority, func(v *variant) bool { return slices.ContainsFunc(v.members, serves) })
	if next <= 0 {
		return 0
	}
	fallback := byPriority[next]
	for _, v := range byPriority[:next] {
		own := v.restrictions()
		if v.claim.priority == fallback.claim.priority || (own != "" && own != fallback.restrictions()) {
			return 0
		}
	}
	return next
}

// restrictions returns what may restrict access to a router, in a comparable form.
func (v *variant) restrictions() string {
	all := routerRestrictions(v.item.Value)
	for _, used := range v.sources[0][0].uses {
		all += used.deepSum()
	}
	return all
}

func withPriority(router Item, priority int) Item {
	if priority == 0 { // zero would select the default, the length of the rule
		priority = -1
	}
	value := maps.Clone(dynamic.AsTree(router.Value))
	value.DeleteFold("priority")
	value["priority"] = strconv.Itoa(priority)
	router.Value = value.Plain()
	return router
}
