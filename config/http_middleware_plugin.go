package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/internal/objectid"
)

// Experimental is Traefik's section for plugins.
type Experimental struct {
	Plugins      map[string]*Plugin `yaml:"plugins" doc:"Plugins by the name that middlewares use. weir never downloads a plugin."`
	LocalPlugins map[string]*Plugin `yaml:"localPlugins" doc:"More plugins by name. weir treats both lists alike."`
}

// Plugin returns the plugin with a name, or nil. Flags and variables lose the letter case of names, so it matters only
// if two names are otherwise equal. e may be nil.
func (e *Experimental) Plugin(name string) (found *Plugin) {
	if e == nil {
		return nil
	}
	for _, plugins := range []map[string]*Plugin{e.Plugins, e.LocalPlugins} {
		for key, p := range sorted(plugins) {
			if key == name || (found == nil && strings.EqualFold(key, name)) {
				found = p
			}
		}
	}
	return found
}

// Plugin declares a plugin.
type Plugin struct {
	ModuleName string         `yaml:"moduleName" secret:"no" doc:"Module path of the plugin. It selects a built-in middleware, a plugin that weir build has compiled in, or a WebAssembly plugin in plugins-local/src."`
	Version    string         `yaml:"version" secret:"no" doc:"Version of the plugin. weir only uses it in the weir build command that it suggests."`
	BuiltIn    bool           `yaml:"builtIn" doc:"Replaces the plugin with weir's own middleware, if there is one."`
	WasmFile   string         `yaml:"wasmFile" secret:"no" doc:"WebAssembly module that implements the plugin."`
	Settings   PluginSettings `yaml:"settings" doc:"Permissions and limits of a WebAssembly plugin."`
}

func (p *Plugin) setDefaults() { p.BuiltIn = true }

// PluginSettings configures the sandbox of a WebAssembly plugin.
type PluginSettings struct {
	Envs           []string `yaml:"envs" secret:"no" doc:"Names of the environment variables that the plugin can read."`
	Mounts         []string `yaml:"mounts" secret:"no" doc:"Directories that the plugin can read, as PATH or HOST_PATH:GUEST_PATH."`
	MaxMemoryBytes int      `yaml:"maxMemoryBytes" min:"65536" max:"1073741824" doc:"Maximum memory of each instance."`
	MaxInstances   int      `yaml:"maxInstances" min:"1" max:"16384" doc:"Maximum number of instances per middleware. An instance serves one request at a time."`
	Timeout        Duration `yaml:"timeout" min:"1ms" max:"1m" doc:"Time limit for each call of the plugin, and for the wait for a free instance. Starting an instance may take ten times as long."`
}

func (s *PluginSettings) setDefaults() {
	s.MaxMemoryBytes, s.MaxInstances, s.Timeout = 128<<20, 64, Duration(2*time.Second)
}

// checkReplacedPlugin explains why a middleware still has a plugin that weir usually replaces.
func checkReplacedPlugin(c *checker, at, name string) {
	p := c.cfg.Experimental.Plugin(name)
	if p == nil || !p.BuiltIn || p.WasmFile != "" {
		return
	}
	middleware := objectid.Parse(at).Name
	options := c.root.Get("http").Get("middlewares").Get(middleware).Get("plugin").Get(name)
	if kind, names := traefik.UnsupportedOptions(p.ModuleName, options); len(names) > 0 {
		c.fail(at+".plugin."+name,
			fmt.Sprintf("weir replaces this plugin with %s, which does not support %s", kind, strings.Join(names, ", ")),
			"correct the options, or set builtIn: false next to the moduleName and run: weir build --with "+
				strings.TrimSuffix(p.ModuleName+"@"+p.Version, "@"))
	}
}

