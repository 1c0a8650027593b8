package acme

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"

	"github.com/weirlb/weir/internal/acme/dns"
)

// Resolver gets certificates from one CA. It holds values only.
type Resolver struct {
	Name    string
	CA      string // URL of its directory
	Storage string // directory of the records
	Traefik string // acme.json of Traefik's, whose certificates are taken over; empty = none
	Email   string
	EAB     EAB

	KeyType        string // EC256, EC384, RSA2048, RSA3072, RSA4096 or RSA8192
	Profile        string // empty = the CA's default
	PreferredChain string // common name of the issuer at the chain's end; empty = the CA's default

	Roots       []byte // PEM of the CAs that vouch for the directory; nil = those of the system
	SystemRoots bool   // these too
	ServerName  string // expected in the directory's certificate; empty = the host of CA
	Timeout     time.Duration
	HeadTimeout time.Duration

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

// settings returns a hash of what a failure may be due to.
func (r *Resolver) settings() string {
	text, _ := json.Marshal(r) // all fields can be encoded
	sum := sha256.Sum256(text)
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
