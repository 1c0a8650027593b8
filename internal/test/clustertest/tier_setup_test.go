//go:build system && !race

package clustertest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"strings"
	"time"
)

// setup is the configuration that a seed draws.
type setup struct {
	size       int    // number of nodes
	clustered  bool   // false only for one node with BGP
	forwarding string // relay, kernel or auto
	keepClient bool
	source     string // of the servers: static, dns or provider
	strategy   string
	database   string // of the service with a role check: empty, standIn, or the name of a real one
	udp        bool
	bgp        bool // otherwise a virtual IP
	ipv6       bool
	wildcard   bool   // entrypoints listen on all addresses
	witness    bool   // the clients' gateway is a witness
	firewall   string // none, allows or blocks forwarding
	readme     bool   // see readmeSetup

	featureNames []string
}

// realDatabases take turns in every eighth seed.
var realDatabases = []string{"postgres", "mariadb", "redis", "pgbouncer", "patroni"}

func drawSetup(seed uint64, r *rand.Rand) setup {
	if seed%8 == 1 {
		return readmeSetup
	}
	one := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	s := setup{
		size: []int{1, 2, 2, 2, 3, 3, 3, 4, 5}[r.IntN(9)], forwarding: one("relay", "relay", "kernel", "kernel", "auto"), keepClient: r.IntN(2) == 0,
		source: one("static", "dns", "provider"), strategy: one("maglev", "maglev", "hrw", "wrr"), database: one("", "standIn", "standIn", "standIn"),
		udp: r.IntN(2) == 0, bgp: r.IntN(5) == 0, ipv6: r.IntN(3) == 0, wildcard: r.IntN(2) == 0, witness: r.IntN(2) == 0,
		firewall: one("none", "none", "allows", "allows", "blocks"),
	}
	s.clustered = r.IntN(2) == 0 || s.size > 1 || !s.bgp
	if seed%8 == 0 { // they listen on IPv4, at ports of their own
		s.database, s.ipv6, s.source = realDatabases[seed/8%uint64(len(realDatabases))], false, one("static", "provider")
	}
	if s.bgp { // the servers' replies would not find the node that has the connection
		s.keepClient = false
	}
	return s
}

func (s setup) String() string {
	words := []string{fmt.Sprintf("%d nodes", s.size), s.forwarding, s.source, s.strategy, "firewall " + s.firewall}
	for _, option := range []struct {
		set  bool
		name string
	}{
		{s.readme, "README"}, {!s.clustered, "no cluster"}, {s.keepClient, "keepClientAddress"}, {s.database != "", s.database}, {s.udp, "UDP"}, {s.bgp, "BGP"},
		{s.ipv6, "IPv6"}, {s.wildcard, "wildcard"}, {s.witness && !s.bgp, "witness"},
	} {
		if option.set {
			words = append(words, option.name)
		}
	}
	return strings.Join(append(words, s.featureNames...), ", ")
}

// relays reports whether the configuration chooses the relay. auto does so for the services of a provider.
func (s setup) relays() bool {
	return s.forwarding == "relay" || (s.forwarding == "auto" && s.source == "provider")
}

// inKernel reports whether the kernel forwards connections.
func (s setup) inKernel() bool { return !s.relays() && s.firewall != "blocks" }

// outlivesNode reports whether open connections continue on another node.
func (s setup) outlivesNode() bool {
	return s.inKernel() && s.keepClient && s.size > 1
}

// handsOn reports whether a node keeps serving its TCP connections after the address has moved.
func (s setup) handsOn() bool { return !s.keepClient && !s.uses(addressDriver) }

// handsOnFlows is handsOn for UDP flows.
func (s setup) handsOnFlows() bool { return s.handsOn() && s.relays() }

// toleratedStall returns the longest stall that must lose no session. It is less than briefTime, because a stall can
// add to a fault, and weir's processes can stall for longer than the test's.
func (s setup) toleratedStall() time.Duration {
	if s.handsOn() {
		return briefTime / 2
	}
	return 0
}

// The health checks of all services.
const (
	checkInterval = 500 * time.Millisecond
	checkTimeout  = 500 * time.Millisecond
	checkFall     = 2
)

type object = map[string]any

