package plan

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/stick"
	"github.com/weirlb/weir/upstream"
)

// compileAffinity adds the settings that keep a client on one host across TCP and UDP services.
func (c *compiler) compileAffinity() {
	c.plan.StickTables = compileEach(c.cfg.StickTables, func(_ string, t *config.StickTable) stick.Options {
		return stick.Options{Size: t.Size, Expire: time.Duration(t.Expire)}
	})
	var undecided []*Pool
	set := func(key ServiceKey, table string, hashPort *bool) {
		p := c.plan.Pool(key)
		p.StickTable, p.Options.IgnorePort = table, hashPort != nil && !*hashPort
		if hashPort == nil && p.Options.Strategy.Hashes() && p.Options.HashKey == upstream.SourceIP {
			undecided = append(undecided, p)
		}
	}
	for name, s := range c.cfg.TCP.Services {
		if l := s.LoadBalancer; l != nil {
			set(TCP.Key(name), l.StickTable, l.HashServerPort)
		}
	}
	for name, s := range c.udp.Services {
		if l := s.LoadBalancer; l != nil {
			set(UDP.Key(name), l.StickTable, l.HashServerPort)
		}
	}
	ignorePortsOfRelated(undecided)
}

// ignorePortsOfRelated makes pools ignore ports if they list the same host with different ports. A host that one pool
// lists twice does not count for that pool, because its ports stand for different servers.
func ignorePortsOfRelated(pools []*Pool) {
	users := make(map[netip.Addr]map[uint16][]*Pool)
	for _, p := range pools {
		listed := make(map[netip.Addr][]uint16)
		for _, e := range p.Endpoints {
			listed[e.Addr.Addr()] = append(listed[e.Addr.Addr()], e.Addr.Port())
		}
		for host, ports := range listed {
			if users[host] == nil {
				users[host] = make(map[uint16][]*Pool)
			}
			if len(ports) == 1 {
				users[host][ports[0]] = append(users[host][ports[0]], p)
			}
		}
	}
	for _, byPort := range users {
		for _, related := range byPort {
			for _, p := range related {
				p.Options.IgnorePort = p.Options.IgnorePort || len(byPort) > 1
			}
		}
	}
}