// CrowdSec enforces CrowdSec's decisions for HTTP requests.
type CrowdSec struct {
	Mode              string          `yaml:"mode" enum:"stream|live|appsec|disabled" provider:"yes" doc:"stream polls all decisions. live queries the Local API for each new client. appsec uses only the AppSec component. disabled allows every request."`
	URL               string          `yaml:"url" secret:"url" provider:"yes" doc:"URL of CrowdSec's Local API."`
	Key               string          `yaml:"key" secret:"all" provider:"yes" doc:"API key, from cscli bouncers add."`
	KeyFile           string          `yaml:"keyFile" secret:"no" provider:"no" doc:"File that contains the API key. Takes precedence over key."`
	TLS               *ForwardAuthTLS `yaml:"tls" provider:"yes" doc:"TLS settings for an https URL. A client certificate can replace the API key."`
	UpdateInterval    Duration        `yaml:"updateInterval" min:"10ms" provider:"yes" doc:"Time between two polls for decisions."`
	Timeout           Duration        `yaml:"timeout" min:"1ms" provider:"yes" doc:"Timeout of requests to CrowdSec."`
	MaxFailures       int             `yaml:"maxFailures" min:"-1" provider:"yes" doc:"Number of consecutive failed polls that are tolerated before all clients are rejected. With -1, a failure of the Local API never rejects a client."`
	AllowedIPs        []netip.Prefix  `yaml:"allowedIPs" provider:"yes" doc:"Client addresses or networks that are always allowed."`
	CacheDuration     Duration        `yaml:"cacheDuration" min:"0s" provider:"yes" doc:"How long the mode live caches a result. 0 disables the cache."`
	TrustedIPs        []netip.Prefix  `yaml:"trustedIPs" provider:"yes" doc:"Addresses or networks of proxies, which are skipped in X-Forwarded-For."`
	ClientIPHeader    string          `yaml:"clientIPHeader" secret:"no" provider:"yes" doc:"Request header in which a trusted proxy sends the client address. Default: X-Forwarded-For."`
	RejectStatusCode  int             `yaml:"rejectStatusCode" min:"200" max:"599" provider:"yes" doc:"Status code for rejected requests."`
	BanPageFile       string          `yaml:"banPageFile" secret:"no" provider:"no" doc:"HTML template for rejected requests. Default: an empty body."`
	TraceHeader       string          `yaml:"traceHeader" secret:"no" provider:"yes" doc:"Request header whose value the template gets as TraceID."`
	RemediationHeader string          `yaml:"remediationHeader" secret:"no" provider:"yes" doc:"Response header that is set to ban when a request is rejected."`
	AppSec            *AppSec         `yaml:"appSec" provider:"yes" doc:"Sends each request to CrowdSec's web application firewall."`
}

func (b *CrowdSec) setDefaults() {
	b.Mode, b.RejectStatusCode = "stream", 403
	b.UpdateInterval, b.CacheDuration, b.Timeout = Duration(time.Minute), Duration(time.Minute), Duration(10*time.Second)
}

func (b *CrowdSec) check(c *checker, at string) {
	hasKey := b.Key != "" || b.KeyFile != ""
	switch {
	case b.Mode == "disabled" || c.brokenWithin(at):
		return
	case b.Mode == "appsec" && b.AppSec == nil:
		c.fail(at+".appSec", "missing", "the mode appsec needs appSec.url")
	case b.Mode == "appsec":
	case b.URL == "":
		c.fail(at+".url", "missing", "write the URL of the Local API, such as http://crowdsec:8080")
	case !hasKey && (b.TLS == nil || b.TLS.Cert == ""):
		c.fail(at+".key", "missing", "create a key with: cscli bouncers add weir")
	default:
		checkCrowdSecEndpoint(c, at, b.URL, b.TLS)
	}
	if a := b.AppSec; a != nil {
		checkCrowdSecEndpoint(c, at+".appSec", a.URL, a.TLS)
		if !hasKey && a.Key == "" && a.KeyFile == "" {
			c.fail(at+".appSec.key", "missing", "create a key with: cscli bouncers add weir")
		}
	}
	c.token(at+".clientIPHeader", b.ClientIPHeader, "a header name")
	c.token(at+".traceHeader", b.TraceHeader, "a header name")
	c.settableHeader(at+".remediationHeader", b.RemediationHeader)
}

func checkCrowdSecEndpoint(c *checker, at, url string, t *ForwardAuthTLS) {
	c.webURL(at+".url", url)
	if t != nil {
		c.clientTLS(at+".tls", t.CA, t.Cert, t.Key)
	}
}

