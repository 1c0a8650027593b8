package keepalived

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/migrate"
)

// virtualServer is a service of IPVS, which becomes a listener with kernel forwarding.
type virtualServer struct {
	migrate.Directive
	c        *converter
	network  string
	port     string
	isDirect bool
}

func (c *converter) writeVirtualServer(d migrate.Directive) {
	c.account(d.Block, virtualServerKeywords, 1)
	for _, limit := range d.Block.All("quorum", "hysteresis") {
		if !migrate.IsOneOf(limit.Keyword+limit.Text(), "quorum1 hysteresis0") {
			c.t.Report(migrate.Lost, limit.Position, "weir uses the service as long as one server works: remove it")
		}
	}
	kind := strings.ToUpper(cmp.Or(d.Block.Value("lb_kind", "lvs_method"), "NAT"))
	network := strings.ToLower(cmp.Or(d.Block.Value("protocol"), "tcp"))
	if !d.Block.Has("protocol") {
		c.t.Report(migrate.Note, d.Position, "has no protocol, so weir uses TCP; the default depends on keepalived's version")
	}
	if !migrate.IsOneOf(kind, "NAT DR") || !migrate.IsOneOf(network, "tcp udp") {
		c.t.Report(migrate.Lost, d.Position, "only TCP and UDP with NAT or DR can be translated: write lb_kind NAT or DR")
		return
	}
	addresses := [][]string{d.Args}
	if group := c.find("virtual_server_group", d.Arg(1)); d.Arg(0) == "group" && group.Exists() {
		addresses = nil
		for _, member := range group.Block {
			addresses = append(addresses, []string{member.Keyword, member.Arg(0)})
		}
	}
	for _, words := range addresses {
		v := virtualServer{Directive: d, c: c, network: network, port: migrate.Arg(words, 1), isDirect: kind == "DR"}
		address, err := migrate.ServerAddress(migrate.Arg(words, 0), v.port)
		if err != nil || !migrate.IsIP(words[0]) {
			c.t.Report(migrate.Lost, d.Position, "only an IP address with a port can be translated: write ADDRESS PORT")
			continue
		}
		settings := migrate.Of("forwarding", v.forwarding(), "directServerReturn", v.isDirect, "keepClientAddress", !v.isDirect)
		c.t.AddListener(migrate.Listener{
			At:       d.Position,
			Address:  strings.TrimSuffix(address+"/"+network, "/tcp"),
			Settings: settings,
			Routes:   []migrate.Route{{When: migrate.Constant(true), Service: v.service()}},
		})
	}
}

// forwarding returns the listener's data path. IPVS obeys the firewall's input chain, which forwarded packets do not pass.
func (v virtualServer) forwarding() string {
	switch {
	case v.isDirect:
		v.c.t.Report(migrate.Lost, v.Block.Last("lb_kind", "lvs_method").Position,
			"with DR, clients bypass the input chain of the host's firewall: write the clients that it accepts in allow")
		return "kernel"
	case v.needsStickTable():
		return "relay"
	}
	v.c.t.Report(migrate.Note, v.Position, "weir relays this service while the host's firewall restricts its port, "+
		"or if it has no health check; otherwise the kernel forwards it")
	return "auto"
}

