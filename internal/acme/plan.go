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

// Plan is what a configuration wants. It holds values only.
type Plan struct {
	Resolvers []Resolver
	Wanted    []Wanted // by resolvers that exist
	Default   string   // a name of the certificate for clients that no other suits; empty = it is none of these
}

// Resolver gets certificates from one CA. It holds values only.
type Resolver struct {
	Name    string
	CA      string // URL of its directory
	Storage string // directory of the records
	Traefik string `json:"Traefik"` // acme.json of Traefik's, whose certificates are taken over; empty = none
	Email   string
	EAB     EAB

	KeyType        string // EC256, EC384, RSA2048, RSA3072, RSA4096 or RSA8192
	Profile        string // empty = the CA's default
	PreferredChain string // common name of the issuer at the chain's end; empty = the CA's default

	Roots       []byte // PEM of the CAs that vouch for the directory; nil = those of the system
	SystemRoots bool   // these too
	ServerName  string // expected in the directory's certificate; empty = the host of CA
	Timeout     time.Duration
	HeadTimeout time.Duration `json:"HeadTimeout"`

	HTTP    *Challenge // nil = not used
	TLSALPN *Challenge
	DNS     *DNSChallenge

	OnDemand *OnDemand // nil = only for names in the configuration
}

// EAB binds an account to one that the CA knows otherwise (RFC 8555, section 7.3.4).
type EAB struct{ KeyID, HMAC string }

// Challenge is how control of a name is proved.
type Challenge struct {
	Delay time.Duration // before the CA is told to look
}

// DNSChallenge configures the DNS-01 challenge.
type DNSChallenge = dns.Challenge

// DNSProviders returns the names of the DNS providers, sorted.
func DNSProviders() []string { return dns.Providers() }

// settingsHash returns a hash of what a failure may be due to.
func (r *Resolver) settingsHash() string {
	data, _ := json.Marshal(r) // all fields can be encoded
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// Wildcards reports whether the resolver can get wildcard certificates: CAs give them only for DNS-01.
func (r *Resolver) Wildcards() bool { return r.DNS != nil }

// MaxNames returns how many names a certificate may have. Let's Encrypt allows fewer in its newer profiles.
func (r *Resolver) MaxNames() int {
	if r.Profile != "" {
		return 25
	}
	return 100
}

// Wanted is a certificate that the configuration asks for.
type Wanted struct {
	Resolver string
	Names    []string // in lower case, sorted
}

// NewWanted returns a certificate for names in any order and letter case.
func NewWanted(resolver string, names []string) Wanted {
	return Wanted{resolver, normalizeNames(names)}
}

// Fewest returns the certificates to order for what many routers ask for. Names that a configured certificate covers, or a wildcard
// that is ordered as well, need no other one. Of sets of which one contains the other, the larger one remains.
func Fewest(specs []Wanted, isCovered func(name string) bool) (result []Wanted) {
	wildcards := make(map[string]bool)
	for _, w := range specs {
		for _, name := range w.Names {
			wildcards[name] = wildcards[name] || strings.HasPrefix(name, "*.")
		}
	}
	var uncovered []Wanted
	for _, w := range specs {
		w.Names = slices.DeleteFunc(slices.Clone(w.Names), func(name string) bool { return wildcards[wildcardOf(name)] || isCovered(name) })
		if len(w.Names) > 0 {
			uncovered = append(uncovered, w)
		}
	}
	slices.SortStableFunc(uncovered, func(a, b Wanted) int {
		return cmp.Or(cmp.Compare(len(b.Names), len(a.Names)), cmp.Compare(a.Resolver, b.Resolver), slices.Compare(a.Names, b.Names))
	})
	indexes := make(map[string][]int) // the sets that have a name, by resolver and name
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

// isSuperset reports whether a sorted set contains another one.
func isSuperset(set, other []string) bool {
	return !slices.ContainsFunc(other, func(name string) bool {
		_, found := slices.BinarySearch(set, name)
		return !found
	})
}
