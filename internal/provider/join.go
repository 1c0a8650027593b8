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

// Join converts the labels of all objects of a provider to items, sorted by path. The order of objects is irrelevant.
//
// Objects that define the same service become its servers. If objects define a name differently, each object's routers
// use that object's own definition: see variants.go.
func Join(objects []Object, options Options) ([]Item, []Refusal) {
	return (&Joiner{Options: options}).Join(objects)
}

// Joiner is a [Join] that caches unchanged objects. Results share their items, so callers must not modify them.
type Joiner struct {
	Options
	objects map[string]*joinedObject // by name
	paths   map[string]*joinedPath
}

type joinedObject struct {
	object  Object
	defined []*definition
	refused []Refusal
}

// Join is like the function [Join]. If objects is nil, which means unknown, the results are nil too.
func (j *Joiner) Join(objects []Object) ([]Item, []Refusal) {
	if objects == nil {
		return nil, nil
	}
	var refused []Refusal
	byPath := make(map[string][]*definition, len(j.paths))
	known := make(map[string]*joinedObject, len(objects))
	for _, o := range slices.SortedFunc(slices.Values(objects), ByName) {
		now := j.objects[o.Name]
		if now == nil || !now.object.equal(&o) {
			now = &joinedObject{object: o}
			now.defined, now.refused = define(&now.object, j.Options)
			link(now.defined)
		}
		known[o.Name] = now
		refused = append(refused, now.refused...)
		for _, d := range now.defined {
			byPath[d.path] = append(byPath[d.path], d)
		}
	}
	paths, conflicts := make(map[string]*joinedPath, len(byPath)), make(conflicts)
	for path, defined := range byPath {
		now := j.paths[path]
		if now == nil || !slices.Equal(now.defined, defined) {
			now = joinPath(path, defined)
		}
		if paths[path] = now; now.byObject != nil {
			conflicts[path] = now
		}
		refused = append(refused, now.refused...)
	}
	variants := make([]*variant, 0, len(paths))
	for _, p := range paths {
		variants = append(variants, p.variants...)
	}
	slices.SortFunc(variants, func(a, b *variant) int { return cmp.Compare(a.item.Path, b.item.Path) })
	items, claims := make([]Item, len(variants)), make([]claim, len(variants))
	for i, v := range variants {
		items[i], claims[i] = conflicts.resolve(v.item, v.sources), v.claim
	}
	refused = append(refused, demoteDuplicates(items, claims)...)
	j.objects, j.paths = known, paths
	slices.SortFunc(refused, func(a, b Refusal) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.From, b.From), cmp.Compare(a.Reason, b.Reason))
	})
	return items, refused
}

// idle explains why a service currently has no server. o is its first object.
func idle(path string, o *Object) Refusal {
	reason := "it has no address: connect it to a network"
	if !o.Ready {
		reason = cmp.Or(o.Waiting, "it is not ready")
	}
	return Refusal{Path: path, From: o.Name, Reason: reason, Idle: true}
}

// kindOf returns the kind of object at a path, such as routers.
func kindOf(path string) string {
	_, rest, _ := strings.Cut(path, ".")
	kind, _, _ := strings.Cut(rest, ".")
	return kind
}

// rank groups the equal definitions of one application. The group with the most ready objects comes first, and the
// newer one breaks a tie. In a rolling update, a new definition thus takes over once half of the objects have it.
func rank(all []*definition) [][]*definition {
	if len(all) == 1 {
		return [][]*definition{all}
	}
	newestFirst := slices.SortedFunc(slices.Values(all), func(a, b *definition) int {
		return cmp.Or(b.object.Created.Compare(a.object.Created), cmp.Compare(a.object.Name, b.object.Name))
	})
	groups := groupBy(newestFirst, (*definition).deepSum)
	ready := make(map[*definition]int) // by the first definition of a group
	for _, group := range groups {
		for _, d := range group {
			if d.object.Ready {
				ready[group[0]]++
			}
		}
	}
	slices.SortStableFunc(groups, func(a, b []*definition) int { return cmp.Compare(ready[b[0]], ready[a[0]]) })
	return groups
}

