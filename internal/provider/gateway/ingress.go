package gateway

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// IngressProvider is the provider name for Ingresses.
const IngressProvider = "kubernetesingress"

// Ingress holds the fields of an Ingress that weir uses.
type Ingress struct {
	kubernetes.Base
	Spec struct {
		ClassName      *string         `json:"ingressClassName"`
		DefaultBackend *IngressBackend `json:"defaultBackend"`
		TLS            []struct {
			Hosts      []string `json:"hosts"`
			SecretName string   `json:"secretName"`
		} `json:"tls"`
		Rules []struct {
			Host string `json:"host"`
			HTTP struct {
				Paths []IngressPath `json:"paths"`
			} `json:"http"`
		} `json:"rules"`
	} `json:"spec"`
	Status struct {
		LoadBalancer struct {
			Ingress []IngressAddress `json:"ingress"`
		} `json:"loadBalancer"`
	} `json:"status"`
}

// Trim keeps the annotations that have an effect.
func (i *Ingress) Trim() {
	i.Metadata.Labels, i.Metadata.Annotations = nil, controllerAnnotations(i.Metadata.Annotations)
}

// IngressPath routes a path to a Service.
type IngressPath struct {
	Path     string         `json:"path"`
	PathType string         `json:"pathType"`
	Backend  IngressBackend `json:"backend"`
}

// IngressBackend names a port of a service.
type IngressBackend struct {
	Service *struct {
		Name string `json:"name"`
		Port struct {
			Name   string `json:"name"`
			Number int    `json:"number"`
		} `json:"port"`
	} `json:"service"`
}

// IngressAddress is an address in the status of an Ingress.
type IngressAddress struct {
	IP       string `json:"ip,omitempty"`
	Hostname string `json:"hostname,omitempty"`
}

// IngressClass assigns Ingresses to a controller.
type IngressClass struct {
	kubernetes.Base
	Spec struct {
		Controller string `json:"controller"`
	} `json:"spec"`
}

// Trim keeps the annotations.
func (c *IngressClass) Trim() { c.Metadata.Labels = nil }

const (
	classAnnotation   = "kubernetes.io/ingress.class"
	defaultAnnotation = "ingressclass.kubernetes.io/is-default-class"
	nginx             = ingressnginx.Prefix
	traefik           = "traefik.ingress.kubernetes.io/"
)

// IngressOptions are the options that only [TranslateIngresses] uses.
type IngressOptions struct {
	Entrypoints   []IngressEntrypoint // empty if unknown, in which case all names are accepted
	StrictPrefix  bool                // Traefik's prefixes match whole path segments
	IgnoreClasses bool                // only the class annotation selects ingresses
	MutualTLS     []string            // entrypoints that may require client certificates
	Guarded       []string            // those, and entrypoints with middlewares
}

// IngressEntrypoint is an entrypoint that can serve ingresses.
type IngressEntrypoint struct {
	Name    string
	TLS     bool // it terminates TLS for routers without TLS settings
	Default bool // it serves routers that name no entrypoint
}

// ingresses holds the state of a translation of ingresses.
type ingresses struct {
	*translator
	asTraefik  bool // weir emulates Traefik instead of ingress-nginx
	hosts      map[string]*hostSettings
	canaries   map[string][]*canary // by canaryKey
	routes     []*ingressRoute
	notes      []Note
	controller *ingressnginx.Controller
	flags      NginxOptions
	aliased    map[string]bool // names that an alias or a redirect serves

	slashRedirects  []*ingressRoute // added after all other routes, so that they lose ties
	servicesUnknown bool            // a missing Service may exist
}

// ingress is an Ingress that weir serves.
type ingress struct {
	*ingresses
	*Ingress
	*settings
	unit        *unit
	name        string
	entrypoints []IngressEntrypoint
	annotated   map[*Service]*serviceSettings
}

