package providers

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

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
