package plan

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/file/statefile"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/flavor"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/server/internal/claims"
	"github.com/weirlb/weir/server/internal/control"
)

// compileACME compiles the certificate resolvers, and the requests for certificates.
func (c *compiler) compileACME() {
	p, s := &c.plan.ACME, &c.plan.sources
	for _, name := range control.SortedKeys(c.cfg.CertificatesResolvers) {
		a := c.cfg.CertificatesResolvers[name].ACME
		if a != nil && (a.HTTPChallenge != nil || a.TLSChallenge != nil || a.DNSChallenge != nil) {
			p.Resolvers = append(p.Resolvers, c.certificatesResolver(name, a))
		}
	}
	if at, g := c.cfg.TLS.DefaultGenerated(); g != nil && len(p.Resolvers) > 0 {
		p.DefaultName = strings.ToLower(g.Domain.Names()[0])
		s.generated = c.specs(p.Resolvers, resolverUse{at: at, resolver: g.Resolver, domains: []config.TLSDomain{g.Domain}})
	}
	for _, use := range resolverUses(c.cfg) {
		r := &certificateRequest{at: use.at}
		if !use.passthrough {
			r.specs = c.specs(p.Resolvers, use)
		}
		if !objectid.FromKubernetes(use.at) {
			r.reserved.Names = slices.Concat(use.names(1)...)
		}
		s.requests = append(s.requests, r)
	}
}

// certificateRequest is a compiled resolverUse.
type certificateRequest struct {
	at       string // the path of the router
	specs    []acme.Spec
	reserved claims.Reservation // the names that no certificate from Kubernetes may serve
}

// compareRequests sorts TCP routers before HTTP routers, and then by name.
func compareRequests(a, b *certificateRequest) int {
	return cmp.Or(cmp.Compare(b.at[0], a.at[0]), cmp.Compare(a.at, b.at))
}

func (c *compiler) certificatesResolver(name string, a *config.ACME) acme.Resolver {
	at := "certificatesResolvers." + name + ".acme"
	r := acme.Resolver{
		Name: name, CA: a.CAServer, Email: a.Email, KeyType: a.KeyType, Profile: a.Profile,
		PreferredChain: a.PreferredChain, SystemRoots: a.CASystemCertPool, ServerName: a.CAServerName,
		Timeout: time.Duration(a.ClientTimeout), HeaderTimeout: time.Duration(a.ClientResponseHeaderTimeout),
	}
	r.Storage, r.TraefikFile = a.Directory()
	if r.Storage == "" {
		r.Storage = filepath.Join(statefile.Dir(os.Getenv), "certificates")
	}
	if info, err := os.Stat(r.Storage); err == nil && !info.IsDir() {
		c.fail(at+".storage", r.Storage+" is not a directory",
			"weir stores one file per certificate; to import Traefik's storage file, its name must end in .json")
	}
	r.Roots = c.caFiles(at+".caCertificates", a.CACertificates)
	if len(a.CACertificates) == 0 {
		c.trustFromEnvironment(at, &r)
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
			Provider: d.Provider, Resolvers: d.Servers(), SkipAuthoritative: d.Propagation.DisableANSChecks,
			Delay:      time.Duration(max(d.Propagation.DelayBeforeChecks, d.DelayBeforeCheck)),
			SkipChecks: d.Propagation.DisableChecks || d.DisablePropagationCheck,
		}
		if hint, err := acme.CheckDNSProvider(d.Provider); err != nil {
			message := err.Error()
			if c.cfg.Defaults == "traefik" && !flavor.Slim {
				c.warn(at, message+": stored certificates are served, but none is ordered or renewed", hint)
			} else {
				c.fail(at+".dnsChallenge.provider", message, hint)
			}
		}
	}
	return r
}

// trustFromEnvironment applies lego's variables for a private CA.
func (c *compiler) trustFromEnvironment(at string, r *acme.Resolver) {
	const variable = "LEGO_CA_CERTIFICATES"
	for _, file := range filepath.SplitList(os.Getenv(variable)) {
		if pem := c.environmentPEM(at, variable, file); pem != "" {
			r.Roots = append(r.Roots, pem+"\n"...)
		}
	}
	system, _ := strconv.ParseBool(os.Getenv("LEGO_CA_SYSTEM_CERT_POOL"))
	r.SystemRoots = r.SystemRoots || system
	r.ServerName = cmp.Or(r.ServerName, os.Getenv("LEGO_CA_SERVER_NAME"))
}

