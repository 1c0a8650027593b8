package plan

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
)

// acme plans which certificates weir gets itself.
func (c *compiler) acme() (p acme.Plan) {
	for _, name := range control.SortedKeys(c.cfg.CertificatesResolvers) {
		if a := c.cfg.CertificatesResolvers[name].ACME; a != nil && (a.HTTPChallenge != nil || a.TLSChallenge != nil || a.DNSChallenge != nil) {
			p.Resolvers = append(p.Resolvers, c.certificatesResolver(name, a))
		}
	}
	if len(p.Resolvers) == 0 {
		return p
	}
	var configured []*tls.Certificate
	for _, own := range c.plan.Certificates {
		if cert, err := own.Load(); err == nil { // certificates reports the others
			configured = append(configured, cert)
		}
	}
	index := NewCertificateIndex(configured)
	if _, g := c.cfg.TLS.DefaultGenerated(); g != nil {
		p.DefaultName = strings.ToLower(g.Domain.Names()[0])
	}
	p.Specs = acme.Consolidate(c.wantedCertificates(p.Resolvers), func(name string) bool { return len(index.ForName(name, true)) > 0 })
	return p
}

func (c *compiler) certificatesResolver(name string, a *config.ACME) acme.Resolver {
	at := "certificatesResolvers." + name + ".acme"
	r := acme.Resolver{
		Name: name, CA: a.CAServer, Email: a.Email, KeyType: a.KeyType, Profile: a.Profile, PreferredChain: a.PreferredChain,
		SystemRoots: a.CASystemCertPool, ServerName: a.CAServerName,
		Timeout: time.Duration(a.ClientTimeout), HeaderTimeout: time.Duration(a.ClientResponseHeaderTimeout),
	}
	r.Storage, r.TraefikFile = a.Directory()
	if r.Storage == "" {
		r.Storage = filepath.Join(stateDirectory(os.Getenv), "certificates")
	}
	if info, err := os.Stat(r.Storage); err == nil && !info.IsDir() {
		c.fail(at+".storage", r.Storage+" is not a directory", "weir keeps a file for each certificate; the name of a file of Traefik's must end in .json")
	}
	if len(a.CACertificates) > 0 {
		r.Roots = c.caFiles(at+".caCertificates", a.CACertificates)
	}
	if a.EAB != nil {
		r.EAB = acme.EAB{KeyID: a.EAB.KID, HMAC: a.EAB.HMACEncoded}
	}
	if h := a.HTTPChallenge; h != nil {
		r.HTTP = &acme.Challenge{Delay: time.Duration(h.Delay)}
	}
	if o := a.OnDemand; o != nil {
		r.OnDemand = &acme.OnDemand{Names: o.Names, URL: o.URL}
	}
	if t := a.TLSChallenge; t != nil {
		r.TLSALPN = &acme.Challenge{Delay: time.Duration(t.Delay)}
	}
	if d := a.DNSChallenge; d != nil {
		r.DNS = &acme.DNSChallenge{
			Provider: d.Provider, Resolvers: d.Servers(), Delay: time.Duration(max(d.Propagation.DelayBeforeChecks, d.DelayBeforeCheck)),
			SkipChecks: d.Propagation.DisableChecks || d.DisablePropagationCheck, SkipAuthoritative: d.Propagation.DisableANSChecks,
		}
		if known := acme.DNSProviders(); !slices.Contains(known, d.Provider) {
			c.fail(at+".dnsChallenge.provider", fmt.Sprintf("weir has no DNS provider %q", d.Provider), "there are "+strings.Join(known, ", ")+"; exec runs a program of yours, and go build -tags alldns adds those of lego")
		}
	}
	return r
}

// wantedCertificates returns what routers and entrypoints ask for, and the default certificate.
func (c *compiler) wantedCertificates(resolvers []acme.Resolver) (all []acme.Spec) {
	add := func(at, resolver string, domains []config.TLSDomain, e rule.Expr) {
		i := slices.IndexFunc(resolvers, func(r acme.Resolver) bool { return r.Name == resolver })
		if i < 0 {
			return
		}
		var sets [][]string
		for _, d := range domains {
			sets = append(sets, d.Names())
		}
		if len(domains) == 0 {
			sets = slices.Collect(slices.Chunk(hostNames(e), resolvers[i].MaxNames()))
			if len(sets) == 0 {
				c.warn(at+": no certificate is ordered, because the rule names no host", "write tls.domains")
			}
		}
		for _, names := range sets {
			if wild := slices.IndexFunc(names, func(n string) bool { return strings.HasPrefix(n, "*.") }); wild >= 0 && !resolvers[i].SupportsWildcards() {
				c.warn(fmt.Sprintf("%s: no certificate is ordered for %s", at, names[wild]), "CAs give wildcards only for dnsChallenge, which the resolver "+resolver+" does not have")
				continue
			}
			all = append(all, acme.NewSpec(resolver, names))
		}
	}
	if at, g := c.cfg.TLS.DefaultGenerated(); g != nil {
		add(at, g.Resolver, []config.TLSDomain{g.Domain}, nil)
	}
	for _, name := range control.SortedKeys(c.plan.Routers) {
		if p := c.plan.Routers[name]; p.TLS == l4.Terminate {
			t := c.cfg.TCP.Routers[name].TLS
			add("tcp.routers."+name, t.CertResolver, t.Domains, p.Rule)
		}
	}
	if c.cfg.HTTP == nil {
		return all
	}
	for _, name := range control.SortedKeys(c.cfg.HTTP.Routers) {
		r := c.cfg.HTTP.Routers[name]
		for _, entrypoint := range r.EntryPoints {
			if t := c.cfg.RouterTLS(r, entrypoint); t != nil {
				add("http.routers."+name, t.CertResolver, t.Domains, c.plan.HTTP.Routers[name].Rule)
			}
		}
	}
	return all
}

// warn adds a warning that only the compiler can find.
func (c *compiler) warn(text, hint string) {
	if text = fmt.Sprintf("%s (%s)", text, hint); !slices.Contains(c.plan.Warnings, text) {
		c.plan.Warnings = append(c.plan.Warnings, text)
	}
}

// hostNames returns the hosts for which a rule can match, none if it can match for any.
func hostNames(e rule.Expr) (names []string) {
	hosts, _ := rule.Hosts(e)
	for _, h := range hosts {
		if h.Kind == rule.Exact || h.Kind == rule.Wildcard {
			names = append(names, h.Name)
		}
	}
	return names
}

// answersChallenges reports whether a CA asks at an entrypoint, which therefore speaks HTTP even without routers.
func (c *compiler) answersChallenges(entrypoint string) bool {
	for _, r := range c.cfg.CertificatesResolvers {
		if r.ACME != nil && r.ACME.HTTPChallenge != nil && cmp.Or(r.ACME.HTTPChallenge.EntryPoint, " ") == entrypoint {
			return true
		}
	}
	return false
}
