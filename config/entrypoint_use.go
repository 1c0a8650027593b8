package config

// EntryPointUse describes how a configuration uses one entrypoint.
type EntryPointUse struct {
	TCPRouters, UDPRouters []string // sorted

	Offloads bool // see Config.Offloads
	Nftables bool // see Config.UsesNftables
	Auto     bool // the entrypoint has forwarding: auto
}

// EntryPointUses returns the use of each entrypoint, by name. It reads the routers once for all entrypoints, whereas
// Offloads and UsesNftables read them in each call.
func (c *Config) EntryPointUses() map[string]EntryPointUse {
	auto := make(map[string]bool)
	for _, choice := range c.forwardingChoices {
		auto[choice.EntryPoint] = true
	}
	routers := make(routersByEntryPoint, len(c.EntryPoints))
	for name := range c.EntryPoints {
		routers[name] = new(entryPointRouters)
	}
	routers.addL4(c)
	all := make(map[string]EntryPointUse, len(routers))
	for name, r := range routers {
		offloads := c.offloads(name, r.tcpRouters)
		all[name] = EntryPointUse{
			TCPRouters: sortedKeys(r.tcpRouters), UDPRouters: sortedKeys(r.udpRouters),
			Offloads: offloads, Nftables: c.EntryPoints[name].ForwardsInKernel() && !offloads, Auto: auto[name],
		}
	}
	return all
}

// entryPointRouters holds the routers of one entrypoint, by name.
type entryPointRouters struct {
	tcpRouters  map[string]*TCPRouter
	udpRouters  map[string]*UDPRouter
	httpRouters map[string]*HTTPRouter
}

// routersByEntryPoint collects the routers of the entrypoints that are its keys.
type routersByEntryPoint map[string]*entryPointRouters

func (x routersByEntryPoint) addL4(c *Config) {
	for name, r := range c.TCP.Routers {
		x.each(r.EntryPoints, func(e *entryPointRouters) { addTo(&e.tcpRouters, name, r) })
	}
	for name, r := range c.udp().Routers {
		x.each(r.EntryPoints, func(e *entryPointRouters) { addTo(&e.udpRouters, name, r) })
	}
}

func (x routersByEntryPoint) addHTTP(c *Config) {
	for name, r := range c.http().Routers {
		x.each(r.EntryPoints, func(e *entryPointRouters) { addTo(&e.httpRouters, name, r) })
	}
}

func (x routersByEntryPoint) each(entryPoints []string, visit func(*entryPointRouters)) {
	for _, name := range entryPoints {
		if e := x[name]; e != nil {
			visit(e)
		}
	}
}