// TranslateIngresses translates Ingresses. It serves the given class, and every class whose controller is weir.
func TranslateIngresses(c *Cluster, class string, o Options) *Result {
	return translateAll(c, o, IngressProvider, func(t *translator) {
		x := &ingresses{translator: t, asTraefik: t.replacesTraefik(class)}
		mode := ingressnginx.AnnotationsOnly
		if t.hasClass(class, nginxController) {
			mode = ingressnginx.Additive
		}
		x.readController(mode)
		x.translate(func(i *Ingress) bool { return t.isServed(i, class) })
	})
}

func (x *ingresses) translate(isServed func(*Ingress) bool) {
	served := slices.DeleteFunc(slices.Clone(x.Ingresses), func(i *Ingress) bool {
		x.deps.enter(i)
		return !isServed(i)
	})
	for i := range entering(x.plan(served)) {
		i.claimHosts()
		x.deps.update(i.status())
	}
	addDefaultRoute(x)
	x.addRouters()
	for _, n := range x.notes {
		if n.Effect == Unsupported || n.Effect == Invalid {
			x.deps.current = cmp.Or(x.deps.units[n.Ingress], x.deps.unit(nil))
			x.deps.refuse(refusal(n))
		}
	}
}

// entering yields each Ingress while its unit is the current one.
func entering(all []*ingress) iter.Seq[*ingress] {
	return func(yield func(*ingress) bool) {
		for _, i := range all {
			i.deps.current = i.unit
			if !yield(i) {
				return
			}
		}
	}
}

// Notes reports how the annotations and paths of all Ingresses are translated. If c.Passwords is nil, as with
// manifests, the Secrets and ConfigMaps that annotations refer to are assumed to exist.
// configMap is the ConfigMap of ingress-nginx, or empty.
// validate, which may be nil, returns the errors in generated objects by path.
func Notes(c *Cluster, configMap string, validate func(objects map[string]any) map[string]string) []Note {
	t := newState(c, Options{ExternalNames: true}, NginxProvider).translator(c)
	x := &ingresses{translator: t, flags: NginxOptions{ConfigMap: configMap}}
	x.secrets.partial = c.Passwords == nil
	x.servicesUnknown = x.secrets.partial || len(c.Services) == 0
	x.readController(ingressnginx.Full)
	x.plan(c.Ingresses)
	forTraefik := func(i *Ingress) bool { return i.className() != "" && t.isTraefikClass(i.className()) }
	noteRivals(x, func(i *Ingress) bool { return !forTraefik(i) }, forTraefik)
	if validate != nil {
		noteRejected(x, validate)
	}
	return x.notes
}

// noteRejected adds a note for each middleware of an Ingress that the configuration does not accept.
func noteRejected(x *ingresses, validate func(map[string]any) map[string]string) {
	objects, ingresses := make(map[string]any), byName(x.Ingresses)
	for path, item := range x.items {
		m, ok := item.Value.(dynamic.Middleware)
		// The others refer to objects that may be unknown.
		if ok && m.AnyOf == nil && m.Errors == nil &&
			((m.BasicAuth == nil && m.DigestAuth == nil) || !x.secrets.partial) {
			objects[path] = dynamic.Encode(m)
		}
	}
	problems := validate(objects)
	for _, path := range slices.Sorted(maps.Keys(problems)) {
		name, key, _ := strings.Cut(path, "@"+x.provider)
		if i := ingresses[strings.TrimPrefix(x.items[name+"@"+x.provider].From, "Ingress ")]; i != nil {
			x.notes = append(x.notes, Note{i, "middleware" + key, Invalid, problems[path] + "; requests get 503"})
		}
	}
}