func (v virtualServer) service() *migrate.Service {
	t := v.c.t
	var servers []migrate.Server
	var check *migrate.Map
	keepPort := false
	for i, d := range slices.Concat(v.Block.All("real_server"), v.Block.All("sorry_server")) {
		if !t.Spend(len(v.Block) + 32*len(d.Block)) {
			return nil
		}
		v.c.account(d.Block, realServerKeywords, 2)
		port := cmp.Or(d.Arg(1), v.port)
		address, err := migrate.ServerAddress(d.Arg(0), port)
		if err != nil {
			t.Report(migrate.Lost, d.Position, "%v", err)
			continue
		}
		if d.Keyword == "real_server" && slices.ContainsFunc(servers, func(s migrate.Server) bool { return s.Address == address }) {
			t.Report(migrate.Note, d.Position, "is listed twice, so keepalived ignores it too")
			continue
		}
		if (v.isDirect || port == v.port) && v.c.isDirector(d.Arg(0)) {
			t.Report(migrate.Lost, d.Position, "is also a director, where weir needs the port %s: move the server", v.port)
		}
		keepPort = keepPort || (v.isDirect && port != v.port)
		s := migrate.Server{At: d.Position, Address: address, Weight: v.c.number(d.Block.Last("weight"), 1, 0, 65535)}
		if migrate.IsOneOf(v.Block.Value("lb_algo", "lvs_sched"), "rr lc") { // which ignore weights
			s.Weight = min(s.Weight, 1)
		}
		s.MaxConnections = v.c.number(d.Block.Last("uthreshold"), 0, 0, migrate.MaxCount)
		if s.MaxConnections > 0 && v.isDirect {
			s.MaxConnections = 0
			t.Report(migrate.Lost, d.Block.Last("uthreshold").Position, "has no translation with DR: remove it")
		}
		if checkPort := d.Block.Last(checkKinds...).Block.Last("connect_port"); checkPort.Arg(0) != port {
			s.CheckPort = v.c.number(checkPort, 0, 1, 65535)
		}
		switch own := v.healthCheck(d); {
		case d.Keyword == "sorry_server":
			s.Priority = 1
			if check != nil {
				t.Report(migrate.Lost, d.Position, "gets clients only if it passes the health check of the real servers: make sure that it does")
			}
		case i == 0:
			check = own
		case !migrate.Equal(own, check):
			t.Report(migrate.Lost, d.Position, "all servers get the health check of the first: give all servers the same check")
		}
		servers = append(servers, s)
	}
	if len(servers) == 0 {
		return nil
	}
	lb := migrate.Of("servers", t.Servers(servers, ""), "keepPort", keepPort).Merge(v.strategy())
	if v.needsStickTable() {
		d := v.Block.Last("persistence_timeout")
		table := migrate.Of("expire", v.c.seconds(d, 6*time.Minute))
		name := t.Name("stickTables", v.network+"-"+v.port) // virtual servers do not share their clients
		t.Root.At("stickTables").Set(name, table)
		lb.Set("stickTable", name)
		t.Report(migrate.Note, d.Position, "weir relays this service, because kernel forwarding has no stick tables")
	}
	lb.Add("healthCheck", check)
	inhibit := slices.Concat(v.Block, v.Block.Within("real_server")).Last("inhibit_on_failure")
	inhibits := inhibit.Exists() && !migrate.IsOneOf(inhibit.Arg(0), "off false no")
	if check != nil && v.network == "tcp" && !inhibits {
		lb.Set("onUnhealthy", "close")
		check.Set("conclusive", true)
	}
	hashes := lb.Get("strategy") == "maglev"
	if hashes {
		lb.Set("slowStart", time.Duration(0))
	}
	if !v.isDirect && (hashes || v.persists() || v.Block.Has("sorry_server")) {
		lb.At("passiveHealthCheck").Set("maxFailedAttempts", 0)
	}
	return &migrate.Service{Name: v.network + "-" + v.port, Settings: lb}
}

// persists reports whether IPVS remembers which of several servers a client has used.
func (v virtualServer) persists() bool {
	d := v.Block.Last("persistence_timeout")
	return d.Exists() && d.Arg(0) != "0" && len(v.Block.All("real_server")) > 1
}

func (v virtualServer) needsStickTable() bool { return !v.isDirect && v.persists() }

func (v virtualServer) strategy() *migrate.Map {
	d := v.Block.Last("lb_algo", "lvs_sched")
	persistence := v.Block.Last("persistence_timeout")
	switch algorithm := cmp.Or(d.Arg(0), "wlc"); {
	case algorithm == "fo":
		v.c.t.Report(migrate.Lost, d.Position, "weir uses all servers: replace their weights with priorities")
	case v.isDirect && v.persists():
		v.c.t.Report(migrate.Lost, persistence.Position, "weir hashes the client's address, so clients move when a server returns: "+
			"write lb_algo sh instead, or lb_kind NAT")
		return migrate.Of("strategy", "maglev")
	case migrate.IsOneOf(algorithm, "sh mh") && v.Block.Has("sh-port", "mh-port"):
		return migrate.Of("strategy", "maglev", "hashKey", "sourceIPPort")
	case migrate.IsOneOf(algorithm, "sh mh"):
		v.c.t.Report(migrate.Note, d.Position, migrate.OtherClientHash)
		return migrate.Of("strategy", "maglev")
	case migrate.IsOneOf(algorithm, "lc wlc sed nq") && !v.isDirect:
		return migrate.Of("strategy", "leastconn")
	case !migrate.IsOneOf(algorithm, "rr wrr") && len(v.Block.All("real_server")) > 1:
		v.c.t.Report(migrate.Lost, cmp.Or(d.Position, v.Position),
			"%s has no translation with this lb_kind, so weir distributes by weight: write lb_algo wrr", algorithm)
	}
	return nil
}

