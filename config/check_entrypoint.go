package config

func checkEntryPoints(c *checker) {
	names := filesFirst(c.cfg.EntryPoints)
	listens := make(map[string]Listen, len(names))
	for _, name := range names {
		e := c.cfg.EntryPoints[name]
		at := "entryPoints." + name
		if l, err := ParseListen(e.Address); err == nil {
			listens[name] = l
			e.checkNetwork(c, at, l.Network)
		} else if e.Address != "" {
			c.fail(at+".address", err.Error(), "")
		}
		if e.ProxyProtocol != nil {
			e.ProxyProtocol.check(c, at+".proxyProtocol")
		}
		e.HTTP.check(c, at+".http")
	}
	checkPortClashes(c, names, listens)
	checkHTTP3Ports(c, names, listens)
	checkRedirections(c, names)
}

// mayUseKernel reports whether the kernel may forward for the entrypoint. Kernel rules do not prefer specific addresses.
func (e *EntryPoint) mayUseKernel() bool { return e.Forwarding == "kernel" || e.Forwarding == "auto" }

func (p *ProxyProtocol) check(c *checker, at string) {
	if len(p.TrustedIPs) == 0 && !p.Insecure && !c.brokenWithin(at) {
		c.fail(at, "has no trusted proxies, so every PROXY header is ignored", "list the proxies in trustedIPs")
	}
}

// checkPortClashes reports entrypoints that share a port with each other or with the
// admin endpoint. The kernel would accept that, because the event loops listen
// with SO_REUSEPORT, and would distribute connections between them at random.
// Of a TCP entrypoint with an address and one without, the first gets those to
// its address.
func checkPortClashes(c *checker, names []string, listens map[string]Listen) {
	for i, name := range names {
		l, ok := listens[name]
		if !ok {
			continue
		}
		at := "entryPoints." + name + ".address"
		for _, other := range names[:i] {
			if m, ok := listens[other]; ok && l.overlaps(m) && !(l.within(m) && !c.cfg.EntryPoints[name].mayUseKernel() && !c.cfg.EntryPoints[other].mayUseKernel()) {
				file, line, col := c.cfg.Position("entryPoints." + other + ".address")
				c.failf(at, "%s clashes with %s of entryPoints.%s at %s:%d:%d",
					c.cfg.EntryPoints[name].Address, c.cfg.EntryPoints[other].Address, other, file, line, col)
			}
		}
		if admin, err := ParseListen(c.cfg.Admin.Address); err == nil && l.overlaps(admin) {
			c.failf(at, "%s clashes with the admin endpoint at %s", c.cfg.EntryPoints[name].Address, c.cfg.Admin.Address)
		}
	}
}

// checkHTTP3Ports checks that the UDP ports of HTTP/3 are free.
func checkHTTP3Ports(c *checker, names []string, listens map[string]Listen) {
	for _, name := range names {
		l, ok := listens[name]
		if !ok || c.cfg.EntryPoints[name].HTTP3 == nil {
			continue
		}
		at := "entryPoints." + name + ".http3"
		if l.Network == "udp" {
			c.fail(at, "has no effect for a UDP entrypoint", "write it at the entrypoint for HTTPS")
			continue
		}
		if l.First != l.Last {
			c.fail(at, "needs an entrypoint with a single port", "")
		}
		l.Network = "udp"
		for _, other := range names {
			if m, ok := listens[other]; ok && l.overlaps(m) {
				c.failf(at, "the UDP port belongs to entryPoints.%s", other)
			}
		}
	}
}
