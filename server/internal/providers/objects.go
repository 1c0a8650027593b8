package providers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// objectSet is the content of a provider's result. It keeps the servers separate from the rest, so that they can change
// without a reload. It is immutable.
type objectSet struct {
	items     []provider.Item    // as the provider emitted them, sorted by path
	objects   []*config.Provided // each item without its servers
	extracted []*serverList      // the servers of each item; nil unless it is a service
	rejected  []Rejection        // the objects that the provider itself has rejected
	idle      []Rejection        // services without a server
}

// serverList holds the servers of a service for one scheme.
type serverList struct {
	scheme    string // http, https or h2c; empty for TCP and UDP
	endpoints []upstream.Endpoint
	next      *serverList // for the service's alternative definition; may be nil
}

// newObjectSet converts a provider's items. It reuses the unchanged items of old, so that a change to one container
// among thousands costs little, and returns old itself if nothing has changed. old may be nil.
func newObjectSet(name string, items []provider.Item, refused []provider.Refusal, old *objectSet) *objectSet {
	byPath := func(a, b provider.Item) int { return cmp.Compare(a.Path, b.Path) }
	n := len(items)
	s := &objectSet{items: items, objects: make([]*config.Provided, n), extracted: make([]*serverList, n)}
	for _, r := range refused {
		rejection := Rejection{name, config.Problem{File: r.From, Path: r.Path, Message: r.Reason}}
		if r.Idle {
			s.idle = append(s.idle, rejection)
		} else {
			s.rejected = append(s.rejected, rejection)
		}
	}
	same := old != nil && len(old.items) == n && slices.Equal(old.rejected, s.rejected) &&
		slices.Equal(old.idle, s.idle)
	var extractor serverExtractor
	var previous []provider.Item
	if old != nil {
		previous = old.items
	}
	j := 0 // the first item in previous whose path is not before the current one
	for i := range items {
		if j == len(previous) || previous[j].Path != items[i].Path { // otherwise the order is known to be right
			if i > 0 && items[i].Path < items[i-1].Path {
				return newObjectSet(name, slices.SortedStableFunc(slices.Values(items), byPath), refused, old)
			}
			for j < len(previous) && previous[j].Path < items[i].Path {
				j++
			}
		}
		if j < len(previous) && sameItem(&previous[j], &items[i]) {
			s.objects[i], s.extracted[i] = old.objects[j], old.extracted[j]
			j++
			continue
		}
		same = false
		s.objects[i], s.extracted[i] = extractor.fromItem(&items[i])
	}
	if same {
		return old
	}
	return s
}

// find returns the index of the item with a path. s may be nil.
func (s *objectSet) find(path string) (int, bool) {
	if s == nil {
		return 0, false
	}
	return slices.BinarySearchFunc(s.items, path, func(i provider.Item, p string) int { return cmp.Compare(i.Path, p) })
}

// servers returns the servers of a service; a removed service has none. known is false if the provider has changed the
// service's scheme, so that the servers must wait for the reload. s may be nil.
func (s *objectSet) servers(service plan.ProvidedService) (endpoints []upstream.Endpoint, known bool) {
	i, ok := s.find(service.Service)
	if !ok {
		return nil, true
	}
	for list := s.extracted[i]; list != nil; list = list.next {
		if list.scheme == service.Scheme {
			return list.endpoints, true
		}
	}
	return nil, false
}

// origin returns what currently defines the object that contains path, or fallback if the object is gone. Containers
// change their names more often than the configuration is compiled.
func (s *objectSet) origin(path, fallback string) string {
	for ; path != ""; path = path[:max(strings.LastIndexAny(path, ".["), 0)] {
		if i, ok := s.find(path); ok {
			return s.items[i].From
		}
	}
	return fallback
}

// sameObjects reports whether two lists of objects are equal, ignoring where the objects come from.
func sameObjects(a, b []*config.Provided) bool { return slices.EqualFunc(a, b, sameObject) }

func sameObject(a, b *config.Provided) bool {
	return a == b ||
		(a != nil && b != nil && a.Path == b.Path && dynamic.Equal(a.Value, b.Value) && sameObject(a.Else, b.Else))
}

func sameItem(a, b *provider.Item) bool {
	return a == b || (a != nil && b != nil && a.Path == b.Path && a.From == b.From && dynamic.Equal(a.Value, b.Value) &&
		sameItem(a.Else, b.Else))
}

