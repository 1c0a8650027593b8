package plan

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// compileZones finds this node's zone. Call it before preferZone.
func (c *compiler) compileZones() {
	if len(c.cfg.Zones) == 0 {
		return
	}
	node, _ := os.Hostname() // without a name, the networks decide
	if c.cfg.Cluster != nil && c.cfg.Cluster.Node != "" {
		node = c.cfg.Cluster.Node
	}
	for _, name := range control.SortedKeys(c.cfg.Zones) {
		if slices.Contains(c.cfg.Zones[name].Nodes, node) {
			c.zones.Local = name
		}
		for _, network := range c.cfg.Zones[name].Networks {
			c.zones.Networks = append(c.zones.Networks, upstream.ZoneNetwork{Prefix: network, Zone: name})
		}
	}
	slices.SortStableFunc(c.zones.Networks, func(a, b upstream.ZoneNetwork) int { return b.Prefix.Bits() - a.Prefix.Bits() })
	if c.zones.Local == "" {
		c.zones.Local = c.zoneByAddress(node)
	}
}

// zoneByAddress returns the zone of this host's addresses. If they are in no zone or in several, it only warns, because
// the file may be checked on another host.
func (c *compiler) zoneByAddress(node string) string {
	var found []string
	for _, ip := range hostAddrs(VirtualIPs(c.cfg.Cluster)) {
		zone := c.zones.Of(upstream.Endpoint{Addr: netip.AddrPortFrom(ip, 0)})
		if zone != "" && !ip.IsLoopback() && !slices.Contains(found, zone) {
			found = append(found, zone)
		}
	}
	if len(found) == 1 {
		return found[0]
	}
	cause := "this node is in no zone"
	if len(found) > 1 {
		cause = "this node has addresses in the zones " + strings.Join(found, " and ")
	}
	c.warn("zones", cause+", so it uses the servers of all zones", fmt.Sprintf("add %q to the nodes of a zone", node))
	return ""
}

// preferZone compiles the key preferZone of a load balancer, which may be nil.
func (c *compiler) preferZone(p *config.PreferZone) *upstream.Zones {
	if p == nil {
		return nil
	}
	zones := c.zones
	zones.MinHealthyPercent = p.MinHealthyPercent
	return &zones
}
