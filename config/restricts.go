package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider"
)

// restrictions decides whether routers may restrict access. It reads objects as they are written, because they may be broken. Whatever it does
// not understand may restrict access.
type restrictions struct {
	*checker
	middlewares map[string]bool // results by path
	defaultTLS  bool            // routers may get client certificates from default TLS options, or from those of an entrypoint
}

func (c *checker) restrictions() *restrictions {
	r := &restrictions{checker: c, middlewares: make(map[string]bool), defaultTLS: c.defaultTLS.restricts}
	for _, e := range c.cfg.EntryPoints {
		r.defaultTLS = r.defaultTLS || e.HTTP.TLS != nil && e.HTTP.TLS.Options != "" && c.tlsOptionsRestrict(e.HTTP.TLS.Options)
	}
	return r
}

// router reports whether the router at a path may restrict access.
func (r *restrictions) router(at string, w *writtenRouter) bool {
	protocol, _, name := splitObject(at)
	switch {
	case w.unknownKey, r.defaultTLS && protocol != "udp", protocol == "http" && w.service == "" && r.namedAsParent[name]:
		return true
	case w.tls != nil && !w.tls.onlyKeys("certResolver", "domains", "passthrough"):
		return true
	case slices.ContainsFunc(w.parents, func(parent string) bool { return r.asWritten("http.routers", r.parentName(at, parent)) == nil }):
		return true // the unknown parent may have the login
	}
	return r.service(protocol, w.service) || slices.ContainsFunc(w.middlewares, func(name string) bool { return r.middleware(protocol, name) })
}

func (r *restrictions) middleware(protocol, name string) bool {
	if strings.HasPrefix(name, timeoutPrefix) && providerOf(name) == "internal" {
		return false
	}
	n := r.asWritten("http.middlewares", name)
	if protocol != "http" || n == nil || len(n.entries) == 0 {
		return true
	}
	if restricts, known := r.middlewares[name]; known {
		return restricts
	}
	r.middlewares[name] = true // for cycles
	r.middlewares[name] = slices.ContainsFunc(slices.Concat(n.entries, n.duplicates), r.middlewareKind)
	return r.middlewares[name]
}

func (r *restrictions) middlewareKind(e entry) bool {
	switch {
	case e.key == provider.FaultKey:
		return false
	case strings.EqualFold(e.key, "chain"):
		names := e.value.names()
		return len(names) == 0 || slices.ContainsFunc(names, func(list string) bool {
			return slices.ContainsFunc(strings.Split(list, ","), func(name string) bool { return r.middleware("http", strings.TrimSpace(name)) })
		})
	case strings.EqualFold(e.key, "headers"):
		return slices.ContainsFunc(e.value.entries, func(option entry) bool {
			return meantKey(option.key, []string{"allowedHosts", "customRequestHeaders"}) != ""
		})
	}
	f := fieldByKey(keysOf(reflect.TypeFor[HTTPMiddleware]()), e.key)
	return f == nil || f.restricts != "no"
}

// service reports whether a service has middlewares, or responds by itself in order to keep requests from other routers.
func (r *restrictions) service(protocol, name string) bool {
	if name == "noop@internal" {
		return true
	}
	n := r.asWritten(protocol+".services", name)
	return n != nil && (!n.onlyKeys("loadBalancer", "weighted", "highestRandomWeight", "failover", "mirroring", "admin") ||
		slices.ContainsFunc(n.entries, func(kind entry) bool {
			return slices.ContainsFunc(kind.value.entries, func(e entry) bool { return provider.MayRestrict(e.key) })
		}))
}

// tlsOptionsRestrict reports whether TLS options may require client certificates.
func (c *checker) tlsOptionsRestrict(name string) bool {
	name = strings.TrimSuffix(name, "@file")
	if o, leftOut := c.leftOut["tls.options."+name]; leftOut {
		return !o.written.onlyKeys("minVersion", "maxVersion", "cipherSuites", "curvePreferences", "sniStrict", "alpnProtocols",
			"disableSessionTickets", "preferServerCipherSuites")
	}
	o := c.cfg.TLS.Options[name]
	if o == nil {
		return name != "default"
	}
	a := o.ClientAuth
	return a != nil && a.ClientAuthType != "NoClientCert" && (a.ClientAuthType != "" || len(a.CAFiles) > 0)
}

// asWritten returns an object before it was left out, or nil if there is none. section is a path such as http.services.
func (c *checker) asWritten(section, name string) *node {
	name = strings.TrimSuffix(name, "@file")
	if o, ok := c.leftOut[section+"."+name]; ok {
		return o.written
	}
	protocol, kind, _ := strings.Cut(section, ".")
	for _, root := range []*node{c.files, c.root} {
		if root == nil || root.get(protocol) == nil || root.get(protocol).get(kind) == nil {
			continue
		}
		if n := root.get(protocol).get(kind).get(name); n != nil {
			return n
		}
	}
	return nil
}
