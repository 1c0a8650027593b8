package nginx

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/migrate"
	"github.com/weirlb/weir/internal/network/ipset"
)

// server is a server block. Its Block starts with the directives of the stream block.
type server struct {
	migrate.Block
	own    migrate.Block
	c      *converter
	at     migrate.Position
	closed bool
}

// listener is a server with one of its listen directives.
type listener struct {
	*server
	port             string
	network          string
	terminatesTLS    bool
	believesAnyProxy bool
	nameMaps         map[bool]bool // whether it uses maps of the server name with hostnames, and without
}

func (s *server) report(severity migrate.Severity, d migrate.Directive, reason any) {
	s.c.t.Report(severity, cmp.Or(d.Position, s.at), "%v", reason)
	s.closed = s.closed || severity == migrate.Closed
}

// list returns directives that may be repeated. nginx inherits them only if the server has none.
func (s *server) list(keywords ...string) migrate.Block {
	if s.own.Has(keywords...) {
		return s.own.All(keywords...)
	}
	return s.All(keywords...)
}

func (s *server) isOn(keyword string) bool { return s.Has(keyword) && !s.isOff(keyword) }

func (s *server) isOff(keyword string) bool { return strings.EqualFold(s.Value(keyword), "off") }

var (
	timePart  = regexp.MustCompile(`(\d{1,9})(ms|[smhdw]|$) *`)
	timeUnits = map[string]time.Duration{
		"ms": time.Millisecond, "": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour,
		"d": 24 * time.Hour, "w": 7 * 24 * time.Hour,
	}
)

// duration returns the argument of a directive, or a default. It reports an invalid argument.
func (s *server) duration(d migrate.Directive, byDefault time.Duration) (total time.Duration) {
	const longest = 10000 * 24 * time.Hour
	if !d.Exists() {
		return byDefault
	}
	if timePart.ReplaceAllString(d.Arg(0), "") != "" {
		s.report(migrate.Lost, d, "the argument is not a time: write it like 5s")
		return byDefault
	}
	for _, m := range timePart.FindAllStringSubmatch(d.Arg(0), len(timeUnits)) {
		n, _ := strconv.Atoi(m[1])
		total += min(time.Duration(n), longest/timeUnits[m[2]]) * timeUnits[m[2]]
	}
	return total
}

// parameters returns the arguments after the first as directives, split at the equals sign.
func parameters(d migrate.Directive) (block migrate.Block) {
	for _, arg := range d.Args[min(1, len(d.Args)):] {
		p := migrate.Directive{Position: d.Position, Args: []string{""}}
		p.Keyword, p.Args[0], _ = strings.Cut(arg, "=")
		block = append(block, p)
	}
	return block
}

var listenParameters = []migrate.Keywords{
	{Names: `udp ssl proxy_protocol ipv6only reuseport backlog rcvbuf sndbuf bind so_keepalive fastopen deferred
		default_server`},
}

func (s *server) write() {
	if !s.own.Has("listen") || !s.own.Has("proxy_pass") {
		s.c.t.Report(migrate.Lost, s.at, "lacks listen or proxy_pass: add it")
	}
	for _, d := range s.own.All("listen") {
		if s.c.t.Spend(32 * len(s.Block)) {
			s.writeListener(d)
		}
	}
	s.writeAccessLog()
	s.writeResolver()
}

func (s *server) writeListener(d migrate.Directive) {
	t := s.c.t
	flags := parameters(d)
	s.closed = t.Account(flags, listenParameters, migrate.Closed) || s.closed
	host, port := migrate.SplitAddress(d.Arg(0))
	if port == "" {
		host, port = "", host
	}
	address, err := t.ListenAddress(d.Position, host, port)
	if err != nil {
		s.report(migrate.Lost, d, err)
		return
	}
	if flags.Value("ipv6only") == "off" {
		address = strings.TrimPrefix(address, "[::]")
	}
	l := listener{server: s, port: port, network: "tcp", terminatesTLS: flags.Has("ssl"), nameMaps: make(map[bool]bool)}
	out := migrate.Listener{At: d.Position, Address: address, Refused: s.denied()}
	idle := s.duration(s.Last("proxy_timeout"), 10*time.Minute)
	if flags.Has("udp") {
		l.network = "udp"
		out.Address += "/udp"
		out.Settings = migrate.Of("udp", migrate.Of("timeout", idle))
		if flags.Has("ssl", "proxy_protocol") {
			s.report(migrate.Closed, d, "udp cannot be combined with ssl or proxy_protocol: remove one of them")
		}
	} else {
		transport := migrate.Of("idleTimeout", idle).Merge(l.firstBytes())
		if !flags.Has("so_keepalive") || flags.Value("so_keepalive") == "off" {
			transport.Add("offlineTimeout", migrate.OfflineTimeout(idle))
		}
		out.Settings = migrate.Of("transport", transport)
		out.TLS = l.routerTLS()
		if flags.Has("proxy_protocol") {
			migrate.AcceptProxyProtocol(out.Settings, s.trustedProxies(d))
			l.believesAnyProxy = !s.Has("set_real_ip_from")
		}
	}
	out.Settings.Add("keepClientAddress", s.isTransparent())
	out.Middlewares = l.connectionLimits()
	if pass := s.own.Last("proxy_pass"); pass.Exists() {
		out.Routes = l.routes(pass, pass.Arg(0), 0)
	}
	out.IgnoresFinalDot = l.nameMaps[true]
	if len(l.nameMaps) > 1 {
		s.report(migrate.Lost, d, "weir ignores the final dot of a server name in all maps or in none: add hostnames to each")
	}
	if len(out.Routes) > 1 {
		out.Name = l.name()
	}
	if s.closed {
		out.Refused = migrate.Constant(true)
	}
	t.AddListener(out)
}

