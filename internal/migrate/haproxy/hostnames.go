package haproxy

import (
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/migrate"
)

// HAProxy uses one address of a server's host name, and without resolvers it never looks the name up again. In weir,
// each current address is a server.

func (s server) hasHostName() bool {
	return !s.isSocket() && !s.isSRV() && !migrate.IsIP(s.host)
}

// resolveLocalhost replaces localhost, which has two addresses in weir, unless TLS needs the name.
func (s *server) resolveLocalhost() {
	switch {
	case s.host != "localhost" || s.has("ssl", "check-ssl"):
	case s.wantedFamily() == "ipv6":
		s.host = "::1"
	default:
		s.host = "127.0.0.1"
		s.note(s.header(), "localhost becomes 127.0.0.1: write ::1 if the server listens only there")
	}
}

// wantedFamily returns ipv4 or ipv6 if the server selects an address family, and otherwise "".
func (s server) wantedFamily() string {
	prefix, _, _ := strings.Cut(s.address, "@")
	switch {
	case s.has("resolvers") && s.has("resolve-prefer"):
		return s.value("resolve-prefer")
	case migrate.IsOneOf(prefix, "ipv4 tcp4"):
		return "ipv4"
	case migrate.IsOneOf(prefix, "ipv6 tcp6"):
		return "ipv6"
	}
	return ""
}

// checkHostNames keeps a backend with one regular server on one address, and reports the remaining differences.
func (b *backend) checkHostNames(lb *migrate.Map) {
	regular := slices.DeleteFunc(slices.Clone(b.servers), func(s server) bool { return s.has("backup") })
	if len(regular) == 1 && !b.has("server-template") && slices.ContainsFunc(b.servers, server.hasHostName) {
		if !hasAffinity(lb) && lb.Get("activeStandby") == nil && (b.isSingle() || !b.has("option allbackups")) {
			lb.Set("strategy", "first")
		}
		if s := regular[0]; s.hasHostName() && !b.isSingle() && !s.has("check", "resolvers") {
			b.lose(s.header(), "weir uses the backup if this name disappears from DNS: add check, or write the address")
		}
	}
	for _, s := range b.servers {
		if s.hasHostName() {
			s.checkAddresses(lb.Get("strategy") == "first" && !s.has("maxconn"))
		}
	}
}

// checkAddresses reports a name for which weir may use other addresses than HAProxy. usesLowest means that weir
// uses only the lowest usable address, and thus prefers IPv4.
func (s server) checkAddresses(usesLowest bool) {
	v4, v6 := s.t.CountAddresses(s.host)
	isUnknown := v4+v6 == 0
	if usesLowest && v4 > 0 {
		v6 = 0
	}
	switch family := s.wantedFamily(); {
	case family == "ipv6" && (v4 > 0 || isUnknown), family == "ipv4" && (v6 > 0 || (isUnknown && !usesLowest)):
		s.lose(s.header(), "weir does not limit this name to "+family+": write the address, or use discovery.dns.family")
	case s.at.Keyword == "server-template":
	case v4+v6 > 1:
		s.lose(s.header(), "this name has several addresses, and weir may use others than HAProxy: write the address")
	case usesLowest:
		s.note(s.header(), "if a name has several addresses, weir uses the lowest that is up, IPv4 before IPv6")
	default:
		s.note(s.header(), "if a name has several addresses, IPv4 or IPv6, each is a server in weir")
	}
	if !s.has("resolvers") {
		s.note(s.header(), "weir follows changes in DNS, even without resolvers: write the address to prevent that")
	}
}
