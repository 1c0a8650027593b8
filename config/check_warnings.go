package config

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
)

// This file has the warnings about valid configurations that are probably not what the user meant.

// Warnings returns problems that do not prevent the configuration from taking effect, sorted by position.
func (c *Config) Warnings() Problems {
	return sortedProblems(c.warnings)
}

// overallWarnings returns the warnings that depend on all routers, so that an excerpt cannot show them.
func overallWarnings(cfg *Config) Problems {
	c := &checker{decoder: new(decoder), cfg: new(*cfg)}
	c.cfg.warnings = nil
	if t := &cfg.TLS; len(t.Certificates) == 0 && t.DefaultCertificate() == nil {
		t.warnIfSelfSigned(c)
	}
	warnOfPlaintextHTTPS(c)
	warnOfHTTPOnDatabasePort(c)
	warnOfUnusedAccessControl(c)
	warnOfInterference(c)
	warnOfUnpinnedFlows(c)
	slices.SortStableFunc(c.cfg.warnings, func(a, b Problem) int { return strings.Compare(a.Path, b.Path) })
	return c.cfg.warnings
}

// suspect records a doubt about the value at a path, for reportSuspicions.
func (d *decoder) suspect(p tree.Path, n *tree.Node, message, hint string) {
	addTo(&d.suspicions, p.Text, n.Pos.Problem(p.Text, message, hint))
}

// reportSuspicions turns the decoder's doubts into warnings. If a value was rejected, the doubt is the likely cause,
// and becomes the hint of that error.
func (c *checker) reportSuspicions() {
	for i, p := range c.problems {
		if s, ok := c.suspicions[p.Path]; ok {
			c.problems[i].Hint = s.Message + "; " + s.Hint
		}
	}
	for _, s := range sorted(c.suspicions) {
		c.cfg.warnings = append(c.cfg.warnings, s)
	}
}

var (
	// shellVariable matches ${NAME} and ${NAME:-default}, unless the dollar sign is escaped.
	shellVariable = regexp.MustCompile(`(?:^|[^\\$])(\$\{([A-Za-z_]\w*)(?::?[-+=?][^{}]*)?\})`)
	// envName matches the conventional names of environment variables.
	envName = regexp.MustCompile(`^[A-Z_][A-Z0-9_]{1,63}$`)
)

// suspectVariable looks for a reference to an environment variable in shell syntax. Inside longer text, such as a
// script in a response body, it considers only upper-case names.
func (d *decoder) suspectVariable(p tree.Path, f field, n *tree.Node) {
	switch {
	case n.Kind != tree.Text || !strings.Contains(n.Value, "${"):
		return
	case n.Pos.Line == 0: // only files are templates
		return
	case strings.HasSuffix(p.Shape, ".replacement"): // refers to a regular expression's groups, see checkReplacement
		return
	case strings.HasSuffix(p.Shape, ".onDemand.command[]"): // may run a shell
		return
	}
	for _, m := range shellVariable.FindAllStringSubmatch(n.Value, -1) {
		reference, name := m[1], m[2]
		if !envName.MatchString(name) && reference != n.Value {
			continue
		}
		// In secret text, what looks like a name could be part of the secret, unless it is a word of its own.
		shown := f.secret == public || f.secret == urlSecret || f.secret == ruleSecret
		if !envName.MatchString(name) || (!shown && !slices.Contains(strings.Fields(n.Value), reference)) {
			d.suspect(p, n, "weir does not expand ${...}", envHint("NAME"))
		} else {
			d.suspect(p, n, "weir does not expand ${"+name+"}", envHint(name))
		}
		return
	}
}

func envHint(name string) string {
	return `write {{ env "` + name + `" }} to read an environment variable`
}

// suspectMilliseconds looks at a duration without a unit, which is in seconds. It doubts one of 1000 or more, and one
// of 250 or more that is 100 times the key's default. Whole minutes such as 3600 are plausible, unless they are also
// round in milliseconds, such as 30000.
func (d *decoder) suspectMilliseconds(p tree.Path, n *tree.Node, seconds int64, byDefault time.Duration) {
	length := time.Duration(seconds) * time.Second
	long := seconds >= 1000 || (seconds >= 250 && byDefault > 0 && length >= 100*byDefault)
	if long && (seconds%60 != 0 || seconds%500 == 0) {
		d.suspect(p, n, fmt.Sprintf("a number without a unit is in seconds, so %d means %s", seconds, Duration(length)),
			fmt.Sprintf("write %dms for milliseconds, or %s if that is intended", seconds, Duration(length)))
	}
}