// groupBy groups values with equal keys, and keeps their order.
func groupBy[T any](all []T, key func(T) string) (groups [][]T) {
	index := make(map[string]int)
	for _, v := range all {
		k := key(v)
		i, known := index[k]
		if !known {
			i, groups = len(groups), append(groups, nil)
			index[k] = i
		}
		groups[i] = append(groups[i], v)
	}
	return groups
}

// balancer returns the load balancer of used, with the distinct servers of all definitions that have its scheme.
func balancer(used *definition, all []*definition) dynamic.Service {
	b := &dynamic.LoadBalancer{Extra: dynamic.AsTree(used.value)}
	byAddress := make(map[string]*dynamic.Server)
	for _, d := range all {
		if s := d.server; s != nil && (s.URL == "" || strings.HasPrefix(s.URL, b.Extra.Text("scheme")+"://")) {
			byAddress[s.URL+";"+s.Address] = s
		}
	}
	for _, address := range slices.Sorted(maps.Keys(byAddress)) {
		b.Servers = append(b.Servers, *byAddress[address])
	}
	return dynamic.Service{LoadBalancer: b}
}

// objectNames lists the objects of some definitions for a message.
func objectNames(all []*definition) string {
	const shown = 3
	var list []string
	for _, d := range all {
		list = append(list, d.object.Name)
	}
	slices.Sort(list)
	if more := len(list) - shown; more > 0 {
		list = append(list[:shown], fmt.Sprintf("%d more", more))
	}
	return strings.Join(list, ", ")
}

// ComposeProject is the label by which Docker Compose marks the containers of a project.
const ComposeProject = "com.docker.compose.project"

// project returns the Compose project or Swarm stack of an object, or "".
func (o *Object) project() string {
	return cmp.Or(o.Labels[ComposeProject], o.Labels["com.docker.stack.namespace"])
}

// JoinedProjects returns the services of the last Join whose servers belong to several Compose projects, mapped to
// those projects. Keys look like http.services.web. Such containers get each other's requests, often unintentionally.
func (j *Joiner) JoinedProjects() map[string][]string {
	joined := make(map[string][]string)
	for path, p := range j.paths {
		if kindOf(path) != "services" || len(p.defined) == 1 {
			continue
		}
		for _, v := range p.variants {
			var projects []string
			for _, d := range v.members {
				if project := d.object.Labels[ComposeProject]; project != "" {
					projects = append(projects, project)
				}
			}
			slices.Sort(projects)
			if projects = slices.Compact(projects); len(projects) > 1 {
				service, _, _ := strings.Cut(v.item.Path, "@")
				joined[service] = projects
			}
		}
	}
	return joined
}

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

// demoteDuplicates lowers the priority of each router that has the same claim as an older one, so that a new container
// cannot take over the requests of another. It returns a refusal for each such router.
func demoteDuplicates(items []Item, claims []claim) (refused []Refusal) {
	rivals := make(map[string][]int) // indexes of the routers, by priority and traffic
	for i, c := range claims {
		if c.traffic != "" {
			key := fmt.Sprint(c.priority, " ", c.traffic)
			rivals[key] = append(rivals[key], i)
		}
	}
	for _, all := range rivals {
		slices.SortFunc(all, func(a, b int) int {
			return cmp.Or(claims[a].since.Compare(claims[b].since), cmp.Compare(items[a].Path, items[b].Path))
		})
		winner := items[all[0]]
		for n, i := range all[1:] {
			items[i] = withPriority(items[i], claims[i].priority-n-1)
			refused = append(refused, Refusal{Path: items[i].Path, From: items[i].From, Reason: fmt.Sprintf(
				"%s of %s has the same rule and is older, so it gets the requests: change a rule or a priority",
				winner.Path, winner.From)})
		}
	}
	return refused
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
