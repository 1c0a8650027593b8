package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/objectid"
)

// CertificatesResolver gets certificates for the routers that name it.
type CertificatesResolver struct {
	ACME *ACME `yaml:"acme" doc:"Obtains certificates from an ACME certificate authority (CA), such as Let's Encrypt."`
}

// ACME says which CA certificates come from, and how to prove control of their names.
type ACME struct {
	Email                string   `yaml:"email" secret:"no" doc:"Contact email address for the CA account."`
	CAServer             string   `yaml:"caServer" secret:"url" doc:"URL of the CA's ACME directory."`
	Storage              string   `yaml:"storage" secret:"no" doc:"Directory for certificates, private keys and accounts. If the path ends in .json, weir uses the path without .json as the directory, and imports and updates Traefik's file of that name. Default: the directory certificates in $STATE_DIRECTORY, or else in /var/lib/weir for root, or else in $XDG_STATE_HOME/weir or ~/.local/state/weir."`
	KeyType              string   `yaml:"keyType" enum:"EC256|EC384|RSA2048|RSA3072|RSA4096|RSA8192" doc:"Type of the certificates' private keys. A change takes effect at the next renewal."`
	Profile              string   `yaml:"profile" secret:"no" doc:"Certificate profile to request, such as shortlived. A change takes effect at the next renewal. Default: the CA's default profile."`
	PreferredChain       string   `yaml:"preferredChain" secret:"no" doc:"Common name of the root issuer to prefer if the CA offers several certificate chains."`
	EAB                  *EAB     `yaml:"eab" doc:"External account binding, which links the ACME account to an existing account at the CA."`
	CertificatesDuration int      `yaml:"certificatesDuration" min:"1" doc:"Accepted for compatibility with Traefik, and has no effect. The CA and the certificate's lifetime determine when weir renews it."`
	EmailAddresses       []string `yaml:"emailAddresses" secret:"no" doc:"Accepted for compatibility with Traefik, and has no effect. Server certificates contain no email addresses."`
	DisableCommonName    bool     `yaml:"disableCommonName" doc:"Accepted for compatibility with Traefik, and has no effect. Certificate requests never have a common name."`

	ClientTimeout               Duration `yaml:"clientTimeout" min:"1s" doc:"Timeout of one request to the CA."`
	CertificateTimeout          int      `yaml:"certificateTimeout" doc:"Accepted for compatibility with Traefik, and has no effect. weir allows at least five minutes for an ACME order."`
	ClientResponseHeaderTimeout Duration `yaml:"clientResponseHeaderTimeout" min:"1s" doc:"Maximum time to wait for the CA's response headers."`
	CACertificates              []string `yaml:"caCertificates" secret:"no" doc:"CA certificates that verify the ACME server, as PEM files. Default: the system's CA certificates."`
	CASystemCertPool            bool     `yaml:"caSystemCertPool" doc:"Trusts the system's CA certificates in addition to caCertificates."`
	CAServerName                string   `yaml:"caServerName" secret:"no" doc:"Name to verify in the ACME server's certificate. Default: the host of caServer."`

	HTTPChallenge *HTTPChallenge `yaml:"httpChallenge" doc:"Enables the HTTP-01 challenge, in which the CA sends a request to port 80 of each name."`
	TLSChallenge  *TLSChallenge  `yaml:"tlsChallenge" toggle:"bool" doc:"Enables the TLS-ALPN-01 challenge, in which the CA connects to port 443 of each name."`
	OnDemand      *ACMEOnDemand  `yaml:"onDemand" doc:"Also obtains a certificate when a client first requests an allowed name."`
	DNSChallenge  *DNSChallenge  `yaml:"dnsChallenge" doc:"Enables the DNS-01 challenge, in which the CA looks up a TXT record for each name. Wildcard certificates require this challenge."`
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
	KID         string `yaml:"kid" need:"true" secret:"no" doc:"Key ID that the CA issued for the external account binding."`
	HMACEncoded string `yaml:"hmacEncoded" need:"true" secret:"all" doc:"HMAC key that the CA issued for the external account binding, in base64url."`
}

// ACMEOnDemand says for which names that clients ask for there are certificates, beside those of the configuration.
type ACMEOnDemand struct {
	Names []string `yaml:"names" secret:"no" doc:"Names for which weir may obtain a certificate on demand. *.example.com allows every name with exactly one more label."`
	URL   string   `yaml:"url" secret:"url" doc:"URL that weir queries for names that are not in names, with GET and ?domain=NAME. Only the status 200 allows the name."`
}

