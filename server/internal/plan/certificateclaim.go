package plan

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
)

// configuredCertificate is a valid certificate of the configuration.
type configuredCertificate struct {
	plan  Certificate
	at    string   // path in the configuration
	names []string // from CertificateNames
}

// fromKubernetes reports whether the object at a path comes from a Kubernetes namespace.
func fromKubernetes(path string) bool { return strings.Contains(path, "@kubernetes") }

// wildcardFor returns the wildcard that covers a name in a certificate.
func wildcardFor(name string) string {
	_, parent, _ := strings.Cut(name, ".")
	return "*." + parent
}

// limitCertificates limits the certificates from Kubernetes to the names that they may serve, and drops those that may
// serve none. The first certificate of the result is the default, unless selfSigned is true. The warning lists the
// hosts that do not get their namespace's certificate.
func limitCertificates(cfg *config.Config, all []configuredCertificate) (
	limited []configuredCertificate, selfSigned bool, warning string,
) {
	if !slices.ContainsFunc(all, func(c configuredCertificate) bool { return fromKubernetes(c.at) }) {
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
	// As the default, the certificate would be served for the names that it was denied.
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

// certificateClaims decides which certificates from Kubernetes serve a name. A name is a host name or a wildcard.
type certificateClaims struct {
	all      []configuredCertificate
	claims   []*rankedClaim
	reserved map[string]bool          // the files or other providers have or order a certificate for the name
	owners   map[string]*rankedClaim  // the oldest claim on the name
	offered  map[string]*rankedClaim  // the oldest claim with a certificate for the name
	shared   map[string]*rankedClaim  // the oldest shared claim with a certificate for the name
	offers   map[namespacedName][]int // indexes into all
}

func newCertificateClaims(cfg *config.Config, all []configuredCertificate) *certificateClaims {
	x := &certificateClaims{
		all: all, reserved: make(map[string]bool), offers: make(map[namespacedName][]int),
		owners: map[string]*rankedClaim{}, offered: map[string]*rankedClaim{}, shared: map[string]*rankedClaim{},
	}
	for _, r := range certificateRequests(cfg) {
		if !fromKubernetes(r.at) {
			for _, name := range slices.Concat(r.names(1)...) {
				x.reserved[strings.ToLower(name)] = true
			}
		}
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
		if !fromKubernetes(c.at) {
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

// add records a claim. index maps the paths of the certificates from Kubernetes to their indexes in x.all.
func (x *certificateClaims) add(c *rankedClaim, index map[string]int) {
	hosts := make(map[string]bool)
	for _, host := range c.Hosts {
		host = strings.ToLower(host)
		hosts[host] = true
		if !strings.HasPrefix(host, "*") { // a wildcard without a certificate must not deny its hosts their own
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

// offersOf returns the certificates that the namespace of a claim has for a name. c may be nil.
func (x *certificateClaims) offersOf(c *rankedClaim, name string) []int {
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

// choose returns the certificates from Kubernetes that serve a name: those of the name's owner. If the owner has none,
// it falls back to a shared certificate, or to a wildcard whose claim is older than the owner's.
func (x *certificateClaims) choose(name string) []int {
	wildcard := wildcardFor(name)
	owner := oldest(x.owners[name], x.owners[wildcard])
	switch {
	case x.isReserved(name):
		return nil
	case owner == nil:
		return x.offersOf(oldest(x.offered[name], x.offered[wildcard]), name)
	case len(x.offersOf(owner, name)) > 0:
		return x.offersOf(owner, name)
	}
	lender := oldest(x.shared[name], x.shared[wildcard])
	if older := x.offered[wildcard]; oldest(older, owner) != owner && oldest(older, lender) == older {
		return x.offers[namespacedName{older.Namespace, wildcard}]
	}
	return x.offersOf(lender, name)
}

// assign sets the names of all certificates. It returns the claimed names without a certificate, and their wildcards.
func (x *certificateClaims) assign() (unserved map[string]bool) {
	names := slices.Concat(control.SortedKeys(x.offered), control.SortedKeys(x.owners), control.SortedKeys(x.reserved))
	slices.Sort(names)
	unserved = make(map[string]bool)
	for _, name := range slices.Compact(names) {
		chosen, wildcard := x.choose(name), wildcardFor(name)
		if len(chosen) == 0 && !x.isReserved(name) {
			unserved[name], unserved[wildcard] = true, true
		}
		var covering []int // certificates that serve the name through a wildcard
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
		if c.plan.limited = fromKubernetes(c.at) && !slices.Equal(c.plan.names, c.names); !c.plan.limited {
			c.plan.names = nil
		}
	}
	return unserved
}

// defaultCertificate returns the index of the certificate for unknown names, and whether that choice is independent of
// the claims. A TLSStore's certificate takes precedence over certificates from outside Kubernetes only if those are not
// the default, or if the files name the store's namespace.
func (x *certificateClaims) defaultCertificate(cfg *config.Config) (index int, explicit bool) {
	own := slices.IndexFunc(x.all, func(c configuredCertificate) bool { return !fromKubernetes(c.at) })
	store, p := cfg.TLS.Stores["default"], cfg.Providers
	named := p != nil && p.KubernetesCRD != nil && p.KubernetesCRD.DefaultTLSNamespace != "" ||
		strings.Contains(x.all[0].at, "@kubernetesingressnginx.") // only defaultSSLCertificate defines this store
	if strings.HasPrefix(x.all[0].at, "tls.stores.") && (own < 0 || store != nil && store.SelfSigned || named) {
		return 0, true
	}
	if own >= 0 {
		return own, true
	}
	for _, c := range x.claims {
		if len(c.Certificates) > 0 {
			i := slices.IndexFunc(x.all, func(cert configuredCertificate) bool { return cert.at == c.Certificates[0] })
			return max(0, i), false
		}
	}
	return 0, false
}

// warning lists the hosts that are not served with their namespace's certificate. It returns "" if there are none.
func (x *certificateClaims) warning() string {
	var denied []string
	for _, c := range x.claims {
		for _, host := range c.Hosts {
			own := x.offersOf(c, strings.ToLower(host))
			isOwn := func(i int) bool { return bytes.Equal(x.all[i].plan.Chain, x.all[own[0]].plan.Chain) }
			if len(own) > 0 && !slices.ContainsFunc(x.choose(strings.ToLower(host)), isOwn) {
				denied = append(denied, fmt.Sprintf("%s (namespace %s)", host, c.Namespace))
			}
		}
	}
	if len(denied) == 0 {
		return ""
	}
	slices.Sort(denied)
	return "certificates from Kubernetes are not used for " + Summarize(slices.Compact(denied))
}
