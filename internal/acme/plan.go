package acme

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/acme/dns"
)

// Plan is the ACME part of a configuration, as plain data.
type Plan struct {
	Resolvers   []Resolver
	Specs       []Spec // each must refer to one of Resolvers
	DefaultName string // a name of the default certificate; empty if ACME does not provide that certificate
}

// Resolver configures how certificates are obtained from one CA. It is plain data. Its JSON encoding must not change,
// because records store a hash of it.
type Resolver struct {
	Name        string
	CA          string // URL of the ACME directory
	Storage     string // directory for certificates and accounts
	TraefikFile string `json:"Traefik"` // path of an acme.json to import and to keep up to date; optional
	Email       string
	EAB         EAB

	KeyType        string // EC256, EC384, RSA2048, RSA3072, RSA4096 or RSA8192
	Profile        string // empty means the CA's default
	PreferredChain string // common name of the chain's topmost issuer; empty means the CA's default chain

	Roots         []byte // PEM roots that verify the ACME server; nil means the system's roots
	SystemRoots   bool   // trust the system's roots in addition to Roots
	ServerName    string // expected in the ACME server's certificate; empty means the host in CA
	Timeout       time.Duration
	HeaderTimeout time.Duration `json:"HeadTimeout"`

	HTTP    *Challenge // each challenge is nil if it is not used
	TLSALPN *Challenge
	DNS     *DNSChallenge

	OnDemand *OnDemand // nil if only configured names get certificates
}

// EAB holds the credentials for external account binding (RFC 8555, section 7.3.4).
type EAB struct{ KeyID, HMAC string }

// Challenge configures the HTTP-01 or TLS-ALPN-01 challenge.
type Challenge struct {
	Delay time.Duration // wait before asking the CA to validate
}

// DNSChallenge configures the DNS-01 challenge.
type DNSChallenge = dns.Challenge

// CheckDNSProvider returns an error, and how to fix it, unless this binary has the named DNS provider.
func CheckDNSProvider(name string) (hint string, err error) { return dns.CheckProvider(name) }

// settingsHash detects whether the resolver's settings have changed since a failure.
func (r *Resolver) settingsHash() string {
	data, _ := json.Marshal(r) // all fields can be encoded
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// SupportsWildcards reports whether the resolver can obtain wildcard certificates, which require DNS-01.
func (r *Resolver) SupportsWildcards() bool { return r.DNS != nil }

// MaxNames returns how many names a certificate may have. Let's Encrypt allows fewer in its newer profiles.
func (r *Resolver) MaxNames() int {
	if r.Profile != "" {
		return 25
	}
	return 100
}

// Spec specifies a certificate to obtain.
type Spec struct {
	Resolver string
	Names    []string // lowercase and sorted
	Main     string   // the name that the configuration lists first; only acme.json needs it, and it may be empty
}

// NewSpec returns a Spec with normalized names.
func NewSpec(resolver string, names []string) Spec {
	s := Spec{Resolver: resolver, Names: normalizeNames(names)}
	if len(s.Names) > 1 {
		s.Main = normalizeNames(names[:1])[0]
	}
	return s
}

// Consolidate reduces the certificates that routers need to those worth ordering. It drops names that are covered by a
// configured certificate or by a wildcard in specs, and then each spec that is a subset of another with the same
// resolver.
func Consolidate(specs []Spec, isConfigured func(name string) bool) (result []Spec) {
	wildcards := make(map[string]bool)
	for _, w := range specs {
		for _, name := range w.Names {
			if strings.HasPrefix(name, "*.") {
				wildcards[name] = true
			}
		}
	}
	covered := func(name string) bool { return len(wildcards) > 0 && wildcards[wildcardOf(name)] || isConfigured(name) }
	uncovered := make([]Spec, 0, len(specs))
	for _, w := range specs {
		if w.Names = slices.DeleteFunc(slices.Clone(w.Names), covered); len(w.Names) > 0 {
			uncovered = append(uncovered, w)
		}
	}
	slices.SortStableFunc(uncovered, func(a, b Spec) int {
		return cmp.Or(cmp.Compare(len(b.Names), len(a.Names)), cmp.Compare(a.Resolver, b.Resolver),
			slices.Compare(a.Names, b.Names))
	})
	indexes := make(map[string][]int, len(uncovered)) // positions in result, by resolver and name
	for _, w := range uncovered {
		key := w.Resolver + " " + w.Names[0]
		if slices.ContainsFunc(indexes[key], func(i int) bool { return isSuperset(result[i].Names, w.Names) }) {
			continue
		}
		for _, name := range w.Names {
			indexes[w.Resolver+" "+name] = append(indexes[w.Resolver+" "+name], len(result))
		}
		result = append(result, w)
	}
	return result
}

// isSuperset reports whether set, which must be sorted, contains all names in other.
func isSuperset(set, other []string) bool {
	return !slices.ContainsFunc(other, func(name string) bool {
		_, found := slices.BinarySearch(set, name)
		return !found
	})
}
