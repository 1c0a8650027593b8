package gateway

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/weirlb/weir/internal/provider"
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
	Kind string         `json:"-"`
	Spec map[string]any `json:"spec"`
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
func (c *Custom) String() string {
	return c.Kind + " " + c.Metadata.Namespace + "/" + c.Metadata.Name
}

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
	slices.SortFunc(all, func(a, b *Custom) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), older(&a.Base, &b.Base)) })
	x.names = assignNames(all, own.SafeNaming)
	for _, o := range all {
		if o.Kind == "IngressRoute" && x.serves(o) {
			x.counts[o.Metadata.Namespace+"/"+o.Metadata.Name] = len(listOf(o.Spec["routes"]))
		}
	}
	for _, o := range all {
		if o.Kind == "IngressRoute" && x.serves(o) {
			above, _ := (&custom{x, o}).above(o.Spec) // errors are reported with the route
			for _, name := range above {
				x.parents[name] = true
			}
		}
	}
	for _, o := range all {
		if err := x.translate(o); err != nil {
			x.refused = append(x.refused, provider.Refusal{Path: "spec", From: o.String(), Reason: err.Error()})
		}
	}
	r := new(Result)
	x.finish(r)
	return r
}

// serves reports whether a route has the selected ingress class.
func (x *customs) serves(o *Custom) bool {
	class := cmp.Or(textOf(o.Spec, "ingressClassName"), o.Metadata.Annotations[classAnnotation])
	return class == x.Class || x.Class == "" && class == "traefik"
}

// sections maps the kinds that can be referenced to their sections of the configuration.
var sections = map[string]string{
	"Middleware": "http.middlewares.", "MiddlewareTCP": "tcp.middlewares.", "ServersTransport": "http.serversTransports.", "ServersTransportTCP": "tcp.serversTransports.",
	"TLSOption": "tls.options.", "TraefikService": "http.services.",
}

// translate adds an object's definitions. After an error, references to the object are invalid.
func (x *customs) translate(o *Custom) error {
	spec, _ := textual(o.Spec).(map[string]any)
	if spec == nil {
		spec = make(map[string]any)
	}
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
		if tls, ok := spec["tls"].(map[string]any); ok {
			err = c.certificatesOf(tls)
		}
	case "TLSOption":
		if err = c.tlsOption(spec); o.Metadata.Name == "default" {
			c.defaultOptions(spec, err)
		}
	case "TraefikService":
		err = c.combined(spec)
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

// textual returns a value of JSON with texts in place of numbers and truth values, as items have them. Nothing is changed.
func textual(value any) any {
	switch v := value.(type) {
	case map[string]any:
		all := make(map[string]any, len(v))
		for key, inner := range v {
			if inner != nil {
				all[key] = textual(inner)
			}
		}
		return all
	case []any:
		all := make([]any, len(v))
		for i, inner := range v {
			all[i] = textual(inner)
		}
		return all
	case bool:
		return strconv.FormatBool(v)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case nil:
		return ""
	}
	return value
}

func textOf(m map[string]any, key string) string {
	text, _ := m[key].(string)
	return text
}

// take removes a key and returns its value. One of another type stays, and config refuses it: to ignore it could let everybody in.
func take[T any](m map[string]any, key string) T {
	value, ok := m[key].(T)
	if ok {
		delete(m, key)
	}
	return value
}

// listOf returns the objects in a list, or the only one without a list. What is no object counts as one without any key.
func listOf(value any) (all []map[string]any) {
	list, ok := value.([]any)
	if !ok && value != nil {
		list = []any{value}
	}
	for _, v := range list {
		m, _ := v.(map[string]any)
		all = append(all, m)
	}
	return all
}

// invalid returns a placeholder for an invalid object. Package config rejects it, and everything that refers to it.
func invalid(err error) map[string]any { return map[string]any{"error": err.Error()} }

// onlyFields rejects fields that Traefik's schema does not have here. The API server passes them on if the CRDs have no schema. They may be misspelled restrictions, or keys of weir's configuration.
func onlyFields(object map[string]any, what string, fields ...string) error {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if !slices.Contains(fields, key) {
			return fmt.Errorf("%s has the unknown field %q: correct or remove it", what, key)
		}
	}
	return nil
}