// check refuses to get certificates for any name that a stranger thinks of.
func (o *ACMEOnDemand) check(c *checker, at string) {
	if len(o.Names) == 0 && o.URL == "" {
		c.fail(at, "allows no name", "write names, or the url of a server that knows them")
	}
	for i, name := range o.Names {
		o.Names[i] = strings.ToLower(name)
		if !isCertificateName(name) {
			c.failf(fmt.Sprintf("%s.names[%d]", at, i), "%q is not a name for a certificate", abbreviated(name))
		}
	}
	if u, err := url.Parse(o.URL); o.URL != "" && (err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "") {
		c.failf(at+".url", "%q is not an http or https URL", abbreviated(o.URL))
	}
}

// HTTPChallenge answers the CA on the HTTP entrypoints.
type HTTPChallenge struct {
	EntryPoint string   `yaml:"entryPoint" secret:"no" doc:"Entrypoint that the CA reaches on port 80. It responds to challenges even without an HTTP router. All other entrypoints with HTTP routers also respond."`
	Delay      Duration `yaml:"delay" min:"0s" doc:"Time to wait before weir asks the CA to validate the challenge."`
}

// TLSChallenge answers the CA on the entrypoints with TLS.
type TLSChallenge struct {
	Delay Duration `yaml:"delay" min:"0s" doc:"Time to wait before weir asks the CA to validate the challenge."`
}

// DNSChallenge changes TXT records by a provider, which environment variables configure.
type DNSChallenge struct {
	Provider    string         `yaml:"provider" need:"true" secret:"no" doc:"DNS provider that manages the TXT records: acme-dns, azuredns, cloudflare, digitalocean, exec, gandiv5, gcloud, hetzner, httpreq, ovh, rfc2136 or route53."`
	Resolvers   []string       `yaml:"resolvers" secret:"no" doc:"DNS servers that weir uses to check the TXT records, as host:port or host. Default: the servers in /etc/resolv.conf."`
	Propagation DNSPropagation `yaml:"propagation" doc:"How weir checks that the TXT records have propagated before the CA validates them."`

	DelayBeforeCheck        Duration `yaml:"delayBeforeCheck" min:"0s" doc:"Traefik's older name for propagation.delayBeforeChecks."`
	DisablePropagationCheck bool     `yaml:"disablePropagationCheck" doc:"Traefik's older name for propagation.disableChecks."`
}

// DNSPropagation says how records are checked before the CA is told to look.
type DNSPropagation struct {
	DelayBeforeChecks Duration `yaml:"delayBeforeChecks" min:"0s" doc:"Time to wait before the first propagation check."`
	DisableChecks     bool     `yaml:"disableChecks" doc:"Skips the propagation checks, and only waits for delayBeforeChecks."`
	DisableANSChecks  bool     `yaml:"disableANSChecks" doc:"Checks propagation on the DNS servers in resolvers instead of the zone's authoritative servers."`
	RequireAllRNS     bool     `yaml:"requireAllRNS" doc:"Accepted for compatibility with Traefik, and has no effect. Every DNS server that weir queries must always have the records."`
}

// TLSDomain is a certificate that a router wants.
type TLSDomain struct {
	Main string   `yaml:"main" secret:"no" provider:"yes" doc:"Main name of the certificate. It may be a wildcard, such as *.example.com."`
	SANs []string `yaml:"sans" secret:"no" provider:"yes" doc:"Additional names of the same certificate (subject alternative names)."`
}

