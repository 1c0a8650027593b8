//go:build system && !race

package clustertest

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"
)

const (
	maxAddresses = 512 // the limit of docs/reference/limits.md
	fewAddresses = 24  // fit into a heartbeat
)

func init() {
	dimensions["hundreds"] = drawHundreds
	dimensions["many"] = drawMany
	dimensions["priorities"] = drawPriorities
}

// drawMany adds virtual IPs, of one or both IP versions, and services. Only waiters use them.
func drawMany(c *tier, r *rand.Rand) *feature {
	if c.bgp {
		return nil
	}
	total := []int{fewAddresses, fewAddresses, 3 + r.IntN(fewAddresses-3)}[r.IntN(3)]
	services := 1 + r.IntN(6)
	dualStack, together := r.IntN(2) == 0, r.IntN(3) > 0
	other := setup{ipv6: !c.ipv6}
	var addrs []netip.Addr
	for i := range total - 1 {
		if dualStack && i%2 == 1 {
			addrs = append(addrs, other.frontPrefix(201+i).Addr())
		} else {
			addrs = append(addrs, c.frontPrefix(201+i).Addr())
		}
	}
	if c.keepClient { // the gateway counts too
		addrs = addrs[1:]
	}
	c.featureNames = append(c.featureNames, fmt.Sprintf("%d addresses, %d more services", total, services))
	if dualStack {
		c.featureNames = append(c.featureNames, "dual stack")
	}
	const firstPort = 9100
	var servers []object
	start := func() {
		for _, s := range c.standIns(&service{name: "extra", network: "tcp", port: 9000}).servers[:2] {
			servers = append(servers, object{"address": s.addr})
		}
		c.on(c.site.client, addAddress(other.frontPrefix(1), "eth0"), "ip", "-batch", "-")
		for i, n := range c.nodes {
			c.on(n.host, addAddress(other.frontPrefix(11+i), "eth1"), "ip", "-batch", "-")
		}
		for i := range max(len(addrs), services) {
			to := netip.AddrPortFrom(addrs[i%len(addrs)], uint16(firstPort+i%services))
			c.waiters.extra = append(c.waiters.extra, target{to, redisProtocol.login})
		}
	}
	configure := func(_ *node, cfg object) {
		all := section(cfg, "cluster")["addresses"].([]object)
		for _, ip := range addrs {
			address := object{"address": ip}
			if together {
				address["prefer"] = []string{c.nodes[0].name}
			}
			all = append(all, address)
		}
		section(cfg, "cluster")["addresses"] = all
		for i := range services {
			name, forwarding := fmt.Sprint("extra-", i), "relay"
			if !c.relays() && i%2 == 0 {
				forwarding = "kernel"
			}
			addService(cfg, name, firstPort+i, forwarding, servers)
		}
	}
	moveAll := func(a *action) {
		to := pick(a, a.nodes[1:])
		a.note("%d more addresses move to %s", len(addrs), to.name)
		for _, ip := range addrs {
			if !a.must(a.admin.call("move", fmt.Sprintf(`{"address": %q, "node": %q}`, ip, to.name), nil)) {
				break
			}
		}
		time.Sleep(time.Second)
	}
	return &feature{
		start: start, configureNode: configure,
		events:    []*event{{"move of many addresses", addressChange, 15, several, moveAll}},
		unsettled: func() (guarantee, problem string) { return c.haveOneOwner(addrs) },
	}
}

// drawHundreds adds more virtual IPs than fit into a heartbeat. Waiters use some of them.
func drawHundreds(c *tier, r *rand.Rand) *feature {
	if c.bgp {
		return nil
	}
	const room, port, withWaiters = maxAddresses - fewAddresses, 9200, 16
	addrs := wideAddresses([]int{room, fewAddresses + r.IntN(room/2)}[r.IntN(2)])
	c.featureNames = append(c.featureNames, fmt.Sprintf("%d more addresses", len(addrs)))
	var servers []object
	start := func() {
		for _, s := range c.standIns(&service{name: "wide", network: "tcp", port: port + 10}).servers[:2] {
			servers = append(servers, object{"address": s.addr})
		}
		joinWideSubnets(c.T, c.site.client, "eth0", 100)
		for i, n := range c.nodes {
			joinWideSubnets(c.T, n.host, "eth1", i+1)
		}
		for _, i := range r.Perm(len(addrs))[:withWaiters] {
			c.waiters.extra = append(c.waiters.extra, target{netip.AddrPortFrom(addrs[i], port), redisProtocol.login})
		}
	}
	configure := func(_ *node, cfg object) {
		all := section(cfg, "cluster")["addresses"].([]object)
		for _, ip := range addrs {
			all = append(all, object{"address": ip})
		}
		section(cfg, "cluster")["addresses"] = all
		addService(cfg, "wide", port, "relay", servers)
	}
	unsettled := func() (guarantee, problem string) { return c.haveOneOwner(addrs) }
	return &feature{start: start, configureNode: configure, unsettled: unsettled}
}

// addService adds a service of stand-ins, with an entrypoint on all addresses.
func addService(cfg object, name string, port int, forwarding string, servers []object) {
	section(cfg, "entryPoints")[name] = object{
		"address": fmt.Sprint(":", port), "forwarding": forwarding, "keepClientAddress": false,
		"transport": object{"lifeCycle": object{"graceTimeOut": "1s"}},
	}
	section(cfg, "tcp", "routers")[name] = object{"entryPoints": []string{name}, "rule": "HostSNI(`*`)", "service": name}
	check := object{"type": "redis", "interval": checkInterval.String(), "timeout": checkTimeout.String(), "fall": checkFall}
	section(cfg, "tcp", "services", name)["loadBalancer"] = object{"servers": servers, "healthCheck": check}
}

func (c *tier) haveOneOwner(addrs []netip.Addr) (guarantee, problem string) {
	var assigned strings.Builder
	for _, n := range c.nodes {
		assigned.WriteString(c.on(n.host, "", "ip", "-o", "address", "show", "dev", "eth1"))
	}
	for _, ip := range addrs {
		if owners := strings.Count(assigned.String(), " "+ip.String()+"/"); owners != 1 {
			return oneOwner, fmt.Sprintf("%v has %d owners", ip, owners)
		}
	}
	return "", ""
}

// drawPriorities makes backups of one or two servers of the services without roles.
func drawPriorities(c *tier, r *rand.Rand) *feature {
	if c.source == "dns" {
		return nil
	}
	priorities := [][]int{{0, 0, 1}, {0, 1, 1}, {0, 1, 2}}[r.IntN(3)]
	configure := func(s *service, lb object) {
		for i, server := range lb["servers"].([]object) {
			if s != c.db {
				server["priority"] = priorities[i]
			}
		}
	}
	check := func() {
		if c.uses("stickTable") { // clients stay on a backup
			return
		}
		var entries []entry
		c.record(func() { entries = slices.Clone(c.entries) })
		reasons := reasonsToMove(c, entries)
		c.record(func() {
			for _, a := range c.attempts {
				if a.service != c.app || a.err != nil || a.inSession || priorities[slices.Index(c.app.servers, a.server)] == 0 {
					continue
				}
				excused := slices.ContainsFunc(reasons, func(w *window) bool { return w.covers(nil, a.start, a.end) })
				if !excused && !c.mayFail(a) {
					text := a.String() + " reached the backup " + a.server.name
					c.violations = append(c.violations, violation{health, entry{a.start, text}})
				}
			}
		})
	}
	return &feature{configureService: configure, check: check}
}
