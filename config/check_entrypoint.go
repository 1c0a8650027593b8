package config

func (c *checker) entryPoints() {
	names := filesFirst(c.cfg.EntryPoints)
	listens := make(map[string]Listen, len(names))
	for _, name := range names {
		e := c.cfg.EntryPoints[name]
		at := "entryPoints." + name
		if l, err := ParseListen(e.Address); err == nil {
			listens[name] = l
			c.networkKeys(at, e, l.Network)
		} else if e.Address != "" {
			c.fail(at+".address", err.Error(), "")
		}
		if e.ProxyProtocol != nil {
			c.proxyProtocol(at+".proxyProtocol", e.ProxyProtocol)
		}
		c.entryPointHTTP(at+".http", &e.HTTP)
	}
	c.clashes(names, listens)
	c.http3(names, listens)
	c.redirections(names)
}

// inKernel reports whether the kernel may forward what an entrypoint gets. Its rules know no order of addresses.
func (c *checker) inKernel(entrypoint string) bool {
	f := c.cfg.EntryPoints[entrypoint].Forwarding
	return f == "kernel" || f == "auto"
}

func (c *checker) proxyProtocol(at string, p *ProxyProtocol) {
	if len(p.TrustedIPs) == 0 && !p.Insecure && !c.brokenWithin(at) {
		c.fail(at, "has no trusted proxies, so every PROXY header is ignored", "list the proxies in trustedIPs")
	}
}

// clashes reports entrypoints that share a port with each other or with the
// admin endpoint. The kernel would accept that, because the event loops listen
// with SO_REUSEPORT, and would distribute connections between them at random.
// Of a TCP entrypoint with an address and one without, the first gets those to
// its address.
func (c *checker) clashes(names []string, listens map[string]Listen) {
	for i, name := range names {
		l, ok := listens[name]
		if !ok {
			continue
		}
		at := "entryPoints." + name + ".address"
		for _, other := range names[:i] {
			if m, ok := listens[other]; ok && l.overlaps(m) && !(l.within(m) && !c.inKernel(name) && !c.inKernel(other)) {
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

// http3 checks that the UDP ports of HTTP/3 are free.
func (c *checker) http3(names []string, listens map[string]Listen) {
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
