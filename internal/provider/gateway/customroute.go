package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// protocols maps kinds to their sections of the configuration.
var protocols = map[string]string{
	"IngressRoute": "http", "IngressRouteTCP": "tcp", "IngressRouteUDP": "udp", "TraefikService": "http",
	"Middleware": "http",
}

func (c *custom) routes(spec dynamic.Tree) {
	protocol, m := protocols[c.object.Kind], &c.object.Metadata
	above, unusable := c.parentRouters(spec)
	if unusable != nil {
		c.refuse(unusable)
	}
	c.claimHosts(spec)
	tls, invalid := c.routerTLS(spec)
	invalid = errors.Join(invalid,
		onlyFields(spec, "the spec", "routes", "entryPoints", "tls", "parentRefs", "ingressClassName"))
	for i, route := range spec.Children("routes") {
		name := fmt.Sprintf("%s/%s/%d", m.Namespace, m.Name, i)
		router := dynamic.Router{
			Extra: route.Pick("priority"), Rule: route.Text("match"), RuleSyntax: route.Text("syntax"),
			ParentRefs: above, TLS: tls,
		}
		router.Extra["entryPoints"] = spec["entryPoints"]
		refs := route.Children("services")
		middlewares, noMiddleware := c.allNamed(route)
		if len(refs) == 1 {
			own, err := c.allNamed(refs[0])
			middlewares, noMiddleware = append(middlewares, own...), errors.Join(noMiddleware, err)
			delete(refs[0], "middlewares")
		}
		router.Middlewares = middlewares
		service, noService := c.services(name, refs)
		err := errors.Join(invalid, noService, noMiddleware, onlyFields(route, "a route", "match", "kind", "priority",
			"syntax", "services", "middlewares", "observability"))
		if err != nil {
			c.refuse(fmt.Errorf("nobody gets in: %w", err)) // keep the router, or an open one may match
			service = c.unavailable()
		}
		// A parent needs no service.
		if err != nil || len(refs) > 0 || !c.deps.marked(parentFact.of(name+"@"+CustomProvider)) {
			router.Service = service
		}
		c.add(protocol+".routers."+name, c.object.String(), router)
	}
}

