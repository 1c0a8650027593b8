package gateway

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
)

// NginxProvider is the provider name for Ingresses that get all defaults of ingress-nginx.
const NginxProvider = "kubernetesingressnginx"

// nginxController is the controller in ingress-nginx's IngressClass.
const nginxController = "k8s.io/ingress-nginx"

// NginxOptions correspond to the flags of ingress-nginx. Objects are named NAMESPACE/NAME.
type NginxOptions struct {
	Class, Controller         string
	ClassByName, WithoutClass bool
	Namespace                 string   // empty means all
	SelectsNamespaces         bool     // only the namespaces in the Cluster are served
	HTTP, HTTPS               string   // entrypoints; empty means the default ones
	Addresses                 []string // for the status
	OtherClass                *string  // the class for TranslateIngresses; nil if that provider is disabled

	ConfigMap, TCPServices, UDPServices string
	DefaultCertificate, DefaultBackend  string

	Keys       map[string]string // defaults for the keys of the ConfigMap
	IPStrategy *dynamic.IPStrategy
}

// NewNginxKinds returns the kinds for [TranslateNginx]. namespaces is an optional label selector.
func NewNginxKinds(namespaces string) *Kinds {
	k := NewIngressKinds("")
	if namespaces != "" {
		k.namespaces = kindOf[Namespace]("", "namespaces", required, "v1")
		k.namespaces.Labels, k.namespaces.Global = namespaces, true
	}
	return k
}

// TranslateNginx translates Ingresses and ConfigMaps as ingress-nginx does.
func TranslateNginx(c *Cluster, n NginxOptions, o Options) *Result {
	return translateAll(c, o, NginxProvider, func(t *translator) { translateNginx(t, n) })
}

func translateNginx(t *translator, n NginxOptions) {
	x := &ingresses{translator: t, flags: n}
	x.readController(ingressnginx.Full)
	streams := addStreams(x, "tcp", n.TCPServices)
	addStreams(x, "udp", n.UDPServices)
	x.ForIngresses.Entrypoints = slices.Clone(x.ForIngresses.Entrypoints)
	for at := range x.ForIngresses.Entrypoints {
		e := &x.ForIngresses.Entrypoints[at]
		e.Default = e.Name == n.HTTP || e.Name == n.HTTPS || (e.Default && !slices.Contains(streams, e.Name))
	}
	addDefaultCertificate(x)
	if n.OtherClass != nil {
		noteRivals(x, x.servedAsNginx, func(i *Ingress) bool { return t.isServed(i, *n.OtherClass) })
	}
	x.translate(x.servedAsNginx)
}

func (x *ingresses) readController(mode ingressnginx.Mode) {
	x.controller = ingressnginx.NewController(ingressnginx.Options{
		Mode: mode, ConfigMap: x.flags.ConfigMap, Keys: x.flags.Keys, IPStrategy: x.flags.IPStrategy,
		ExternalNames: x.ExternalNames, Objects: x.secrets, Partial: x.secrets.partial,
	})
	for _, key := range slices.Sorted(maps.Keys(x.controller.Results)) {
		r := x.controller.Results[key]
		if r.Closes {
			r.Text += "; it may restrict access, so all requests are refused"
		}
		x.notes = append(x.notes, Note{nil, key, r.Effect, r.Text})
	}
}

func (x *ingresses) servedAsNginx(i *Ingress) bool {
	n, namespace := &x.flags, i.Metadata.Namespace
	if (n.Namespace != "" && n.Namespace != namespace) || (n.SelectsNamespaces && x.namespaces.get("/"+namespace) == nil) {
		return false
	}
	if name := i.Spec.ClassName; name != nil {
		return (n.ClassByName && *name == n.Class) || x.hasClass(*name, n.Controller)
	}
	name, annotated := i.Metadata.Annotations[classAnnotation]
	return (annotated && name == n.Class) || (!annotated && n.WithoutClass)
}

func (t *translator) hasClass(name, controller string) bool {
	return slices.ContainsFunc(t.classes(), func(c *IngressClass) bool {
		return c.Metadata.Name == name && c.Spec.Controller == controller
	})
}

// serves reports whether the provider's settings allow a scheme at an entrypoint.
func (x *ingresses) serves(s side) bool {
	own, other := x.flags.HTTP, x.flags.HTTPS
	if s.tls {
		own, other = other, own
	}
	name := s.entrypoint.Name
	return own+other == "" || name == own || (own == "" && name != other)
}

