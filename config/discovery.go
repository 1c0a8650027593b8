package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Discovery lists the sources from which a service gets further servers at run
// time. It is empty if all servers are listed in the file.
type Discovery []*Source

// check checks the sources of a service's servers. Duplicates are errors: they
// would repeat every lookup.
func (sources Discovery) check(c *checker, at string) {
	for i, s := range sources {
		here := c.cfg.item(at, i)
		c.oneOf(here, s, "write a list with an entry for each")
		s.check(c, here)
		if j := slices.IndexFunc(sources[:i], s.equal); j >= 0 && !c.brokenWithin(here) {
			c.failf(here, "duplicates discovery[%d]", j)
		}
	}
}

// Source is a discovery source: exactly one member is set.
type Source struct {
	DNSSRV *DNSSRV     `yaml:"dnsSRV" doc:"Discovers servers from DNS SRV records, with their ports, weights and priorities."`
	DNS    *DNSHost    `yaml:"dns" doc:"Discovers servers from the A and AAAA records of a host name."`
	File   *FileSource `yaml:"file" doc:"Reads the servers from a file."`
	HTTP   *HTTPSource `yaml:"http" doc:"Polls a URL for a list of servers."`
	EC2    *EC2Source  `yaml:"ec2" doc:"Discovers running Amazon EC2 instances by their tags or their Auto Scaling group."`
}

func (s *Source) check(c *checker, at string) {
	if s.DNSSRV != nil {
		checkLookup(c, at+".dnsSRV", s.DNSSRV.Name, &s.DNSSRV.Resolver)
	}
	if s.DNS != nil {
		checkLookup(c, at+".dns", s.DNS.Name, &s.DNS.Resolver)
	}
	if s.File != nil && strings.ContainsRune(s.File.Path, 0) {
		c.fail(at+".file.path", "a path must not contain a zero byte", "")
	}
	if s.HTTP != nil {
		s.HTTP.check(c, at+".http")
	}
	if s.EC2 != nil {
		s.EC2.check(c, at+".ec2")
	}
}

// DNSSRV finds servers by SRV records.
type DNSSRV struct {
	Name          string `yaml:"name" need:"true" secret:"no" doc:"Fully qualified name of the SRV records."`
	Resolver      string `yaml:"resolver" secret:"no" doc:"Name of the entry of resolvers to use. Default: the resolver named default."`
	Family        string `yaml:"family" enum:"both|v4|v6" doc:"Address family of the servers: IPv4, IPv6 or both."`
	AllowLoopback bool   `yaml:"allowLoopback" doc:"Accepts loopback addresses from a DNS server that is not itself on a loopback address."`
	Zone          string `yaml:"zone" json:",omitzero" secret:"no" doc:"Zone of the discovered servers, for preferZone. Default: the entry of zones whose networks have their address."`
}

func (s *DNSSRV) setDefaults() { s.Family = "both" }

// DNSHost gets servers from the addresses of a host name, all on one port.
type DNSHost struct {
	Name          string `yaml:"name" need:"true" secret:"no" doc:"Fully qualified host name to resolve."`
	Port          int    `yaml:"port" need:"true" min:"1" max:"65535" doc:"Port of the discovered servers."`
	Resolver      string `yaml:"resolver" secret:"no" doc:"Name of the entry of resolvers to use. Default: the resolver named default."`
	Family        string `yaml:"family" enum:"both|v4|v6" doc:"Address family of the servers: IPv4, IPv6 or both."`
	Weight        int    `yaml:"weight" min:"0" max:"65535" doc:"Relative weight of each discovered server. With 0, the servers keep their open connections but get no new ones."`
	Priority      int    `yaml:"priority" min:"0" max:"65535" doc:"Rank for failover. Servers with a higher number are used only if no server with a lower number is usable."`
	AllowLoopback bool   `yaml:"allowLoopback" doc:"Accepts loopback addresses from a DNS server that is not itself on a loopback address."`
	Zone          string `yaml:"zone" json:",omitzero" secret:"no" doc:"Zone of the discovered servers, for preferZone. Default: the entry of zones whose networks have their address."`
}

func (s *DNSHost) setDefaults() { s.Family, s.Weight = "both", 1 }

// FileSource gets servers from a file. NamedFiles does not include it: it is read
// at run time and need not exist when the configuration is loaded.
type FileSource struct {
	Path string `yaml:"path" need:"true" secret:"no" doc:"Path of the file that lists the servers. weir reads the file again when it changes. The file may be created later."`
}

// HTTPSource gets servers from a list on an HTTP server.
type HTTPSource struct {
	URL      string            `yaml:"url" need:"true" secret:"url" doc:"http:// or https:// URL of the server list."`
	Interval Duration          `yaml:"interval" min:"1s" doc:"Time between requests for the server list."`
	Timeout  Duration          `yaml:"timeout" min:"1ms" doc:"Timeout of one request for the server list."`
	Headers  map[string]string `yaml:"headers" secret:"all" doc:"Additional headers for the requests."`
	TLS      *SourceTLS        `yaml:"tls" doc:"TLS settings for an https URL."`
}

func (s *HTTPSource) setDefaults() {
	*s = HTTPSource{Interval: Duration(30 * time.Second), Timeout: Duration(5 * time.Second)}
}