// parentRouters returns the names of an IngressRoute's parent routers. For a missing or forbidden parent, it returns a
// name that no router has, so that the routes are treated like any other router with an unknown parent.
func (c *custom) parentRouters(spec dynamic.Tree) (names []string, unusable error) {
	for _, ref := range spec.Children("parentRefs") {
		namespace, err := c.namespaceOf(ref)
		at := namespace + "/" + ref.Text("name")
		c.deps.read(objectFact.of(at))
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

// claimHosts defines the certificate of a route and claims the hosts of its rules. An IngressRoute without tls claims
// them too, because its entrypoints may terminate TLS.
func (c *custom) claimHosts(spec dynamic.Tree) {
	tls := spec.Child("tls")
	if tls == nil && c.object.Kind != "IngressRoute" {
		return
	}
	var claim claim
	if name := tls.Text("secretName"); name != "" {
		c.claimCertificate(&claim, name)
	}
	for _, route := range spec.Children("routes") {
		if e, ok := parseRule(route.Text("match"), route.Text("syntax")); ok {
			claim.hosts = append(claim.hosts, hostsOf(e)...)
		}
	}
	c.addClaim(c.object.Kind, &c.object.Metadata, "", claim)
}

// unavailable defines a service without servers and returns its name.
func (c *custom) unavailable() string {
	protocol := protocols[c.object.Kind]
	if protocol == "http" {
		return c.reply("503")
	}
	return c.emptyService(protocol)
}

// routerTLS returns the routers' TLS settings, or nil. After an error they are empty, so that TLS requests still match.
func (c *custom) routerTLS(spec dynamic.Tree) (*dynamic.RouterTLS, error) {
	if spec["tls"] == nil {
		return nil, nil
	}
	tls, options := spec.Child("tls"), spec.Child("tls").Child("options")
	if tls == nil || (options == nil && tls["options"] != nil) {
		const example = "tls: { options: { name: mutual } }"
		return new(dynamic.RouterTLS), errors.New("tls and tls.options must be objects, such as " + example)
	}
	name, err := c.named("TLSOption", options)
	err = errors.Join(err, onlyFields(options, "tls.options", "name", "namespace"),
		onlyFields(tls, "tls", "secretName", "options", "store", "certResolver", "domains", "passthrough"))
	if err != nil {
		return new(dynamic.RouterTLS), err
	}
	for _, key := range []string{"secretName", "options", "store"} {
		delete(tls, key)
	}
	return &dynamic.RouterTLS{Extra: tls, Options: name}, nil
}

// services returns the service for a list of references. name is the name of the route.
func (c *custom) services(name string, refs []dynamic.Tree) (string, error) {
	var all []share
	for i, ref := range refs {
		service, err := c.service(fmt.Sprintf("%s/%d", name, i), ref)
		if err != nil {
			return "", err
		}
		weight, err := strconv.Atoi(ref.Text("weight"))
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
		return c.unavailable(), nil
	}
	return c.add(protocols[c.object.Kind]+".services."+name, c.object.String(), weighted(all)), nil
}

// The fields of a service reference either select the service or configure its load balancer.
var (
	referenceFields = []string{
		"kind", "name", "namespace", "port", "weight", "nativeLB", "nodePortLB", "percent", "mirrors", "mirrorBody",
		"maxBodySize",
	}
	balancerFields = []string{
		"scheme", "strategy", "sticky", "passHostHeader", "responseForwarding", "serversTransport", "healthCheck",
		"passiveHealthCheck", "tls", "proxyProtocol", "terminationDelay",
	}
)

// service resolves a reference to a Service or TraefikService. name is used if the reference has its own settings.
func (c *custom) service(name string, ref dynamic.Tree) (string, error) {
	if ref["middlewares"] != nil {
		return "", fmt.Errorf("the service %s has middlewares, which only works if it is the only one of a route",
			ref.Text("name"))
	}
	fields := slices.Concat(referenceFields, balancerFields)
	if err := onlyFields(ref, "the service "+ref.Text("name"), fields...); err != nil {
		return "", err
	}
	if ref.Text("kind") == "TraefikService" {
		return c.named("TraefikService", ref)
	}
	namespace, err := c.namespaceOf(ref)
	if err != nil {
		return "", err
	}
	protocol := protocols[c.object.Kind]
	at, wanted := namespace+"/"+ref.Text("name"), ref.Text("port")
	s := c.translator.services.get(at)
	var port *ServicePort
	if s != nil {
		port = s.port(wanted, protocol == "udp", func(p *ServicePort) bool {
			return strconv.Itoa(p.Port) == wanted || (p.Name != "" && p.Name == wanted)
		})
		if wanted == "" && len(s.Spec.Ports) == 1 {
			port = &s.Spec.Ports[0]
		}
	}
	if port == nil {
		c.refuse(fmt.Errorf("there is no Service %s with the port %s", at, wanted))
		return c.unavailable(), nil
	}
	more := maps.Clone(ref)
	for _, key := range referenceFields {
		delete(more, key)
	}
	if strings.EqualFold(more.Text("strategy"), "RoundRobin") { // the only strategy in Traefik v2
		delete(more, "strategy")
	}
	settings := dynamic.LoadBalancer{Extra: more, Scheme: dynamic.Take[string](more, "scheme")}
	switch {
	case protocol != "http":
		settings.Scheme = ""
	case port.Port == 443 || strings.HasPrefix(port.Name, "https"):
		settings.Scheme = cmp.Or(settings.Scheme, "https")
	default:
		settings.Scheme = cmp.Or(settings.Scheme, "http")
	}
	transport := dynamic.Tree{"name": dynamic.Take[string](more, "serversTransport")}
	if more["serversTransport"] != nil {
		return "", fmt.Errorf("serversTransport of the service %s must be a name", at)
	}
	if settings.TransportName, err = c.named(c.kindFor("ServersTransport"), transport); err != nil {
		return "", err
	}
	path := fmt.Sprintf("%s.services.%s:%d", protocol, at, port.Port)
	if len(more) > 0 || settings.TransportName != "" {
		path = protocol + ".services." + name
	} else if settings.Scheme != "" && settings.Scheme != "http" {
		path += "/" + settings.Scheme
	}
	return c.pool(path, s, *port, settings), nil
}

// traefikService replaces the references in a TraefikService with names.
func (c *custom) traefikService(spec dynamic.Tree) (err error) {
	if err := onlyFields(spec, "the spec", "weighted", "highestRandomWeight", "failover", "mirroring"); err != nil {
		return err
	}
	name := c.object.Metadata.Key()
	for _, settings := range []dynamic.Tree{spec.Child("weighted"), spec.Child("highestRandomWeight")} {
		var all []dynamic.WeightedService
		for i, ref := range settings.Children("services") {
			service, err := c.service(fmt.Sprintf("%s/%d", name, i), ref)
			if err != nil {
				return err
			}
			all = append(all, dynamic.WeightedService{Extra: ref.Pick("weight"), Name: service})
		}
		if settings != nil {
			settings["services"] = all
		}
	}
	if failover := spec.Child("failover"); failover != nil {
		for _, part := range []string{"service", "fallback"} {
			if failover[part], err = c.service(name+"/"+part, failover.Child(part)); err != nil {
				return err
			}
		}
	}
	mirroring := spec.Child("mirroring")
	if mirroring == nil {
		return nil
	}
	resolved := dynamic.Mirroring{Extra: mirroring.Pick("mirrorBody", "maxBodySize")}
	if resolved.Service, err = c.service(name+"/main", mirroring); err != nil {
		return err
	}
	for i, ref := range mirroring.Children("mirrors") {
		service, err := c.service(fmt.Sprintf("%s/mirror/%d", name, i), ref)
		if err != nil {
			return err
		}
		resolved.Mirrors = append(resolved.Mirrors, dynamic.Mirror{Extra: ref.Pick("percent"), Name: service})
	}
	spec["mirroring"] = resolved
	return nil
}