func addDefaultCertificate(x *ingresses) {
	name := x.flags.DefaultCertificate
	if name == "" {
		return
	}
	s := x.secrets.certificate(name)
	if s == nil || s.check() != nil {
		text := "there is no Secret " + name + " with a certificate and its key"
		x.notes = append(x.notes, Note{nil, "defaultSSLCertificate", Invalid, text})
		return
	}
	store := x.add("tls.stores.default", "Secret "+name, dynamic.TLSStore{DefaultCertificate: s.keyPair()})
	fallback := claim{certificates: []string{"tls.stores." + store + ".defaultCertificate"}, shared: true}
	x.addClaim("Secret", &s.Metadata, "defaultCertificate", fallback)
}

// defaultBackend returns the service for requests that match no path.
func (x *ingresses) defaultBackend() string {
	if service := x.firstPort(x.flags.DefaultBackend); service != "" {
		return service
	}
	return x.reply("404")
}

// firstPort returns the service for the first port of a Service, or "". A Service with a restriction is not used.
func (x *ingresses) firstPort(name string) string {
	s := x.services.get(name)
	if s == nil || len(s.Spec.Ports) == 0 {
		return ""
	}
	for annotation, value := range s.Metadata.Annotations {
		if restricts(annotation, value) {
			return ""
		}
	}
	return x.pool("http.services."+name+":default", s, s.Spec.Ports[0], dynamic.LoadBalancer{Scheme: "http"})
}

// addDefaultRoute sends the requests that no Ingress serves to the default backend.
func addDefaultRoute(x *ingresses) {
	if x.flags.DefaultBackend == "" {
		return
	}
	x.deps.enter(nil)
	shareHosts(x.deps, "")
	spec := new(Ingress)
	spec.Metadata.Namespace, spec.Metadata.Name = "_controller", "default"
	s, _ := x.readAnnotations(spec)
	s.Redirects = false
	i := &ingress{
		ingresses: x, Ingress: spec, settings: s, name: spec.Metadata.Key(), entrypoints: x.defaultEntrypoints(),
		unit: x.deps.current,
	}
	x.hosts[""] = &hostSettings{owner: i} // the annotations of rules without a host do not apply
	i.define()
	i.addPath(i.name, "", nil, ingressBackend{service: x.defaultBackend()})
}

// streamTarget matches NAMESPACE/SERVICE:PORT, and whether to accept and to send the PROXY protocol.
var streamTarget = regexp.MustCompile(`^([^/:]+/[^/:]+):([^:]+)(?::(PROXY)?(?::(PROXY)?)?)?$`)

// addStreams adds the routers for tcp-services or udp-services, and returns their entrypoints.
func addStreams(x *ingresses, section, configMap string) (used []string) {
	if configMap == "" {
		return nil
	}
	data := x.secrets.ConfigMapData(configMap)
	if data == nil {
		x.notes = append(x.notes, Note{nil, section + "-services", Invalid, "there is no ConfigMap " + configMap})
	}
	for _, key := range slices.Sorted(maps.Keys(data)) {
		number, _ := strconv.Atoi(key)
		entrypoints := x.entrypointsFor(port{section == "udp", number})
		if err := addStream(x, section, key, strings.TrimSpace(data[key]), entrypoints); err != nil {
			x.notes = append(x.notes, Note{nil, section + "-services " + key, Invalid, err.Error()})
		}
		used = append(used, entrypoints...)
	}
	return used
}

func addStream(x *ingresses, section, key, target string, entrypoints []string) error {
	m := streamTarget.FindStringSubmatch(target)
	switch {
	case m == nil:
		return errors.New("it is not NAMESPACE/SERVICE:PORT")
	case len(entrypoints) == 0:
		return errors.New("no entrypoint has this port: add one to entryPoints")
	case x.services.get(m[1]) == nil:
		return fmt.Errorf("there is no Service %s", m[1])
	}
	s := x.services.get(m[1])
	p := s.port(m[2], section == "udp",
		func(p *ServicePort) bool { return p.Name == m[2] || strconv.Itoa(p.Port) == m[2] })
	if p == nil {
		return fmt.Errorf("the Service %s has no %s port %s", m[1], strings.ToUpper(section), m[2])
	}
	router, balancer := dynamic.Router{EntryPoints: entrypoints}, dynamic.LoadBalancer{}
	if section == "tcp" {
		router.Rule = serverNameRule("")
		if m[4] != "" {
			balancer.Extra = dynamic.Tree{"proxyProtocol": dynamic.Tree{"version": 1}}
		}
	}
	router.Service = x.pool(section+".services.port-"+key, s, *p, balancer)
	x.add(section+".routers.port-"+key, "the ConfigMap for "+section+"-services", router)
	return nil
}
