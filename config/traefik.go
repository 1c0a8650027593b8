package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

// fromTraefik converts what Traefik writes in another form than weir, in the merged tree of all files. It returns warnings about what has
// another meaning. It may run again on a tree that has got further objects.
func fromTraefik(root *node, installs bool) Problems {
	t := &traefikForm{root: root, installs: installs}
	if installs {
		t.defaultAddress()
	}
	t.asWeir()
	t.rules()
	t.noTransport()
	t.sameServers()
	t.tcpServers()
	t.collector()
	t.forwardAuth()
	t.api()
	t.ping()
	t.metrics()
	t.serviceMiddlewares()
	t.roundTrips()
	t.semicolons()
	t.sharedRateLimits()
	return t.warnings
}

type traefikForm struct {
	root     *node
	installs bool // see assembly
	warnings Problems
}

func (t *traefikForm) warn(p path, at position, message, hint string) {
	t.warnings = append(t.warnings, Problem{File: at.file, Line: at.line, Col: at.col, Path: p.text, Message: message, Hint: hint})
}

// asWeir removes settings that say what weir does anyway, and those that nobody could notice, so that the log has only what matters.
func (t *traefikForm) asWeir() {
	drop := func(section *node, _ path, e entry) { section.drop(e.key) }
	t.root.each(path{}, "global", drop) // new versions, usage data
	t.root.each(path{}, "accessLog.bufferingSize", drop)
	t.root.each(path{}, "log.noColor", func(section *node, p path, e entry) {
		if is, ok := parseBool(e.value); ok && is {
			drop(section, p, e)
		}
	})
}

// each calls do for the entries at a shape of path, such as http.routers.*.rule, with the mapping that has them.
func (n *node) each(p path, shape string, do func(parent *node, p path, e entry)) {
	key, rest, deeper := strings.Cut(shape, ".")
	for _, e := range slices.Clone(n.entries) {
		if key != "*" && !strings.EqualFold(key, e.key) {
			continue
		}
		here := p.key(e.key)
		switch {
		case !deeper:
			do(n, here, e)
		case e.value.kind == mapping:
			e.value.each(here, rest, do)
		}
	}
}

// defaultAddress adds the entrypoint that Traefik has if none is configured.
func (t *traefikForm) defaultAddress() {
	if t.root.get("entryPoints") != nil {
		return
	}
	pos := position{file: t.root.pos.file, line: 1, col: 1}
	t.root.put(entry{key: "entryPoints", pos: pos, value: nodeOf(map[string]any{"http": map[string]any{"address": ":80"}}, pos)})
	t.warn(path{"entryPoints", "entryPoints"}, pos, "there are none, so weir listens on :80, as Traefik does", "")
}

// clientsLikeTraefik adds Traefik's defaults where weir's would make clients see something else: one health check decides, the head of a request
// may be longer, and an unknown server name gets a self-signed certificate.
func clientsLikeTraefik(root *node) {
	add := func(n *node, key, value string) {
		if n.spell(key); n.get(key) == nil {
			n.put(entry{key: key, pos: n.pos, value: &node{kind: text, pos: n.pos, value: value}})
		}
	}
	for _, protocol := range []string{"http", "tcp"} {
		root.each(path{}, protocol+".services.*.loadBalancer.healthCheck", func(_ *node, _ path, e entry) {
			if e.value.kind == mapping {
				add(e.value, "fall", "1")
				add(e.value, "rise", "1")
			}
		})
	}
	root.each(path{}, "entryPoints.*", func(_ *node, _ path, e entry) {
		address := e.value.get("address")
		if address == nil || strings.HasSuffix(strings.ToLower(address.value), "/udp") {
			return
		}
		e.value.spell("http")
		if http := e.value.section("http", e.pos); http != nil {
			add(http, "maxHeaderBytes", strconv.Itoa(64<<10))
			http.replaceSemicolons("separate")
			add(http, "otherHost", "ignore")
		}
	})
	selfSigned(root)
}

