package provider

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider/sorted"
)

const (
	maxReaders = 8 // concurrent reads
	maxFaults  = 8 // this many failed reads mean that the whole system has failed
)

// ServiceCache lists a system service by service. A service that cannot be read keeps its previous objects. The zero
// value is ready to use. It is not safe for concurrent use.
type ServiceCache struct {
	known   map[string][]Object
	all     []Object // the last result, sorted by name
	emptied []string // see Emptied
}

type readResult[T any] struct {
	value T
	err   error
}

// Read returns the objects of all services, plus an object with a Fault for each service that cannot be read. It fails
// if no service can be read, or if too many cannot.
func (p *ServiceCache) Read(ctx context.Context, services []string,
	read func(ctx context.Context, service string) ([]Object, error)) ([]Object, error) {
	parts, err := readAll(ctx, services, maxFaults, read)
	if err != nil {
		return nil, err
	}
	known := make(map[string][]Object, len(services))
	all := slices.Grow([]Object(nil), len(p.all))
	for i, name := range services {
		known[name] = parts[i].value
		if err := parts[i].err; err != nil {
			known[name] = p.known[name]
			all = append(all, Object{Name: faultName(name), Base: Normalized(name), Fault: err.Error()})
		}
		all = append(all, known[name]...)
	}
	p.replace(known, all)
	return all, nil
}

func faultName(service string) string { return "service " + service }

// Update reads only some services, and returns the objects of all. Objects of different services must have different
// names. If a service cannot be read or has no objects, Update changes nothing, and the caller must use Read.
func (p *ServiceCache) Update(ctx context.Context, services []string,
	read func(ctx context.Context, service string) ([]Object, error)) (all []Object, ok bool) {
	parts, err := ReadAll(ctx, services, read)
	if err != nil || p.known == nil || slices.ContainsFunc(parts, func(part []Object) bool { return len(part) == 0 }) {
		return nil, false
	}
	var removed []Object
	for i, name := range services {
		removed = append(append(removed, p.known[name]...), Object{Name: faultName(name)})
		p.known[name] = parts[i]
	}
	p.all, p.emptied = sorted.Patch(p.all, removed, slices.Concat(parts...), ByName), nil
	return p.all, true
}

// Set replaces the cached objects, which are keyed by service, and returns all of them.
func (p *ServiceCache) Set(known map[string][]Object) (all []Object) {
	all = slices.Grow(all, len(p.all))
	for service, objects := range known {
		// Unchanged objects keep their labels, which Joiner shares and compares by address.
		if old := p.known[service]; slices.EqualFunc(old, objects, func(a, b Object) bool { return a.equal(&b) }) {
			known[service], objects = old, old
		}
		all = append(all, objects...)
	}
	p.replace(known, all)
	return all
}

func (p *ServiceCache) replace(known map[string][]Object, all []Object) {
	slices.SortFunc(all, ByName)
	p.all, p.emptied = all, nil
	for service, objects := range known {
		if before, listed := p.known[service]; len(objects) == 0 && p.known != nil && (!listed || len(before) > 0) {
			p.emptied = append(p.emptied, service)
		}
	}
	p.known = known
}

// Emptied returns the services that the last Read or Set was the first to find without objects.
func (p *ServiceCache) Emptied() []string { return p.emptied }

// maxListings limits how often Consistent lists a system.
const maxListings = 3

// Consistent calls list, which must call Read or Set, and repeats that while Emptied has services. Such a service may
// have been replaced after the names of the services were listed, and the result would then have neither.
func (p *ServiceCache) Consistent(list func() ([]Object, error)) ([]Object, error) {
	for listings := 1; ; listings++ {
		if all, err := list(); err != nil || len(p.emptied) == 0 || listings == maxListings {
			return all, err
		}
	}
}

// Known returns the cached objects of a service. The callback of Read may call it.
func (p *ServiceCache) Known(service string) (objects []Object, ok bool) {
	objects, ok = p.known[service]
	return objects, ok
}

// ReadAll calls read for each name, concurrently. It stops at the first error.
func ReadAll[T any](ctx context.Context, names []string,
	read func(ctx context.Context, name string) (T, error)) ([]T, error) {
	parts, err := readAll(ctx, names, 1, read)
	if err != nil {
		return nil, err
	}
	all := make([]T, len(parts))
	for i := range parts {
		all[i] = parts[i].value
	}
	return all, nil
}

// readAll is like ReadAll, but fails only if all reads fail or the errors reach faults.
func readAll[T any](ctx context.Context, names []string, faults int64,
	read func(context.Context, string) (T, error)) ([]readResult[T], error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	parts := make([]readResult[T], len(names))
	var next, failed atomic.Int64
	var running sync.WaitGroup
	for range min(maxReaders, len(names)) {
		running.Go(panics.Guard(ctx, func() {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= len(names) {
					return
				}
				value, err := read(ctx, names[i])
				parts[i] = readResult[T]{value, err}
				if err != nil && failed.Add(1) >= min(faults, int64(len(names))) {
					cancel(err)
				}
			}
		}))
	}
	running.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return parts, nil
}
