package config

import (
	"fmt"
	"net/netip"
)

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

// checkNameservers checks the addresses of DNS servers.
func (r *Resolver) checkNameservers(c *checker, at string) {
	if len(r.Nameservers) > maxNameservers {
		c.failf(fmt.Sprintf("%s[%d]", at, maxNameservers), "more than %d DNS servers", maxNameservers)
	}
	first := map[netip.AddrPort]int{}
	for i, written := range r.Nameservers {
		here := fmt.Sprintf("%s[%d]", at, i)
		if written == "" {
			continue // reported as empty
		}
		addr, wrong := parseNameserver(written, r.Transport)
		if wrong != nil {
			c.fail(here, wrong.message, wrong.hint)
			continue
		}
		if j, twice := first[addr]; twice {
			c.failf(here, "%s duplicates nameservers[%d]", written, j)
			continue
		}
		first[addr] = i
	}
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