// check removes the names that no CA accepts. With Traefik's defaults, they are only warnings.
func (d *TLSDomain) check(c *checker, at string) {
	invalid := func(name string) bool {
		if !isCertificateName(name) {
			c.tolerate(at, fmt.Sprintf("%q is not a name for a certificate", abbreviated(name)), "")
		}
		return !isCertificateName(name)
	}
	if d.Main != "" && invalid(d.Main) {
		d.Main = ""
	}
	d.SANs = slices.DeleteFunc(d.SANs, invalid)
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

// checkCertificatesResolvers checks the resolvers of certificates. Their certificates are no reason to refuse a router: without them, its
// clients get the default one.
func checkCertificatesResolvers(c *checker) {
	for _, name := range sortedKeys(c.cfg.CertificatesResolvers) {
		a, at := c.cfg.CertificatesResolvers[name].ACME, "certificatesResolvers."+name+".acme"
		if a == nil {
			c.warn("certificatesResolvers."+name, "is empty, so it gets no certificates", "write acme")
			continue
		}
		if u, err := url.Parse(a.CAServer); err != nil || u.Scheme != "https" || u.Host == "" {
			c.fail(at+".caServer", fmt.Sprintf("%q is not an https URL", abbreviated(a.CAServer)), "ACME needs https")
		}
		if a.HTTPChallenge != nil {
			checkChallengeEntryPoint(c, at+".httpChallenge.entryPoint", &a.HTTPChallenge.EntryPoint)
		}
		if !a.proves() && !c.brokenWithin(at) {
			c.warn(at, "has no challenge, so no CA gives it a certificate", "write httpChallenge, tlsChallenge or dnsChallenge")
		}
		if a.OnDemand != nil {
			a.OnDemand.check(c, at+".onDemand")
		}
		if d := a.DNSChallenge; d != nil {
			for i, written := range d.Resolvers {
				if _, wrong := parseNameserver(written, "udp"); wrong != nil && nameserverByName(written) == "" {
					c.fail(fmt.Sprintf("%s.dnsChallenge.resolvers[%d]", at, i), wrong.message, wrong.hint)
				}
			}
		}
	}
	for _, t := range c.cfg.resolvedTLS() {
		for i := range t.domains {
			t.domains[i].check(c, fmt.Sprintf("%s.domains[%d]", t.at, i))
		}
		checkResolverName(c, t.at+".certResolver", t.resolver)
	}
	for _, name := range sortedKeys(c.cfg.TLS.Stores) {
		if g, at := c.cfg.TLS.Stores[name].DefaultGeneratedCert, "tls.stores."+name+".defaultGeneratedCert"; g != nil {
			g.Domain.check(c, at+".domain")
			if len(g.Domain.Names()) == 0 {
				c.fail(at+".domain", "has no name", "write main")
			}
			checkResolverName(c, at+".resolver", &g.Resolver)
		}
	}
}

// Servers returns the addresses of Resolvers with their ports.
func (d *DNSChallenge) Servers() (servers []string) {
	for _, written := range d.Resolvers {
		if addr, wrong := parseNameserver(written, "udp"); wrong == nil {
			servers = append(servers, addr.String())
		} else {
			servers = append(servers, nameserverByName(written))
		}
	}
	return servers
}

// nameserverByName returns name:port for a DNS server that is given by its host name, or "" if it is not.
func nameserverByName(written string) string {
	if !strings.Contains(written, ":") {
		written += ":53"
	}
	if server, wrong := parseServerAddress(written); wrong == nil && server.name != "" {
		return server.String()
	}
	return ""
}

// proves reports whether there is a way to prove control of a name.
func (a *ACME) proves() bool {
	return a.HTTPChallenge != nil || a.TLSChallenge != nil || a.DNSChallenge != nil
}

func checkChallengeEntryPoint(c *checker, at string, name *string) {
	if c.cfg.likeTraefik() && *name != "" && c.cfg.EntryPoints[objectid.Named(*name).Key()] == nil {
		c.warnf(at, hintForMissing(c, *name, entryPoints, c.cfg.EntryPoints),
			"no %q in entryPoints: only entrypoints with HTTP routers respond to challenges", abbreviated(*name))
		*name = ""
	}
	checkReference(c, at, name, "entryPoints", c.cfg.EntryPoints)
	e := c.cfg.EntryPoints[*name]
	if e == nil {
		return
	}
	if l, err := ParseListen(e.Address); err == nil && l.Network != "tcp" {
		c.failf(at, "%q listens on %s and HTTP is for tcp", *name, l.Network)
	}
}

// resolvedTLS is where a router or an entrypoint names a resolver of certificates.
type resolvedTLS struct {
	at       string
	resolver *string
	domains  []TLSDomain
}

// resolvedTLS returns all such places.
func (c *Config) resolvedTLS() (all []resolvedTLS) {
	for _, name := range sortedKeys(c.EntryPoints) {
		if t := c.EntryPoints[name].HTTP.TLS; t != nil {
			all = append(all, resolvedTLS{"entryPoints." + name + ".http.tls", &t.CertResolver, t.Domains})
		}
	}
	for _, name := range sortedKeysIf(c.http().Routers, (*HTTPRouter).hasTLS) {
		if t := c.http().Routers[name].TLS; t != nil {
			all = append(all, resolvedTLS{"http.routers." + name + ".tls", &t.CertResolver, t.Domains})
		}
	}
	for _, name := range sortedKeys(c.TCP.Routers) {
		if t := c.TCP.Routers[name].TLS; t != nil {
			all = append(all, resolvedTLS{"tcp.routers." + name + ".tls", &t.CertResolver, t.Domains})
		}
	}
	return all
}

// checkResolverName checks a reference to a resolver of certificates, which may be empty.
func checkResolverName(c *checker, at string, name *string) {
	*name = objectid.Named(*name).Key()
	if *name != "" && !c.resolves(*name) && !c.brokenAt("certificatesResolvers."+*name) {
		hint := suggestion(*name, sortedKeys(c.cfg.CertificatesResolvers))
		c.warnf(at, hint, "no %q in certificatesResolvers: clients get the default certificate", abbreviated(*name))
	}
}

// isCertificateName reports whether a CA could put a name into a certificate: a host name, a wildcard or an address.
func isCertificateName(name string) bool {
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	return isHostName(strings.TrimPrefix(name, "*."))
}
