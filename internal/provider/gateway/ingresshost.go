package gateway

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/provider/ingressnginx"
)

// hostSettings are shared by all Ingresses of a host. Rules without a host use the empty host.
type hostSettings struct {
	owner       *ingress // the oldest Ingress with a rule for the host; nil if only a redirect serves it
	closedBy    *ingress // an Ingress with a host-wide restriction that cannot be translated, or nil
	regex       bool     // paths are regular expressions
	prioritized bool     // the owner's namespace uses router.priority
	hasRoot     bool     // some route matches all paths
	protected   bool     // some path may deny requests
	likeNginx   bool     // an ingress-nginx annotation protects some path
	tlsOptions  string   // the TLS options of the owner's namespace
	aliases     []string

	snippets      map[string]*ingress // the oldest Ingress with a server snippet, by namespace
	reroutes      bool                // a snippet may send a request to another path
	appRoot       []dynamic.RequestRule
	clientCert    *ingressnginx.ClientCert
	clientOptions string   // the TLS options for clientCert
	passedThrough []string // entrypoints that do not terminate TLS
}

func hostName(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

func (x *ingresses) host(name string) *hostSettings {
	if x.hosts[name] == nil {
		x.hosts[name] = new(hostSettings)
	}
	return x.hosts[name]
}

// ruleHosts returns the sorted, distinct hosts of the rules. An Ingress with only a default backend has the empty host.
func (i *Ingress) ruleHosts() (all []string) {
	for _, r := range i.Spec.Rules {
		all = append(all, hostName(r.Host))
	}
	if len(all) == 0 && i.Spec.DefaultBackend != nil {
		return []string{""}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// shareHosts records that an Ingress uses the settings and routes of some hosts, and of the wildcards that cover them.
func shareHosts(d *dependencies, hosts ...string) {
	for _, host := range hosts {
		d.share(hostFact.of(host))
		for _, pattern := range patternsFor(host) {
			d.read(hostFact.of(pattern))
		}
	}
}

// readHosts computes the settings of all hosts. The Ingresses must be sorted by age.
func (x *ingresses) readHosts(all []*ingress) {
	x.hosts = make(map[string]*hostSettings)
	for i := range entering(all) {
		for _, name := range i.ruleHosts() {
			h := x.host(name)
			if h.owner == nil {
				h.owner = i
			}
			if h.closedBy == nil && i.closesHosts && (i.closesShared || i.owns(h)) {
				h.closedBy = i
			}
			i.readHostWide(name, h)
			h.regex = h.regex || i.Regex
			h.likeNginx = h.likeNginx || (i.protects() && len(i.named) == 0 && i.tlsOptions == "")
			switch {
			case i.owns(h):
				h.prioritized = h.prioritized || i.priority != 0
				if h.tlsOptions == "" {
					h.tlsOptions = i.tlsOptions
				}
			case i.priority != 0 && !x.asTraefik:
				i.note(traefik+"router.priority", Unsupported,
					"it is ignored for %q, a host of the older %s", name, h.owner)
			}
		}
		i.secureHosts()
	}
	x.readAliases(all)
}

// owns reports whether a host belongs to the namespace of the ingress.
func (i *ingress) owns(h *hostSettings) bool {
	return h.owner != nil && h.owner.Metadata.Namespace == i.Metadata.Namespace
}

func (i *ingress) secureHosts() {
	secure := func(name string) {
		i.deps.mark(secureFact.of(name))
		i.deps.mark(securedByFact.of(name, i.Metadata.Namespace))
		for _, pattern := range patternsFor(name) {
			i.deps.mark(secureBelowFact.of(pattern))
		}
	}
	listed, all := make(map[string]bool), i.tls || (len(i.Spec.Rules) == 0 && len(i.Spec.TLS) > 0)
	for _, entry := range i.Spec.TLS {
		all = all || len(entry.Hosts) == 0
		for _, name := range entry.Hosts {
			listed[hostName(name)] = true
			secure(hostName(name))
		}
	}
	for _, name := range i.ruleHosts() {
		if all || slices.ContainsFunc(patternsFor(name), func(pattern string) bool { return listed[pattern] }) {
			secure(name)
		}
	}
}

// readAliases assigns aliases to hosts. As in ingress-nginx, an alias gets the paths of all Ingresses of its host. A
// rule for the same name takes precedence, unless it is from a newer Ingress in another namespace.
func (x *ingresses) readAliases(all []*ingress) {
	first := make(map[string]*ingress)
	for _, i := range all {
		hosts := i.ruleHosts()
		for _, alias := range i.Aliases {
			if first[alias] == nil {
				first[alias] = i
			}
			h := x.hosts[alias]
			switch {
			case h != nil && i.owns(h):
			case h != nil && h.owner != nil && older(h.owner.Ingress, i.Ingress) < 0:
				i.note(nginx+"server-alias", Invalid, "%s is ignored: it is a host of the older %s", alias, h.owner)
			case first[alias].Metadata.Namespace != i.Metadata.Namespace:
				i.note(nginx+"server-alias", Invalid,
					"%s is ignored: it is an alias of the older %s", alias, first[alias])
			default:
				x.aliased[alias] = true
				for _, name := range hosts {
					x.hosts[name].aliases = append(x.hosts[name].aliases, alias)
				}
			}
		}
	}
	for _, h := range x.hosts {
		slices.Sort(h.aliases)
		h.aliases = slices.Compact(h.aliases)
	}
}

// security holds the TLS settings of a route.
type security struct {
	secure     bool   // it is served over TLS
	redirects  bool   // HTTP requests are redirected to HTTPS
	options    string // name of the TLS options; empty means the default ones
	ownOptions bool   // the Ingress names the options, so they override those of the entrypoint

	clientOptions string // replace options, except at entrypoints that require client certificates
}

// security returns the TLS settings for a host or one of its aliases. A route is also served over TLS if an overlapping
// route is, which would otherwise get its requests.
func (i *ingress) security(host, alias string, protected bool) security {
	secureBelow := func(name string) bool { return isPattern(name) && i.deps.marked(secureBelowFact.of(name)) }
	s := security{secure: protected && (secureBelow(host) || secureBelow(alias)), redirects: i.AlwaysRedirects}
	for _, name := range slices.Concat([]string{host, alias}, patternsFor(host), patternsFor(alias)) {
		if i.deps.marked(secureFact.of(name)) {
			s.secure = true
			if i.hosts[name] != nil {
				s.options = i.hosts[name].tlsOptions
			}
			break
		}
	}
	shared := i.hosts[host]
	s.secure = s.secure || i.controller.Mode >= ingressnginx.Additive || shared.clientCert != nil || i.Passthrough
	if i.tls {
		s.options, s.ownOptions = i.tlsOptions, i.tlsOptions != ""
	}
	if !s.ownOptions && shared.tlsOptions == "" {
		s.clientOptions = shared.clientOptions
	}
	// A newer namespace must not force redirects on a host, and an alias may lack a certificate.
	h := i.hosts[alias]
	if i.Redirects && !i.closed {
		securedBy := func(o *ingress) bool { return i.deps.marked(securedByFact.of(alias, o.Metadata.Namespace)) }
		s.redirects = s.redirects || securedBy(i) || (h != nil && h.owner != nil && securedBy(h.owner))
	}
	return s
}

// claimHosts defines an Ingress's certificates and claims its hosts, if the Ingress or an entrypoint has TLS.
func (i *ingress) claimHosts() {
	if len(i.Spec.TLS) == 0 && !i.tls &&
		!slices.ContainsFunc(i.entrypoints, func(e IngressEntrypoint) bool { return e.TLS }) {
		return
	}
	c := claim{hosts: slices.Concat(i.ruleHosts(), i.Aliases)}
	for _, entry := range i.Spec.TLS {
		for _, name := range entry.Hosts {
			c.hosts = append(c.hosts, hostName(name))
		}
		at := i.Metadata.Namespace + "/" + entry.SecretName
		switch s := i.secrets.certificate(at); {
		case entry.SecretName == "": // the certificate is configured elsewhere
		case s == nil:
			i.note("tls", Invalid, "there is no Secret %s of the type %s or Opaque", at, tlsSecret)
		case s.check() != nil:
			i.note("tls", Invalid, "the Secret %s holds no certificate and its key", at)
		default:
			c.certificates = append(c.certificates, i.addCertificate(s))
		}
	}
	i.addClaim("Ingress", &i.Metadata, "", c)
}
