package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

// kernelForwarding reports what the kernel cannot do at entrypoints with forwarding: kernel. It sees addresses and ports, not what is sent.
func (c *checker) kernelForwarding() {
	for _, choice := range c.cfg.forwardingChoices { // of the check before, which knew fewer routers
		if e := c.cfg.EntryPoints[choice.EntryPoint]; e != nil {
			e.Forwarding = "auto"
		}
	}
	c.cfg.forwardingChoices = nil
	for _, name := range sortedKeys(c.cfg.EntryPoints) {
		e := c.cfg.EntryPoints[name]
		if e.Forwarding == "auto" {
			c.chooseForwarding(name, e)
		}
		if !e.ForwardsInKernel() {
			if e.KeepClientAddress {
				c.clientAddress(name)
			}
			if e.DirectServerReturn {
				c.needsKernel(name, "directServerReturn")
			}
			if !e.HasConntrackEvents() {
				c.needsKernel(name, "conntrackEvents")
			}
			continue
		}
		c.kernelEntrypoint(name, e)
		c.kernelCancels(name, c.warn)
		c.kernelFailover(name, e)
	}
}

func (c *checker) needsKernel(entrypoint, key string) {
	c.fail("entryPoints."+entrypoint+"."+key, "needs a kernel that forwards", "write forwarding: kernel at the entrypoint")
}

// kernelCancels reports services of PostgreSQL whose clients cannot cancel queries. They do so on a new connection, which a relay sends to all
// servers, and the kernel to any of them.
func (c *checker) kernelCancels(entrypoint string, report func(at, message, hint string)) {
	for _, name := range sortedKeys(c.cfg.TCP.Routers) {
		r := c.cfg.TCP.Routers[name]
		s := c.cfg.TCP.Services[r.Service]
		if !slices.Contains(r.EntryPoints, entrypoint) || s == nil || s.LoadBalancer == nil {
			continue
		}
		l := s.LoadBalancer
		onePrimary := l.HealthCheck != nil && l.HealthCheck.Role == "primary"
		if l.runs(r.Service, postgres) && l.spreads() && !l.sticks() && !onePrimary {
			report("tcp.services."+r.Service+".loadBalancer",
				fmt.Sprintf("PostgreSQL clients cancel a query on a new connection, which the kernel at entryPoints.%s may send to another server", entrypoint),
				"write strategy: hrw, which always uses the same server for a client address, or forwarding: relay at the entrypoint")
		}
	}
}

// kernelFailover warns of TCP entrypoints at a virtual address whose connections cannot continue on the next node.
func (c *checker) kernelFailover(name string, e *EntryPoint) {
	at, l := "entryPoints."+name, e.Listen()
	if l.Network != "tcp" || c.cfg.Cluster == nil || !slices.ContainsFunc(c.cfg.Cluster.Addresses, func(a ClusterAddress) bool {
		addr, err := netip.ParseAddr(a.Address)
		return err == nil && (!l.Addr.IsValid() || l.Addr.IsUnspecified() || l.Addr.Unmap() == addr.Unmap())
	}) {
		return
	}
	switch {
	case !e.KeepClientAddress && !c.written(at+".keepClientAddress"):
		c.warn(at+".forwarding", "open connections are reset when the virtual address moves, because the servers see the address of the node",
			"write keepClientAddress: true and route the servers' replies through a virtual address, or keepClientAddress: false to accept the resets")
	case e.KeepClientAddress && !e.HasConntrackEvents() && c.choosesRandomly(name):
		c.warn(at+".conntrackEvents",
			"connections younger than about ten seconds are reset at a failover, because the other nodes do not know their servers yet",
			"remove the key, or write strategy: maglev at the service")
	}
}

// choosesRandomly reports whether the server of a TCP connection to an entrypoint does not follow from the client's address.
func (c *checker) choosesRandomly(entrypoint string) bool {
	for _, r := range c.cfg.TCP.Routers {
		if s := c.cfg.TCP.Services[r.Service]; s != nil && s.LoadBalancer != nil && slices.Contains(r.EntryPoints, entrypoint) {
			l := s.LoadBalancer
			onePrimary := l.HealthCheck != nil && l.HealthCheck.Role == "primary"
			return l.Strategy != "maglev" && l.Strategy != "hrw" && l.spreads() && !onePrimary
		}
	}
	return false
}

func (c *checker) kernelEntrypoint(name string, e *EntryPoint) {
	at := "entryPoints." + name
	for _, key := range []string{"proxyProtocol", "maxConnections", "transport.idleTimeout", "transport.maxConnectionAge", "udp", "http3"} {
		if c.written(at + "." + key) {
			c.relayOnly(at+"."+key, name)
		}
	}
	if e.DirectServerReturn {
		c.directEntrypoint(name, e)
	}
	if e.Listen().Network == "udp" {
		c.kernelUDP(name)
	} else {
		c.kernelTCP(name)
	}
}

// relayOnly reports a setting that the kernel does not have.
func (c *checker) relayOnly(at, entrypoint string) {
	c.needsRelay(at, "this setting", entrypoint, "remove it")
}

// needsRelay words the problem so that it also explains the choice of forwarding: auto.
func (c *checker) needsRelay(at, what, entrypoint, mend string) {
	c.fail(at, fmt.Sprintf("%s needs the relay, so the kernel cannot forward at entryPoints.%s", what, entrypoint),
		mend+", or write forwarding: relay at the entrypoint")
}

