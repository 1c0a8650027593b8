package plan

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/server/internal/control"
)

// configuredCertificate is a valid certificate of the configuration.
type configuredCertificate struct {
	plan  Certificate
	at    string   // its path
	names []string // see certificateNames
}

// ofNamespace reports whether the object at a path comes from a Kubernetes namespace.
func ofNamespace(path string) bool { return strings.Contains(path, "@kubernetes") }

// wildcardFor returns the wildcard that covers a name in a certificate.
func wildcardFor(name string) string {
	_, parent, _ := strings.Cut(name, ".")
	return "*." + parent
}

// limitCertificates limits the certificates of Kubernetes namespaces to the names that they may serve, and drops those without any. The first
// certificate of the result is the default one, unless selfSigned is true. The warning names hosts that do not get their namespace's certificate.
func limitCertificates(cfg *config.Config, all []configuredCertificate) (limited []configuredCertificate, selfSigned bool, warning string) {
	if !slices.ContainsFunc(all, func(c configuredCertificate) bool { return ofNamespace(c.at) }) {
		return all, false, ""
	}
	x := newCertificateClaims(cfg, all)
	unserved := x.assign()
	first, explicit := x.defaultCertificate(cfg)
	limited = []configuredCertificate{all[first]}
	for i, c := range all {
		if i != first && (!c.plan.limited || len(c.plan.names) > 0) {
			limited = append(limited, c)
		}
	}
	// As the default, a certificate would reach the clients of the names that it was denied.
	selfSigned = !explicit && slices.ContainsFunc(all[first].names, func(name string) bool { return unserved[name] })
	return limited, selfSigned, x.warning()
}

// rankedClaim is an entry of tls.claims. Older claims have lower ranks.
type rankedClaim struct {
	*config.TLSClaim
	rank int
}

// oldest returns the older of two claims, which may be nil.
func oldest(a, b *rankedClaim) *rankedClaim {
	if a == nil || b != nil && b.rank < a.rank {
		return b
	}
	return a
}

// namespacedName is a name in the certificates of a namespace.
type namespacedName struct{ namespace, name string }

// certificateClaims decides which certificates of namespaces serve a name. All maps are by host name or wildcard.
type certificateClaims struct {
	all      []configuredCertificate
	claims   []*rankedClaim
	reserved map[string]bool          // the files or other providers have a certificate, or order one
	owners   map[string]*rankedClaim  // the oldest claim on the name
	offered  map[string]*rankedClaim  // the oldest claim with a certificate for the name
	shared   map[string]*rankedClaim  // the same among shared claims
	offers   map[namespacedName][]int // indexes in all
}

func newCertificateClaims(cfg *config.Config, all []configuredCertificate) *certificateClaims {
	x := &certificateClaims{
		all: all, reserved: orderedNames(cfg), offers: make(map[namespacedName][]int),
		owners: make(map[string]*rankedClaim), offered: make(map[string]*rankedClaim), shared: make(map[string]*rankedClaim),
	}
	claimed := make(map[string]bool)
	for _, name := range control.SortedKeys(cfg.TLS.Claims) {
		c := cfg.TLS.Claims[name]
		x.claims = append(x.claims, &rankedClaim{TLSClaim: c})
		for _, at := range c.Certificates {
			claimed[at] = true
		}
	}
	slices.SortStableFunc(x.claims, func(a, b *rankedClaim) int { return cmp.Compare(a.Created, b.Created) })
	index, unclaimed := make(map[string]int), &config.TLSClaim{Shared: true} // a saved snapshot may have no claims
	for i, c := range all {
		if !ofNamespace(c.at) {
			for _, name := range c.names {
				x.reserved[name] = true
			}
			continue
		}
		if index[c.at] = i; !claimed[c.at] {
			unclaimed.Certificates = append(unclaimed.Certificates, c.at)
		}
	}
	x.claims = append(x.claims, &rankedClaim{TLSClaim: unclaimed})
	for rank, c := range x.claims {
		c.rank = rank
		x.add(c, index)
	}
	return x
}

// add enters a claim. index has the certificates of namespaces by path.
func (x *certificateClaims) add(c *rankedClaim, index map[string]int) {
	hosts := make(map[string]bool)
	for _, host := range c.Hosts {
		host = strings.ToLower(host)
		if hosts[host] = true; !strings.HasPrefix(host, "*") { // a wildcard without a certificate must not take theirs from all hosts below it
			x.owners[host] = oldest(x.owners[host], c)
		}
	}
	for _, at := range c.Certificates {
		i, valid := index[at]
		if !valid {
			continue
		}
		for _, name := range x.all[i].names {
			if hosts["*"] || hosts[wildcardFor(name)] {
				x.owners[name] = oldest(x.owners[name], c)
			}
			if x.offered[name] = oldest(x.offered[name], c); c.Shared {
				x.shared[name] = oldest(x.shared[name], c)
			}
			if key := (namespacedName{c.Namespace, name}); !slices.Contains(x.offers[key], i) {
				x.offers[key] = append(x.offers[key], i)
			}
		}
	}
}

