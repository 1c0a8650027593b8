package gateway

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// CustomProvider is the provider name for Traefik's custom resources (CRDs).
const CustomProvider = "kubernetescrd"

var customKinds = []string{
	"IngressRoute", "IngressRouteTCP", "IngressRouteUDP", "Middleware", "MiddlewareTCP", "ServersTransport",
	"ServersTransportTCP", "TLSOption", "TLSStore", "TraefikService",
}

// Custom is one of Traefik's custom resources. Its spec closely resembles weir's configuration.
type Custom struct {
	kubernetes.Base
	Kind string       `json:"-"`
	Spec dynamic.Tree `json:"spec"`
}

// UnmarshalJSON turns a spec that is not an object into an invalid one, so that the other resources can be listed.
func (c *Custom) UnmarshalJSON(data []byte) error {
	type fields Custom
	err := json.Unmarshal(data, (*fields)(c))
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field == "spec" {
		c.Spec = invalid(errors.New("the spec is not an object"))
		return nil
	}
	return err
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
	names  customNames
	counts map[string]int // number of routes in each served IngressRoute, by namespace and name
}

// TranslateCustoms translates Traefik's custom resources.
func TranslateCustoms(c *Cluster, own CustomOptions, o Options) *Result {
	return translateAll(c, o, CustomProvider, func(t *translator) { translateCustoms(t, own) })
}

func translateCustoms(t *translator, own CustomOptions) {
	x := &customs{translator: t, CustomOptions: own, counts: make(map[string]int)}
	all := slices.Clone(t.Customs)
	slices.SortFunc(all, func(a, b *Custom) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), older(a, b)) })
	x.names = assignNames(all, own.SafeNaming)
	for _, o := range all {
		if o.Kind == "IngressRoute" && x.serves(o) {
			x.counts[o.Metadata.Key()] = len(o.Spec.Children("routes"))
		}
	}
	for _, o := range all {
		if o.Kind == "IngressRoute" && x.serves(o) {
			x.deps.enter(o)
			above, _ := (&custom{x, o}).parentRouters(o.Spec) // errors are reported with the route
			for _, name := range above {
				x.deps.mark(parentFact.of(name))
			}
		}
	}
	for _, o := range all {
		x.deps.enter(o)
		o.shareNames(x.deps)
		if err := x.translate(o); err != nil {
			(&custom{x, o}).refuse(err)
		}
	}
}

// shareNames records the names by which other objects may refer to an object or collide with it.
func (c *Custom) shareNames(d *dependencies) {
	m := &c.Metadata
	if c.Kind == "IngressRoute" || c.Kind == "TraefikService" {
		d.share(objectFact.of(m.Key()))
	}
	if sections[c.Kind] != "" {
		d.share(nameFact.of(c.Kind, joinedName(m.Namespace, m.Name)))
	}
	if m.Name == "default" && (c.Kind == "TLSOption" || c.Kind == "TLSStore") {
		d.share(nameFact.of(c.Kind, m.Name))
	}
}

// serves reports whether a route has the selected ingress class.
func (x *customs) serves(o *Custom) bool {
	class := cmp.Or(o.Spec.Text("ingressClassName"), o.Metadata.Annotations[classAnnotation])
	return class == x.Class || (x.Class == "" && class == "traefik")
}

// sections maps the kinds that can be referenced to their sections of the configuration.
var sections = map[string]string{
	"Middleware": "http.middlewares.", "MiddlewareTCP": "tcp.middlewares.",
	"ServersTransport": "http.serversTransports.", "ServersTransportTCP": "tcp.serversTransports.",
	"TLSOption": "tls.options.", "TraefikService": "http.services.",
}

// translate adds an object's definitions. After an error, references to the object are invalid.
func (x *customs) translate(o *Custom) error {
	spec := dynamic.AsTree(dynamic.Encode(keepNulls(o.Kind, o.Spec.Plain(), nil))) // a copy, which the translation modifies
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
		err = c.tlsOption(spec)
		if o.Metadata.Name == "default" {
			c.defaultOptions(spec, err)
		}
	case "TraefikService":
		err = c.traefikService(spec)
	}
	m := &o.Metadata
	name, collides := x.names.of(o.Kind, m.Namespace, m.Name), x.names.collides(o.Kind, m.Namespace, m.Name)
	if collides && name != joinedName(m.Namespace, m.Name) {
		c.refuse(fmt.Errorf("an older %s has the name %s, so this one is called %s: rename it, or set safeNaming",
			o.Kind, joinedName(m.Namespace, m.Name), name))
	}
	switch {
	case err == nil:
		x.add(sections[o.Kind]+name, o.String(), spec)
	case collides: // references must find this object and fail, instead of finding the other one
		x.add(sections[o.Kind]+name, o.String(), invalid(err))
	}
	return err
}