func (s *HTTPSource) check(c *checker, at string) {
	c.headers(at+".headers", s.Headers)
	for _, name := range sortedKeys(s.Headers) {
		if strings.EqualFold(name, "Host") {
			c.fail(at+".headers."+name, "cannot be set: it is always the host of the URL", "change the URL")
		}
	}
	if s.TLS != nil {
		c.serverName(at+".tls.serverName", s.TLS.ServerName)
	}
	checkListURL(c, at, "url", s.URL, s.TLS != nil)
}

// checkListURL checks the URL that the object at a path polls. key is the key of the URL.
func checkListURL(c *checker, at, key, written string, hasTLS bool) {
	switch u, wrong := parseListURL(written); {
	case written == "": // reported as missing
	case wrong != nil:
		c.fail(at+"."+key, wrong.message, wrong.hint)
	case u.Scheme != "https" && hasTLS:
		c.fail(at+".tls", "has no effect for an http URL", "write https:// or remove the key")
	}
}

// SourceTLS is how the certificate of an HTTPSource is verified.
type SourceTLS struct {
	RootCAs            []string `yaml:"rootCAs" secret:"no" doc:"CA certificates that verify the server's certificate, as PEM files or PEM text. Default: the system's CA certificates."`
	InsecureSkipVerify bool     `yaml:"insecureSkipVerify" doc:"Disables verification of the server's certificate. Use it only for tests."`
	ServerName         string   `yaml:"serverName" secret:"no" doc:"Server name to send (SNI) and to verify in the certificate. Default: the host of the URL."`
}

// discoverySources returns the discovery sources of all services.
func (c *Config) discoverySources() []placed[Source] {
	var all []placed[Source]
	add := func(service string, d Discovery) {
		for i, s := range d {
			all = append(all, placed[Source]{c.item(service+".loadBalancer.discovery", i), s})
		}
	}
	for _, name := range sortedKeys(c.TCP.Services) {
		if l := c.TCP.Services[name].LoadBalancer; l != nil {
			add("tcp.services."+name, l.Discovery)
		}
	}
	for _, name := range sortedKeys(c.udp().Services) {
		if l := c.udp().Services[name].LoadBalancer; l != nil {
			add("udp.services."+name, l.Discovery)
		}
	}
	discovers := func(s *HTTPService) bool { return s.LoadBalancer != nil && len(s.LoadBalancer.Discovery) > 0 }
	for _, name := range sortedKeysIf(c.http().Services, discovers) {
		if l := c.http().Services[name].LoadBalancer; l != nil {
			add("http.services."+name, l.Discovery)
		}
	}
	return all
}

// checkLookup checks the name to look up and the resolver.
func checkLookup(c *checker, at, name string, resolver *string) {
	_, err := netip.ParseAddr(name)
	switch {
	case name == "": // reported as missing
	case err == nil:
		c.fail(at+".name", fmt.Sprintf("%q is an address and not a name", abbreviated(name)), "list it in servers")
	case !isHostName(name):
		c.fail(at+".name", fmt.Sprintf("%q is not a valid DNS name", abbreviated(name)),
			"use labels of 1 to 63 letters, digits, - and _, separated by dots, 253 bytes in total")
	}
	if *resolver != defaultResolver {
		checkReference(c, at+".resolver", resolver, "resolvers", c.cfg.Resolvers)
	}
}

// parseListURL parses the URL of a list of servers. User information is rejected
// because URLs are logged, and error messages do not repeat it.
func parseListURL(written string) (*url.URL, *valueError) {
	const form = `write it like "https://inventory.internal/servers.json"`
	u, err := url.Parse(written)
	if err != nil {
		return nil, &valueError{withoutUser(written) + " is not a URL", form}
	}
	switch {
	case (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "":
		return nil, &valueError{fmt.Sprintf("%q is not an http or https URL", abbreviated(u.Redacted())), form}
	case u.User != nil:
		return nil, &valueError{"user information in the URL would appear in logs", `write headers: { Authorization: "Basic ..." }`}
	case u.Fragment != "":
		return nil, &valueError{"a fragment in the URL would not be sent", "remove the # and what follows it"}
	}
	if u.Port() == "" {
		return u, nil
	}
	port, err := parsePort(u.Port())
	if err != nil {
		return nil, &valueError{err.Error(), form}
	}
	if port == 0 {
		return nil, &valueError{"port 0 cannot be connected to", form}
	}
	return u, nil
}

// equal reports whether two sources are the same. DNS names are case-insensitive
// (RFC 4343).
func (s *Source) equal(o *Source) bool { return reflect.DeepEqual(s.folded(), o.folded()) }

// folded returns a copy in canonical form, for comparison.
func (s *Source) folded() Source {
	out := *s
	if s.DNSSRV != nil {
		srv := *s.DNSSRV
		srv.Name, srv.Resolver = strings.ToLower(srv.Name), cmp.Or(srv.Resolver, defaultResolver)
		out.DNSSRV = &srv
	}
	if s.DNS != nil {
		host := *s.DNS
		host.Name, host.Resolver = strings.ToLower(host.Name), cmp.Or(host.Resolver, defaultResolver)
		out.DNS = &host
	}
	if s.File != nil {
		out.File = &FileSource{Path: filepath.Clean(s.File.Path)}
	}
	return out
}
