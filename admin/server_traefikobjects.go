package admin

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
)

// traefikObject is a router, service or middleware in the form of Traefik's API.
type traefikObject map[string]any

const (
	// closedService is the service of routers that an error has disabled.
	closedService = "unavailable@internal"
	// noopService always exists in Traefik.
	noopService = "noop@internal"
)

// traefikName adds the provider that Traefik's API shows for objects of files.
func traefikName(name string) string {
	return objectid.Named(name).Qualified(objectid.File)
}

// isProvided reports whether an object is known only from the state, because the configuration is that of the files.
func isProvided(name string) bool {
	return objectid.HasProvider(name) && objectid.Named(name).Provider() != objectid.Weir && name != closedService
}

// traefikObjects builds the objects of one protocol and kind, one at a time. Its maps are keyed by Traefik's names.
type traefikObjects struct {
	config         ConfigView
	protocol, kind string

	routers  map[string]*Router
	services map[string]*Service
	backends map[string][]*Backend
	hosts    map[string][]string // servers that are written as host names, by service
	users    map[string][]string // routers that use an object
	provided map[string]bool     // objects of providers
	errors   map[string]string   // why an object is disabled
}

// traefikObjects prepares to build the object with a name, or all objects if the name is empty.
func (s *Server) traefikObjects(config ConfigView, protocol, kind, name string) *traefikObjects {
	parts, filter := Routers|Sources, Filter{Protocol: protocol, ProvidedServices: true, NoCounters: true}
	switch own := objectid.Named(name).Key(); kind {
	case "routers":
		filter.Router = own
	case "services":
		parts, filter.Service = parts|Services|Backends, own
	case "middlewares":
		filter.Middleware = own
	default:
		parts = Sources
	}
	// The configuration lists the middlewares of the routers in files. A provider's middlewares appear only in the
	// state of the routers.
	filter.ProvidedRouters = filter.Middleware != "" && !isProvided(filter.Middleware)
	t := &traefikObjects{
		config: config, protocol: protocol, kind: kind, routers: map[string]*Router{}, services: map[string]*Service{},
		backends: map[string][]*Backend{}, hosts: map[string][]string{}, users: map[string][]string{},
		provided: map[string]bool{}, errors: map[string]string{},
	}
	state := s.filteredState(parts, filter)
	t.indexRouters(state, name)
	if kind == "services" {
		t.indexServices(state)
	}
	for i := range state.Sources {
		if name, ok := strings.CutPrefix(state.Sources[i].LeftOut, protocol+"."+kind+"."); ok {
			t.errors[traefikName(name)] = state.Sources[i].Error
		}
	}
	return t
}

// indexRouters records the routers, or which objects they use. If only is not empty, other objects may be skipped.
func (t *traefikObjects) indexRouters(state *State, only string) {
	own := objectid.Named(only).Key()
	wanted := func(object string) bool { return only == "" || object == own || object == only }
	use := func(router, object string) {
		t.users[traefikName(object)] = append(t.users[traefikName(object)], router)
	}
	for i := range state.Routers {
		switch r := &state.Routers[i]; {
		case r.Protocol != t.protocol:
		case t.kind == "routers":
			t.routers[traefikName(r.Name)] = r
			t.provide(r.Name)
		case t.kind == "services" && (isProvided(r.Name) || !objectid.HasProvider(r.Name)):
			use(r.Name, r.Service)
		case t.kind == "middlewares":
			for _, name := range r.Middlewares {
				t.provide(name)
				if isProvided(r.Name) {
					use(r.Name, name)
				}
			}
		}
	}
	if t.kind != "middlewares" {
		return
	}
	// The state lists the members of a chain instead of the chain.
	t.config.EachRouter(t.protocol, func(name string, middlewares []string) {
		for _, object := range middlewares {
			if wanted(object) && !objectid.HasProvider(name) {
				use(name, object)
			}
		}
	})
}

func (t *traefikObjects) provide(name string) {
	if isProvided(name) {
		t.provided[name] = true
	}
}

// listedName is the prefix of the sources that stand for a server with a host name.
const listedName = "server "

func (t *traefikObjects) indexServices(state *State) {
	if t.protocol == "http" {
		t.provide(noopService)
	}
	for i := range state.Services {
		if v := &state.Services[i]; v.Protocol == t.protocol && isProvided(v.Name) {
			t.services[v.Name] = v
			t.provide(v.Name)
		}
	}
	for i := range state.Backends {
		if b := &state.Backends[i]; b.Protocol == t.protocol {
			t.backends[traefikName(b.Service)] = append(t.backends[traefikName(b.Service)], b)
		}
	}
	for i := range state.Sources {
		source := &state.Sources[i]
		if host, ok := strings.CutPrefix(source.Source, listedName); ok && source.Protocol == t.protocol {
			t.hosts[traefikName(source.Service)] = append(t.hosts[traefikName(source.Service)], host)
		}
	}
}