// environmentPEM returns the content of a PEM file that an environment variable names, or "" after a warning.
func (c *compiler) environmentPEM(at, variable, file string) string {
	if file == "" {
		return ""
	}
	text, err := textfile.Read(file, textfile.MaxSize)
	if _, ok := config.PEM(string(text)); err == nil && !ok {
		err = fmt.Errorf("%s is not in PEM format", file)
	}
	if err != nil {
		c.warn(at, fmt.Sprintf("cannot use %s: %v", variable, err), "correct the variable, or unset it")
		return ""
	}
	return string(text)
}

// resolverUse is the use of a certificate resolver by a router, or for the default certificate.
type resolverUse struct {
	at, resolver, rule string
	domains            []config.TLSDomain // if empty, the rule's hosts are used
	passthrough        bool
}

// resolverUses returns the uses by all routers, in the order of compareRequests.
func resolverUses(cfg *config.Config) (all []resolverUse) {
	for _, name := range control.SortedKeys(cfg.TCP.Routers) {
		r := cfg.TCP.Routers[name]
		if t := r.TLS; t != nil && t.CertResolver != "" {
			all = append(all, resolverUse{
				"tcp.routers." + name, t.CertResolver, r.Rule, t.Domains, t.Passthrough,
			})
		}
	}
	tcp := len(all)
	for name, r := range cmp.Or(cfg.HTTP, &config.HTTP{}).Routers {
		for _, entrypoint := range r.EntryPoints {
			if t := cfg.RouterTLS(r, entrypoint); t != nil && t.CertResolver != "" {
				all = append(all, resolverUse{"http.routers." + name, t.CertResolver, r.Rule, t.Domains, false})
			}
		}
	}
	slices.SortStableFunc(all[tcp:], func(a, b resolverUse) int { return cmp.Compare(a.at, b.at) })
	return all
}

// names returns the names of each requested certificate. The hosts of a rule are split into groups of at most limit.
func (r resolverUse) names(limit int) (sets [][]string) {
	for _, d := range r.domains {
		sets = append(sets, d.Names())
	}
	expr, err := rule.Parse(r.rule)
	if len(sets) > 0 || err != nil {
		return sets
	}
	var names []string
	hosts, _ := rule.Hosts(expr)
	for _, h := range hosts {
		if h.Kind == rule.Exact || h.Kind == rule.Wildcard {
			names = append(names, h.Name)
		}
	}
	return slices.Collect(slices.Chunk(names, limit))
}

// specs returns the certificates to order for a request, and warns about those that cannot be ordered.
func (c *compiler) specs(resolvers []acme.Resolver, r resolverUse) (all []acme.Spec) {
	i := slices.IndexFunc(resolvers, func(known acme.Resolver) bool { return known.Name == r.resolver })
	if i < 0 {
		return nil
	}
	sets := r.names(resolvers[i].MaxNames())
	if len(sets) == 0 {
		c.warn(r.at, "no certificate is ordered, because the rule names no host", "set tls.domains")
	}
	for _, names := range sets {
		wildcard := slices.IndexFunc(names, func(n string) bool { return strings.HasPrefix(n, "*.") })
		if wildcard >= 0 && !resolvers[i].SupportsWildcards() {
			c.warn(r.at, "no certificate is ordered for "+names[wildcard],
				"wildcard certificates require dnsChallenge, which the resolver "+r.resolver+" does not have")
			continue
		}
		all = append(all, acme.NewSpec(r.resolver, names))
	}
	return all
}

// servesChallenges reports whether an entrypoint receives HTTP-01 challenges, and so serves HTTP even without routers.
func (c *compiler) servesChallenges(entrypoint string) bool {
	for _, r := range c.cfg.CertificatesResolvers {
		if a := r.ACME; a != nil && a.HTTPChallenge != nil && cmp.Or(a.HTTPChallenge.EntryPoint, " ") == entrypoint {
			return true
		}
	}
	return false
}