// config returns the configuration of a node. Versions differ in an unused middleware, by which they are recognized, and in the timeout
// of the health checks, so that a reload restarts them.
func (c *tier) config(n *node, version int) object {
	entryPoints := object{}
	cfg := object{
		"admin": object{"address": "unix:" + n.socket()}, "engine": object{"loops": 1}, "log": object{"format": "json"}, "entryPoints": entryPoints,
		"tcp": object{"middlewares": object{"version": object{"inFlightConn": object{"amount": version}}}},
	}
	for _, s := range c.services() {
		address := netip.AddrPortFrom(c.site.address, s.port).String()
		if c.wildcard {
			address = fmt.Sprintf(":%d", s.port)
		}
		entryPoints[s.name] = object{
			"address": address + "/" + s.network, "forwarding": c.forwarding, "keepClientAddress": c.keepClient,
			"transport": object{"lifeCycle": object{"graceTimeOut": "1s"}},
		}
		router := object{"entryPoints": []string{s.name}, "service": c.nameOf(s)}
		if s.network == "tcp" {
			router["rule"] = "HostSNI(`*`)"
		}
		section(cfg, s.network, "routers")[s.name] = router
		if c.source != "provider" {
			section(cfg, s.network, "services")[s.name] = c.loadBalancer(s, version)
		}
	}
	switch c.source {
	case "dns":
		cfg["resolvers"] = object{"default": object{"nameservers": []string{c.site.discovery.Addr.String() + ":53"}}}
	case "provider":
		cfg["providers"] = object{"http": object{"endpoint": "http://" + c.site.discovery.Addr.String(), "pollInterval": "1s"}}
	}
	if c.clustered {
		cfg["cluster"] = c.clusterConfig(n)
	}
	if c.bgp {
		cfg["bgp"] = object{
			"as": 64512, "routerID": n.host.Addr, "addresses": []netip.Addr{c.site.address},
			"peers": []object{{"address": c.site.router, "as": 64500, "bfd": object{}}},
		}
	}
	if c.readme {
		c.configureAsReadme(n, cfg)
	}
	c.features.configureNode(n, cfg)
	c.applyRenames(cfg)
	return cfg
}

// section returns the object at a path, which it creates if necessary.
func section(o object, path ...string) object {
	for _, key := range path {
		inner, ok := o[key].(object)
		if !ok {
			inner = object{}
			o[key] = inner
		}
		o = inner
	}
	return o
}

// nameOf returns weir's name of a service.
func (c *tier) nameOf(s *service) string {
	if c.source == "provider" {
		return s.name + "@http"
	}
	if c.renamed.Load() {
		return s.name + renameSuffix
	}
	return s.name
}

func (c *tier) loadBalancer(s *service, version int) object {
	check := object{"interval": checkInterval.String(), "timeout": (checkTimeout - time.Duration(version)*time.Millisecond).String(), "fall": checkFall, "rise": 2}
	if c.readme {
		clear(check)
	}
	maps.Copy(check, s.check)
	lb := object{"strategy": c.strategy, "healthCheck": check}
	if c.source == "dns" {
		lb["discovery"] = object{"dns": object{"name": "servers.test", "port": s.servers[0].addr.Port()}}
	} else {
		var servers []object
		for _, server := range s.servers {
			servers = append(servers, object{"address": server.addr})
		}
		lb["servers"] = servers
	}
	c.features.configureService(s, lb)
	return object{"loadBalancer": lb}
}

func (c *tier) clusterConfig(n *node) object {
	var join []string
	for _, other := range c.nodes {
		join = append(join, fmt.Sprintf("%s:%d", other.host.Addr, gossipPort))
	}
	cluster := object{
		"name": "tier", "node": n.name, "bind": fmt.Sprintf("%s:%d", n.host.Addr, gossipPort), "join": join,
		"keyFile": n.keyFile, "stateFile": filepath.Join(n.stateDirectory(), "cluster.json"),
	}
	if c.bgp {
		return cluster
	}
	address := object{"address": c.site.address}
	if c.keepClient {
		address["with"] = c.site.gateway
	}
	cluster["addresses"] = []object{address}
	if c.witness {
		cluster["witness"] = c.site.router
	}
	return cluster
}
