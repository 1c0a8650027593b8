// Package address parses the addresses and connection URLs of "weir proxy" and of the section listen.
package address

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// Address is one host of an address or URL. Missing parts are empty.
type Address struct {
	Scheme string // the protocol, so neither srv nor an alias
	Host   string // lowercase, without brackets
	Port   int
	SRV    bool // Host names SRV records
	TLS    bool // the scheme was rediss

	login   Login
	hasMore bool // there is a path or a query
}

// HostPort returns the address without the scheme.
func (a Address) HostPort() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }

// Errors for which a caller can print a correction.
var (
	ErrPassword = errors.New("an address must not contain a password, because other users could see it")
	ErrSpaces   = errors.New("separate addresses with commas, not spaces")
)

var (
	errSyntax = errors.New("not an address: write [SCHEME://][HOST][:PORT]")

	defaultPorts = map[string]int{
		"http": 80, "h2c": 80, "https": 443, "dns": 53, "postgres": 5432, "mysql": 3306, "redis": 6379, "mongodb": 27017,
	}
	aliases = map[string]string{
		"postgresql": "postgres", "mariadb": "mysql", "valkey": "redis", "rediss": "redis", "valkeys": "redis",
	}
	hostName = regexp.MustCompile(`^[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$`)
	srvName  = regexp.MustCompile(`(?i)^_[\w-]+\._(tcp|udp)\.`)
)

// DefaultPort returns the standard port of a scheme, or 0.
func DefaultPort(scheme string) int { return defaultPorts[scheme] }

// IsDatabase reports whether a scheme leads to the primary of a database.
func IsDatabase(scheme string) bool {
	return scheme == "postgres" || scheme == "mysql" || scheme == "redis" || scheme == "mongodb"
}

// IsHTTP reports whether a scheme is a variant of HTTP.
func IsHTTP(scheme string) bool { return scheme == "http" || scheme == "https" || scheme == "h2c" }

// LooksLikeSRV reports whether a host name has the form of an SRV name.
func LooksLikeSRV(host string) bool { return srvName.MatchString(host) }

// Parse parses a port, or a comma-separated list of [SCHEME://][HOST][:PORT] and connection URLs. It returns at least
// one address, or an error that contains no password.
func Parse(text string) (all []Address, err error) {
	if _, err := strconv.Atoi(text); err == nil {
		text = ":" + text
	}
	for _, u := range splitURLs(text) {
		if u.hasPassword {
			return nil, ErrPassword
		}
		if u.opaque {
			return nil, errSyntax
		}
		for host := range strings.SplitSeq(u.hosts, ",") {
			a, err := u.address(strings.TrimSpace(host))
			if err != nil {
				return nil, err
			}
			all = append(all, a)
		}
	}
	return all, nil
}

// ParseOne is like Parse for an address to listen on.
func ParseOne(text string) (Address, error) {
	all, err := Parse(text)
	if err != nil {
		return Address{}, err
	}
	if len(all) > 1 || all[0].SRV {
		return Address{}, errors.New("write one address to listen on; lists and SRV names are for servers")
	}
	return all[0], nil
}

// address returns the address for one of the URL's hosts.
func (u connectionURL) address(host string) (a Address, err error) {
	if strings.ContainsAny(host, " \t\n") {
		return a, ErrSpaces
	}
	if host != "" || u.scheme == "" || u.hosts != "" || u.path+u.query != "" { // a scheme alone has defaults
		if a, err = parseHost(host); err != nil {
			return a, err
		}
	}
	a.Scheme, a.TLS = u.protocol(), u.scheme == "rediss" || u.scheme == "valkeys"
	a.hasMore = strings.Trim(u.path, "/")+u.query != ""
	if a.login, err = u.login(); err != nil {
		return a, err
	}
	switch {
	case u.scheme == "" && (u.path == "/udp" || u.path == "/tcp"):
		a.Scheme, a.hasMore = u.path[1:], u.query != ""
	case u.scheme == "srv":
		a.Scheme, a.SRV = "", true
	case u.scheme == "mongodb+srv":
		a.Host, a.SRV = "_mongodb._tcp."+a.Host, true
		a.login.SSLMode = cmp.Or(a.login.SSLMode, "verify-full")
	}
	if a.SRV && (a.Port != 0 || host == "" || net.ParseIP(a.Host) != nil) {
		return a, errors.New("write an SRV name without a port, as in srv://_dns._udp.example.com")
	}
	return a, nil
}

func parseHost(text string) (a Address, err error) {
	if ip, err := netip.ParseAddr(text); err == nil && ip.Is6() {
		text = "[" + text + "]"
	}
	u, err := url.Parse("//" + text)
	if err != nil || u.Fragment != "" || strings.Trim(u.Host, "0123456789") == "" {
		return a, errSyntax
	}
	a.Host = strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	if ip := net.ParseIP(a.Host); ip != nil {
		a.Host = ip.String()
	} else if a.Host != "" && !hostName.MatchString(a.Host) {
		return a, fmt.Errorf("%q is not a host name or an IP address", a.Host)
	}
	a.Port, err = strconv.Atoi(cmp.Or(u.Port(), "0"))
	if u.Port() != "" && (err != nil || a.Port < 1 || a.Port > 65535) {
		return a, errors.New("the port must be from 1 to 65535")
	}
	return a, nil
}