// names returns the sorted names of all objects.
func (t *traefikObjects) names() []string {
	names := t.config.Names(t.protocol, t.kind)
	for i, name := range names {
		names[i] = traefikName(name)
	}
	names = slices.AppendSeq(slices.AppendSeq(names, maps.Keys(t.provided)), maps.Keys(t.errors))
	slices.Sort(names)
	return slices.Compact(names)
}

// object returns an object with what Traefik adds: its name, status, errors and users. It returns nil if there is none.
func (t *traefikObjects) object(name string) traefikObject {
	o := t.definition(name)
	if o != nil {
		if t.kind != "routers" && len(o) > 0 {
			o["type"] = strings.ToLower(slices.Min(slices.Collect(maps.Keys(o))))
		}
		provider := objectid.Named(name).Provider()
		o["name"], o["provider"], o["status"] = name, provider, "enabled"
		if r := t.routers[name]; r != nil {
			o.completeRouter(r)
		}
		if users := slices.Sorted(slices.Values(t.users[name])); users != nil {
			for i := range users {
				users[i] = traefikName(users[i])
			}
			o["usedBy"] = users
		}
	}
	if message, disabled := t.errors[name]; disabled {
		if o == nil { // its definition was skipped
			o = traefikObject{"name": name, "provider": "file"}
		}
		o["status"], o["error"] = "disabled", []string{message}
	}
	if backends := t.backends[name]; o != nil && backends != nil {
		o["serverStatus"] = t.serverStatus(o, backends)
	}
	return o
}

// definition returns an object as the files or a provider define it, or nil.
func (t *traefikObjects) definition(name string) (o traefikObject) {
	text := t.config.Object(t.protocol, t.kind, objectid.Named(name).Key())
	if objectid.HasProvider(name) && text != nil && json.Unmarshal(text, &o) == nil {
		return o
	}
	if !t.provided[name] {
		return nil
	}
	o = traefikObject{}
	if r := t.routers[name]; r != nil {
		o["service"], o["rule"] = r.Service, r.Rule
		var middlewares []any
		for _, name := range r.Middlewares {
			if objectid.Named(name).Provider() != objectid.Weir {
				middlewares = append(middlewares, name)
			}
		}
		if middlewares != nil {
			o["middlewares"] = middlewares
		}
	}
	switch v := t.services[name]; {
	case v == nil:
	case v.Kind != "loadBalancer":
		o[v.Kind] = map[string]any{"services": notNil(v.Services)}
	case t.protocol == "http":
		o[v.Kind] = map[string]any{"strategy": v.Strategy, "servers": t.servers(name), "scheme": "http"}
	default:
		o[v.Kind] = map[string]any{"strategy": v.Strategy, "servers": t.servers(name)}
	}
	return o
}

func (o traefikObject) completeRouter(r *Router) {
	o["priority"], o["using"], o["entryPoints"] = r.Priority, notNil(r.Entrypoints), notNil(r.Entrypoints)
	if o["service"] == closedService {
		o["status"] = "disabled"
	}
	names, _ := o["middlewares"].([]any)
	for i := range names {
		if name, ok := names[i].(string); ok {
			names[i] = traefikName(name)
		}
	}
}

// writtenAs returns the address of a server as the configuration has it: a host name, not what that resolves to.
func (b *Backend) writtenAs() string {
	for _, source := range b.Sources {
		if name, ok := strings.CutPrefix(source, listedName); ok {
			return name
		}
	}
	return b.Address
}

// servers returns the servers of a service, including those whose names have no address.
func (t *traefikObjects) servers(service string) []map[string]string {
	var addresses []string
	for _, b := range t.backends[service] {
		if b.writtenAs() == b.Address {
			addresses = append(addresses, b.Address)
		}
	}
	servers := []map[string]string{}
	for _, address := range append(addresses, t.hosts[service]...) {
		server := map[string]string{"address": address}
		if t.protocol == "http" {
			server = map[string]string{"url": "http://" + address}
		}
		servers = append(servers, server)
	}
	return servers
}

func (t *traefikObjects) serverStatus(service traefikObject, backends []*Backend) map[string]string {
	prefix := ""
	balancer, _ := service["loadBalancer"].(map[string]any)
	if scheme, ok := balancer["scheme"].(string); ok && t.protocol == "http" {
		prefix = scheme + "://"
	}
	status := make(map[string]string)
	for _, b := range backends {
		address := prefix + b.writtenAs()
		if b.Health != "down" {
			status[address] = "UP"
		} else if status[address] == "" { // a name may have several addresses
			status[address] = "DOWN"
		}
	}
	return status
}
