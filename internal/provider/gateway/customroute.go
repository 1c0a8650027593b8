package gateway

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// protocols maps kinds to their sections of the configuration.
var protocols = map[string]string{"IngressRoute": "http", "IngressRouteTCP": "tcp", "IngressRouteUDP": "udp", "TraefikService": "http", "Middleware": "http"}

// routes adds a router for each route of an IngressRoute, IngressRouteTCP or IngressRouteUDP.
func (c *custom) routes(spec map[string]any) {
	protocol, m := protocols[c.object.Kind], &c.object.Metadata
	above, unusable := c.above(spec)
	if unusable != nil {
		c.refuse(unusable)
	}
	c.claimHosts(spec)
	tls, wrong := c.routerTLS(spec)
	wrong = errors.Join(wrong, onlyFields(spec, "the spec", "routes", "entryPoints", "tls", "parentRefs", "ingressClassName"))
	for i, route := range listOf(spec["routes"]) {
		name := fmt.Sprintf("%s/%s/%d", m.Namespace, m.Name, i)
		router := make(map[string]any)
		for to, from := range map[string]string{"rule": "match", "ruleSyntax": "syntax", "priority": "priority"} {
			if text := textOf(route, from); text != "" {
				router[to] = text
			}
		}
		if entrypoints := spec["entryPoints"]; entrypoints != nil {
			router["entryPoints"] = entrypoints
		}
		if len(above) > 0 {
			router["parentRefs"] = texts(above...)
		}
		if tls != nil {
			router["tls"] = maps.Clone(tls)
		}
		refs := listOf(route["services"])
		middlewares, noMiddleware := c.allNamed(route["middlewares"])
		if len(refs) == 1 {
			own, err := c.allNamed(take[any](refs[0], "middlewares"))
			middlewares, noMiddleware = append(middlewares, own...), errors.Join(noMiddleware, err)
		}
		if len(middlewares) > 0 {
			router["middlewares"] = middlewares
		}
		service, noService := c.services(name, refs)
		err := errors.Join(wrong, noService, noMiddleware, onlyFields(route, "a route", "match", "kind", "priority", "syntax", "services", "middlewares", "observability"))
		if err != nil {
			c.refuse(fmt.Errorf("nobody gets in: %w", err)) // keep the router: another one might serve its requests unprotected
			service = c.closed()
		}
		if err != nil || len(refs) > 0 || !c.parents[name+"@"+CustomProvider] { // otherwise, its children have the services
			router["service"] = service
		}
		c.add(protocol+".routers."+name, c.object.String(), router)
	}
}

// above returns the names of an IngressRoute's parent routers. For a missing or forbidden parent, it returns a name that no router has, so that the routes are treated like any other router with an unknown parent.
func (c *custom) above(spec map[string]any) (names []string, unusable error) {
	for _, ref := range listOf(spec["parentRefs"]) {
		namespace, err := c.namespaceOf(ref)
		at := namespace + "/" + textOf(ref, "name")
		if err == nil && c.counts[at] == 0 {
			err = fmt.Errorf("there is no IngressRoute %s with a route, which parentRefs names", at)
		}
		if err != nil {
			names, unusable = append(names, "unusable-parent@"+CustomProvider), err
			continue
		}
		for i := range c.counts[at] {
			names = append(names, fmt.Sprintf("%s/%d@%s", at, i, CustomProvider))
		}
	}
	return names, unusable
}

// claimHosts defines the certificate of a route and claims the hosts of its rules. An IngressRoute without tls claims them too, because its
// entrypoints may terminate TLS.
func (c *custom) claimHosts(spec map[string]any) {
	tls, _ := spec["tls"].(map[string]any)
	if tls == nil && c.object.Kind != "IngressRoute" {
		return
	}
	var claim claim
	if name := textOf(tls, "secretName"); name != "" {
		c.offer(&claim, name)
	}
	for _, route := range listOf(spec["routes"]) {
		if e, ok := parseRule(textOf(route, "match"), textOf(route, "syntax")); ok {
			claim.hosts = append(claim.hosts, hostsOf(e)...)
		}
	}
	c.addClaim(c.object.Kind, &c.object.Metadata, "", claim)
}

// closed defines a service without servers and returns its name.
func (c *custom) closed() string {
	protocol := protocols[c.object.Kind]
	if protocol == "http" {
		return c.reply("503")
	}
	return c.add(protocol+".services.none", "the provider", map[string]any{"loadBalancer": map[string]any{"servers": []any{}}})
}

// routerTLS returns the routers' TLS settings, or nil. After an error they are empty, so that TLS requests still match.
func (c *custom) routerTLS(spec map[string]any) (map[string]any, error) {
	if spec["tls"] == nil {
		return nil, nil
	}
	tls, ok := spec["tls"].(map[string]any)
	options, named := tls["options"].(map[string]any)
	if !ok || !named && tls["options"] != nil {
		return map[string]any{}, errors.New("tls and tls.options must be objects, such as tls: { options: { name: mutual } }")
	}
	name, err := c.named("TLSOption", options)
	err = errors.Join(err, onlyFields(options, "tls.options", "name", "namespace"), onlyFields(tls, "tls", "secretName", "options", "store", "certResolver", "domains", "passthrough"))
	if err != nil {
		return map[string]any{}, err
	}
	for _, key := range []string{"secretName", "options", "store"} {
		delete(tls, key)
	}
	if name != "" {
		tls["options"] = name
	}
	return tls, nil
}