// keepNulls returns a copy of the value at a path in a spec, with empty text for each null whose omission could lift a
// restriction. In a manifest, a null is usually a key without a value.
func keepNulls(kind string, value any, path []string) any {
	switch v := value.(type) {
	case nil:
		if provider.IsOptionalRestriction(path[len(path)-1]) ||
			(strings.HasPrefix(kind, "Middleware") && provider.NullIsEmpty(path)) {
			return ""
		}
	case []any:
		v = slices.Clone(v)
		for i := range v {
			v[i] = keepNulls(kind, v[i], path)
		}
		return v
	case map[string]any:
		v = maps.Clone(v)
		for key := range v {
			v[key] = keepNulls(kind, v[key], append(path, key))
		}
		return v
	}
	return value
}

// custom is the resource that is being translated.
type custom struct {
	*customs
	object *Custom
}

// invalid returns a placeholder for an invalid object. Package config rejects it, and everything that refers to it.
func invalid(err error) dynamic.Tree { return dynamic.Tree{"error": err.Error()} }

// onlyFields rejects fields that Traefik's schema does not have here. The API server passes them on if the CRDs have no
// schema. They may be misspelled restrictions, or keys of weir's configuration.
func onlyFields(object dynamic.Tree, what string, fields ...string) error {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if !slices.Contains(fields, key) {
			return fmt.Errorf("%s has the unknown field %q: correct or remove it", what, key)
		}
	}
	return nil
}

// joinedName is Traefik's name for an object. Objects in different namespaces can collide.
func joinedName(namespace, name string) string { return namespace + "-" + name }

// safeName is the name with safeNaming. It is unique, because a namespace cannot contain an underscore.
func safeName(namespace, name string) string { return namespace + "_" + name }

type customNames struct {
	safe    bool
	holders map[string][]string // by kind and joined name: the namespaces that have such an object, oldest first
}

// assignNames assigns names to objects, which must be sorted by age within each kind.
func assignNames(all []*Custom, safe bool) customNames {
	n := customNames{safe, make(map[string][]string)}
	for _, o := range all {
		key := o.Kind + " " + joinedName(o.Metadata.Namespace, o.Metadata.Name)
		n.holders[key] = append(n.holders[key], o.Metadata.Namespace)
	}
	return n
}

// of returns the name of an object, which need not exist. It never returns the name of an object in another namespace:
// the oldest object keeps the joined name, and the others get safe names.
func (n customNames) of(kind, namespace, name string) string {
	holders := n.holders[kind+" "+joinedName(namespace, name)]
	// generated names start with NAMESPACE/
	if n.safe || (len(holders) > 0 && holders[0] != namespace) || strings.Contains(name, "/") {
		return safeName(namespace, name)
	}
	return joinedName(namespace, name)
}

// collides reports whether several objects have the same joined name as this one.
func (n customNames) collides(kind, namespace, name string) bool {
	return !n.safe && len(n.holders[kind+" "+joinedName(namespace, name)]) > 1
}

// kindFor returns the variant of the kind Middleware or ServersTransport that the object refers to.
func (c *custom) kindFor(kind string) string {
	if protocols[c.object.Kind] == "tcp" {
		return kind + "TCP"
	}
	return kind
}

// namespaceOf returns the namespace of a reference.
func (c *custom) namespaceOf(ref dynamic.Tree) (string, error) {
	own := c.object.Metadata.Namespace
	namespace := cmp.Or(ref.Text("namespace"), own)
	if namespace != own && !c.CrossNamespace {
		return "", fmt.Errorf("%s is in another namespace: that needs allowCrossNamespace", ref.Text("name"))
	}
	return namespace, nil
}

// named resolves a reference to a name in the configuration. A name with an @ belongs to a file or another provider.
func (c *custom) named(kind string, ref dynamic.Tree) (string, error) {
	name := ref.Text("name")
	provider := objectid.Named(name).Provider()
	switch {
	case name == "":
		return "", nil
	case strings.HasPrefix(strings.ToLower(provider), "kubernetes") && !c.CrossNamespace:
		return "", fmt.Errorf("%s may be in another namespace: write its own name, without the provider, or set "+
			"allowCrossNamespace", name)
	case objectid.HasProvider(name):
		return name, c.checkCrossProvider(c.object.Metadata.Namespace, name)
	}
	namespace, err := c.namespaceOf(ref)
	c.deps.read(nameFact.of(kind, joinedName(namespace, name)))
	return c.names.of(kind, namespace, name) + "@" + CustomProvider, err
}

// allNamed resolves the references under the key middlewares.
func (c *custom) allNamed(of dynamic.Tree) (names []string, err error) {
	for _, ref := range of.Children("middlewares") {
		name, err := c.named(c.kindFor("Middleware"), ref)
		if err != nil {
			return nil, err
		}
		if name == "" {
			return nil, errors.New("a reference to a middleware has no name")
		}
		names = append(names, name)
	}
	return names, nil
}
