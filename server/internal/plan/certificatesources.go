package plan

import (
	"cmp"
	"crypto/tls"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/server/internal/claims"
)

// certificateSources holds the inputs of chooseCertificates. A plan keeps them, so that Patch can repeat the
// choice without parsing any key or rule.
type certificateSources struct {
	configured []*configuredCertificate // the default certificate, then the files' certificates, then the providers'
	claims     []claims.Claim           // sorted
	requests   []*certificateRequest    // sorted by compareRequests
	generated  []acme.Spec              // for the default certificate
	selfSigned bool                     // tls.stores asks for a self-signed default certificate

	// The results of chooseCertificates.
	loaded  []*tls.Certificate // Plan.Certificates after Load
	warning string             // about the claims; may be empty
}

// configuredCertificate is a valid certificate of the configuration.
type configuredCertificate struct {
	plan   Certificate
	parsed *tls.Certificate
	at     string   // path in the configuration
	names  []string // from CertificateNames
}

func (c *configuredCertificate) fromKubernetes() bool { return claims.FromKubernetes(c.at) }

// compareCertificates sorts the providers' entries of tls.certificates by path, after all other certificates.
func compareCertificates(a, b *configuredCertificate) int {
	key := func(path string) string {
		if strings.HasPrefix(path, "tls.certificates.") {
			return path
		}
		return ""
	}
	return cmp.Compare(key(a.at), key(b.at))
}

// compileCertificates compiles the configured certificates, the claims on hosts and the certificates to order.
func (c *compiler) compileCertificates() {
	s := &c.plan.sources
	add := func(at, cert, key string) {
		if p, parsed := c.keyPair(at, cert, key); parsed != nil {
			s.configured = append(s.configured, &configuredCertificate{p, parsed, at, CertificateNames(parsed.Leaf)})
		}
	}
	if store, d := c.cfg.TLS.DefaultStore(); d != nil {
		add("tls.stores."+store+".defaultCertificate", d.CertFile, d.KeyFile)
	}
	for i, cert := range c.cfg.TLS.Certificates {
		add(c.cfg.CertificatePath(i), cert.CertFile, cert.KeyFile)
	}
	for name, claim := range c.cfg.TLS.Claims {
		s.claims = append(s.claims, claims.Claim{Name: name, TLSClaim: claim})
	}
	slices.SortFunc(s.claims, claims.Compare)
	s.selfSigned = c.cfg.TLS.SelfSigned()
	c.compileACME()
	c.plan.chooseCertificates(c.cfg)
}

// chooseCertificates derives from the sources which certificates weir serves, and which it orders.
func (p *Plan) chooseCertificates(cfg *config.Config) {
	s := &p.sources
	p.Warnings = p.objectWarnings()
	p.Certificates, p.SelfSigned, s.loaded, s.warning = nil, s.selfSigned, nil, ""
	if slices.ContainsFunc(s.configured, (*configuredCertificate).fromKubernetes) {
		p.serveClaimed(cfg)
	} else {
		for _, c := range s.configured {
			p.serve(c.plan, c.parsed)
		}
	}
	specs := slices.Clone(s.generated)
	var last []acme.Spec // thousands of routers may ask for the same wildcard
	for _, r := range s.requests {
		if !slices.EqualFunc(r.specs, last, sameSpec) {
			specs, last = append(specs, r.specs...), r.specs
		}
	}
	if p.ACME.Specs = nil; len(specs) > 0 {
		index := NewCertificateIndex(s.loaded)
		p.ACME.Specs = acme.Consolidate(specs, func(name string) bool { return len(index.ForName(name, true)) > 0 })
	}
}

func sameSpec(a, b acme.Spec) bool { return a.Resolver == b.Resolver && slices.Equal(a.Names, b.Names) }

// objectWarnings returns a copy of the warnings without the one about all claims together.
func (p *Plan) objectWarnings() []string {
	return slices.DeleteFunc(slices.Clone(p.Warnings), func(text string) bool { return text == p.sources.warning })
}

func (p *Plan) serve(c Certificate, parsed *tls.Certificate) {
	p.Certificates, p.sources.loaded = append(p.Certificates, c), append(p.sources.loaded, c.limit(parsed))
}

// serveClaimed limits the certificates from Kubernetes to the names that they may serve, and omits those that may serve
// none.
func (p *Plan) serveClaimed(cfg *config.Config) {
	s := &p.sources
	a := s.assign()
	first, explicit := s.explicitDefault(cfg)
	if !explicit {
		first, p.SelfSigned = a.Oldest, p.SelfSigned || a.Grants[a.Oldest].Refused
	}
	serve := func(i int) {
		c, grant, limited := s.configured[i], a.Grants[i], s.configured[i].plan
		if limited.except = grant.Except; c.fromKubernetes() && !slices.Equal(grant.Names, c.names) {
			limited.limited, limited.names = true, grant.Names
		}
		if i == first || !limited.limited || len(limited.names) > 0 {
			p.serve(limited, c.parsed)
		}
	}
	p.Certificates = slices.Grow(p.Certificates, len(s.configured))
	serve(first)
	for i := range s.configured {
		if i != first {
			serve(i)
		}
	}
	if len(a.Denied) > 0 {
		s.warning = "certificates from Kubernetes are not used for " + Summarize(a.Denied) +
			" (files and the oldest claim on a host take precedence; tls.claims assigns hosts to namespaces)"
		p.Warnings = append(p.Warnings, s.warning)
	}
}

func (s *certificateSources) assign() claims.Assignment {
	all := make([]claims.Certificate, len(s.configured))
	for i, c := range s.configured {
		all[i] = claims.Certificate{Path: c.at, Names: c.names, Chain: c.plan.Chain}
	}
	var reserved []string
	for _, r := range s.requests {
		reserved = append(reserved, r.reserved...)
	}
	return claims.Assign(all, s.claims, reserved)
}

// explicitDefault returns the index of the certificate for unknown names. ok is false if the claims decide. A
// TLSStore's certificate takes precedence over certificates from outside Kubernetes only if those are not the default,
// or if the files name the store's namespace.
func (s *certificateSources) explicitDefault(cfg *config.Config) (index int, ok bool) {
	own := slices.IndexFunc(s.configured, func(c *configuredCertificate) bool { return !c.fromKubernetes() })
	first, store, p := s.configured[0].at, cfg.TLS.Stores["default"], cfg.Providers
	named := p != nil && p.KubernetesCRD != nil && p.KubernetesCRD.DefaultTLSNamespace != "" ||
		strings.Contains(first, "@kubernetesingressnginx.") // only defaultSSLCertificate defines this store
	if strings.HasPrefix(first, "tls.stores.") && (own < 0 || store != nil && store.SelfSigned || named) {
		return 0, true
	}
	return own, own >= 0
}

// LoadedCertificates returns the result of Load for each of the plan's certificates. The caller must not modify it.
func (p *Plan) LoadedCertificates() []*tls.Certificate { return slices.Clip(p.sources.loaded) }
