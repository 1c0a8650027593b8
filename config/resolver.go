package config

import (
	"cmp"
	"fmt"
	"net/netip"
	"time"
)

// Resolver is a set of DNS servers for discovery.
type Resolver struct {
	Nameservers  []string `yaml:"nameservers" secret:"no" doc:"Up to 8 DNS servers, as ip:port or ip. The default port is 53, or 853 with transport tls. Default: the servers in /etc/resolv.conf, which weir reads again when it changes."`
	Transport    string   `yaml:"transport" enum:"udp|tcp|tls" doc:"Transport protocol of the DNS queries."`
	ServerName   string   `yaml:"serverName" secret:"no" doc:"Name to verify in the DNS servers' certificates. Requires transport tls. Default: each server's address."`
	Search       bool     `yaml:"search" doc:"Also tries the search domains of resolv.conf for names without a trailing dot. If neither this key nor nameservers is set, weir tries them for an SRV name that has no records."`
	Timeout      Duration `yaml:"timeout" min:"10ms" doc:"Timeout of one query to one DNS server."`
	Attempts     int      `yaml:"attempts" min:"1" max:"10" doc:"Maximum number of queries to each DNS server before a lookup fails."`
	MinTTL       Duration `yaml:"minTTL" min:"1ms" doc:"Minimum time for which a DNS response is cached."`
	MaxTTL       Duration `yaml:"maxTTL" min:"1ms" doc:"Maximum time for which a DNS response is cached."`
	HoldObsolete Duration `yaml:"holdObsolete" min:"0s" doc:"How long weir keeps a server after it disappears from the DNS responses."`
	MaxStale     Duration `yaml:"maxStale" min:"0s" doc:"How long weir uses the last valid DNS response while no DNS server responds. 0 means no limit."`
}

func (r *Resolver) setDefaults() {
	*r = Resolver{
		Transport: "udp", Timeout: Duration(2 * time.Second), Attempts: 3,
		MinTTL: Duration(time.Second), MaxTTL: Duration(time.Minute),
	}
}

// checkNameservers checks the addresses of DNS servers.
func (r *Resolver) checkNameservers(c *checker, at string) {
	if len(r.Nameservers) > maxNameservers {
		c.failf(fmt.Sprintf("%s[%d]", at, maxNameservers), "more than %d DNS servers", maxNameservers)
	}
	checkDistinct(c, at, r.Nameservers, func(s string) (netip.AddrPort, *valueError) { return parseNameserver(s, r.Transport) })
}

// checkServerName checks the name expected in the certificates of DNS servers.
func (r *Resolver) checkServerName(c *checker, at string) {
	at, transport := at+".serverName", at+".transport"
	switch _, notAddress := netip.ParseAddr(r.ServerName); {
	case r.ServerName == "":
	case r.Transport != "tls" && !c.brokenAt(transport):
		c.fail(at, "has no effect for transport "+r.Transport, "only for transport tls")
	case notAddress != nil && !isHostName(r.ServerName):
		c.failf(at, "%q is not a host name", abbreviated(r.ServerName))
	}
}

// defaultResolver is the resolver of sources that name none. It need not be defined.
const defaultResolver = "default"

// Resolver returns the resolver with a name; an empty name means default. If default is
// not defined, it has default values and uses the servers of /etc/resolv.conf. Resolver
// never returns nil.
func (c *Config) Resolver(name string) *Resolver {
	if r := c.Resolvers[cmp.Or(name, defaultResolver)]; r != nil {
		return r
	}
	return withDefaults[Resolver]()
}

func checkResolvers(c *checker) {
	for _, name := range sortedKeys(c.cfg.Resolvers) {
		r, at := c.cfg.Resolvers[name], "resolvers."+name
		r.checkNameservers(c, at+".nameservers")
		r.checkServerName(c, at)
		if r.MinTTL > r.MaxTTL && !c.brokenAt(at+".maxTTL") {
			c.failf(at+".minTTL", "%s is more than maxTTL %s", r.MinTTL, r.MaxTTL)
		}
	}
}

// maxNameservers limits the DNS servers of a resolver, and with them the time
// until a lookup fails.
const maxNameservers = 8

// parseNameserver parses the address of a DNS server. The default port depends on
// the transport (RFC 1035 section 4.2, RFC 7858 section 3.1).
func parseNameserver(written, transport string) (netip.AddrPort, *valueError) {
	const form = `write it like "10.0.0.2:53" or "10.0.0.2"`
	if ip, err := netip.ParseAddr(written); err == nil {
		port := uint16(53)
		if transport == "tls" {
			port = 853
		}
		return netip.AddrPortFrom(ip.Unmap(), port), nil
	}
	addr, err := netip.ParseAddrPort(written)
	switch {
	case err != nil:
		return netip.AddrPort{}, &valueError{fmt.Sprintf("%q is neither ip:port nor ip", abbreviated(written)), form}
	case addr.Port() == 0:
		return netip.AddrPort{}, &valueError{written + " has port 0, which cannot be connected to", form}
	}
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()), nil
}
