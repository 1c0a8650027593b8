package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// CustomProvider is the provider name for Traefik's custom resources (CRDs).
const CustomProvider = "kubernetescrd"

var customKinds = []string{
	"IngressRoute", "IngressRouteTCP", "IngressRouteUDP", "Middleware", "MiddlewareTCP", "ServersTransport", "ServersTransportTCP", "TLSOption", "TLSStore", "TraefikService",
}

// Custom is one of Traefik's custom resources. Its spec closely resembles weir's configuration.
type Custom struct {
	kubernetes.Base
	Kind string       `json:"-"`
	Spec dynamic.Tree `json:"spec"`
}

// Trim keeps the ingress class.
func (c *Custom) Trim() {
	class := c.Metadata.Annotations[classAnnotation]
	c.Metadata.Labels, c.Metadata.Annotations = nil, nil
	if class != "" {
		c.Metadata.Annotations = map[string]string{classAnnotation: class}
	}
}

// String returns the kind and name for messages.
func (c *Custom) String() string { return c.Kind + " " + c.Metadata.Key() }

// CustomOptions are the additional options of [TranslateCustoms].
type CustomOptions struct {
	Class          string // ingress class of the routes; empty selects "traefik" and routes without a class
	CrossNamespace bool   // objects may refer to other namespaces
	SafeNaming     bool   // see safeName
	TLSNamespace   string // namespace of the default TLSOption and TLSStore; empty means any
}

// customs holds the state of a translation of custom resources.
type customs struct {
	*translator
	CustomOptions
	names   customNames
	counts  map[string]int  // number of routes in each served IngressRoute, by namespace and name
	parents map[string]bool // names of the routers that a parentRefs refers to
}

// TranslateCustoms translates Traefik's custom resources.
func TranslateCustoms(c *Cluster, own CustomOptions, o Options) *Result {
	x := &customs{translator: newTranslator(c, o, CustomProvider), CustomOptions: own, counts: make(map[string]int), parents: make(map[string]bool)}
	all := slices.Clone(c.Customs)
	slices.SortFunc(all, func(a, b *Custom) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), older(a, b)) })
	x.names = assignNames(all, own.SafeNaming)
	for _, o := range all {
		if o.Kind == "IngressRoute" && x.serves(o) {
			x.counts[o.Metadata.Key()] = len(o.Spec.Children("routes"))
		}
	}
	for _, o := range all {
		if o.Kind == "IngressRoute" && x.serves(o) {
			above, _ := (&custom{x, o}).parentRouters(o.Spec) // errors are reported with the route
			for _, name := range above {
				x.parents[name] = true
			}
		}
	}
	for _, o := range all {
		if err := x.translate(o); err != nil {
			(&custom{x, o}).refuse(err)
		}
	}
	r := new(Result)
	x.finish(r)
	return r
}

// serves reports whether a route has the selected ingress class.
func (x *customs) serves(o *Custom) bool {
	class := cmp.Or(o.Spec.Text("ingressClassName"), o.Metadata.Annotations[classAnnotation])
	return class == x.Class || x.Class == "" && class == "traefik"
}

// sections maps the kinds that can be referenced to their sections of the configuration.
var sections = map[string]string{
	"Middleware": "http.middlewares.", "MiddlewareTCP": "tcp.middlewares.", "ServersTransport": "http.serversTransports.", "ServersTransportTCP": "tcp.serversTransports.",
	"TLSOption": "tls.options.", "TraefikService": "http.services.",
}

// translate adds an object's definitions. After an error, references to the object are invalid.
func (x *customs) translate(o *Custom) error {
	spec := dynamic.AsTree(dynamic.Encode(o.Spec)) // a copy, which the translation modifies
	c := &custom{customs: x, object: o}
	var err error
	switch o.Kind {
	case "IngressRoute", "IngressRouteTCP", "IngressRouteUDP":
		if x.serves(o) {
			c.routes(spec)
		}
		return nil
	case "TLSStore":
		return c.store(spec)
	case "Middleware":
		err = c.middleware(spec)
	case "ServersTransport":
		err = c.certificatesOf(spec)
	case "ServersTransportTCP":
		err = c.certificatesOf(spec.Child("tls"))
	case "TLSOption":
		if err = c.tlsOption(spec); o.Metadata.Name == "default" {
			c.defaultOptions(spec, err)
		}
	case "TraefikService":
		err = c.traefikService(spec)
	}
	m := &o.Metadata
	name, collides := x.names.of(o.Kind, m.Namespace, m.Name), x.names.collides(o.Kind, m.Namespace, m.Name)
	if collides && name != joinedName(m.Namespace, m.Name) {
		c.refuse(fmt.Errorf("an older %s has the name %s, so this one is called %s: rename it, or set safeNaming", o.Kind, joinedName(m.Namespace, m.Name), name))
	}
	switch {
	case err == nil:
		x.add(sections[o.Kind]+name, o.String(), spec)
	case collides: // references must find this object and fail, instead of finding the other one
		x.add(sections[o.Kind]+name, o.String(), invalid(err))
	}
	return err
}

// custom is the object that is being translated.
type custom struct {
	*customs
	object *Custom
}

// invalid returns a placeholder for an invalid object. Package config rejects it, and everything that refers to it.
func invalid(err error) dynamic.Tree { return dynamic.Tree{"error": err.Error()} }

// onlyFields rejects fields that Traefik's schema does not have here. The API server passes them on if the CRDs have no schema. They may be misspelled restrictions, or keys of weir's configuration.
func onlyFields(object dynamic.Tree, what string, fields ...string) error {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if !slices.Contains(fields, key) {
			return fmt.Errorf("%s has the unknown field %q: correct or remove it", what, key)
		}
	}
	return nil
}
