package config

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/rule"
)

// ForwardingChoice says who forwards at an entrypoint with forwarding: auto.
type ForwardingChoice struct {
	EntryPoint string `json:"entryPoint"`
	Kernel     bool   `json:"kernel"`
	Why        string `json:"why,omitempty"` // a relay is needed
}

// ForwardingChoices returns the choices for all entrypoints with forwarding: auto.
func (c *Config) ForwardingChoices() []ForwardingChoice { return c.forwardingChoices }

// choose lets the kernel forward at an entrypoint if nothing is lost by that.
func (c *forwardingCheck) choose(e *EntryPoint) {
	d := *c.decoder
	d.problems, d.broken, d.hasBroken = nil, maps.Clone(d.broken), maps.Clone(d.hasBroken)
	trial := &forwardingCheck{&checker{decoder: &d, cfg: c.cfg}, c.entryPointRouters, c.entrypoint}
	entrypoints := make(map[*HTTPRouter][]string) // the checks change them
	for _, r := range c.httpRouters {
		entrypoints[r] = slices.Clone(r.EntryPoints)
	}
	trial.checkEntryPoint(e)
	trial.checkRetries()
	trial.checkCancels(trial.fail, true)
	for r, all := range entrypoints {
		r.EntryPoints = all
	}
	choice := ForwardingChoice{EntryPoint: c.entrypoint, Kernel: len(d.problems) == 0}
	if !choice.Kernel {
		choice.Why = d.problems[0].Path + ": " + d.problems[0].Message
	}
	e.Forwarding = "relay"
	if choice.Kernel {
		e.Forwarding = "kernel"
	}
	c.cfg.forwardingChoices = append(c.cfg.forwardingChoices, choice)
}

// checkRetries reports a service whose clients would notice a server that is down.
func (c *forwardingCheck) checkRetries() {
	routed := false
	need := func(at string, check *HealthCheck) {
		routed = true
		if check == nil {
			c.fail(at, "has no healthCheck, and the kernel tries no other server if one refuses", "")
		}
	}
	for _, r := range c.tcpRouters {
		if s := c.cfg.TCP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
			need("tcp.services."+r.Service+".loadBalancer", s.LoadBalancer.HealthCheck)
		}
	}
	for _, r := range c.udpRouters {
		if s := c.cfg.udp().Services[r.Service]; s != nil && s.LoadBalancer != nil {
			need("udp.services."+r.Service+".loadBalancer", s.LoadBalancer.HealthCheck)
		}
	}
	if !routed {
		c.fail("entryPoints."+c.entrypoint, "has no TCP or UDP router with a loadBalancer", "")
	}
}

// checkForwarding reports what the kernel cannot do at entrypoints with forwarding: kernel. It sees addresses and ports, not what is sent.
func checkForwarding(c *checker) {
	for _, choice := range c.cfg.forwardingChoices { // of the check before, which knew fewer routers
		if e := c.cfg.EntryPoints[choice.EntryPoint]; e != nil {
			e.Forwarding = "auto"
		}
	}
	c.cfg.forwardingChoices = nil
	routers := make(routersByEntryPoint)
	for name, e := range c.cfg.EntryPoints {
		if !e.onlyRelays() {
			routers[name] = new(entryPointRouters)
		}
	}
	routers.addL4(c.cfg)
	routers.addHTTP(c.cfg)
	for name, own := range sorted(routers) {
		(&forwardingCheck{c, own, name}).run(c.cfg.EntryPoints[name])
	}
}

// onlyRelays reports whether all keys that forwardingCheck examines have their defaults.
func (e *EntryPoint) onlyRelays() bool {
	return !e.ForwardsInKernel() && e.Forwarding != "auto" && e.HasConntrackEvents() &&
		!e.KeepConnections && !e.KeepClientAddress && !e.DirectServerReturn
}

// forwardingCheck checks the forwarding of one entrypoint.
type forwardingCheck struct {
	*checker
	*entryPointRouters
	entrypoint string
}