// firstBytes returns the keys of a transport that limit the wait for a client's first message.
func (l listener) firstBytes() *migrate.Map {
	switch {
	case l.terminatesTLS:
		return migrate.Of("sniffTimeout", l.duration(l.Last("ssl_handshake_timeout"), time.Minute))
	case l.isOn("ssl_preread"):
		return migrate.Of("sniffTimeout", l.duration(l.Last("preread_timeout"), 30*time.Second), "requireData", true)
	}
	return nil
}

func (l listener) name() string { return l.network + "-" + l.port }

func (s *server) trustedProxies(listen migrate.Directive) (trusted []string) {
	host, _ := migrate.SplitAddress(listen.Arg(0))
	own, _ := netip.ParseAddr(host) // invalid if there is only a port
	trustsAll := false
	for _, d := range s.list("set_real_ip_from") {
		if network, err := migrate.ParseNetwork(d.Arg(0)); err != nil {
			s.report(migrate.Closed, d, err)
		} else {
			trusted = append(trusted, network.String())
			trustsAll = trustsAll || (network.Bits() == 0 && network.Addr().Is6() == own.Is6()) ||
				(own.IsLoopback() && network.Contains(own))
		}
	}
	if len(trusted) > 0 && !trustsAll {
		s.report(migrate.Lost, s.Last("set_real_ip_from"), "weir refuses other peers instead of ignoring their header: make sure that all proxies are listed")
	}
	if len(trusted) == 0 && (s.Has("deny", "limit_conn") || s.isOn("proxy_protocol") || s.isTransparent()) {
		s.report(migrate.Closed, listen, "weir would believe the address in any PROXY header: add set_real_ip_from")
	}
	return trusted
}

// denied translates allow and deny, of which the first match applies.
func (s *server) denied() migrate.Condition {
	rules := s.list("allow", "deny")
	firstRule := make(map[netip.Prefix]int)
	var networks []netip.Prefix
	for i, d := range slices.Backward(rules) {
		for text := range strings.FieldsSeq(strings.NewReplacer("all", "0.0.0.0/0 ::/0", "unix:", "").Replace(d.Arg(0))) {
			network, err := migrate.ParseNetwork(text)
			if err != nil {
				s.report(migrate.Closed, d, err)
				continue
			}
			firstRule[network] = i
			networks = append(networks, network)
		}
	}
	denies := func(containing []netip.Prefix) bool {
		first := len(rules)
		for _, network := range containing {
			first = min(first, firstRule[network])
		}
		return s.c.t.Spend(0) && first < len(rules) && rules[first].Keyword == "deny"
	}
	denied := ipset.AllowList(networks, denies)
	allowed := ipset.AllowList(networks, func(containing []netip.Prefix) bool { return !denies(containing) })
	if len(denied) < len(allowed) {
		return migrate.FromNetworks(denied...)
	}
	return migrate.FromNetworks(allowed...).Not()
}

func isClientAddress(variable string) bool {
	return variable == "$remote_addr" || variable == "$binary_remote_addr"
}

func (l listener) connectionLimits() (middlewares []string) {
	for _, d := range l.list("limit_conn") {
		perClient := slices.ContainsFunc(l.All("limit_conn_zone"), func(zone migrate.Directive) bool {
			return isClientAddress(zone.Arg(0)) && strings.HasPrefix(zone.Arg(1), "zone="+d.Arg(0)+":")
		})
		var amount int
		if !perClient || migrate.ParseInt(&amount, d.Arg(1), 1, 65535) != nil {
			l.report(migrate.Closed, d, "only a limit for each client address can be translated: remove it, and set maxConnections")
			return nil
		}
		kind := map[string]string{"tcp": "inFlightConn", "udp": "maxSessionsPerSource"}[l.network]
		limit := migrate.Of(kind, migrate.Of("amount", amount))
		middlewares = append(middlewares, l.c.t.Define(l.network+".middlewares", d.Arg(0), limit))
	}
	return middlewares
}

func (s *server) writeAccessLog() {
	for _, d := range s.list("access_log") {
		if d.Arg(0) != "off" && d.Arg(0) != "/dev/null" {
			s.c.t.Root.Set("accessLog", migrate.Of("path", "stdout"))
			s.report(migrate.Note, d, "weir writes one access log, to standard output unless you change accessLog.path")
		}
	}
}

// writeResolver translates the resolver of a server that resolves names at run time. Others use the system's.
func (s *server) writeResolver() {
	d := s.Last("resolver")
	if !strings.Contains(s.Value("proxy_pass"), "$") {
		return
	}
	var addresses []string
	for _, arg := range d.Args {
		if strings.Contains(arg, "=") {
			continue
		}
		host, port := migrate.SplitAddress(arg)
		if address, err := s.c.t.NameServer(d.Position, host, port); err != nil {
			s.report(migrate.Lost, d, err)
		} else {
			addresses = append(addresses, address)
		}
	}
	if len(addresses) > 0 && s.c.t.Define("resolvers", "default", migrate.Of("nameservers", addresses)) != "default" {
		s.report(migrate.Lost, d, "weir resolves the names of all servers with the first resolver: use one resolver")
	}
}
