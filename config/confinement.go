package config

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/rule"
)

// Confinement limits what the objects of one provider may use. A nil list sets no limit; an empty list allows nothing.
type Confinement struct {
	Hosts       []string `yaml:"hosts" secret:"no" doc:"Host names that the provider's routers and certificates may use: shop.example.com, *.example.com for one label, or **.example.com for any number of labels. Default: all hosts."`
	EntryPoints []string `yaml:"entryPoints" secret:"no" doc:"Entrypoints that the provider's routers may use. Default: all entrypoints."`
	References  []string `yaml:"references" secret:"no" doc:"Objects in the files and in other providers that the provider may refer to, such as auth@file, public-*@file or api@internal. Default: all objects."`
}

// confinement returns the limits of a provider, or nil. An entry for nomad also applies to nomad-prod, unless that has its own.
func (p *Providers) confinement(provider string) (found *Confinement) {
	if p == nil || provider == "" {
		return nil
	}
	kind, _, _ := strings.Cut(provider, "-")
	for name, limits := range p.Confinement {
		switch {
		case strings.EqualFold(name, provider):
			return limits
		case strings.EqualFold(name, kind):
			found = limits
		}
	}
	return found
}

// confinementAt returns the limits for the object that a path is in, or nil.
func (c *checker) confinementAt(at string) *Confinement {
	return c.cfg.Providers.confinement(objectid.ProviderOf(at))
}

// checkConfinement checks providers.confinement. It runs before the checks that enforce it.
func (p *Providers) checkConfinement(c *checker) {
	if p == nil {
		return
	}
	seen := make(map[string]bool)
	for _, name := range sortedKeys(p.Confinement) {
		limits, at, lower := p.Confinement[name], "providers.confinement."+name, strings.ToLower(name)
		if !slices.Contains(p.names(), lower) || seen[lower] {
			c.fail(at, "does not name a configured provider, or names one twice", "the providers are "+strings.Join(p.names(), ", "))
		}
		seen[lower] = true
		for key, list := range map[string]*[]string{"hosts": &limits.Hosts, "entryPoints": &limits.EntryPoints, "references": &limits.References} {
			if *list == nil && c.cfg.Written(at+"."+key) {
				*list = []string{}
			}
		}
		for i, host := range limits.Hosts {
			if _, err := rule.ParseHTTPHost(host); err != nil {
				c.fail(fmt.Sprintf("%s.hosts[%d]", at, i), err.Error(), "")
			}
		}
		checkNames(c, at+".entryPoints", limits.EntryPoints, entryPoints, c.cfg.EntryPoints)
		for i, pattern := range limits.References {
			if strings.Count(pattern, "@") != 1 || strings.Count(pattern, "*") > 1 {
				c.fail(fmt.Sprintf("%s.references[%d]", at, i), fmt.Sprintf("%q is not NAME@PROVIDER with at most one *", abbreviated(pattern)), "for example, auth@file or *@file")
			}
		}
	}
}

// checkConfinedHosts checks the host names of the routers and certificates of confined providers.
func checkConfinedHosts(c *checker) {
	if p := c.cfg.Providers; p == nil || len(p.Confinement) == 0 {
		return
	}
	for _, protocol := range protocols {
		for _, r := range c.routersOf(protocol) {
			at := protocol + ".routers." + r.name + ".rule"
			expr, err := rule.Parse(r.rule)
			if limits := c.confinementAt(at); err == nil && len(r.parents) == 0 && !limits.allowsRule(expr) {
				c.fail(at, "matches hosts that providers.confinement does not allow", "use only "+limits.allowedHosts())
			}
		}
	}
	for _, t := range c.cfg.resolvedTLS() {
		for _, domain := range t.domains {
			checkConfinedNames(c, t.at+".domains", domain.Names())
		}
	}
	for i, cert := range c.cfg.TLS.Certificates {
		if at := c.cfg.CertificatePath(i); c.confinementAt(at) != nil {
			checkConfinedNames(c, at, certificateHosts(cert.CertFile))
		}
	}
	for _, name := range sortedKeys(c.cfg.TLS.Stores) {
		if at := "tls.stores." + name; !c.confinementAt(at).allowsHost(rule.HostPattern{Kind: rule.Any, Name: "*"}) {
			c.fail(at, "applies to all hosts, which providers.confinement does not allow", "define the default certificate in a file")
		}
	}
}