func (c *forwardingCheck) run(e *EntryPoint) {
	if e.KeepConnections {
		c.checkKeepConnections(e)
	}
	if e.Forwarding == "auto" {
		c.choose(e)
	}
	if e.Forwarding != "kernel" {
		if e.Forwarding == "offload" {
			c.checkOffload(e)
		}
		if e.KeepClientAddress {
			c.checkClientAddress()
		}
		if e.DirectServerReturn {
			c.needsKernel("directServerReturn")
		}
		if !e.HasConntrackEvents() {
			c.needsKernel("conntrackEvents")
		}
		return
	}
	if c.cfg.offloads(c.entrypoint, c.tcpRouters) {
		c.checkOffload(e)
		return
	}
	c.checkEntryPoint(e)
	c.checkCancels(c.warn, false)
	c.checkFailover(e)
}

func (c *forwardingCheck) needsKernel(key string) {
	c.fail("entryPoints."+c.entrypoint+"."+key, "needs a kernel that forwards", "write forwarding: kernel at the entrypoint")
}

// checkCancels reports services of PostgreSQL whose clients cannot cancel queries. They do so on a new connection, which a relay sends to all
// servers, and the kernel to any of them. Without a written strategy, forwarding: auto prefers the relay, whose cancel requests also
// reach a server that has left the hash.
func (c *forwardingCheck) checkCancels(report func(at, message, hint string), auto bool) {
	for _, r := range sorted(c.tcpRouters) {
		s := c.cfg.TCP.Services[r.Service]
		if s == nil || s.LoadBalancer == nil {
			continue
		}
		l := s.LoadBalancer
		onePrimary := l.HealthCheck != nil && l.HealthCheck.Role == "primary"
		if l.protocol() == appproto.Postgres && l.spreads() && !l.sticks() && !onePrimary && (auto || !c.cfg.DefaultsToHRW(r.Service, false)) {
			report("tcp.services."+r.Service+".loadBalancer",
				fmt.Sprintf(appproto.PostgresCancels, c.entrypoint), appproto.UseHash+", or forwarding: relay at the entrypoint")
		}
	}
}

// checkFailover warns of TCP entrypoints at a virtual address whose connections cannot continue on the next node.
func (c *forwardingCheck) checkFailover(e *EntryPoint) {
	at, l := "entryPoints."+c.entrypoint, e.Listen()
	if l.Network != "tcp" || c.cfg.Cluster == nil || !slices.ContainsFunc(c.cfg.Cluster.Addresses, func(a ClusterAddress) bool {
		return a.IP().IsValid() && (l.everywhere() || l.Addr.Unmap() == a.IP())
	}) {
		return
	}
	switch {
	case e.DirectServerReturn: // the next node finds the server by the hash
	case !e.KeepClientAddress && !c.cfg.Written(at+".keepClientAddress"):
		c.warn(at+".forwarding", "open connections are reset when the virtual IP moves, because the servers see the address of the node",
			"write keepClientAddress: true and route the servers' responses through a virtual IP, or keepClientAddress: false to accept the resets")
	case e.KeepClientAddress && !e.HasConntrackEvents() && c.choosesRandomly():
		c.warn(at+".conntrackEvents",
			"connections younger than about ten seconds are reset at a failover, because the other nodes do not know their servers yet",
			"write strategy: maglev at the service, or remove the key")
	}
}

// choosesRandomly reports whether the server of a TCP connection to an entrypoint does not follow from the client's address.
func (c *forwardingCheck) choosesRandomly() bool {
	for _, r := range c.tcpRouters {
		if s := c.cfg.TCP.Services[r.Service]; s != nil && s.LoadBalancer != nil {
			l := s.LoadBalancer
			onePrimary := l.HealthCheck != nil && l.HealthCheck.Role == "primary"
			return !hashes(l.Strategy) && l.spreads() && !onePrimary && !c.cfg.DefaultsToHRW(r.Service, false)
		}
	}
	return false
}

func (c *forwardingCheck) checkEntryPoint(e *EntryPoint) {
	at := "entryPoints." + c.entrypoint
	c.checkKeys(at, e)
	if e.DirectServerReturn {
		c.checkDirectReturn(e)
	}
	if e.Listen().Network == "udp" {
		c.checkUDP()
	} else {
		c.checkTCP()
	}
}

// relayOnly reports a setting that the kernel does not have.
func (c *forwardingCheck) relayOnly(at string) {
	c.needsRelay(at, "this setting", "remove it")
}

