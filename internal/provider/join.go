package provider

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Join converts the labels of all objects of a provider to items, sorted by path. The order of objects is irrelevant.
//
// Objects that define the same service become its servers. If objects define a name differently, each object's routers
// use that object's own definition: see variants.go.
func Join(objects []Object, options Options) ([]Item, []Refusal) {
	return (&Joiner{Options: options}).Join(objects)
}

// idle explains why a service currently has no server. o is its first object.
func idle(path string, o *Object) Refusal {
	reason := "it has no address: connect it to a network"
	if !o.Ready {
		reason = cmp.Or(o.Waiting, "it is not ready")
	}
	return Refusal{Path: path, From: o.Name, Reason: reason, Idle: true}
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
	byAddress := make(map[string]dynamic.Server)
	anyReady := slices.ContainsFunc(all, func(d *definition) bool { return d.server != nil && d.object.Ready })
	for _, d := range all {
		if d.server == nil {
			continue
		}
		s := *d.server
		if anyReady && !d.object.Ready {
			if b.Extra.GetFold("sticky") == nil {
				continue
			}
			s.Weight = new(0) // a paused object keeps its sticky clients
		}
		if s.URL == "" || strings.HasPrefix(s.URL, b.Extra.Text("scheme")+"://") {
			byAddress[s.URL+";"+s.Address] = s
		}
	}
	for _, address := range slices.Sorted(maps.Keys(byAddress)) {
		b.Servers = append(b.Servers, byAddress[address])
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
	for path, p := range j.irregular {
		if objectid.Parse(path).Kind != "services" || len(p.defined) == 1 {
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
				id := objectid.Parse(v.item.Path)
				joined[id.Section()+"."+id.Base()] = projects
			}
		}
	}
	return joined
}
