package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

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

func (s *HTTPSource) check(c *checker, at string) {
	c.headers(at+".headers", s.Headers)
	for _, name := range sortedKeys(s.Headers) {
		if strings.EqualFold(name, "Host") {
			c.fail(at+".headers."+name, "cannot be set: it is always the host of the URL", "change the URL")
		}
	}
	if s.TLS != nil && strings.ContainsFunc(s.TLS.ServerName, notVisible) {
		c.failf(at+".tls.serverName", "%q is not a host name", abbreviated(s.TLS.ServerName))
	}
	if s.URL == "" {
		return // reported as missing
	}
	u, wrong := parseListURL(s.URL)
	switch {
	case wrong != nil:
		c.fail(at+".url", wrong.message, wrong.hint)
	case u.Scheme != "https" && s.TLS != nil:
		c.fail(at+".tls", "has no effect for an http URL", "write https:// or remove the key")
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
	case u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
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
		srv.Name, srv.Resolver = strings.ToLower(srv.Name), orDefault(srv.Resolver, defaultResolver)
		out.DNSSRV = &srv
	}
	if s.DNS != nil {
		host := *s.DNS
		host.Name, host.Resolver = strings.ToLower(host.Name), orDefault(host.Resolver, defaultResolver)
		out.DNS = &host
	}
	if s.File != nil {
		out.File = &FileSource{Path: filepath.Clean(s.File.Path)}
	}
	return out
}

// isHostName reports whether s is the name of a host or of a service: a domain
// name of letters, digits, hyphens and underscores.
func isHostName(s string) bool {
	return s != "." && isDomainName(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return r != '.' && r != '-' && r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
}