// selfSigned adds the default of the TLS store.
func selfSigned(root *node) {
	tls := root.section("tls", root.pos)
	if tls == nil {
		return
	}
	tls.spell("stores")
	if stores := tls.section("stores", tls.pos); stores != nil {
		if store := stores.section("default", stores.pos); store != nil && store.get("selfSigned") == nil {
			store.put(entry{key: "selfSigned", pos: store.pos, value: &node{kind: text, pos: store.pos, value: "true"}})
		}
	}
}

// sameServers gives a TCP or UDP server that a service lists several times that weight: Traefik has no other way to say it.
func (t *traefikForm) sameServers() {
	merge := func(_ *node, _ path, e entry) {
		first, counts := make(map[string]*node), make(map[*node]int)
		e.value.items = slices.DeleteFunc(slices.Clone(e.value.items), func(server *node) bool {
			address := server.get("address")
			if address == nil || len(server.entries) > 1 {
				return false
			}
			same := first[address.value]
			if same == nil {
				first[address.value] = server
				return false
			}
			counts[same] = max(counts[same], 1) + 1
			return true
		})
		for server, n := range counts {
			server.put(entry{key: "weight", pos: server.pos, value: &node{kind: integer, pos: server.pos, value: strconv.Itoa(n)}})
		}
	}
	t.root.each(path{}, "tcp.services.*.loadBalancer.servers", merge)
	t.root.each(path{}, "udp.services.*.loadBalancer.servers", merge)
}

// longHeads adds what Traefik allows beyond maxHeaderBytes, and limits that to what weir takes.
func (t *traefikForm) longHeads() {
	t.root.each(path{}, "entryPoints.*.http.maxHeaderBytes", func(_ *node, p path, e entry) {
		n, err := strconv.Atoi(e.value.value)
		if err != nil || n <= 0 {
			return
		}
		if n += 4 << 10; n > maxHeaderBytes {
			t.warn(p, e.pos, fmt.Sprintf("is %d in weir, its maximum: requests with larger headers get 431", maxHeaderBytes), "")
			n = maxHeaderBytes
		}
		e.value.value = strconv.Itoa(n)
	})
}

// rules converts the rules of routers with ruleSyntax v2. Their priority stays the length of what was written.
func (t *traefikForm) rules() {
	standard := "v3"
	t.root.each(path{}, "core.defaultRuleSyntax", func(core *node, _ path, e entry) {
		if standard = strings.ToLower(e.value.value); standard == "v2" || standard == "v3" {
			if core.drop(e.key); len(core.entries) == 0 {
				t.root.drop("core")
			}
		}
	})
	for _, protocol := range []string{"http", "tcp"} {
		t.root.each(path{}, protocol+".routers.*", func(_ *node, p path, e entry) {
			router := e.value
			syntax, written := standard, router.get("rule")
			if own := router.get("ruleSyntax"); own != nil {
				syntax = own.value
			}
			if router.kind != mapping || !strings.EqualFold(syntax, "v2") || written == nil || written.kind != text {
				return
			}
			router.drop("ruleSyntax")
			converted, err := rule.FromV2(written.value)
			if err != nil {
				return // the check of the rule says what is wrong
			}
			if priority := router.get("priority"); priority == nil || priority.value == "0" {
				router.drop("priority")
				router.put(entry{key: "priority", pos: e.pos, value: &node{kind: integer, pos: e.pos, value: fmt.Sprint(len(written.value))}})
			}
			*written = node{kind: text, pos: written.pos, value: converted}
		})
	}
}