// listeners finds the entrypoint that receives the connections or datagrams for an address.
type listeners struct {
	ports map[listenAddr][]portRange // sorted by the first port
	own   map[netip.Addr]bool        // addresses of this host and virtual IPs; nil until needed
}

type listenAddr struct {
	network string
	addr    netip.Addr // as in Listen
}

type portRange struct {
	first, last uint16
	entryPoint  string
}

func newListeners(entryPoints map[string]*EntryPoint) *listeners {
	x := &listeners{ports: make(map[listenAddr][]portRange)}
	for name, e := range sorted(entryPoints) {
		l := e.Listen()
		add := func(network string) {
			key := listenAddr{network, l.Addr}
			x.ports[key] = append(x.ports[key], portRange{l.First, l.Last, name})
		}
		add(l.Network)
		if e.HTTP3 != nil {
			add("udp")
		}
	}
	for _, ranges := range x.ports {
		slices.SortFunc(ranges, func(a, b portRange) int { return cmp.Compare(a.first, b.first) })
	}
	return x
}

// at returns the entrypoint that listens on exactly that address, or "". The ranges of a valid configuration do not
// overlap.
func (x *listeners) at(network string, addr netip.Addr, port uint16) string {
	ranges := x.ports[listenAddr{network, addr}]
	i := sort.Search(len(ranges), func(i int) bool { return ranges[i].last >= port })
	if i == len(ranges) || ranges[i].first > port {
		return ""
	}
	return ranges[i].entryPoint
}

// find returns the entrypoint that weir would reach if it connected to an address, or "".
func (x *listeners) find(cfg *Config, network string, addr netip.Addr, port uint16) string {
	loopback, wildcard := netip.IPv6Loopback(), netip.IPv6Unspecified()
	if addr.Is4() {
		loopback, wildcard = netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv4Unspecified()
	}
	if addr.IsUnspecified() {
		addr = loopback // as the kernel does
	}
	if name := x.at(network, addr, port); name != "" {
		return name
	}
	name := cmp.Or(x.at(network, wildcard, port), x.at(network, netip.Addr{}, port))
	if name == "" || addr.IsLoopback() {
		return name
	}
	if x.own == nil {
		x.own = ownAddresses(cfg)
	}
	if !x.own[addr] {
		return ""
	}
	return name
}

// interfaceAddrs is a variable so that tests do not depend on the host.
var interfaceAddrs = net.InterfaceAddrs

// ownAddresses returns the addresses of this host's interfaces, and those that the configuration gives to this node.
func ownAddresses(cfg *Config) map[netip.Addr]bool {
	var written []string
	addrs, _ := interfaceAddrs() // without them, there are only fewer warnings
	for _, a := range addrs {
		ip, _, _ := strings.Cut(a.String(), "/")
		written = append(written, ip)
	}
	if cfg.Cluster != nil {
		for _, a := range cfg.Cluster.Addresses {
			written = append(append(written, a.Address), a.With...)
		}
	}
	if cfg.BGP != nil {
		written = append(written, cfg.BGP.Addresses...)
	}
	own := make(map[netip.Addr]bool)
	for _, s := range written {
		if p := parseHostPrefix(s); p.IsValid() {
			own[p.Addr()] = true
		}
	}
	return own
}

// warnOfLoop warns about a server that is one of weir's own entrypoints. It resolves no host name except localhost.
func warnOfLoop(c *checker, at, network string, server location) {
	if c.listeners == nil {
		c.listeners = newListeners(c.cfg.EntryPoints)
	}
	var name string
	switch host := "." + strings.ToLower(strings.TrimSuffix(server.name, ".")); {
	case server.addr.IsValid():
		name = c.listeners.find(c.cfg, network, server.addr.Addr(), server.addr.Port())
	case strings.HasSuffix(host, ".localhost"): // RFC 6761 section 6.3
		name = cmp.Or(c.listeners.find(c.cfg, network, netip.IPv4Unspecified(), server.port),
			c.listeners.find(c.cfg, network, netip.IPv6Unspecified(), server.port))
	}
	if name != "" {
		c.warnf(at, "use the address of your application, or move the entrypoint to another port",
			"%s is weir's own entrypoint %s, so traffic returns to weir and can loop", server, name)
	}
}