func checkConfinedNames(c *checker, at string, names []string) {
	limits := c.confinementAt(at)
	for _, name := range names {
		if p, _ := rule.ParseHTTPHost(name); !limits.allowsHost(p) {
			c.fail(at, fmt.Sprintf("providers.confinement does not allow the host %q", abbreviated(name)), "use only "+limits.allowedHosts())
			return
		}
	}
}

// certificateHosts returns the names and addresses of the first certificate in PEM text.
func certificateHosts(text string) []string {
	chain, _ := PEM(text)
	for _, block := range blocksOf(chain) {
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			continue
		}
		names := cert.DNSNames
		for _, ip := range cert.IPAddresses {
			names = append(names, ip.String())
		}
		if len(names) == 0 {
			names = []string{cert.Subject.CommonName}
		}
		return names
	}
	return nil // other checks reject it
}

// The methods below accept a nil Confinement, which allows everything.

func (l *Confinement) hostPatterns() (all []rule.HostPattern) {
	for _, host := range l.Hosts {
		if p, err := rule.ParseHTTPHost(host); err == nil {
			all = append(all, p)
		}
	}
	return all
}

func (l *Confinement) allowedHosts() string {
	if len(l.Hosts) == 0 {
		return "UDP routers without a rule: no host is allowed"
	}
	return strings.Join(l.Hosts, ", ")
}

func (l *Confinement) allowsHost(p rule.HostPattern) bool {
	return l == nil || l.Hosts == nil || slices.ContainsFunc(l.hostPatterns(), func(allowed rule.HostPattern) bool { return allowed.Covers(p) })
}

func (l *Confinement) allowsRule(e rule.Expr) bool {
	if l == nil {
		return true
	}
	names, any := rule.Hosts(e)
	if any {
		names = []rule.HostPattern{{Kind: rule.Any, Name: "*"}}
	}
	return !slices.ContainsFunc(names, func(p rule.HostPattern) bool { return !l.allowsHost(p) })
}

// narrow limits a rule to the allowed hosts. It returns nil if nothing is left.
func (l *Confinement) narrow(e rule.Expr, f rule.Family) rule.Expr {
	if l.allowsRule(e) {
		return e
	}
	var allowed []rule.Expr
	for _, p := range l.hostPatterns() {
		if m := rule.MatchHost(f, p); rule.Check(m, f) == nil {
			allowed = append(allowed, m)
		}
	}
	if e = rule.AllOf(rule.AnyOf(allowed...), e); len(allowed) == 0 || !rule.CanMatch(e) {
		return nil
	}
	return e
}

// allowsEntryPoint always allows the entrypoints that the provider itself defines.
func (l *Confinement) allowsEntryPoint(name, provider string) bool {
	return l == nil || l.EntryPoints == nil || slices.Contains(l.EntryPoints, name) ||
		objectid.ProviderOf(name) == provider
}

// allowsReference reports whether an object of a provider may refer to a name. A name without a provider is in the files.
func (l *Confinement) allowsReference(name, provider string) bool {
	if l == nil || l.References == nil || objectid.ProviderOf(name) == provider {
		return true
	}
	name = objectid.Named(name).Qualified(objectid.File)
	return slices.ContainsFunc(l.References, func(pattern string) bool {
		prefix, suffix, wildcard := strings.Cut(pattern, "*")
		rest, ok := strings.CutPrefix(name, prefix)
		return ok && ((rest == "" && !wildcard) || (wildcard && strings.HasSuffix(rest, suffix)))
	})
}