func (c *checker) kernelTCP(entrypoint string) {
	h := c.cfg.HTTP
	if h == nil {
		h = &HTTP{}
	}
	for _, name := range sortedKeys(h.Routers) {
		r, at := h.Routers[name], "http.routers."+name+".entryPoints"
		if !c.written(at) && len(r.EntryPoints) > 1 { // it uses all others
			r.EntryPoints = slices.DeleteFunc(r.EntryPoints, func(e string) bool { return e == entrypoint })
		}
		if slices.Contains(r.EntryPoints, entrypoint) {
			c.needsRelay(at, "HTTP", entrypoint, "name other entrypoints")
		}
	}
	first := ""
	for _, name := range filesFirst(c.cfg.TCP.Routers) {
		r, at := c.cfg.TCP.Routers[name], "tcp.routers."+name
		if !slices.Contains(r.EntryPoints, entrypoint) {
			continue
		}
		if first != "" {
			c.fail(at+".entryPoints", fmt.Sprintf("entryPoints.%s has the router %s already, and the kernel knows one only", entrypoint, first),
				"name other entrypoints, or write forwarding: relay there")
			continue
		}
		first = name
		if expr, err := rule.Parse(r.Rule); err == nil && rule.Priority(r.Rule, expr) >= 0 {
			c.needsRelay(at+".rule", "a rule other than HostSNI(`*`)", entrypoint, "write that rule")
		}
		if r.TLS != nil {
			c.relayOnly(at+".tls", entrypoint)
		}
		if len(r.Middlewares) > 0 {
			c.relayOnly(at+".middlewares", entrypoint)
		}
		c.blameRouter(at, func() { c.kernelTCPService(r.Service, entrypoint, at) })
	}
}

func (c *checker) kernelTCPService(name, entrypoint, router string) {
	s := c.cfg.TCP.Services[name]
	if s == nil {
		return
	}
	at := "tcp.services." + name
	if s.LoadBalancer == nil {
		c.needsServers(router, entrypoint)
		return
	}
	l := s.LoadBalancer
	if t := c.cfg.TCP.Transport(l); t.TLS != nil || t.ProxyProtocol != nil {
		c.relayOnly(at+".loadBalancer.serversTransport", entrypoint)
	}
	if l.Rebalance > 0 {
		c.relayOnly(at+".loadBalancer.rebalance", entrypoint)
	}
	c.kernelServers(at+".loadBalancer", l.Servers, l.HashKey, entrypoint)
	c.kernelCounts(at+".loadBalancer", l.Strategy, l.Servers, entrypoint)
}

func (c *checker) kernelUDP(entrypoint string) {
	if c.cfg.UDP == nil {
		return
	}
	for _, name := range sortedKeys(c.cfg.UDP.Routers) {
		r, at := c.cfg.UDP.Routers[name], "udp.routers."+name
		if !slices.Contains(r.EntryPoints, entrypoint) {
			continue
		}
		if r.Rule != "" {
			c.relayOnly(at+".rule", entrypoint)
		}
		if len(r.Middlewares) > 0 {
			c.relayOnly(at+".middlewares", entrypoint)
		}
		c.blameRouter(at, func() { c.kernelUDPService(r.Service, entrypoint, at) })
	}
}

func (c *checker) kernelUDPService(name, entrypoint, router string) {
	s := c.cfg.UDP.Services[name]
	if s == nil {
		return
	}
	if s.LoadBalancer == nil {
		c.needsServers(router, entrypoint)
		return
	}
	l, at := s.LoadBalancer, "udp.services."+name+".loadBalancer"
	if l.Affinity == "none" {
		c.relayOnly(at+".affinity", entrypoint)
	}
	if l.Protocol == "tftp" {
		c.relayOnly(at+".protocol", entrypoint)
	}
	if c.cfg.UDP.Transport(l).ProxyProtocol != nil {
		c.relayOnly(at+".serversTransport", entrypoint)
	}
	c.kernelServers(at, l.Servers, l.HashKey, entrypoint)
	c.kernelCounts(at, l.Strategy, l.Servers, entrypoint)
}

func (c *checker) needsServers(router, entrypoint string) {
	c.needsRelay(router+".service", "a service without a loadBalancer", entrypoint, "name another service")
}

func (c *checker) kernelServers(at string, servers []Server, hashKey, entrypoint string) {
	if strings.EqualFold(hashKey, "sni") {
		c.relayOnly(at+".hashKey", entrypoint)
	}
	for i, s := range servers {
		if s.Socket() != "" {
			c.relayOnly(fmt.Sprintf("%s.servers[%d].address", at, i), entrypoint)
		}
	}
}

// kernelCounts reports what needs to know when connections begin and end, at entrypoints where weir does not.
func (c *checker) kernelCounts(at, strategy string, servers []Server, entrypoint string) {
	var setting, lacks string
	switch e := c.cfg.EntryPoints[entrypoint]; {
	case e.DirectServerReturn:
		setting, lacks = "directServerReturn", "neither answers nor the end of a flow"
	case !e.HasConntrackEvents():
		setting, lacks = "conntrackEvents: false", "neither the start nor the end of a connection"
	default:
		return
	}
	unseen := func(key string) {
		c.fail(at+key, fmt.Sprintf("cannot be used at entryPoints.%s: with %s, weir sees %s", entrypoint, setting, lacks), "remove it, or "+setting)
	}
	if strategy == "leastconn" || strategy == "p2c" {
		unseen(".strategy")
	}
	if c.written(at + ".passiveHealthCheck") {
		unseen(".passiveHealthCheck")
	}
	for i, s := range servers {
		if s.MaxConnections > 0 {
			unseen(fmt.Sprintf(".servers[%d].maxConnections", i))
		}
	}
}