// services returns the service for a list of references. name is the name of the route.
func (c *custom) services(name string, refs []map[string]any) (string, error) {
	var all []share
	for i, ref := range refs {
		service, err := c.service(fmt.Sprintf("%s/%d", name, i), ref)
		if err != nil {
			return "", err
		}
		weight, err := strconv.Atoi(textOf(ref, "weight"))
		if err != nil {
			weight = 1
		}
		all = append(all, share{name: service, weight: weight})
	}
	if len(all) == 1 {
		return all[0].name, nil
	}
	all = slices.DeleteFunc(all, func(s share) bool { return s.weight == 0 })
	if len(all) == 0 {
		return c.closed(), nil
	}
	return c.add(protocols[c.object.Kind]+".services."+name, c.object.String(), weighted(all)), nil
}

// The fields of a service reference either select the service or configure its load balancer.
var (
	referenceFields = []string{"kind", "name", "namespace", "port", "weight", "nativeLB", "nodePortLB", "percent", "mirrors", "mirrorBody", "maxBodySize"}
	balancerFields  = []string{
		"scheme", "strategy", "sticky", "passHostHeader", "responseForwarding", "serversTransport", "healthCheck", "passiveHealthCheck",
		"tls", "proxyProtocol", "terminationDelay",
	}
)

// service resolves a reference to a Service or TraefikService. name is used if the reference has its own settings.
func (c *custom) service(name string, ref map[string]any) (string, error) {
	if ref["middlewares"] != nil {
		return "", fmt.Errorf("the service %s has middlewares, which only works if it is the only one of a route", textOf(ref, "name"))
	}
	if err := onlyFields(ref, "the service "+textOf(ref, "name"), slices.Concat(referenceFields, balancerFields)...); err != nil {
		return "", err
	}
	if textOf(ref, "kind") == "TraefikService" {
		return c.named("TraefikService", ref)
	}
	namespace, err := c.namespaceOf(ref)
	if err != nil {
		return "", err
	}
	protocol := protocols[c.object.Kind]
	at, wanted := namespace+"/"+textOf(ref, "name"), textOf(ref, "port")
	s := c.translator.services[at]
	var port *ServicePort
	if s != nil {
		port = s.port(wanted, protocol == "udp", func(p *ServicePort) bool { return strconv.Itoa(p.Port) == wanted || p.Name != "" && p.Name == wanted })
		if wanted == "" && len(s.Spec.Ports) == 1 {
			port = &s.Spec.Ports[0]
		}
	}
	if port == nil {
		c.refuse(fmt.Errorf("there is no Service %s with the port %s", at, wanted))
		return c.closed(), nil
	}
	more := maps.Clone(ref)
	for _, key := range referenceFields {
		delete(more, key)
	}
	if strings.EqualFold(textOf(more, "strategy"), "RoundRobin") { // the only strategy in Traefik v2
		delete(more, "strategy")
	}
	scheme := take[string](more, "scheme")
	if protocol != "http" {
		scheme = ""
	} else if scheme == "" {
		scheme = map[bool]string{true: "https"}[port.Port == 443 || strings.HasPrefix(port.Name, "https")]
		if scheme == "" {
			scheme = "http"
		}
	}
	transport := take[string](more, "serversTransport")
	if more["serversTransport"] != nil {
		return "", fmt.Errorf("serversTransport of the service %s must be a name", at)
	}
	if transport != "" {
		if more["serversTransport"], err = c.named(c.kindFor("ServersTransport"), map[string]any{"name": transport}); err != nil {
			return "", err
		}
	}
	path := fmt.Sprintf("%s.services.%s:%d", protocol, at, port.Port)
	if len(more) > 0 {
		path = protocol + ".services." + name
	} else if scheme != "" && scheme != "http" {
		path += "/" + scheme
	}
	return c.pool(path, s, *port, scheme, more), nil
}

// combined replaces the references in a TraefikService with names.
func (c *custom) combined(spec map[string]any) error {
	if err := onlyFields(spec, "the spec", "weighted", "highestRandomWeight", "failover", "mirroring"); err != nil {
		return err
	}
	name := c.object.Metadata.Namespace + "/" + c.object.Metadata.Name
	for _, kind := range []string{"weighted", "highestRandomWeight"} {
		settings, _ := spec[kind].(map[string]any)
		if settings == nil {
			continue
		}
		var all []any
		for i, ref := range listOf(settings["services"]) {
			service, err := c.service(fmt.Sprintf("%s/%d", name, i), ref)
			if err != nil {
				return err
			}
			one := map[string]any{"name": service}
			if weight := textOf(ref, "weight"); weight != "" {
				one["weight"] = weight
			}
			all = append(all, one)
		}
		settings["services"] = all
	}
	if failover, ok := spec["failover"].(map[string]any); ok {
		for _, part := range []string{"service", "fallback"} {
			ref, _ := failover[part].(map[string]any)
			service, err := c.service(name+"/"+part, ref)
			if err != nil {
				return err
			}
			failover[part] = service
		}
	}
	mirroring, _ := spec["mirroring"].(map[string]any)
	if mirroring == nil {
		return nil
	}
	main, err := c.service(name+"/main", mirroring)
	if err != nil {
		return err
	}
	settings := map[string]any{"service": main}
	for _, key := range []string{"mirrorBody", "maxBodySize"} {
		if text := textOf(mirroring, key); text != "" {
			settings[key] = text
		}
	}
	var mirrors []any
	for i, ref := range listOf(mirroring["mirrors"]) {
		service, err := c.service(fmt.Sprintf("%s/mirror/%d", name, i), ref)
		if err != nil {
			return err
		}
		mirror := map[string]any{"name": service}
		if percent := textOf(ref, "percent"); percent != "" {
			mirror["percent"] = percent
		}
		mirrors = append(mirrors, mirror)
	}
	settings["mirrors"] = mirrors
	spec["mirroring"] = settings
	return nil
}
