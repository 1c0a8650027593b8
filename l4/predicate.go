package l4

import (
	"net/netip"
	"regexp"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/sni"
)

// predicate evaluates the part of a rule that remains after the lookup by server name.
type predicate func(hello *sni.Hello, client clientInfo) bool

// clientInfo is what rules can match apart from the ClientHello.
type clientInfo struct {
	addr           netip.Addr
	user, database string // from PostgreSQL's startup message; user is empty until that has been read
	rawName        bool   // see EntrypointOptions.RawServerName
}

// compile turns a checked expression into a predicate; nil stays nil. Until PostgreSQL's startup message has been read,
// the predicate is true if some message could make it true.
func compile(e rule.Expr) predicate { return compileAssuming(e, true) }

// compileAssuming is like compile. unknown is the result of matchers that lack the startup message.
func compileAssuming(e rule.Expr, unknown bool) predicate {
	switch e := e.(type) {
	case rule.And:
		return all(compileEach(e, unknown))
	case rule.Or:
		return anyOf(compileEach(e, unknown))
	case rule.Not:
		p := compileAssuming(e.Operand, !unknown)
		return func(hello *sni.Hello, client clientInfo) bool { return !p(hello, client) }
	case rule.Match:
		if e.ReadsPostgres() {
			return matchPostgres(e, unknown)
		}
		return matchers[e.Name](e.Args[0])
	}
	return nil
}

func compileEach(terms []rule.Expr, unknown bool) []predicate {
	var ps []predicate
	for _, t := range terms {
		ps = append(ps, compileAssuming(t, unknown))
	}
	return ps
}

func all(ps []predicate) predicate {
	return func(hello *sni.Hello, client clientInfo) bool {
		for _, p := range ps {
			if !p(hello, client) {
				return false
			}
		}
		return true
	}
}

func anyOf(ps []predicate) predicate {
	return func(hello *sni.Hello, client clientInfo) bool {
		for _, p := range ps {
			if p(hello, client) {
				return true
			}
		}
		return false
	}
}

// matchers are the functions of the rule language that apply to TCP connections. rule.Check has validated the
// arguments.
var matchers = map[string]func(arg string) predicate{
	"HostSNI":       matchHost,
	"HostSNIRegexp": matchHostRegexp,
	"ALPN":          matchALPN,
	"ClientIP":      matchClientIP,
}

func matchHost(arg string) predicate {
	pattern, err := rule.ParseHost(arg)
	if err != nil {
		return never
	}
	return func(hello *sni.Hello, _ clientInfo) bool { return pattern.Matches(view(hello.ServerName)) }
}

func matchHostRegexp(arg string) predicate {
	re, err := regexp.Compile(arg)
	if err != nil {
		return never
	}
	return func(hello *sni.Hello, _ clientInfo) bool { return re.Match(hello.ServerName) }
}

func matchALPN(arg string) predicate {
	return func(hello *sni.Hello, _ clientInfo) bool { return hello.HasALPN(arg) }
}

func matchClientIP(arg string) predicate {
	prefix, err := rule.ParsePrefix(arg)
	if err != nil {
		return never
	}
	// A netip.Prefix contains no address with a zone.
	return func(_ *sni.Hello, client clientInfo) bool { return prefix.Contains(client.addr.WithZone("")) }
}

func matchPostgres(m rule.Match, unknown bool) predicate {
	name, byUser := m.Args[0], m.Name == "PostgresUser"
	return func(_ *sni.Hello, client clientInfo) bool {
		switch {
		case client.user == "":
			return unknown
		case byUser:
			return client.user == name
		}
		return client.database == name
	}
}

// never replaces a matcher with an invalid argument, which rule.Check refuses anyway.
func never(*sni.Hello, clientInfo) bool { return false }