func (b *CrowdSec) files(at string) []NamedFile {
	if b.Mode == "disabled" {
		return nil
	}
	all := append(tlsFiles(at, b.TLS), NamedFile{at + ".keyFile", b.KeyFile}, NamedFile{at + ".banPageFile", b.BanPageFile})
	if a := b.AppSec; a != nil {
		all = slices.Concat(all, tlsFiles(at+".appSec", a.TLS), []NamedFile{{at + ".appSec.keyFile", a.KeyFile}})
	}
	return all
}

func tlsFiles(at string, t *ForwardAuthTLS) []NamedFile { return (&ForwardAuth{TLS: t}).files(at) }

// AppSec is CrowdSec's web application firewall.
type AppSec struct {
	URL              string          `yaml:"url" need:"true" secret:"url" provider:"yes" doc:"URL of the AppSec component."`
	Key              string          `yaml:"key" secret:"all" provider:"yes" doc:"API key for the AppSec component. Default: the key for the Local API."`
	KeyFile          string          `yaml:"keyFile" secret:"no" provider:"no" doc:"File that contains the API key. Takes precedence over key."`
	TLS              *ForwardAuthTLS `yaml:"tls" provider:"yes" doc:"TLS settings for an https URL. Default: the settings for the Local API."`
	MaxBodyBytes     int             `yaml:"maxBodyBytes" min:"0" max:"33554432" provider:"yes" doc:"Number of bytes at the start of a request body that are inspected."`
	BlockOnFailure   bool            `yaml:"blockOnFailure" provider:"yes" doc:"Rejects a request if the AppSec component responds with a 5xx status."`
	BlockUnreachable bool            `yaml:"blockUnreachable" provider:"yes" doc:"Rejects a request if the AppSec component is unreachable."`
}

func (a *AppSec) setDefaults() {
	a.MaxBodyBytes, a.BlockOnFailure, a.BlockUnreachable = 10<<20, true, true
}

// ConnCrowdSec enforces CrowdSec's decisions for TCP or UDP.
type ConnCrowdSec struct {
	URL            string          `yaml:"url" need:"true" secret:"url" provider:"yes" doc:"URL of CrowdSec's Local API."`
	Key            string          `yaml:"key" secret:"all" provider:"yes" doc:"API key, from cscli bouncers add."`
	KeyFile        string          `yaml:"keyFile" secret:"no" provider:"no" doc:"File that contains the API key. Takes precedence over key."`
	TLS            *ForwardAuthTLS `yaml:"tls" provider:"yes" doc:"TLS settings for an https URL. A client certificate can replace the API key."`
	UpdateInterval Duration        `yaml:"updateInterval" min:"10ms" provider:"yes" doc:"Time between two polls for decisions."`
	Timeout        Duration        `yaml:"timeout" min:"1ms" provider:"yes" doc:"Timeout of requests to CrowdSec."`
	MaxFailures    int             `yaml:"maxFailures" min:"-1" provider:"yes" doc:"Number of consecutive failed polls that are tolerated before all clients are rejected. With -1, a failure of the Local API never rejects a client."`
	AllowedIPs     []netip.Prefix  `yaml:"allowedIPs" provider:"yes" doc:"Client addresses or networks that are always allowed."`
}

// HTTP returns the equivalent HTTP middleware.
func (b *ConnCrowdSec) HTTP() *CrowdSec {
	return &CrowdSec{
		Mode: "stream", URL: b.URL, Key: b.Key, KeyFile: b.KeyFile, TLS: b.TLS, UpdateInterval: b.UpdateInterval,
		Timeout: b.Timeout, MaxFailures: b.MaxFailures, AllowedIPs: b.AllowedIPs,
	}
}

func (b *ConnCrowdSec) setDefaults() {
	defaults := withDefaults[CrowdSec]()
	b.UpdateInterval, b.Timeout = defaults.UpdateInterval, defaults.Timeout
}

func (b *ConnCrowdSec) check(c *checker, at string) { b.HTTP().check(c, at) }

func (b *ConnCrowdSec) files(at string) []NamedFile { return b.HTTP().files(at) }

