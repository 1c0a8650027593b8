package config

import (
	"strings"
	"time"
)

// CertificatesResolver gets certificates for the routers that name it.
type CertificatesResolver struct {
	ACME *ACME `yaml:"acme" doc:"Certificates from a CA that speaks ACME, such as Let's Encrypt."`
}

// ACME says which CA certificates come from, and how to prove control of their names.
type ACME struct {
	Email                string   `yaml:"email" secret:"no" doc:"Contact address for the CA."`
	CAServer             string   `yaml:"caServer" secret:"url" doc:"URL of the CA's directory."`
	Storage              string   `yaml:"storage" secret:"no" doc:"Directory for certificates, keys and accounts. If the name ends in .json, the directory is that without .json, and Traefik's file of that name is taken over. Default: certificates in $STATE_DIRECTORY, else in /var/lib/weir for root, else in weir below $XDG_STATE_HOME or ~/.local/state."`
	KeyType              string   `yaml:"keyType" enum:"EC256|EC384|RSA2048|RSA3072|RSA4096|RSA8192" doc:"Type of the keys. A change takes effect at the next renewal."`
	Profile              string   `yaml:"profile" secret:"no" doc:"Profile of the certificates, such as shortlived; default: that of the CA. A change takes effect at the next renewal."`
	PreferredChain       string   `yaml:"preferredChain" secret:"no" doc:"Common name of the issuer at the end of the chain, if the CA offers several chains."`
	EAB                  *EAB     `yaml:"eab" doc:"Binds the account to one that the CA knows otherwise."`
	CertificatesDuration int      `yaml:"certificatesDuration" min:"1" doc:"Accepted for compatibility with Traefik: the CA and the certificate's own life decide when it is renewed."`
	EmailAddresses       []string `yaml:"emailAddresses" secret:"no" doc:"Accepted for compatibility with Traefik: certificates for servers have no email addresses."`
	DisableCommonName    bool     `yaml:"disableCommonName" doc:"Accepted for compatibility with Traefik: requests never have a common name."`

	ClientTimeout               Duration `yaml:"clientTimeout" min:"1s" doc:"Maximum time of a request to the CA."`
	CertificateTimeout          int      `yaml:"certificateTimeout" doc:"No effect: an order is given five minutes or more."`
	ClientResponseHeaderTimeout Duration `yaml:"clientResponseHeaderTimeout" min:"1s" doc:"Maximum time until the CA begins a response."`
	CACertificates              []string `yaml:"caCertificates" secret:"no" doc:"PEM files with the CA certificates that verify the directory's server; default: those of the system."`
	CASystemCertPool            bool     `yaml:"caSystemCertPool" doc:"With caCertificates: also trust those of the system."`
	CAServerName                string   `yaml:"caServerName" secret:"no" doc:"Name to verify in the certificate of the directory's server; default: the host of caServer."`

	HTTPChallenge *HTTPChallenge `yaml:"httpChallenge" doc:"HTTP-01: the CA asks at port 80 of each name."`
	TLSChallenge  *TLSChallenge  `yaml:"tlsChallenge" toggle:"bool" doc:"TLS-ALPN-01: the CA connects to port 443 of each name."`
	OnDemand      *ACMEOnDemand  `yaml:"onDemand" doc:"Also get certificates for names that clients ask for."`
	DNSChallenge  *DNSChallenge  `yaml:"dnsChallenge" doc:"DNS-01: the CA looks up a TXT record below each name. The only way to wildcards."`
}

// letsEncrypt is the directory of Let's Encrypt.
const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"

func (a *ACME) setDefaults() {
	*a = ACME{
		CAServer: letsEncrypt, KeyType: "EC256", CertificatesDuration: 2160,
		ClientTimeout: Duration(2 * time.Minute), ClientResponseHeaderTimeout: Duration(30 * time.Second),
	}
}

// EAB binds an account to one that the CA knows otherwise.
type EAB struct {
	KID         string `yaml:"kid" need:"true" secret:"no" doc:"Key ID that the CA has given."`
	HMACEncoded string `yaml:"hmacEncoded" need:"true" secret:"all" doc:"Its key, in base64url."`
}

// ACMEOnDemand says for which names that clients ask for there are certificates, beside those of the configuration.
type ACMEOnDemand struct {
	Names []string `yaml:"names" secret:"no" doc:"Names that are allowed. *.example.com allows all with one more label."`
	URL   string   `yaml:"url" secret:"url" doc:"Server that is asked about other names, by GET with ?domain=NAME. Only the status 200 allows a name."`
}

// HTTPChallenge answers the CA on the HTTP entrypoints.
type HTTPChallenge struct {
	EntryPoint string   `yaml:"entryPoint" secret:"no" doc:"Entrypoint that the CA reaches at port 80. It answers even if no HTTP router is there; all others with HTTP routers answer too."`
	Delay      Duration `yaml:"delay" min:"0s" doc:"Wait before the CA is told to ask."`
}

// TLSChallenge answers the CA on the entrypoints with TLS.
type TLSChallenge struct {
	Delay Duration `yaml:"delay" min:"0s" doc:"Wait before the CA is told to connect."`
}

// DNSChallenge changes TXT records by a provider, which environment variables configure.
type DNSChallenge struct {
	Provider    string         `yaml:"provider" need:"true" secret:"no" doc:"Who changes the records: acme-dns, azuredns, cloudflare, digitalocean, exec, gandiv5, gcloud, hetzner, httpreq, ovh, rfc2136 or route53."`
	Resolvers   []string       `yaml:"resolvers" secret:"no" doc:"DNS servers for looking at the records, as ip:port or ip; default: those of /etc/resolv.conf."`
	Propagation DNSPropagation `yaml:"propagation" doc:"How weir makes sure that the CA can see the records."`

	DelayBeforeCheck        Duration `yaml:"delayBeforeCheck" min:"0s" doc:"Traefik's older name of propagation.delayBeforeChecks."`
	DisablePropagationCheck bool     `yaml:"disablePropagationCheck" doc:"Traefik's older name of propagation.disableChecks."`
}

// DNSPropagation says how records are checked before the CA is told to look.
type DNSPropagation struct {
	DelayBeforeChecks Duration `yaml:"delayBeforeChecks" min:"0s" doc:"Wait before the first check."`
	DisableChecks     bool     `yaml:"disableChecks" doc:"Only wait."`
	DisableANSChecks  bool     `yaml:"disableANSChecks" doc:"Ask the DNS servers in resolvers, not those of the zone."`
	RequireAllRNS     bool     `yaml:"requireAllRNS" doc:"Accepted for compatibility with Traefik: all DNS servers that are asked must have the records."`
}

// TLSDomain is a certificate that a router wants.
type TLSDomain struct {
	Main string   `yaml:"main" secret:"no" provider:"yes" doc:"A name of the certificate, or a wildcard such as *.example.com."`
	SANs []string `yaml:"sans" secret:"no" provider:"yes" doc:"Further names of the same certificate."`
}

// Names returns all names of the certificate.
func (d TLSDomain) Names() []string {
	if d.Main == "" {
		return d.SANs
	}
	return append([]string{d.Main}, d.SANs...)
}

// Directory returns the directory that Storage names, "" for the default one, and the file of Traefik's that belongs to it, "" if
// there is none.
func (a *ACME) Directory() (dir, traefik string) {
	if dir, ok := strings.CutSuffix(a.Storage, ".json"); ok {
		return dir, a.Storage
	}
	return a.Storage, ""
}