// healthCheck translates the check of a real server. It returns nil if there is none.
func (v virtualServer) healthCheck(server migrate.Directive) *migrate.Map {
	t := v.c.t
	d := v.only(server.Block.All(checkKinds...))
	if !d.Exists() {
		return nil
	}
	own := slices.Concat(d.Block, v.only(d.Block.All("url")).Block)
	v.c.account(own, checkKeywords, 3)
	if ip := own.Last("connect_ip"); ip.Exists() && ip.Arg(0) != server.Arg(0) {
		t.Report(migrate.Lost, ip.Position, "weir checks only the server's own address: write a MISC_CHECK")
	}
	settings := slices.Concat(v.Block, server.Block, own)
	check := migrate.Of("type", "tcp")
	interval := v.c.seconds(settings.Last("delay_loop"), time.Minute)
	retries, pause, timeout := 1, time.Second, 5*time.Second
	switch d.Keyword {
	case "HTTP_GET", "SSL_GET":
		pause = 3 * time.Second
		check = migrate.Of("type", "http", "path", own.Value("path"), "hostname", settings.Value("virtualhost"))
		if d.Keyword == "SSL_GET" {
			check.Set("scheme", "https")
		}
		status := own.Last("status_code")
		var ranges []string
		for _, line := range own.All("status_code") {
			ranges = append(ranges, line.Args...)
		}
		if ranges == nil {
			ranges = []string{"200-299"}
		}
		matches := func(code int) bool { return migrate.InRanges(code, ranges, "-") }
		if !t.ExpectStatus(check, status.Position, matches) {
			t.Report(migrate.Lost, status.Position, "matches no status: write status_code 200")
		}
		check.Set("httpVersion", "HTTP/"+strings.TrimSuffix(cmp.Or(own.Value("http_protocol"), "1.0"), "C"))
		check.At("headers").Set("User-Agent", "KeepAliveClient")
		if d.Keyword == "SSL_GET" && settings.Has("virtualhost") && !own.Has("enable_sni") {
			migrate.OmitServerName(check.At("tls").Set("insecureSkipVerify", true))
		}
	case "SMTP_CHECK":
		hello := migrate.Payload("HELO " + cmp.Or(own.Value("helo_name"), "localhost") + "\r\n")
		check.Append("steps", migrate.Of("regex", "^220"))
		check.Append("steps", migrate.Of("send", hello, "regex", "^250"))
	case "DNS_CHECK":
		retries, pause = 3, interval
		check = migrate.Of("type", "dns", "name", cmp.Or(own.Value("name"), "."))
		check.Set("recordType", strings.ToUpper(cmp.Or(own.Value("type"), "SOA")))
	case "PING_CHECK":
		check = migrate.Of("type", "ping")
	case "MISC_CHECK":
		retries, timeout = 0, interval
		command, err := splitCommand(commandLine(own.Last("misc_path")))
		if err != nil {
			t.Report(migrate.Closed, d.Position, "%v", err)
			command = []string{"false"}
		}
		check = migrate.Of("command", command)
		v.c.inspectCheck(d.Position, check)
	}
	return check.Merge(migrate.Of(
		"interval", interval,
		"fastInterval", v.c.seconds(settings.Last("delay_before_retry"), pause),
		"timeout", v.c.seconds(settings.Last("connect_timeout", "misc_timeout"), timeout),
		"fall", 1+v.c.number(settings.Last("retry", "nb_get_retry"), retries, 0, 999),
		"rise", 1,
	))
}

// only returns the last of several checks or URLs, and reports the others.
func (v virtualServer) only(all migrate.Block) (last migrate.Directive) {
	for _, d := range all {
		if last.Exists() {
			v.c.t.Report(migrate.Lost, last.Position, "is left out, because weir runs one check for each server: write a MISC_CHECK for all")
		}
		last = d
	}
	return last
}