// GeoBlock allows or rejects HTTP requests by country.
type GeoBlock struct {
	DatabaseFile     string         `yaml:"databaseFile" secret:"no" provider:"no" doc:"Country or city database in the MaxMind DB format (.mmdb)."`
	AllowedCountries []string       `yaml:"allowedCountries" secret:"no" provider:"yes" doc:"Two-letter codes of the only countries to allow."`
	DeniedCountries  []string       `yaml:"deniedCountries" secret:"no" provider:"yes" doc:"Two-letter codes of the countries to reject. Cannot be combined with allowedCountries."`
	AllowPrivate     bool           `yaml:"allowPrivate" provider:"yes" doc:"Allows private, loopback and link-local addresses."`
	AllowUnknown     bool           `yaml:"allowUnknown" provider:"yes" doc:"Allows public addresses whose country is unknown."`
	AllowedIPs       []netip.Prefix `yaml:"allowedIPs" provider:"yes" doc:"Client addresses or networks that are always allowed."`
	Lookup           *CountryLookup `yaml:"lookup" provider:"yes" doc:"Web service that finds the country if there is no databaseFile."`
	SourceHeader     string         `yaml:"sourceHeader" secret:"no" provider:"yes" doc:"Request header in which a proxy that the entrypoint trusts sends the country, such as CF-IPCountry. Takes precedence over databaseFile and lookup."`
	CountryHeader    string         `yaml:"countryHeader" secret:"no" provider:"yes" doc:"Request header that passes the country to the server."`
	ExcludedPaths    []string       `yaml:"excludedPaths" secret:"no" provider:"yes" doc:"Regular expressions for requests that are always allowed. They match the host followed by the path."`
	RejectStatusCode int            `yaml:"rejectStatusCode" min:"200" max:"599" provider:"yes" doc:"Status code for rejected requests."`
	RedirectURL      string         `yaml:"redirectURL" secret:"url" provider:"yes" doc:"URL to redirect rejected clients to."`
}

func (g *GeoBlock) setDefaults() { g.RejectStatusCode = 403 }

func (g *GeoBlock) check(c *checker, at string) {
	switch {
	case c.brokenWithin(at):
	case (len(g.AllowedCountries) == 0) == (len(g.DeniedCountries) == 0):
		c.fail(at, "needs either allowedCountries or deniedCountries", "")
	case g.DatabaseFile == "" && g.Lookup == nil && g.SourceHeader == "":
		c.fail(at+".databaseFile", "missing", "name a .mmdb file, or set lookup or sourceHeader")
	}
	checkCountries(c, at+".allowedCountries", g.AllowedCountries)
	checkCountries(c, at+".deniedCountries", g.DeniedCountries)
	if l := g.Lookup; l != nil {
		c.webURL(at+".lookup.url", strings.ReplaceAll(l.URL, "{ip}", "ip"))
		if !strings.Contains(l.URL, "{ip}") {
			c.fail(at+".lookup.url", "lacks the placeholder {ip}", "")
		}
	}
	if strings.ContainsFunc(g.RedirectURL, notVisible) {
		c.fail(at+".redirectURL", "is not a URL", "")
	}
	checkPatterns(c, at+".excludedPaths", g.ExcludedPaths)
	c.token(at+".sourceHeader", g.SourceHeader, "a header name")
	c.settableHeader(at+".countryHeader", g.CountryHeader)
}

func checkCountries(c *checker, at string, codes []string) {
	for i, code := range codes {
		here, upper := fmt.Sprintf("%s[%d]", at, i), strings.ToUpper(code)
		if len(code) != 2 || len(upper) != 2 || strings.ContainsFunc(upper, func(r rune) bool { return r < 'A' || r > 'Z' }) {
			c.fail(here, fmt.Sprintf("%q is not a country code", abbreviated(code)), "use ISO 3166-1 codes such as DE")
		} else if upper == "UK" {
			c.tolerate(here, "UK is not a country code", "use GB")
		}
	}
}

