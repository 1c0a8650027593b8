package acme

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/acme/dns"
)

// Plan is the ACME part of a configuration, as plain data.
type Plan struct {
	Resolvers   []Resolver
	Specs       []Spec // each must refer to one of Resolvers
	DefaultName string // a name of the default certificate; empty if ACME does not provide that certificate
}

// Equal reports whether two plans are the same.
func (p Plan) Equal(other Plan) bool {
	return p.DefaultName == other.DefaultName && reflect.DeepEqual(p.Resolvers, other.Resolvers) &&
		slices.EqualFunc(p.Specs, other.Specs, Spec.Equal)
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

// Equal reports whether two specs are the same.
func (s Spec) Equal(other Spec) bool {
	return s.Resolver == other.Resolver && s.Main == other.Main && slices.Equal(s.Names, other.Names)
}
