package config

import (
	"fmt"
	"net/netip"
)

// Zone is a location of nodes and servers, such as an availability zone or a rack.
type Zone struct {
	Nodes    []string       `yaml:"nodes" secret:"no" doc:"Nodes in this zone, by cluster.node or else by host name. Takes precedence over networks."`
	Networks []netip.Prefix `yaml:"networks" doc:"Networks in this zone. They determine the zone of nodes that are not listed, and of servers without their own zone. The longest prefix applies."`
}

// PreferZone makes a service prefer the servers in the node's zone.
type PreferZone struct {
	MinHealthyPercent int `yaml:"minHealthyPercent" min:"0" max:"100" provider:"yes" doc:"Percentage of the zone's servers, by weight, that must be usable. Below it, the node uses all zones. With 0, one usable server is enough."`
}

func (p *PreferZone) setDefaults() { p.MinHealthyPercent = 70 }

// check checks the key preferZone of the load balancer at a path. p may be nil.
func (p *PreferZone) check(c *checker, at string, activeStandby bool) {
	switch {
	case p == nil:
	case activeStandby:
		c.fail(at+".preferZone", "has no effect with activeStandby", "remove it")
	case len(c.cfg.Zones) == 0 && !c.brokenAt("zones"):
		c.warn(at+".preferZone", "has no effect, because no node has a zone", "add the section zones")
	}
}

func checkZones(c *checker) {
	owners := make(map[any]string) // of nodes and networks
	for name, z := range sorted(c.cfg.Zones) {
		claim := func(key string, member any) {
			if other, taken := owners[member]; taken && other != name {
				message := fmt.Sprintf("%q is also in the zone %q", abbreviated(fmt.Sprint(member)), other)
				c.fail("zones."+name+"."+key, message, "list it in only one zone")
			}
			owners[member] = name
		}
		for _, node := range z.Nodes {
			claim("nodes", node)
		}
		for _, network := range z.Networks {
			claim("networks", network.Masked())
		}
	}
}