// CountryLookup is a web service that finds the country of an address.
type CountryLookup struct {
	URL             string   `yaml:"url" need:"true" secret:"url" provider:"yes" doc:"URL that responds with a two-letter country code. {ip} stands for the client address."`
	Timeout         Duration `yaml:"timeout" min:"1ms" provider:"yes" doc:"Timeout of a lookup."`
	UnknownResponse string   `yaml:"unknownResponse" secret:"no" provider:"yes" doc:"Response of the service for an address without a country."`
	AllowOnTimeout  bool     `yaml:"allowOnTimeout" provider:"yes" doc:"Allows a request if its lookup times out."`
	AllowOnFailure  bool     `yaml:"allowOnFailure" provider:"yes" doc:"Allows a request if its lookup fails for any reason."`
}

func (l *CountryLookup) setDefaults() { l.Timeout = Duration(750 * time.Millisecond) }

// ConnGeoBlock allows or rejects TCP or UDP clients by country.
type ConnGeoBlock struct {
	DatabaseFile     string         `yaml:"databaseFile" need:"true" secret:"no" provider:"no" doc:"Country or city database in the MaxMind DB format (.mmdb)."`
	AllowedCountries []string       `yaml:"allowedCountries" secret:"no" provider:"yes" doc:"Two-letter codes of the only countries to allow."`
	DeniedCountries  []string       `yaml:"deniedCountries" secret:"no" provider:"yes" doc:"Two-letter codes of the countries to reject. Cannot be combined with allowedCountries."`
	AllowPrivate     bool           `yaml:"allowPrivate" provider:"yes" doc:"Allows private, loopback and link-local addresses."`
	AllowUnknown     bool           `yaml:"allowUnknown" provider:"yes" doc:"Allows public addresses whose country is unknown."`
	AllowedIPs       []netip.Prefix `yaml:"allowedIPs" provider:"yes" doc:"Client addresses or networks that are always allowed."`
}

// HTTP returns the equivalent HTTP middleware.
func (g *ConnGeoBlock) HTTP() *GeoBlock {
	return &GeoBlock{
		DatabaseFile: g.DatabaseFile, AllowedCountries: g.AllowedCountries, DeniedCountries: g.DeniedCountries,
		AllowPrivate: g.AllowPrivate, AllowUnknown: g.AllowUnknown, AllowedIPs: g.AllowedIPs,
	}
}

func (g *ConnGeoBlock) check(c *checker, at string) { g.HTTP().check(c, at) }

// RewriteHeaders rewrites header values.
type RewriteHeaders struct {
	Request  []HeaderRewrite `yaml:"request" provider:"yes" doc:"Replacements in request headers, which are applied in order."`
	Response []HeaderRewrite `yaml:"response" provider:"yes" doc:"Replacements in response headers, which are applied in order."`
}

// HeaderRewrite replaces the matches of a regular expression in each value of a header.
type HeaderRewrite struct {
	Header      string `yaml:"header" need:"true" secret:"no" provider:"yes" doc:"Name of the header."`
	Regex       string `yaml:"regex" need:"true" secret:"no" provider:"yes" doc:"Regular expression to search for."`
	Replacement string `yaml:"replacement" secret:"all" provider:"yes" doc:"Text that replaces each match. $1 stands for the first group."`
}

func (r *RewriteHeaders) check(c *checker, at string) {
	for key, list := range sorted(map[string][]HeaderRewrite{"request": r.Request, "response": r.Response}) {
		for i, rewrite := range list {
			here := fmt.Sprintf("%s.%s[%d]", at, key, i)
			c.settableHeader(here+".header", rewrite.Header)
			c.regexp(here+".regex", rewrite.Regex)
		}
	}
}

// RealIP finds the client behind trusted proxies.
type RealIP struct {
	Header           string         `yaml:"header" secret:"no" provider:"yes" doc:"Request header in which a trusted proxy sends the client address, such as CF-Connecting-IP. Default: only X-Forwarded-For is used."`
	TrustedIPs       []netip.Prefix `yaml:"trustedIPs" provider:"yes" doc:"Addresses or networks of trusted proxies."`
	TrustCloudflare  bool           `yaml:"trustCloudflare" provider:"yes" doc:"Also trusts Cloudflare's networks."`
	CloudflareScheme bool           `yaml:"cloudflareScheme" provider:"yes" doc:"Sets X-Forwarded-Proto from a trusted proxy's CF-Visitor header."`
}

func (r *RealIP) check(c *checker, at string) { c.settableHeader(at+".header", r.Header) }