// warnOfPlaintextHTTPS warns about HTTP routers without TLS on entrypoints that are evidently meant for HTTPS.
func warnOfPlaintextHTTPS(c *checker) {
	https := make(map[string]bool)
	for name, e := range c.cfg.EntryPoints {
		named := strings.EqualFold(name, "websecure") || strings.EqualFold(name, "https")
		behindProxy := e.ForwardedHeaders.Insecure || len(e.ForwardedHeaders.TrustedIPs) > 0 // which may terminate TLS
		if l := e.Listen(); (l.First == 443 && l.Last == 443) || (named && !behindProxy) {
			https[name] = true
		}
	}
	if len(https) == 0 {
		return
	}
	plaintext := make(map[string][]string) // routers of the files, by entrypoint
	hasTLS := make(map[string]bool)        // by entrypoint
	for _, r := range c.cfg.TCP.Routers {
		for _, name := range r.EntryPoints {
			hasTLS[name] = hasTLS[name] || r.TLS != nil
		}
	}
	for router, r := range c.cfg.http().Routers {
		for _, name := range r.EntryPoints {
			hasTLS[name] = hasTLS[name] || r.TLS != nil
			if https[name] && c.cfg.RouterTLS(r, name) == nil && !objectid.HasProvider(router) && !r.Blocks() {
				plaintext[name] = append(plaintext[name], router)
			}
		}
	}
	for name, routers := range sorted(plaintext) {
		if !hasTLS[name] && c.cfg.Providers == nil { // a provider may add routers with TLS
			c.warn("entryPoints."+name, "no router on this entrypoint has tls, so every HTTPS handshake fails",
				"add tls: {} to the routers, or http: { tls: {} } to the entrypoint")
			continue
		}
		slices.Sort(routers)
		for _, router := range routers {
			if at := "http.routers." + router + ".entryPoints"; c.cfg.Written(at) {
				c.warnf(at, "add tls: {} to the router, or http: { tls: {} } to the entrypoint",
					"the router has no tls, so it does not serve HTTPS on the entrypoint %s", name)
			}
		}
	}
}

// warnOfUnusedAccessControl warns about middlewares that restrict access but that no router or entrypoint uses.
func warnOfUnusedAccessControl(c *checker) {
	leftOut := slices.ContainsFunc(c.cfg.Missing(), func(m Missing) bool { return m.Object() != "" })
	if c.cfg.Providers != nil || leftOut { // a provider's router or a broken router may use them
		return
	}
	if len(c.cfg.http().Middlewares)+len(c.cfg.TCP.Middlewares)+len(c.cfg.udp().Middlewares) == 0 {
		return
	}
	used := make(map[string]bool) // by path
	var use func(protocol string, names []string)
	use = func(protocol string, names []string) {
		for _, name := range names {
			if at := protocol + ".middlewares." + name; !used[at] {
				used[at] = true
				if m := c.cfg.http().Middlewares[name]; protocol == "http" && m != nil && m.Chain != nil {
					use(protocol, m.Chain.Middlewares)
				} else if protocol == "http" && m != nil && m.AnyOf != nil {
					use(protocol, m.AnyOf.Middlewares)
				}
			}
		}
	}
	for _, r := range c.cfg.http().Routers {
		use("http", r.Middlewares)
	}
	for _, r := range c.cfg.TCP.Routers {
		use("tcp", r.Middlewares)
	}
	for _, r := range c.cfg.udp().Routers {
		use("udp", r.Middlewares)
	}
	for _, e := range c.cfg.EntryPoints {
		use("http", e.HTTP.Middlewares)
	}
	warn := func(at string, restricts bool) {
		if restricts && !used[at] {
			c.warn(at, "no router uses this access control, directly or through a chain, so it protects nothing",
				"add it to the middlewares of a router, or remove it")
		}
	}
	for name, m := range c.cfg.http().Middlewares {
		warn("http.middlewares."+name, isAccessControl(m) || (m.Headers != nil && len(m.Headers.AllowedHosts) > 0))
	}
	for name, m := range c.cfg.TCP.Middlewares {
		warn("tcp.middlewares."+name, isAccessControl(m))
	}
	for name, m := range c.cfg.udp().Middlewares {
		warn("udp.middlewares."+name, isAccessControl(m))
	}
}

// isAccessControl reports whether a middleware's kind has the tag restricts:"yes".
func isAccessControl(middleware any) bool {
	v := reflect.ValueOf(middleware).Elem()
	return slices.ContainsFunc(keysOf(v.Type()), func(f field) bool {
		return f.restricts == "yes" && !v.Field(f.index).IsNil()
	})
}