// tcpServers converts the settings for connections to TCP servers: the timeout is one of the service in weir.
func (t *traefikForm) tcpServers() {
	const noEffect = "has no effect: "
	transports := make(map[string]*node) // dialTimeout by the name of a transport
	take := func(parent *node, p path, name string) {
		for _, e := range slices.Clone(parent.entries) {
			switch {
			case strings.EqualFold(e.key, "dialTimeout"):
				transports[name] = e.value
			case strings.EqualFold(e.key, "terminationDelay"):
				t.warn(p.key(e.key), e.pos, noEffect+"each direction of a connection is closed separately", "")
			case strings.EqualFold(e.key, "dialKeepAlive"):
				t.warn(p.key(e.key), e.pos, noEffect+"the keep-alive of weir finds a vanished server within a minute", "")
			default:
				continue
			}
			parent.drop(e.key)
		}
	}
	t.root.each(path{}, "tcpServersTransport", func(_ *node, p path, e entry) {
		given := len(e.value.entries)
		if take(e.value, p, ""); given > 0 && len(e.value.entries) == 0 {
			t.root.drop(e.key)
		}
	})
	t.root.each(path{}, "tcp.serversTransports.*", func(_ *node, p path, e entry) { take(e.value, p, e.key) })
	t.root.each(path{}, "tcp.services.*.loadBalancer", func(_ *node, p path, e entry) {
		balancer := e.value
		if balancer.kind != mapping {
			return
		}
		take(balancer, p, p.text) // terminationDelay of Traefik v2
		name, transport := "", balancer.get("serversTransport")
		switch {
		case transport == nil:
		case transport.kind == mapping:
			name = p.text
			take(transport, p.key("serversTransport"), name)
		default:
			name = strings.TrimSuffix(transport.value, "@file")
		}
		if allSecure(balancer.get("servers")) {
			t.addToTransport(balancer, entry{key: "tls", pos: e.pos, value: &node{kind: mapping, pos: e.pos}})
		}
		balancer.spell("proxyProtocol")
		if i, ok := balancer.index["proxyProtocol"]; ok {
			if header := balancer.entries[i]; t.addToTransport(balancer, header) {
				balancer.drop(header.key)
			}
		}
		if limit := cmp.Or(transports[p.text], transports[name]); limit != nil && balancer.get("connect") == nil {
			connect := &node{kind: mapping, pos: limit.pos}
			connect.put(entry{key: "timeout", pos: limit.pos, value: limit})
			balancer.put(entry{key: "connect", pos: limit.pos, value: connect})
		}
	})
}

// addToTransport adds a setting to the serversTransport of a TCP service, and reports whether it was missing there. A transport with a name stays as it
// is, because other services may use it: the service gets a copy.
func (t *traefikForm) addToTransport(balancer *node, setting entry) (added bool) {
	own := balancer.get("serversTransport")
	if own == nil {
		own = &node{kind: mapping, pos: setting.pos}
		balancer.put(entry{key: "serversTransport", pos: setting.pos, value: own})
	}
	if own.kind == text {
		var named *node
		t.root.each(path{}, "tcp.serversTransports", func(_ *node, _ path, e entry) { named = e.value.get(strings.TrimSuffix(own.value, "@file")) })
		if named == nil || named.kind != mapping || named.get(setting.key) != nil {
			return false // if there is none, the reference is an error
		}
		name := own.value
		own = named.clone()
		own.copyOf = name
		balancer.set("serversTransport", own)
	}
	if own.kind != mapping || own.get(setting.key) != nil {
		return false
	}
	own.put(setting)
	return true
}

// noTransport removes default@internal, which is the same as no serversTransport.
func (t *traefikForm) noTransport() {
	for _, protocol := range []string{"http", "tcp"} {
		t.root.each(path{}, protocol+".services.*.loadBalancer.serversTransport", func(balancer *node, _ path, e entry) {
			if e.value.value == "default@internal" {
				balancer.drop(e.key)
			}
		})
	}
}

// forwardAuth removes what has no effect at a server that is asked for permission.
func (t *traefikForm) forwardAuth() {
	t.root.each(path{}, "http.middlewares.*.forwardAuth", func(_ *node, p path, e entry) {
		address := e.value.get("address")
		if address == nil || address.kind != text {
			return
		}
		if url, _, found := strings.Cut(address.value, "#"); found {
			address.value = url
			t.warn(p.key("address"), address.pos, "what follows the # is not sent", "write %23 if the server needs it")
		}
		if tls := e.value.get("tls"); tls != nil && strings.HasPrefix(address.value, "http://") {
			e.value.drop("tls")
			t.warn(p.key("tls"), tls.pos, "has no effect: the address is not https", "")
		}
	})
}

