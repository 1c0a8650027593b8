package gateway

import (
	"slices"

	"github.com/weirlb/weir/internal/provider/kubernetes"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// objects indexes the objects that routes refer to.
type objects struct {
	services   index[*Service]
	namespaces index[*Namespace]
	configMaps index[*ConfigMap]
	secrets    secretIndex
	slices     map[string][]*EndpointSlice // by Service; users other than pools must read the endpointsFact
}

func newObjects(d *dependencies) objects {
	return objects{
		services:   newIndex[*Service](d, serviceFact),
		namespaces: newIndex[*Namespace](d, namespaceFact),
		configMaps: newIndex[*ConfigMap](d, configMapFact),
		secrets:    newSecretIndex(d),
		slices:     make(map[string][]*EndpointSlice),
	}
}

// update applies the differences between two clusters. It returns the changed facts, and the removed and added slices.
func (x *objects) update(old, now *Cluster) (changed []fact, endpoints []*EndpointSlice) {
	changed = slices.Concat(
		x.services.update(old.Services, now.Services),
		x.namespaces.update(old.Namespaces, now.Namespaces),
		x.configMaps.update(old.ConfigMaps, now.ConfigMaps),
		x.secrets.tls.update(old.Secrets, now.Secrets),
		x.secrets.opaques.update(old.Passwords, now.Passwords),
		x.secrets.data.update(old.DataMaps, now.DataMaps),
	)
	for _, g := range slices.Concat(difference(old.Grants, now.Grants)) {
		changed = append(changed, grantsFact.of(g.Metadata.Namespace))
	}
	patch := func(service string, removed, added []*EndpointSlice) {
		changed = append(changed, endpointsFact.of(service))
		x.slices[service] = sorted.Patch(x.slices[service], removed, added, kubernetes.ByName)
		if len(x.slices[service]) == 0 {
			delete(x.slices, service)
		}
	}
	removed, added := difference(old.Slices, now.Slices)
	for i, s := range removed {
		patch(s.serviceKey(), removed[i:i+1], nil)
	}
	for i, s := range added {
		patch(s.serviceKey(), nil, added[i:i+1])
	}
	return changed, slices.Concat(removed, added)
}

// object is a pointer to an object. Objects are immutable, so a changed object has another pointer.
type object interface {
	comparable
	kubernetes.Object
}

// index finds objects by NAMESPACE/NAME, and records each lookup.
type index[T object] struct {
	deps  *dependencies
	kind  factKind
	byKey map[string]T
}

func newIndex[T object](d *dependencies, kind factKind) index[T] {
	return index[T]{d, kind, make(map[string]T)}
}

// get returns an object, or nil.
func (x index[T]) get(key string) T {
	x.deps.read(x.kind.of(key))
	return x.byKey[key]
}

func (x index[T]) update(old, now []T) (changed []fact) {
	removed, added := difference(old, now)
	for _, o := range removed {
		key := o.Meta().Key()
		delete(x.byKey, key)
		changed = append(changed, x.kind.of(key))
	}
	for _, o := range added {
		key := o.Meta().Key()
		x.byKey[key], changed = o, append(changed, x.kind.of(key))
	}
	return changed
}

// difference returns the objects that are in only one of two lists. It is fastest if the lists are sorted by name.
func difference[T object](old, now []T) (removed, added []T) {
	for len(old) > 0 && len(now) > 0 && old[len(old)-1] == now[len(now)-1] {
		old, now = old[:len(old)-1], now[:len(now)-1]
	}
	gone := make(map[T]bool)
	for len(old)+len(now) > 0 {
		switch {
		case len(old) > 0 && len(now) > 0 && old[0] == now[0]:
			old, now = old[1:], now[1:]
		case len(now) == 0 || (len(old) > 0 && kubernetes.ByName(old[0], now[0]) <= 0):
			gone[old[0]] = true
			removed, old = append(removed, old[0]), old[1:]
		default:
			added, now = append(added, now[0]), now[1:]
		}
	}
	added = slices.DeleteFunc(added, func(o T) bool { // a list of several kinds is not sorted as a whole
		moved := gone[o]
		delete(gone, o)
		return moved
	})
	return slices.DeleteFunc(removed, func(o T) bool { return !gone[o] }), added
}