// needsRelay words the problem so that it also explains the choice of forwarding: auto.
func (c *forwardingCheck) needsRelay(at, what, fix string) {
	if c.cfg.EntryPoints[c.entrypoint].KeepConnections {
		c.fail(at, fmt.Sprintf("%s needs the relay, so entryPoints.%s cannot keep connections", what, c.entrypoint),
			fix+", or remove keepConnections")
		return
	}
	c.fail(at, fmt.Sprintf("%s needs the relay, so the kernel cannot forward at entryPoints.%s", what, c.entrypoint),
		"write "+c.alternatives()+" at the entrypoint, or "+fix)
}

// alternatives returns the kinds of forwarding that support more settings than the entrypoint's.
func (c *forwardingCheck) alternatives() string {
	if c.cfg.EntryPoints[c.entrypoint].Listen().Network == "tcp" && !c.cfg.offloads(c.entrypoint, c.tcpRouters) {
		return "forwarding: relay (or offload, without HTTP and TLS termination)"
	}
	return "forwarding: relay"
}

func (c *forwardingCheck) checkNoHTTP() {
	for _, name := range sortedKeys(c.httpRouters) {
		r, at := c.httpRouters[name], "http.routers."+name+".entryPoints"
		if !c.cfg.Written(at) && len(r.EntryPoints) > 1 { // it uses all others
			r.EntryPoints = slices.DeleteFunc(r.EntryPoints, func(e string) bool { return e == c.entrypoint })
		}
		if slices.Contains(r.EntryPoints, c.entrypoint) {
			c.needsRelay(at, "HTTP", "name other entrypoints")
		}
	}
}

func (c *forwardingCheck) checkTCP() {
	c.checkNoHTTP()
	first := ""
	for _, name := range filesFirst(c.tcpRouters) {
		r, at := c.tcpRouters[name], "tcp.routers."+name
		if first != "" {
			c.fail(at+".entryPoints", fmt.Sprintf("entryPoints.%s has the router %s already, and the kernel knows one only", c.entrypoint, first),
				"name other entrypoints, or write "+c.alternatives()+" there")
			continue
		}
		first = name
		if expr, err := rule.Parse(r.Rule); err == nil && rule.Priority(r.Rule, expr) >= 0 {
			c.needsRelay(at+".rule", "a rule other than HostSNI(`*`)", "write that rule")
		}
		c.checkKeys(at, r)
		for _, name := range r.Middlewares {
			m := c.cfg.TCP.Middlewares[name]
			c.checkMiddleware(at, name, m == nil || m.IPAllowList != nil || m.IPDenyList != nil)
		}
		c.blameRouter(at, func() { c.checkTCPService(r.Service, at) })
	}
}

// checkMiddleware reports a router's middleware that nftables cannot apply. With forwarding: auto, any middleware
// selects the relay.
func (c *forwardingCheck) checkMiddleware(router, name string, supported bool) {
	switch at := router + ".middlewares"; {
	case c.cfg.EntryPoints[c.entrypoint].Forwarding == "auto":
		c.relayOnly(at)
	case supported:
	case objectid.HasProvider(name) && !objectid.HasProvider(router): // a provider must not make the files invalid
		c.warn(at, name+" is not an ipAllowList or ipDenyList, so weir relays all clients of entryPoints."+c.entrypoint,
			"write "+c.alternatives()+" at the entrypoint, or remove it")
	default:
		c.needsRelay(at, "a middleware other than ipAllowList or ipDenyList", "remove "+name)
	}
}

func (c *forwardingCheck) checkTCPService(name, router string) {
	s := c.cfg.TCP.Services[name]
	if s == nil {
		return
	}
	if s.LoadBalancer == nil {
		c.needsServers(router)
		return
	}
	l, at := s.LoadBalancer, "tcp.services."+name+".loadBalancer"
	c.checkKeys(at, l)
	c.checkTransport(at, c.cfg.TCP.Transport(l))
	for i, s := range l.Servers {
		if s.Socket() != "" {
			c.relayOnly(fmt.Sprintf("%s.servers[%d].address", at, i))
		}
	}
}

func (c *forwardingCheck) checkUDP() {
	for _, name := range sortedKeys(c.udpRouters) {
		r, at := c.udpRouters[name], "udp.routers."+name
		c.checkKeys(at, r)
		for _, name := range r.Middlewares {
			m := c.cfg.UDP.Middlewares[name]
			c.checkMiddleware(at, name, m == nil || m.IPAllowList != nil || m.IPDenyList != nil)
		}
		c.blameRouter(at, func() { c.checkUDPService(r.Service, at) })
	}
}

