package docker

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// view holds the containers of a daemon, and their objects.
type view struct {
	identity   *identity
	containers []container
	stopped    map[string]bool   // the IDs that counted as stopped in the last update
	objects    []provider.Object // immutable, and sorted by name
}

// update merges a fresh list of the given IDs, and reports whether the objects have changed. Nil ids means a full list.
// refine sets the exact creation times of some containers.
func (v *view) update(ids []string, fresh []container, stopped map[string]bool, refine func([]container)) bool {
	wasStopped := v.stopped
	v.stopped = stopped
	if ids == nil {
		refine(fresh)
		v.containers = fresh
		return v.convertAll()
	}
	changed := slices.AppendSeq(slices.AppendSeq(slices.Clone(ids), maps.Keys(wasStopped)), maps.Keys(stopped))
	old := v.takeRelated(changed, fresh)
	now := replace(old, ids, fresh)
	refine(now)
	v.containers = append(v.containers, now...)
	removed, wasAt := objects(withoutStopped(old, wasStopped), v.identity)
	added, isAt := objects(withoutStopped(now, stopped), v.identity)
	if !reflect.DeepEqual(wasAt, isAt) {
		return v.convertAll()
	}
	if reflect.DeepEqual(removed, added) {
		return false
	}
	next := sorted.Patch(v.objects, removed, added, provider.ByName)
	if len(next) != len(v.objects)-len(removed)+len(added) { // two containers have one name until a rename is listed
		return v.convertAll()
	}
	v.objects = next
	return true
}

func (v *view) convertAll() (changed bool) {
	old := v.objects
	v.objects, _ = objects(withoutStopped(v.containers, v.stopped), v.identity)
	return !reflect.DeepEqual(old, v.objects)
}

// takeRelated removes and returns the changed containers, and all whose objects may depend on each other: containers
// that share a network namespace, that were created in the same second as a fresh one, or that may run this process.
func (v *view) takeRelated(changed []string, fresh []container) (related []container) {
	ids, seconds := make(map[string]bool), make(map[int64]bool)
	for _, id := range changed {
		ids[id] = true
	}
	for i := range fresh {
		ids[fresh[i].ID], seconds[fresh[i].Created] = true, true
	}
	for _, list := range [][]container{fresh, v.containers} {
		for i := range list {
			if other, ok := strings.CutPrefix(list[i].HostConfig.NetworkMode, "container:"); ok {
				ids[list[i].ID], ids[other] = true, true
			}
		}
	}
	v.containers = slices.DeleteFunc(v.containers, func(c container) bool {
		take := ids[c.ID] || seconds[c.Created] || v.identity.is(c.ID) ||
			(c.hostname != "" && c.hostname == v.identity.hostname)
		if take {
			related = append(related, c)
		}
		return take
	})
	return related
}

// replace returns a copy of all with a fresh list of the given IDs, and without the IDs that this list lacks.
func replace(all []container, ids []string, fresh []container) []container {
	all = slices.DeleteFunc(slices.Clone(all), func(c container) bool {
		return slices.Contains(ids, c.ID) || slices.ContainsFunc(fresh, func(f container) bool { return f.ID == c.ID })
	})
	return append(all, fresh...)
}

// withoutStopped returns a copy of a list without the stopped containers, except those that keep their routers.
func withoutStopped(list []container, stopped map[string]bool) []container {
	list = slices.Clone(list)
	for i := range list {
		if stopped[list[i].ID] {
			list[i].State = "exited"
		}
	}
	return slices.DeleteFunc(list, func(c container) bool { return !c.routable() })
}
