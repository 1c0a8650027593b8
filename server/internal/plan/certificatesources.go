package plan

import (
	"cmp"
	"crypto/tls"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/server/internal/certindex"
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

	// The results of chooseCertificates, which its next call updates.
	assignment claims.Assignment                             // empty without certificates from Kubernetes
	limited    map[*configuredCertificate]limitedCertificate // the certificates that do not serve exactly their names
	loaded     []*tls.Certificate                            // Plan.Certificates after Load
	warning    config.Problem                                // about the claims; may be zero
	index      certindex.Index                               // of loaded; empty if there is nothing to order
	orders     acme.Consolidation
}

// configuredCertificate is a valid certificate of the configuration.
type configuredCertificate struct {
	plan       Certificate
	parsed     *tls.Certificate
	at         string // path in the configuration
	claimed    claims.Certificate
	kubernetes bool
}

func newConfiguredCertificate(at string, p Certificate, parsed *tls.Certificate) *configuredCertificate {
	claimed := claims.Certificate{Path: at, Names: certindex.Names(parsed.Leaf), Chain: parsed.Certificate}
	return &configuredCertificate{p, parsed, at, claimed, objectid.FromKubernetes(at)}
}

// limitedCertificate is a configured certificate with the limits that the claims set.
type limitedCertificate struct {
	plan   *Certificate
	loaded *tls.Certificate
}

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
			s.configured = append(s.configured, newConfiguredCertificate(at, p, parsed))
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
	s, before, first := &p.sources, p.sources.loaded, 0
	p.Warnings = p.objectWarnings()
	p.SelfSigned, s.warning = s.selfSigned, config.Problem{}
	if slices.ContainsFunc(s.configured, func(c *configuredCertificate) bool { return c.kubernetes }) {
		first = p.applyClaims(cfg)
	} else {
		s.assignment, s.limited = claims.Assignment{}, nil
	}
	p.serve(first)
	p.ACME.Specs = s.consolidate(!slices.Equal(before, s.loaded))
}

// consolidate returns the certificates to order. reloaded says whether loaded has changed.
func (s *certificateSources) consolidate(reloaded bool) []acme.Spec {
	var all []*acme.Spec
	var last []acme.Spec // thousands of routers may ask for the same wildcard
	add := func(specs []acme.Spec) {
		if !slices.EqualFunc(specs, last, acme.Spec.Equal) {
			for i := range specs {
				all = append(all, &specs[i])
			}
			last = specs
		}
	}
	add(s.generated)
	for _, r := range s.requests {
		add(r.specs)
	}
	var index certindex.Index
	if len(all) > 0 {
		index = s.index.Update(s.loaded)
	}
	isConfigured := func(name string) bool { return len(index.ForName(name, true)) > 0 }
	s.index, s.orders = index, s.orders.Update(all, isConfigured, reloaded)
	return s.orders.Specs
}

// objectWarnings returns a copy of the warnings without the one about all claims together.
func (p *Plan) objectWarnings() config.Problems {
	return slices.DeleteFunc(slices.Clone(p.Warnings), func(w config.Problem) bool { return w == p.sources.warning })
}

// serve lists the certificates, beginning with the default. It omits the others that may serve no name.
func (p *Plan) serve(first int) {
	s, n := &p.sources, len(p.sources.configured)
	p.Certificates, s.loaded = nil, nil
	if n == 0 {
		return
	}
	p.Certificates, s.loaded = make([]*Certificate, 1, n), make([]*tls.Certificate, 1, n)
	for i, c := range s.configured {
		served := cmp.Or(s.limited[c], limitedCertificate{&c.plan, c.parsed})
		if i == first {
			p.Certificates[0], s.loaded[0] = served.plan, served.loaded
		} else if !served.plan.limited || len(served.plan.names) > 0 {
			p.Certificates, s.loaded = append(p.Certificates, served.plan), append(s.loaded, served.loaded)
		}
	}
}

// applyClaims limits the certificates from Kubernetes, and returns the index of the default certificate.
func (p *Plan) applyClaims(cfg *config.Config) int {
	s := &p.sources
	s.assign()
	if denied := s.assignment.Denied(); len(denied) > 0 {
		s.warning = config.Problem{
			Message: "certificates from Kubernetes are not used for " + Summarize(denied),
			Hint:    "files and the oldest claim on a host take precedence; tls.claims assigns hosts to namespaces",
		}
		p.Warnings = append(p.Warnings, s.warning)
	}
	first, explicit := s.explicitDefault(cfg)
	if !explicit {
		oldest := claims.OldestCertificate(s.claims)
		first = max(0, slices.IndexFunc(s.configured, func(c *configuredCertificate) bool { return c.at == oldest }))
		p.SelfSigned = p.SelfSigned || s.assignment.Refused(&s.configured[first].claimed)
	}
	return first
}

// assign updates assignment and limited.
func (s *certificateSources) assign() {
	all := make([]*claims.Certificate, len(s.configured))
	for i, c := range s.configured {
		all[i] = &c.claimed
	}
	var reserved []*claims.Reservation
	for _, r := range s.requests {
		if len(r.reserved.Names) > 0 {
			reserved = append(reserved, &r.reserved)
		}
	}
	assignment, changed := s.assignment.Update(all, s.claims, reserved)
	limited := make(map[*configuredCertificate]limitedCertificate, len(s.limited))
	for _, c := range s.configured {
		l := s.limited[c]
		if changed[&c.claimed] && c.kubernetes {
			l = c.limitTo(assignment.Grant(&c.claimed))
		}
		if l.plan != nil {
			limited[c] = l
		}
	}
	s.assignment, s.limited = assignment, limited
}

// limitTo applies a grant. The result is zero if the certificate needs no limits.
func (c *configuredCertificate) limitTo(names, except []string) limitedCertificate {
	p := c.plan
	p.except = except
	if !slices.Equal(names, c.claimed.Names) {
		p.limited, p.names = true, names
	} else if len(except) == 0 {
		return limitedCertificate{}
	}
	return limitedCertificate{new(p), p.limit(c.parsed)}
}

// explicitDefault returns the index of the certificate for unknown names. ok is false if the claims decide. A
// TLSStore's certificate takes precedence over certificates from outside Kubernetes only if those are not the default,
// or if the files name the store's namespace.
func (s *certificateSources) explicitDefault(cfg *config.Config) (index int, ok bool) {
	own := slices.IndexFunc(s.configured, func(c *configuredCertificate) bool { return !c.kubernetes })
	first, store, p := s.configured[0].at, cfg.TLS.Stores["default"], cfg.Providers
	named := (p != nil && p.KubernetesCRD != nil && p.KubernetesCRD.DefaultTLSNamespace != "") ||
		objectid.ProviderOf(first) == "kubernetesingressnginx" // only defaultSSLCertificate defines this store
	if strings.HasPrefix(first, "tls.stores.") && (own < 0 || (store != nil && store.SelfSigned) || named) {
		return 0, true
	}
	return own, own >= 0
}

// LoadedCertificates returns the result of Load for each of the plan's certificates. The caller must not modify it.
func (p *Plan) LoadedCertificates() []*tls.Certificate { return slices.Clip(p.sources.loaded) }