func (c *forwardingCheck) checkUDPService(name, router string) {
	s := c.cfg.UDP.Services[name]
	if s == nil {
		return
	}
	if s.LoadBalancer == nil {
		c.needsServers(router)
		return
	}
	l, at := s.LoadBalancer, "udp.services."+name+".loadBalancer"
	c.checkKeys(at, l)
	c.checkTransport(at, c.cfg.UDP.Transport(l))
}

func (c *forwardingCheck) needsServers(router string) {
	c.needsRelay(router+".service", "a service without a loadBalancer", "name another service")
}

// checkDirectReturn reports what cannot be had if servers answer clients themselves: packets reach them unchanged, and this machine sees no answers.
func (c *forwardingCheck) checkDirectReturn(e *EntryPoint) {
	at, l := "entryPoints."+c.entrypoint, e.Listen()
	if !l.Addr.IsValid() || l.Addr.IsUnspecified() {
		c.fail(at+".address", "has no IP address, and with directServerReturn the servers need to have the same one", "name an address that is for this purpose")
	}
	if c.cfg.Written(at+".keepClientAddress") && !e.KeepClientAddress {
		c.fail(at+".keepClientAddress", "cannot be false with directServerReturn: servers need the client's address to respond", "remove it")
	}
	for _, router := range sortedKeys(c.udpRouters) {
		r := c.udpRouters[router]
		if s := c.cfg.udp().Services[r.Service]; s != nil && s.LoadBalancer != nil {
			c.checkDirectService("udp.services."+r.Service+".loadBalancer", s.LoadBalancer.Servers, s.LoadBalancer.KeepPort, l)
		}
	}
	for name, r := range sorted(c.tcpRouters) {
		s := c.cfg.TCP.Services[r.Service]
		if s != nil && s.LoadBalancer != nil {
			at, b := "tcp.services."+r.Service+".loadBalancer", s.LoadBalancer
			c.blameRouter("tcp.routers."+name, func() { c.checkDirectService(at, b.Servers, b.KeepPort, l) })
		}
	}
}

func (c *forwardingCheck) checkDirectService(at string, servers []Server, keepPort bool, l Listen) {
	for i, s := range servers {
		addr, err := netip.ParseAddrPort(s.Address)
		if err == nil && !keepPort && (addr.Port() != l.First || l.First != l.Last) {
			c.fail(fmt.Sprintf("%s.servers[%d].address", at, i), fmt.Sprintf("has another port than entryPoints.%s, and directServerReturn cannot change ports", c.entrypoint),
				"use the same port, or keepPort: true if the port is only for health checks")
		}
	}
}

// checkClientAddress reports where a relay cannot keep the addresses of clients.
func (c *forwardingCheck) checkClientAddress() {
	for _, r := range sorted(c.udpRouters) {
		if s := c.cfg.udp().Services[r.Service]; s != nil && s.LoadBalancer != nil && s.LoadBalancer.Affinity == "none" {
			c.fail("entryPoints."+c.entrypoint+".keepClientAddress", "cannot be used with affinity: none, which sends the datagrams of all clients from one address",
				"write affinity: source at udp.services."+r.Service+", or remove the key")
		}
	}
	for _, name := range sortedKeys(c.httpRouters) {
		if slices.Contains(c.httpRouters[name].EntryPoints, c.entrypoint) {
			c.warn("entryPoints."+c.entrypoint+".keepClientAddress", "has no effect for http.routers."+name,
				"HTTP servers find the address in X-Forwarded-For, or in a PROXY header with serversTransport.proxyProtocol")
			return
		}
	}
}

// blameRouter runs checks of the objects that a router uses. If the router is from a provider, it gets their problems: other routers can still
// use these objects.
func (c *checker) blameRouter(router string, check func()) {
	before := len(c.problems)
	check()
	for i := before; i < len(c.problems) && objectid.HasProvider(router); i++ {
		if p := &c.problems[i]; !strings.HasPrefix(p.Path, router+".") {
			p.Path, p.Message = router+".service", p.Path+": "+p.Message
		}
	}
}