// serverExtractor removes the servers that have IP addresses from services. Other servers, such as those with host
// names, stay in the configuration.
type serverExtractor struct {
	reader config.ServerReader
	recent [8]any // see shared
}

// fromItem converts an item and its alternatives.
func (x *serverExtractor) fromItem(item *provider.Item) (*config.Provided, *serverList) {
	if item == nil {
		return nil, nil
	}
	alternative, lists := x.fromItem(item.Else)
	o := &config.Provided{Path: item.Path, From: item.From, Value: item.Value, Else: alternative}
	if protocol, rest, _ := strings.Cut(item.Path, "."); strings.HasPrefix(rest, "services.") {
		value, list := x.fromService(protocol, item.Value)
		list.next = lists
		o.Value, lists = x.shared(value), &list
	}
	return o, lists
}

// shared returns an equal recent value, or else value itself. Without their servers, most services are equal.
func (x *serverExtractor) shared(value any) any {
	for _, other := range x.recent {
		if dynamic.Equal(value, other) {
			return other
		}
	}
	copy(x.recent[1:], x.recent[:])
	x.recent[0] = value
	return value
}

// fromService returns a copy of a service without the extracted servers, and these servers.
func (x *serverExtractor) fromService(protocol string, value any) (_ any, list serverList) {
	service, balancer := cloneBalancer(value)
	serversKey := foldKey(balancer, "servers")
	servers, ok := balancer[serversKey].([]any)
	if !ok {
		return value, list
	}
	if protocol == "http" {
		// A service has one scheme, which must not depend on the servers that happen to exist.
		key := foldKey(balancer, "scheme")
		scheme, _ := balancer[key].(string)
		list.scheme = cmp.Or(strings.ToLower(scheme), firstScheme(servers), "http")
		balancer[key] = list.scheme
	}
	remaining := []any{}
	for _, s := range servers {
		if e, scheme, ok := x.endpoint(protocol, s); ok && scheme == list.scheme {
			list.endpoints = append(list.endpoints, e)
		} else {
			remaining = append(remaining, s)
		}
	}
	strategy, _ := balancer[foldKey(balancer, "strategy")].(string)
	if upstream.Strategy(strings.ToLower(strategy)).Traits().Ordered {
		if len(remaining) > 0 { // two lists would lose the order
			list.endpoints, remaining = nil, servers
		}
		for i := range list.endpoints {
			list.endpoints[i].Position = uint32(i + 1)
		}
	}
	list.endpoints, balancer[serversKey] = discovery.Union(list.endpoints), remaining
	return service, list
}

// cloneBalancer returns a copy of a service and of its loadBalancer section, or nil if there is no such section.
func cloneBalancer(value any) (service, balancer map[string]any) {
	service, _ = value.(map[string]any)
	key := foldKey(service, "loadBalancer")
	if balancer, _ = service[key].(map[string]any); balancer == nil {
		return nil, nil
	}
	service, balancer = maps.Clone(service), maps.Clone(balancer)
	service[key] = balancer
	return service, balancer
}

// endpoint converts a server. ok is false if the server is invalid or has no IP address.
func (x *serverExtractor) endpoint(protocol string, server any) (e upstream.Endpoint, scheme string, ok bool) {
	if protocol != "http" {
		s, ok := x.reader.Stream(server)
		return plan.ServerEndpoint(s), "", ok
	}
	s, ok := x.reader.HTTP(server)
	scheme, _ = s.AddrPort()
	return plan.HTTPServerEndpoint(s), scheme, ok
}

// firstScheme returns the scheme of the first server that has one.
func firstScheme(servers []any) string {
	for _, s := range servers {
		fields, _ := s.(map[string]any)
		if scheme, _, ok := strings.Cut(fmt.Sprint(fields[foldKey(fields, "url")]), "://"); ok && scheme != "unix" {
			return strings.ToLower(scheme)
		}
	}
	return ""
}

// foldKey returns the key of m that equals key if case is ignored, or key itself if there is none.
func foldKey(m map[string]any, key string) string {
	if _, ok := m[key]; ok {
		return key
	}
	for k := range m {
		if strings.EqualFold(k, key) {
			return k
		}
	}
	return key
}
