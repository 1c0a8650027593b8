package gateway

import (
	"fmt"
	"slices"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// IngressProvider is the name after the @ of objects that ingresses define.
const IngressProvider = "kubernetesingress"

// Ingress has rules for HTTP requests, and annotations that say more.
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

// IngressPath leads requests to a service.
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

// IngressAddress is where an ingress can be reached.
type IngressAddress struct {
	IP       string `json:"ip,omitempty"`
	Hostname string `json:"hostname,omitempty"`
}

// IngressClass says which controller serves its ingresses.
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
	nginx             = "nginx.ingress.kubernetes.io/"
	traefik           = "traefik.ingress.kubernetes.io/"
)

// IngressOptions are the options that only the translation of ingresses needs.
type IngressOptions struct {
	Entrypoints   []IngressEntrypoint // none = unknown: all names are accepted
	StrictPrefix  bool                // Traefik's prefixes match whole path elements
	IgnoreClasses bool                // only the class annotation selects ingresses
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
	traefiks    bool // weir replaces Traefik, not ingress-nginx
	hosts       map[string]*hostSettings
	secureBelow map[string]bool      // wildcards, and the empty host, that cover a host with TLS
	canaries    map[string][]*canary // by canaryKey
	routes      []*ingressRoute
	notes       []Note
}

// ingress is an Ingress that weir serves.
type ingress struct {
	*ingresses
	*Ingress
	*settings
	name        string
	entrypoints []IngressEntrypoint
	annotated   map[*Service]*serviceSettings
}

// TranslateIngresses returns the configuration and the statuses of a cluster's ingresses. class is the name of those to serve beside the ones whose
// IngressClass names weir.
func TranslateIngresses(c *Cluster, class string, o Options) *Result {
	t := newTranslator(c, o, IngressProvider)
	x := &ingresses{translator: t, traefiks: t.replacesTraefik(class)}
	r := new(Result)
	for _, i := range x.plan(slices.DeleteFunc(slices.Clone(c.Ingresses), func(i *Ingress) bool { return !t.isServed(i, class) })) {
		i.claimHosts()
		r.Updates = append(r.Updates, i.status()...)
	}
	x.addRouters()
	for _, n := range x.notes {
		if n.Effect == Unsupported || n.Effect == Wrong {
			t.refused = append(t.refused, refusal(n))
		}
	}
	t.finish(r)
	return r
}

// Notes returns what becomes of the annotations and paths of all ingresses. Without any list of passwords, as with manifests, those that ingresses
// name are taken to be there.
func Notes(c *Cluster) []Note {
	x := &ingresses{translator: newTranslator(c, Options{}, IngressProvider)}
	if c.Passwords == nil {
		x.passwords = nil
	}
	x.plan(slices.Clone(c.Ingresses))
	return x.notes
}

// plan sorts ingresses by age and finds their routes. It returns those that are not canaries.
func (x *ingresses) plan(all []*Ingress) (served []*ingress) {
	slices.SortFunc(all, func(a, b *Ingress) int { return older(&a.Base, &b.Base) })
	x.canaries = make(map[string][]*canary)
	var canaries []*canary
	for _, spec := range all {
		s, notes := read(x.translator, spec)
		x.notes = append(x.notes, notes...)
		if x.traefiks && s.value("ssl-redirect") == "" { // there, entrypoints redirect
			s.redirects = false
		}
		i := &ingress{ingresses: x, Ingress: spec, settings: s, name: spec.Metadata.Namespace + "/" + spec.Metadata.Name}
		if s.canary != nil {
			canaries = append(canaries, i.addCanary()...)
			continue
		}
		i.findEntrypoints()
		served = append(served, i)
	}
	x.readHosts(served)
	for _, i := range served {
		i.addRoutes()
	}
	for _, c := range canaries {
		c.reportUnused()
	}
	return served
}

// note reports a problem with a part of an ingress.
func (i *ingress) note(part string, effect Effect, format string, args ...any) {
	i.notes = append(i.notes, Note{i.Ingress, part, effect, fmt.Sprintf(format, args...)})
}

// classes returns the IngressClasses that select ingresses.
func (t *translator) classes() []*IngressClass {
	if t.ForIngresses.IgnoreClasses {
		return nil
	}
	return t.IngressClasses
}

// isServed reports whether an ingress is for weir: by its class, or because it has none and weir's class is the default one.
func (t *translator) isServed(i *Ingress, class string) bool {
	if t.ForIngresses.IgnoreClasses && i.Spec.ClassName != nil {
		return false
	}
	name := or(i.Spec.ClassName, i.Metadata.Annotations[classAnnotation])
	if name != "" && name == class {
		return true
	}
	if class == "" && t.replacesTraefik("") {
		return t.isTraefiks(name)
	}
	return slices.ContainsFunc(t.classes(), func(c *IngressClass) bool {
		if c.Spec.Controller != Controller && c.Metadata.Name != class {
			return false
		}
		return c.Metadata.Name == name || name == "" && c.Metadata.Annotations[defaultAnnotation] == "true"
	})
}

// replacesTraefik reports whether ingresses are served as Traefik does: nobody has made a class for weir, and the one that it is told, if any, is Traefik's.
func (t *translator) replacesTraefik(class string) bool {
	return t.isTraefiks(class) && !slices.ContainsFunc(t.classes(), func(c *IngressClass) bool { return c.Spec.Controller == Controller })
}

// isTraefiks reports whether Traefik serves the ingresses of a class if it is told none.
func (t *translator) isTraefiks(class string) bool {
	return class == "" || class == "traefik" || slices.ContainsFunc(t.classes(), func(c *IngressClass) bool {
		return c.Metadata.Name == class && c.Spec.Controller == "traefik.io/ingress-controller"
	})
}

// status returns the addresses of an ingress if they have changed.
func (i *ingress) status() []Update {
	now := []IngressAddress{}
	for _, a := range i.addresses() {
		if a.Type == "Hostname" {
			now = append(now, IngressAddress{Hostname: a.Value})
		} else {
			now = append(now, IngressAddress{IP: a.Value})
		}
	}
	if i.Address == (StatusAddress{}) || slices.Equal(now, i.Status.LoadBalancer.Ingress) {
		return nil
	}
	return []Update{{"ingresses", i.Ingress, map[string]any{"loadBalancer": map[string]any{"ingress": now}}}}
}

// String returns the name of an ingress, for people.
func (i *Ingress) String() string { return "Ingress " + i.Metadata.Namespace + "/" + i.Metadata.Name }