// orderedNames returns the names for which routers that are not from Kubernetes order certificates.
func orderedNames(cfg *config.Config) map[string]bool {
	names := make(map[string]bool)
	add := func(router, text, resolver string, domains []config.TLSDomain) {
		if resolver == "" || ofNamespace(router) {
			return
		}
		var own []string
		for _, d := range domains {
			own = append(own, d.Names()...)
		}
		if e, err := rule.Parse(text); err == nil && len(domains) == 0 {
			own = hostNames(e)
		}
		for _, name := range own {
			names[strings.ToLower(name)] = true
		}
	}
	for name, r := range cfg.TCP.Routers {
		if r.TLS != nil {
			add(name, r.Rule, r.TLS.CertResolver, r.TLS.Domains)
		}
	}
	if cfg.HTTP == nil {
		return names
	}
	for name, r := range cfg.HTTP.Routers {
		for _, entrypoint := range r.EntryPoints {
			if t := cfg.RouterTLS(r, entrypoint); t != nil {
				add(name, r.Rule, t.CertResolver, t.Domains)
			}
		}
	}
	return names
}

// of returns the certificates that the namespace of a claim has for a name; c may be nil.
func (x *certificateClaims) of(c *rankedClaim, name string) []int {
	if c == nil {
		return nil
	}
	if exact := x.offers[namespacedName{c.Namespace, name}]; len(exact) > 0 {
		return exact
	}
	return x.offers[namespacedName{c.Namespace, wildcardFor(name)}]
}

// isReserved reports whether no namespace may serve a name.
func (x *certificateClaims) isReserved(name string) bool {
	return x.reserved[name] || x.reserved[wildcardFor(name)]
}

// choose returns the certificates of namespaces that serve a name: those of its owner. If the owner has none, a shared certificate or a wildcard
// that is older than its claim stands in.
func (x *certificateClaims) choose(name string) []int {
	wildcard := wildcardFor(name)
	owner := oldest(x.owners[name], x.owners[wildcard])
	switch {
	case x.isReserved(name):
		return nil
	case owner == nil:
		return x.of(oldest(x.offered[name], x.offered[wildcard]), name)
	case len(x.of(owner, name)) > 0:
		return x.of(owner, name)
	}
	lender := oldest(x.shared[name], x.shared[wildcard])
	if older := x.offered[wildcard]; oldest(older, owner) != owner && oldest(older, lender) == older {
		return x.offers[namespacedName{older.Namespace, wildcard}]
	}
	return x.of(lender, name)
}

// assign limits the plans of the certificates. It returns the claimed names that no certificate serves, and their wildcards.
func (x *certificateClaims) assign() (unserved map[string]bool) {
	names := slices.Concat(control.SortedKeys(x.offered), control.SortedKeys(x.owners), control.SortedKeys(x.reserved))
	slices.Sort(names)
	unserved = make(map[string]bool)
	for _, name := range slices.Compact(names) {
		chosen, wildcard := x.choose(name), wildcardFor(name)
		if len(chosen) == 0 && !x.isReserved(name) {
			unserved[name], unserved[wildcard] = true, true
		}
		var covering []int // certificates that serve the name by their wildcard
		if name != wildcard {
			covering = x.choose(wildcard)
		}
		for _, i := range chosen {
			if _, listed := slices.BinarySearch(x.all[i].names, name); listed || !slices.Contains(covering, i) {
				x.all[i].plan.names = append(x.all[i].plan.names, name)
			}
		}
		for _, i := range covering {
			if !slices.Contains(chosen, i) {
				x.all[i].plan.except = append(x.all[i].plan.except, name)
			}
		}
	}
	for i := range x.all {
		c := &x.all[i]
		if c.plan.limited = ofNamespace(c.at) && !slices.Equal(c.plan.names, c.names); !c.plan.limited {
			c.plan.names = nil
		}
	}
	return unserved
}

// defaultCertificate returns the index of the certificate for unknown names, and whether that does not depend on the claims. A TLSStore comes
// before the first of the other certificates only if these are not the default, or if the files name the store's namespace.
func (x *certificateClaims) defaultCertificate(cfg *config.Config) (index int, explicit bool) {
	own := slices.IndexFunc(x.all, func(c configuredCertificate) bool { return !ofNamespace(c.at) })
	if strings.HasPrefix(x.all[0].at, "tls.stores.") {
		store, p := cfg.TLS.Stores["default"], cfg.Providers
		if own < 0 || store != nil && store.SelfSigned || p != nil && p.KubernetesCRD != nil && p.KubernetesCRD.DefaultTLSNamespace != "" {
			return 0, true
		}
	}
	if own >= 0 {
		return own, true
	}
	for _, c := range x.claims {
		if len(c.Certificates) > 0 {
			return max(0, slices.IndexFunc(x.all, func(cert configuredCertificate) bool { return cert.at == c.Certificates[0] })), false
		}
	}
	return 0, false
}

// warning names the hosts whose clients get another certificate than the one that a namespace has for them; empty = there are none.
func (x *certificateClaims) warning() string {
	const most = 5
	var denied []string
	for _, c := range x.claims {
		for _, host := range c.Hosts {
			own := x.of(c, strings.ToLower(host))
			if len(own) > 0 && !slices.ContainsFunc(x.choose(strings.ToLower(host)), func(i int) bool { return bytes.Equal(x.all[i].plan.Chain, x.all[own[0]].plan.Chain) }) {
				denied = append(denied, fmt.Sprintf("%s (namespace %s)", host, c.Namespace))
			}
		}
	}
	slices.Sort(denied)
	if denied = slices.Compact(denied); len(denied) > most {
		denied = append(denied[:most], fmt.Sprintf("%d more", len(denied)-most))
	}
	if len(denied) == 0 {
		return ""
	}
	return "certificates from Kubernetes are not used for " + strings.Join(denied, ", ")
}
