package providers

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// foundObjects is the content of a provider's answer. Its servers are apart from the rest, so that they can change without a reload. It is
// immutable.
type foundObjects struct {
	items   []provider.Item    // as the provider has found them, sorted by path
	objects []*config.Provided // the same, without the servers in services
	service [][]foundServers   // the servers in services
	refused []Rejection        // what the provider has left out
	idle    []Rejection        // services without a server
}

// newFoundObjects converts an answer. It returns last if nothing has changed, and takes from it what is still the same: one container of
// thousands costs little. last may be nil.
func newFoundObjects(name string, items []provider.Item, refused []provider.Refusal, last *foundObjects) *foundObjects {
	byPath := func(a, b provider.Item) int { return cmp.Compare(a.Path, b.Path) }
	if !slices.IsSortedFunc(items, byPath) {
		items = slices.SortedStableFunc(slices.Values(items), byPath)
	}
	c := &foundObjects{items: items, objects: make([]*config.Provided, len(items)), service: make([][]foundServers, len(items))}
	for _, r := range refused {
		o := Rejection{name, config.Problem{File: r.From, Path: r.Path, Message: r.Reason}}
		if r.Idle {
			c.idle = append(c.idle, o)
		} else {
			c.refused = append(c.refused, o)
		}
	}
	changed := last == nil || len(last.items) != len(items) || !slices.Equal(last.refused, c.refused) || !slices.Equal(last.idle, c.idle)
	var reader serverTaker
	for i := range items {
		if at, ok := last.find(items[i].Path); ok && reflect.DeepEqual(last.items[at], items[i]) {
			c.objects[i], c.service[i] = last.objects[at], last.service[at]
			continue
		}
		changed = true
		c.objects[i], c.service[i] = reader.object(&items[i])
	}
	if !changed {
		return last
	}
	return c
}

// find returns the index of a path; c may be nil.
func (c *foundObjects) find(path string) (int, bool) {
	if c == nil {
		return 0, false
	}
	return slices.BinarySearchFunc(c.items, path, func(i provider.Item, path string) int { return cmp.Compare(i.Path, path) })
}

// servers returns the servers of a service; see providerAnswer.servers. A service that is gone has none.
func (c *foundObjects) servers(p plan.ProvidedService) (endpoints []upstream.Endpoint, known bool) {
	i, ok := c.find(p.Service)
	if !ok {
		return nil, true
	}
	for _, s := range c.service[i] {
		if s.scheme == p.Scheme {
			return s.endpoints, true
		}
	}
	return nil, false
}

// from returns what defines the object that a path is in now, and other if there is none: containers change their names more often than the
// configuration is compiled.
func (c *foundObjects) from(path, other string) string {
	for at := path; at != ""; at = at[:max(strings.LastIndexAny(at, ".["), 0)] {
		if i, ok := c.find(at); ok {
			return c.items[i].From
		}
	}
	return other
}

// sameObjects reports whether two configurations of providers are equal. What defines the objects does not count.
func sameObjects(a, b []*config.Provided) bool { return slices.EqualFunc(a, b, sameObject) }

func sameObject(a, b *config.Provided) bool {
	return a == b || a != nil && b != nil && a.Path == b.Path && reflect.DeepEqual(a.Value, b.Value) && sameObject(a.Else, b.Else)
}

// foundServers is the servers of a service that a provider has found, for one scheme of that service.
type foundServers struct {
	scheme    string // http, https or h2c; empty for TCP and UDP
	endpoints []upstream.Endpoint
}

// serverTaker takes the servers out of services. Those that are no address, such as host names, stay in the configuration.
type serverTaker struct{ reader config.ServerReader }

// object converts an item and its alternatives.
func (t *serverTaker) object(i *provider.Item) (*config.Provided, []foundServers) {
	if i == nil {
		return nil, nil
	}
	o := &config.Provided{Path: i.Path, From: i.From, Value: i.Value}
	var taken []foundServers
	if protocol, rest, _ := strings.Cut(i.Path, "."); strings.HasPrefix(rest, "services.") {
		var s foundServers
		o.Value, s = t.service(protocol, i.Value)
		taken = append(taken, s)
	}
	other, more := t.object(i.Else)
	o.Else = other
	return o, append(taken, more...)
}

// service returns the value of a service without the servers that are addresses, and those.
func (t *serverTaker) service(protocol string, value any) (any, foundServers) {
	service, _ := value.(map[string]any)
	kind := keyLike(service, "loadBalancer")
	balancer, _ := service[kind].(map[string]any)
	list := keyLike(balancer, "servers")
	servers, ok := balancer[list].([]any)
	if !ok {
		return value, foundServers{}
	}
	balancer = maps.Clone(balancer)
	var found foundServers
	if protocol == "http" {
		// A service has one scheme, which must not depend on the servers that are there at the moment.
		key := keyLike(balancer, "scheme")
		scheme, _ := balancer[key].(string)
		found.scheme = cmp.Or(strings.ToLower(scheme), t.schemeOf(servers), "http")
		balancer[key] = found.scheme
	}
	left := []any{}
	for _, s := range servers {
		if e, scheme, ok := t.endpoint(protocol, s); ok && scheme == found.scheme {
			found.endpoints = append(found.endpoints, e)
		} else {
			left = append(left, s)
		}
	}
	found.endpoints = discovery.Union(found.endpoints)
	balancer[list] = left
	service = maps.Clone(service)
	service[kind] = balancer
	return service, found
}

// endpoint converts a server. ok is false if it is no address, or has a problem.
func (t *serverTaker) endpoint(protocol string, server any) (e upstream.Endpoint, scheme string, ok bool) {
	if protocol != "http" {
		s, ok := t.reader.Stream(server)
		return plan.EndpointOf(s.AddrPort(), s.Weight, s.Priority, s.MaxConnections, s.CheckPort), "", ok
	}
	s, ok := t.reader.HTTP(server)
	scheme, addr := s.AddrPort()
	e = plan.EndpointOf(addr, s.Weight, s.Priority, s.MaxConnections, s.CheckPort)
	e.Path = s.BasePath()
	return e, scheme, ok
}

// schemeOf returns the scheme of the first server that has one.
func (t *serverTaker) schemeOf(servers []any) string {
	for _, s := range servers {
		m, _ := s.(map[string]any)
		if scheme, _, ok := strings.Cut(fmt.Sprint(m[keyLike(m, "url")]), "://"); ok && scheme != "unix" {
			return strings.ToLower(scheme)
		}
	}
	return ""
}

// keyLike returns the key of a map that is equal but for the letter case, else the key itself.
func keyLike(m map[string]any, key string) string {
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