// plan sorts Ingresses by age and builds their routes. It returns the Ingresses that are not canaries.
func (x *ingresses) plan(all []*Ingress) (served []*ingress) {
	x.canaries, x.aliased = make(map[string][]*canary), make(map[string]bool)
	var canaries []*canary
	for _, spec := range oldestFirst(all) {
		x.deps.enter(spec)
		s, notes := x.readAnnotations(spec)
		x.notes = append(x.notes, notes...)
		if x.asTraefik && s.Value("ssl-redirect") == "" { // in Traefik, entrypoints do the redirects
			s.Redirects = false
		}
		if sticky := s.Balancer.Sticky; sticky != nil && x.provider == NginxProvider {
			sticky.Cookie.Key = cookieKey(&spec.Metadata)
		}
		i := &ingress{ingresses: x, Ingress: spec, settings: s, name: spec.Metadata.Key(), unit: x.deps.current}
		shareHosts(x.deps, slices.Concat(i.ruleHosts(), i.Aliases)...)
		if s.Canary != nil {
			canaries = append(canaries, i.addCanary()...)
			continue
		}
		i.findEntrypoints()
		served = append(served, i)
	}
	x.readHosts(served)
	for _, step := range []func(*ingress){(*ingress).checkHostWide, (*ingress).addRoutes, (*ingress).addHostRoutes} {
		for i := range entering(served) {
			step(i)
		}
	}
	x.routes = append(x.routes, x.slashRedirects...)
	for _, c := range canaries {
		c.reportUnused()
	}
	return served
}

func (i *ingress) note(part string, effect Effect, format string, args ...any) {
	i.notes = append(i.notes, Note{i.Ingress, part, effect, fmt.Sprintf(format, args...)})
}

func (t *translator) classes() []*IngressClass {
	if t.ForIngresses.IgnoreClasses {
		return nil
	}
	return t.IngressClasses
}

// isServed reports whether an Ingress has weir's class, or has none while weir's class is the default.
func (t *translator) isServed(i *Ingress, class string) bool {
	if t.ForIngresses.IgnoreClasses && i.Spec.ClassName != nil {
		return false
	}
	name := i.className()
	if name != "" && name == class {
		return true
	}
	if class == "" && t.replacesTraefik("") {
		return t.isTraefikClass(name)
	}
	return slices.ContainsFunc(t.classes(), func(c *IngressClass) bool {
		if c.Spec.Controller != Controller && c.Metadata.Name != class {
			return false
		}
		return c.Metadata.Name == name || (name == "" && c.Metadata.Annotations[defaultAnnotation] == "true")
	})
}

// replacesTraefik reports whether weir emulates Traefik: no IngressClass names weir, and class is empty or Traefik's.
func (t *translator) replacesTraefik(class string) bool {
	return t.isTraefikClass(class) &&
		!slices.ContainsFunc(t.classes(), func(c *IngressClass) bool { return c.Spec.Controller == Controller })
}

// isTraefikClass reports whether Traefik serves an ingress class by default.
func (t *translator) isTraefikClass(class string) bool {
	return class == "" || class == "traefik" || slices.ContainsFunc(t.classes(), func(c *IngressClass) bool {
		return c.Metadata.Name == class && c.Spec.Controller == "traefik.io/ingress-controller"
	})
}

// status returns an update if the addresses of the Ingress have changed.
func (i *ingress) status() []Update {
	now := []IngressAddress{}
	for _, a := range i.addresses() {
		if a.Type == "Hostname" {
			now = append(now, IngressAddress{Hostname: a.Value})
		} else {
			now = append(now, IngressAddress{IP: a.Value})
		}
	}
	for _, address := range i.flags.Addresses {
		if _, err := netip.ParseAddr(address); err == nil {
			now = append(now, IngressAddress{IP: address})
		} else {
			now = append(now, IngressAddress{Hostname: address})
		}
	}
	if (i.Address == (StatusAddress{}) && len(now) == 0) || slices.Equal(now, i.Status.LoadBalancer.Ingress) {
		return nil
	}
	return []Update{{"ingresses", i.Ingress, map[string]any{"loadBalancer": map[string]any{"ingress": now}}}}
}

// String returns the kind and name for messages.
func (i *Ingress) String() string { return "Ingress " + i.Metadata.Key() }