// sharedRateLimits converts rateLimit.redis. The nodes of a cluster count together without Redis.
func (t *traefikForm) sharedRateLimits() {
	t.root.each(path{}, "http.middlewares.*.rateLimit.redis", func(limit *node, p path, e entry) {
		limit.drop(e.key)
		if limit.get("scope") == nil {
			limit.put(entry{key: "scope", pos: e.pos, value: &node{kind: text, pos: e.pos, value: ScopeCluster}})
		}
		t.warn(p, e.pos, "weir does not use Redis: the nodes of its cluster count together", "replace it by scope: cluster")
	})
}

// collector adds the collector that Traefik has if tracing names none.
func (t *traefikForm) collector() {
	tracing := t.root.get("tracing")
	if tracing == nil || tracing.kind != mapping {
		return
	}
	otlp := tracing.section("otlp", tracing.pos)
	if otlp != nil && len(otlp.entries) == 0 {
		otlp.section("http", otlp.pos)
	}
}

// roundTrips converts the time limit of a router to a middleware, which is the first.
func (t *traefikForm) roundTrips() {
	t.root.each(path{}, "http.routers.*", func(_ *node, _ path, e entry) {
		timeouts := e.value.get("respondingTimeouts")
		if timeouts == nil || timeouts.get("roundTrip") == nil {
			return
		}
		limit := timeouts.get("roundTrip")
		timeouts.drop("roundTrip")
		if len(timeouts.entries) == 0 {
			e.value.drop("respondingTimeouts")
		}
		if limit.value == "" || limit.value == "0" || limit.value == "0s" {
			return
		}
		first := &node{kind: text, pos: limit.pos, value: timeoutPrefix + limit.value + "@internal"}
		names := &node{kind: list, pos: limit.pos, items: append([]*node{first}, namesIn(e.value.get("middlewares"))...)}
		e.value.drop("middlewares")
		e.value.put(entry{key: "middlewares", pos: limit.pos, value: names})
	})
}

// allSecure reports whether all servers of a list have tls: true, and then removes that. It also removes tls: false.
func allSecure(servers *node) bool {
	if servers == nil || len(servers.items) == 0 {
		return false
	}
	secure := 0
	for _, server := range servers.items {
		server.spell("tls")
		flag := server.get("tls")
		if flag == nil {
			continue
		}
		switch yes, ok := parseBool(flag); {
		case yes:
			secure++
		case ok:
			server.drop("tls")
		}
	}
	if secure < len(servers.items) {
		return false
	}
	for _, server := range servers.items {
		server.drop("tls")
	}
	return true
}

// serviceMiddlewares moves the middlewares of services to the routers that use them. Those of services that others may use stay, which is an
// error: they could be passed by.
func (t *traefikForm) serviceMiddlewares() {
	if t.root.get("providers") != nil {
		return
	}
	t.root.each(path{}, "http.services.*", func(_ *node, _ path, e entry) {
		own := e.value.get("middlewares")
		http := t.root.get("http")
		if own == nil || own.kind == mapping || http.get("services").mentions(e.key) || http.get("middlewares").mentions(e.key) {
			return
		}
		e.value.drop("middlewares")
		t.root.each(path{}, "http.routers.*", func(_ *node, _ path, r entry) {
			if service := r.value.get("service"); service == nil || strings.TrimSuffix(service.value, "@file") != e.key {
				return
			}
			all := &node{kind: list, pos: own.pos, items: slices.Concat(namesIn(r.value.get("middlewares")), namesIn(own))}
			r.value.drop("middlewares")
			r.value.put(entry{key: "middlewares", pos: own.pos, value: all})
		})
	})
}

// namesIn returns the elements of a list, which may be text with commas. n may be nil. What is no list is returned as the only element, so that it
// is an error later: it may stand for a middleware that keeps strangers out.
func namesIn(n *node) []*node {
	switch {
	case n == nil:
		return nil
	case n.kind == text:
		return listed(n).items
	case n.kind == list:
		return n.items
	}
	return []*node{n}
}

// mentions reports whether a name is a value in the tree, which may be nil.
func (n *node) mentions(name string) bool {
	if n == nil {
		return false
	}
	if n.kind == text {
		return strings.TrimSuffix(n.value, "@file") == name
	}
	return slices.ContainsFunc(n.items, func(item *node) bool { return item.mentions(name) }) ||
		slices.ContainsFunc(n.entries, func(e entry) bool { return e.value.mentions(name) })
}
