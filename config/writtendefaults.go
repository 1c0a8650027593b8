package config

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/objectid"
)

// adaptiveKey is a key whose value does not show whether it was written, although weir adapts only a missing key. For
// example, a slow server gets more time than the default healthCheck.timeout, but no more than a written timeout.
type adaptiveKey struct {
	section    string // of the object
	key        string // within the object
	tag, zero  string // the YAML of the value, if it is a zero that a dump would omit
	uncompared bool   // WrittenDefaults omits it, so that the result equals that of a node of an earlier release
}

func (k adaptiveKey) path(object string) string { return k.section + "." + object + "." + k.key }

// adaptiveKeys returns the adaptive keys of an entrypoint or service.
func adaptiveKeys(name string, object any) (keys []adaptiveKey) {
	addCheck := func(section string, h *HealthCheck) {
		if h != nil && h.Timeout == defaultCheckTimeout {
			keys = append(keys, adaptiveKey{section: section, key: "loadBalancer.healthCheck.timeout"})
		}
	}
	if e, ok := object.(*EntryPoint); ok && e.UDP != nil && e.UDP.Timeout == withDefaults[UDPSessions]().Timeout {
		keys = append(keys, adaptiveKey{section: entryPoints, key: "udp.timeout"})
	}
	if e, ok := object.(*EntryPoint); ok && e.UDP != nil {
		if e.UDP.MaxSessionsPerSource == withDefaults[UDPSessions]().MaxSessionsPerSource {
			keys = append(keys, adaptiveKey{section: entryPoints, key: "udp.maxSessionsPerSource", uncompared: true})
		}
	}
	if e, ok := object.(*EntryPoint); ok && e.Protocol != "" {
		if e.Transport.SniffTimeout == withDefaults[Transport]().SniffTimeout {
			keys = append(keys, adaptiveKey{section: entryPoints, key: "transport.sniffTimeout"})
		}
	}
	if s, ok := object.(*HTTPService); ok && s.LoadBalancer != nil {
		addCheck("http.services", s.LoadBalancer.HealthCheck)
	}
	if s, ok := object.(*TCPService); ok && s.LoadBalancer != nil {
		l := s.LoadBalancer
		addCheck("tcp.services", l.HealthCheck)
		if len(l.Discovery) > 0 && l.HealthCheck != nil { // the default depends on the servers that discovery finds
			keys = append(keys, adaptiveKey{section: "tcp.services", key: "loadBalancer.healthCheck"})
		}
		if l.needsHash(name, len(l.Discovery) > 0) {
			keys = append(keys, adaptiveKey{section: "tcp.services", key: "loadBalancer.strategy", uncompared: true})
		}
		if l.HoldFor == 0 && !l.hasRole() {
			keys = append(keys, adaptiveKey{section: "tcp.services", key: "loadBalancer.holdFor", tag: "!!str", zero: "0s"})
		}
	}
	if s, ok := object.(*UDPService); ok && s.LoadBalancer != nil {
		addCheck("udp.services", s.LoadBalancer.HealthCheck)
		switch s.LoadBalancer.Responses {
		case 0:
			keys = append(keys, adaptiveKey{section: "udp.services", key: "loadBalancer.responses", tag: "!!int", zero: "0"})
		case 1:
			keys = append(keys, adaptiveKey{section: "udp.services", key: "loadBalancer.responses", uncompared: true})
		}
	}
	return keys
}

// WrittenDefaults returns the sorted paths of the keys that change weir's behavior by being written, even with their
// default value. Sum covers only values, so it is the same without these keys.
func (c *Config) WrittenDefaults() []string {
	paths := slices.Concat(
		writtenDefaults(c, c.EntryPoints), writtenDefaults(c, c.TCP.Services),
		writtenDefaults(c, cmp.Or(c.UDP, new(UDP)).Services), writtenDefaults(c, cmp.Or(c.HTTP, new(HTTP)).Services),
	)
	slices.Sort(paths)
	return paths
}

func writtenDefaults[T any](c *Config, objects map[string]*T) (paths []string) {
	for name, object := range objects {
		if objectid.HasProvider(name) {
			continue
		}
		for _, k := range adaptiveKeys(name, object) {
			if path := k.path(name); c.Written(path) && !k.uncompared {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// keepAdaptive makes the dump of an object have exactly the adaptive keys that were written.
func (d *dumper) keepAdaptive(n *yaml.Node, name string, object any) {
	for _, k := range adaptiveKeys(name, object) {
		keys := strings.Split(k.key, ".")
		if !d.config.Written(k.path(name)) {
			without(n, keys)
		} else if k.zero != "" {
			last := len(keys) - 1
			parent := inside(n, keys[:last]...)
			parent.Content = append(parent.Content, d.text(keys[last]), d.node(yaml.ScalarNode, k.tag, k.zero))
		}
	}
}
