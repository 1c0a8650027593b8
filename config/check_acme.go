package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"
)

// checkCertificatesResolvers checks the resolvers of certificates. Their certificates are no reason to refuse a router: without them, its
// clients get the default one.
func checkCertificatesResolvers(c *checker) {
	for _, name := range sortedKeys(c.cfg.CertificatesResolvers) {
		a, at := c.cfg.CertificatesResolvers[name].ACME, "certificatesResolvers."+name+".acme"
		if a == nil {
			c.warn("certificatesResolvers."+name, "is empty, so it gets no certificates", "write acme")
			continue
		}
		if u, err := url.Parse(a.CAServer); err != nil || u.Scheme != "https" || u.Host == "" {
			c.fail(at+".caServer", fmt.Sprintf("%q is not an https URL", abbreviated(a.CAServer)), "ACME needs https")
		}
		if a.HTTPChallenge != nil {
			checkChallengeEntryPoint(c, at+".httpChallenge.entryPoint", &a.HTTPChallenge.EntryPoint)
		}
		if !a.proves() && !c.brokenWithin(at) {
			c.warn(at, "has no challenge, so no CA gives it a certificate", "write httpChallenge, tlsChallenge or dnsChallenge")
		}
		if a.OnDemand != nil {
			a.OnDemand.check(c, at+".onDemand")
		}
		if d := a.DNSChallenge; d != nil {
			for i, written := range d.Resolvers {
				if _, wrong := parseNameserver(written, "udp"); wrong != nil {
					c.fail(fmt.Sprintf("%s.dnsChallenge.resolvers[%d]", at, i), wrong.message, wrong.hint)
				}
			}
		}
	}
	for _, t := range c.cfg.resolvedTLS() {
		for i, d := range t.domains {
			d.check(c, fmt.Sprintf("%s.domains[%d]", t.at, i))
		}
		checkResolverName(c, t.at+".certResolver", t.resolver)
	}
	for _, name := range sortedKeys(c.cfg.TLS.Stores) {
		if g, at := c.cfg.TLS.Stores[name].DefaultGeneratedCert, "tls.stores."+name+".defaultGeneratedCert"; g != nil {
			if len(g.Domain.Names()) == 0 {
				c.fail(at+".domain", "has no name", "write main")
			}
			g.Domain.check(c, at+".domain")
			checkResolverName(c, at+".resolver", &g.Resolver)
		}
	}
}

// check refuses to get certificates for any name that a stranger thinks of.
func (o *ACMEOnDemand) check(c *checker, at string) {
	if len(o.Names) == 0 && o.URL == "" {
		c.fail(at, "allows no name", "write names, or the url of a server that knows them")
	}
	for i, name := range o.Names {
		if o.Names[i] = strings.ToLower(name); !isCertificateName(name) {
			c.failf(fmt.Sprintf("%s.names[%d]", at, i), "%q is not a name for a certificate", abbreviated(name))
		}
	}
	if u, err := url.Parse(o.URL); o.URL != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "") {
		c.failf(at+".url", "%q is not an http or https URL", abbreviated(o.URL))
	}
}

// Servers returns the addresses of Resolvers with their ports.
func (d *DNSChallenge) Servers() (servers []string) {
	for _, written := range d.Resolvers {
		addr, _ := parseNameserver(written, "udp") // checked before
		servers = append(servers, addr.String())
	}
	return servers
}

// proves reports whether there is a way to prove control of a name.
func (a *ACME) proves() bool {
	return a.HTTPChallenge != nil || a.TLSChallenge != nil || a.DNSChallenge != nil
}

func checkChallengeEntryPoint(c *checker, at string, name *string) {
	checkReference(c, at, name, "entryPoints", c.cfg.EntryPoints)
	e := c.cfg.EntryPoints[*name]
	if e == nil {
		return
	}
	if l, err := ParseListen(e.Address); err == nil && l.Network != "tcp" {
		c.failf(at, "%q listens on %s and HTTP is for tcp", *name, l.Network)
	}
}

// resolvedTLS is where a router or an entrypoint names a resolver of certificates.
type resolvedTLS struct {
	at       string
	resolver *string
	domains  []TLSDomain
}

// resolvedTLS returns all such places.
func (c *Config) resolvedTLS() (all []resolvedTLS) {
	for _, name := range sortedKeys(c.EntryPoints) {
		if t := c.EntryPoints[name].HTTP.TLS; t != nil {
			all = append(all, resolvedTLS{"entryPoints." + name + ".http.tls", &t.CertResolver, t.Domains})
		}
	}
	if c.HTTP != nil {
		for _, name := range sortedKeys(c.HTTP.Routers) {
			if t := c.HTTP.Routers[name].TLS; t != nil {
				all = append(all, resolvedTLS{"http.routers." + name + ".tls", &t.CertResolver, t.Domains})
			}
		}
	}
	for _, name := range sortedKeys(c.TCP.Routers) {
		if t := c.TCP.Routers[name].TLS; t != nil {
			all = append(all, resolvedTLS{"tcp.routers." + name + ".tls", &t.CertResolver, t.Domains})
		}
	}
	return all
}

func (d TLSDomain) check(c *checker, at string) {
	for _, name := range d.Names() {
		if !isCertificateName(name) {
			c.failf(at, "%q is not a name for a certificate", abbreviated(name))
		}
	}
}

// checkResolverName checks a reference to a resolver of certificates, which may be empty.
func checkResolverName(c *checker, at string, name *string) {
	if plain, ok := strings.CutSuffix(*name, "@file"); ok {
		*name = plain
	}
	if *name != "" && !c.resolves(*name) && !c.brokenAt("certificatesResolvers."+*name) {
		hint := suggestion(*name, sortedKeys(c.cfg.CertificatesResolvers))
		c.warnf(at, hint, "no %q in certificatesResolvers: clients get the default certificate", abbreviated(*name))
	}
}

// isCertificateName reports whether a CA could put a name into a certificate: a host name, a wildcard or an address.
func isCertificateName(name string) bool {
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	return isHostName(strings.TrimPrefix(name, "*."))
}
