package gateway

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
)

// readHostWide applies the ingress-nginx annotations that concern a whole host. The oldest Ingress wins, and only the
// host's namespace can change what other namespaces serve.
func (i *ingress) readHostWide(name string, h *hostSettings) {
	if i.Server != nil || i.Reroutes() {
		readServerSnippet(i, name, h)
	}
	if !i.owns(h) {
		return
	}
	if h.appRoot == nil {
		h.appRoot = i.AppRoot
	}
	if h.clientCert == nil && i.ClientCert != nil {
		options := dynamic.TLSOptions{Extra: i.TLS, ClientAuth: i.ClientCert.Auth}
		id, _ := digest(options)
		h.clientCert, h.clientOptions = i.ClientCert, addShared(i, "tls.options.clients/"+id, options)
	}
}

func readServerSnippet(i *ingress, name string, h *hostSettings) {
	namespace := i.Metadata.Namespace
	h.reroutes = h.reroutes || i.Reroutes()
	if i.Server == nil {
		return
	}
	if h.snippets == nil {
		h.snippets = make(map[string]*ingress)
	}
	switch first := h.snippetFor(namespace); {
	case first == nil && i.owns(h):
		h.snippets[namespace] = i
	case first == nil:
		h.snippets[namespace] = i
		i.note("host "+name, Unsupported, "server-snippet applies only to the paths of its own namespace, because "+
			"the host belongs to the older %s", h.owner)
	case first.Value("server-snippet") != i.Value("server-snippet"):
		i.note("host "+name, Unneeded, "as in ingress-nginx, only the server-snippet of the older %s applies", first)
	}
}

// snippetFor returns the Ingress whose server snippet applies to the paths of a namespace, or nil.
func (h *hostSettings) snippetFor(namespace string) *ingress {
	return cmp.Or(h.snippets[namespace], h.snippets[h.owner.Metadata.Namespace])
}

func (h *hostSettings) forNamespace(i *ingress) ingressnginx.Host {
	host := ingressnginx.Host{ClientCert: h.clientCert, AppRoot: h.appRoot, Reroutes: h.reroutes}
	if from := h.snippetFor(i.Metadata.Namespace); from != nil {
		host.Server = from.Server
	}
	return host
}

// checkHostWide closes an Ingress whose TLS annotations cannot apply to one of its hosts.
func (i *ingress) checkHostWide() {
	for _, name := range i.ruleHosts() {
		h, n := i.hosts[name], Note{Ingress: i.Ingress, Annotation: "host " + name, Effect: Unsupported}
		switch own := i.ClientCert; {
		case own != nil && h.clientCert == nil:
			h.closedBy = cmp.Or(h.closedBy, i)
			n.Text = fmt.Sprintf("auth-tls-secret must be set in the namespace of the older %s", h.owner)
		case own != nil && own.Required && !reflect.DeepEqual(own.Auth, h.clientCert.Auth):
			n.Text = "an older Ingress has another CA for client certificates"
		case i.Passthrough && (name == "" || name[0] == '*' || !i.owns(h)):
			n.Text = "ssl-passthrough needs an exact host that no older Ingress in another namespace has"
		default:
			continue
		}
		i.failClosed(&n)
		i.notes = append(i.notes, n)
	}
}

// withoutAnnotations returns an Ingress like i for routes that only the settings of the host apply to.
func withoutAnnotations(i *ingress) *ingress {
	bare, s := *i, *i.settings
	s.Settings = i.controller.Read(ingressnginx.Ingress{Namespace: i.Metadata.Namespace, Name: i.Metadata.Name})
	s.Redirects, s.AlwaysRedirects = i.Redirects, i.AlwaysRedirects
	bare.settings, bare.name = &s, i.name+"/host"
	bare.define()
	return &bare
}

