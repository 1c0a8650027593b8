package admin

import (
	"reflect"
	"slices"
	"time"
)

// OldProcess is a process that was replaced by an upgrade and still has connections.
type OldProcess struct {
	PID         int       `json:"pid"`
	Version     string    `json:"version"`
	Started     time.Time `json:"started"`
	Connections int64     `json:"connections"` // includes UDP flows
}

func oldConnections(s *State) (n int64) {
	for _, p := range s.OldProcesses {
		n += p.Connections
	}
	return n
}

// AddCounters adds the counters of another process to the matching objects of s, so that an upgrade does not reset
// them. Counters are the fields of type uint64; gauges have other types.
func (s *State) AddCounters(old *State) {
	addAll(s.Entrypoints, old.Entrypoints, func(e *Entrypoint) [3]string { return [3]string{e.Protocol, e.Name} })
	addAll(s.Routers, old.Routers, func(r *Router) [3]string { return [3]string{r.Protocol, r.Name} })
	addAll(s.Services, old.Services, func(v *Service) [3]string { return [3]string{v.Protocol, v.Name} })
	addAll(s.Backends, old.Backends, func(b *Backend) [3]string { return [3]string{b.Protocol, b.Service, b.Address} })
	addAll(s.Sources, old.Sources, func(v *Source) [3]string { return [3]string{v.Protocol, v.Service, v.title()} })
	addAll(s.Compressions, old.Compressions, func(c *Compression) [3]string { return [3]string{c.Middleware} })
	addAll(s.StickTables, old.StickTables, func(t *StickTable) [3]string { return [3]string{t.Name} })
	addValue(reflect.ValueOf(&s.Ended).Elem(), reflect.ValueOf(old.Ended))
	addValue(reflect.ValueOf(&s.AccessLog).Elem(), reflect.ValueOf(old.AccessLog))
	addValue(reflect.ValueOf(&s.Spans).Elem(), reflect.ValueOf(old.Spans))
	addValue(reflect.ValueOf(&s.Memory).Elem(), reflect.ValueOf(old.Memory))
}

// addAll adds the counters of each item of old to the item of list with the same key.
func addAll[T any](list, old []T, key func(*T) [3]string) {
	if len(list) == 0 {
		return
	}
	byKey := make(map[[3]string]*T, len(list)) // list may be one item of thousands
	for i := range list {
		byKey[key(&list[i])] = nil
	}
	for i := range old {
		k := key(&old[i])
		if _, wanted := byKey[k]; wanted {
			byKey[k] = &old[i]
		}
	}
	for i := range list {
		if from := byKey[key(&list[i])]; from != nil {
			addValue(reflect.ValueOf(&list[i]).Elem(), reflect.ValueOf(from).Elem())
		}
	}
}

func addValue(to, from reflect.Value) {
	switch to.Kind() {
	case reflect.Uint64:
		to.SetUint(to.Uint() + from.Uint())
	case reflect.Pointer:
		if !to.IsNil() && !from.IsNil() {
			addValue(to.Elem(), from.Elem())
		}
	case reflect.Struct:
		if h, ok := to.Addr().Interface().(*Histogram); ok {
			h.add(from.Interface().(Histogram))
			return
		}
		for i := range to.NumField() {
			if to.Field(i).CanSet() {
				addValue(to.Field(i), from.Field(i))
			}
		}
	case reflect.Map:
		counts, ok := to.Interface().(map[string]uint64)
		if !ok || from.Len() == 0 {
			return
		}
		if counts == nil {
			counts = make(map[string]uint64)
			to.Set(reflect.ValueOf(counts))
		}
		for name, n := range from.Interface().(map[string]uint64) {
			counts[name] += n
		}
	}
}

// add adds the durations of another histogram with the same buckets.
func (h *Histogram) add(old Histogram) {
	if !slices.Equal(h.Bounds, old.Bounds) || len(h.Counts) != len(old.Counts) {
		return // another version may use different buckets
	}
	h.Sum += old.Sum
	for i, n := range old.Counts {
		h.Counts[i] += n
	}
}
