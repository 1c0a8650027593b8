// Package objectid identifies the routers, services, middlewares and other named objects of a configuration.
//
// An object has a path such as http.routers.shop@docker. Its name, shop@docker, ends with the provider that defines it.
// The objects of the files have no such suffix, but a reference to one may end with @file.
package objectid

import (
	"strconv"
	"strings"
)

// These providers are not external systems.
const (
	File     = "file"     // the configuration files
	Internal = "internal" // built-in objects that a configuration can refer to
	Weir     = "weir"     // objects that weir derives from other settings
)

// ID identifies an object.
type ID struct {
	Protocol string // the first key of the path: http, tcp, udp, tls or entryPoints
	Kind     string // such as routers or options; empty for an entrypoint
	Name     string // with its provider, such as shop@docker; may contain dots
}

// Parse returns the ID of the object with a path. If the path leads to a key inside an object, Name includes that key.
func Parse(path string) ID {
	protocol, rest, _ := strings.Cut(path, ".")
	if protocol == "entryPoints" {
		return ID{Protocol: protocol, Name: rest}
	}
	kind, name, _ := strings.Cut(rest, ".")
	return ID{protocol, kind, name}
}

// Named returns the ID for a name or a reference, without a protocol and a kind.
func Named(name string) ID { return ID{Name: name} }

// Section returns the path of the map that contains the object, such as http.routers.
func (id ID) Section() string {
	if id.Kind == "" {
		return id.Protocol
	}
	return id.Protocol + "." + id.Kind
}

// Path returns the path of the object.
func (id ID) Path() string { return id.Section() + "." + id.Name }

// IsRouter reports whether the object is a router.
func (id ID) IsRouter() bool { return id.Kind == "routers" }

// Base returns the name without its provider.
func (id ID) Base() string {
	base, _, _ := strings.Cut(id.Name, "@")
	return base
}

// Provider returns the provider in the name, or "" if there is none.
func (id ID) Provider() string {
	_, provider, _ := strings.Cut(id.Name, "@")
	return provider
}

// Key returns the name under which a loaded configuration has the object, which is the name without @file.
func (id ID) Key() string { return strings.TrimSuffix(id.Name, "@"+File) }

// Qualified returns the name, and adds a provider unless the name has one.
func (id ID) Qualified(provider string) string {
	if HasProvider(id.Name) {
		return id.Name
	}
	return id.Name + "@" + provider
}

// WithBase returns the ID of another object of the same section and provider.
func (id ID) WithBase(base string) ID {
	id.Name = base + id.Name[len(id.Base()):]
	return id
}

// Numbered returns the ID of an object that weir generates for this object, such as admin#2@docker for admin@docker.
// The routers that block requests in place of a broken router have such names.
func (id ID) Numbered(n int) ID { return id.WithBase(id.Base() + "#" + strconv.Itoa(n)) }

// Unnumbered reverses Numbered. It returns other IDs unchanged.
func (id ID) Unnumbered() ID {
	base := id.Base()
	prefix := strings.TrimRight(base, "0123456789")
	if original, ok := strings.CutSuffix(prefix, "#"); ok && prefix != base {
		return id.WithBase(original)
	}
	return id
}

// IsNumbered reports whether the ID could be a result of Numbered.
func (id ID) IsNumbered() bool { return id.Unnumbered() != id }

// HasProvider reports whether a name or a path has a provider suffix, even an empty one or @file.
func HasProvider(path string) bool { return strings.Contains(path, "@") }

// ProviderOf is like [ID.Provider] for a path that may lead to a key inside an object, such as
// http.routers.shop@docker.rule.
func ProviderOf(path string) string {
	_, provider, _ := strings.Cut(path, "@")
	if end := strings.IndexAny(provider, ".["); end >= 0 {
		return provider[:end]
	}
	return provider
}

// FromKubernetes reports whether a name or a path belongs to one of the Kubernetes providers.
func FromKubernetes(path string) bool { return strings.Contains(path, "@kubernetes") }

// LoadBalancer is the provider for Kubernetes Services of type LoadBalancer.
const LoadBalancer = "kubernetesservice"

// FromLoadBalancer reports whether a name or a path belongs to that provider, and cannot belong to another.
func FromLoadBalancer(path string) bool {
	return ProviderOf(path) == LoadBalancer && strings.Count(path, "@") == 1
}