// addHostRoutes adds what a host needs besides its paths. It runs after all Ingresses have added their routes.
func (i *ingress) addHostRoutes() {
	for _, name := range i.ruleHosts() {
		h := i.hosts[name]
		isolates := h.owner == i && i.needsFallback(name)
		if isolates && i.closed {
			i.addPath(i.name+"/host/"+name, name, nil, ingressBackend{service: i.reply("404")})
		}
		if !i.owns(h) || i.closed {
			continue
		}
		allPaths := isolates || (h.snippetFor(i.Metadata.Namespace) == i && name != "")
		if allPaths || i.AppRoot != nil { // snippets and app-root also apply to requests that match no path
			before := len(i.routes)
			withoutAnnotations(i).addPath(i.name+"/host/"+name, name, nil, ingressBackend{service: i.defaultBackend()})
			for _, r := range i.routes[before:] {
				if !allPaths {
					r.path.expr = matcher("Path", "/")
				}
			}
		}
		if i.WWWRedirect && name != "" && name[0] != '*' {
			addWWWRedirect(i, name)
		}
		if i.Passthrough && h.passedThrough == nil {
			addPassthrough(i, name, h)
		}
	}
}

// needsFallback reports whether a host's unmatched paths would reach a wildcard, or a rule without a host. In
// ingress-nginx, they go to the default backend.
func (x *ingresses) needsFallback(host string) bool {
	served := func(pattern string) bool { return x.hosts[pattern] != nil }
	return x.controller.Mode == ingressnginx.Full && !x.hosts[host].hasRoot &&
		slices.ContainsFunc(patternsFor(host), served)
}

func addWWWRedirect(i *ingress, host string) {
	other, hadPrefix := strings.CutPrefix(host, "www.")
	if !hadPrefix {
		other = "www." + host
	}
	shareHosts(i.deps, other)
	if h := i.host(other); h.owner != nil || i.aliased[other] {
		return
	}
	i.aliased[other] = true
	redirect := dynamic.RequestRules(dynamic.RequestRule{
		When:     dynamic.When(dynamic.Condition{Value: "{hostPort}", Regex: `:(\d+)$`}),
		Redirect: "{scheme}://" + host + ":{1}{originalURI}", Status: i.controller.RedirectStatus(),
	}, dynamic.RequestRule{Redirect: "{scheme}://" + host + "{originalURI}", Status: i.controller.RedirectStatus()})
	i.routes = append(i.routes, &ingressRoute{
		from: i, name: i.name + "/www/" + other, host: other, shared: i.hosts[other], fallback: true,
		service: i.reply("404"), middlewares: []string{i.share(middleware{Value: redirect})},
		security: security{secure: i.security(host, other, false).secure},
	})
}

// addPassthrough sends a host's TLS connections to the Service of its root path.
func addPassthrough(i *ingress, host string, h *hostSettings) {
	b := i.rootBackend(host)
	switch {
	case b == nil:
		i.note("host "+host, Unneeded, "as in ingress-nginx, ssl-passthrough has no effect without the path /")
		return
	case h.protected || i.controller.Protects():
		i.note("host "+host, Unsupported, "weir terminates TLS, because ssl-passthrough would bypass a restriction")
		return
	}
	router := dynamic.Router{
		Rule: matcher("HostSNI", host).String(), TLS: &dynamic.RouterTLS{Passthrough: new(true)},
		Service: i.emptyService("tcp"),
	}
	if s, port := i.findService(b); port != nil {
		at := fmt.Sprintf("tcp.services.%s:%d", s.Metadata.Key(), port.Port)
		router.Service = i.pool(at, s, *port, dynamic.LoadBalancer{})
	}
	for _, e := range i.entrypoints {
		if slices.Contains(i.ForIngresses.Guarded, e.Name) {
			i.note("host "+host, Unsupported,
				"weir terminates TLS at %s, because that entrypoint has middlewares or client certificates", e.Name)
		} else if i.serves(side{e, true}) {
			h.passedThrough = append(h.passedThrough, e.Name)
		}
	}
	if len(i.ForIngresses.Entrypoints) > 0 {
		router.EntryPoints = h.passedThrough
	}
	if len(h.passedThrough) > 0 {
		i.add("tcp.routers."+i.name+"/"+host, i.String(), router)
	}
}

func (i *Ingress) rootBackend(host string) *IngressBackend {
	for _, r := range i.Spec.Rules {
		for n, p := range r.HTTP.Paths {
			if hostName(r.Host) == host && cmp.Or(p.Path, "/") == "/" {
				return &r.HTTP.Paths[n].Backend
			}
		}
	}
	return i.Spec.DefaultBackend
}
