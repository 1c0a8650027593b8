package config

import (
	"fmt"
	"time"

	"github.com/weirlb/weir/internal/objectid"
)

const (
	maxStickEntries = 1_000_000 // of all tables, which an upgrade passes on in one message
	maxStickName    = 63        // bytes; each message between nodes has the name
)

// StickTable remembers the server of each client, for the services that name the table.
type StickTable struct {
	Size   int      `yaml:"size" min:"1" max:"1000000" doc:"Number of clients that the table is sized for. Each takes about 32 bytes. All tables together may have a size of 1,000,000."`
	Expire Duration `yaml:"expire" min:"1s" max:"8760h" doc:"How long an entry stays after its last use."`
}

func (t *StickTable) setDefaults() {
	*t = StickTable{Size: 100_000, Expire: Duration(30 * time.Minute)}
}

func checkStickTables(c *checker) {
	total := 0
	for name, t := range sorted(c.cfg.StickTables) {
		at := "stickTables." + name
		if len(name) > maxStickName {
			c.fail(at, fmt.Sprintf("has a name of more than %d bytes", maxStickName), "shorten the name")
		}
		if total += t.Size; total > maxStickEntries {
			c.fail(at+".size", fmt.Sprintf("brings the size of all tables to %d, but the limit is %d", total, maxStickEntries),
				"reduce the sizes, or let services share a table")
			return
		}
	}
}

// checkStickTable checks the key stickTable of the load balancer at a path.
func checkStickTable(c *checker, at string, name *string, rebalance Duration) {
	if *name == "" || c.brokenAt("stickTables") {
		return
	}
	if objectid.FromLoadBalancer(at) {
		defineAffinityTable(c, at+".stickTable", *name)
		return
	}
	// Only files define tables, so a provider's service needs no suffix.
	if *name = objectid.Named(*name).Key(); c.cfg.StickTables[*name] == nil {
		c.fail(at+".stickTable", fmt.Sprintf("no %q in stickTables", abbreviated(*name)),
			hintForMissing(c, *name, "stickTables", c.cfg.StickTables))
	}
	if rebalance > 0 {
		c.fail(at+".rebalance", "cannot be used with stickTable, which returns clients to their servers",
			"remove one of the keys")
	}
}

// PayloadRange selects bytes of a datagram.
type PayloadRange struct {
	Offset int `yaml:"offset" min:"0" max:"65535" provider:"yes" doc:"Position of the first byte, counted from 0."`
	Length int `yaml:"length" need:"true" min:"1" max:"256" provider:"yes" doc:"Number of bytes."`
}

func (l *UDPLoadBalancer) checkPayloadKey(c *checker, at string) {
	switch {
	case l.HashKey != "payload" && l.HashPayload != nil:
		c.fail(at+".hashPayload", "has no effect without hashKey: payload", "add that key")
	case l.HashKey != "payload" || c.brokenAt(at+".hashPayload"):
	case l.HashPayload == nil:
		c.fail(at+".hashKey", "needs the position of the key in a datagram", "add hashPayload: { offset: 0, length: 8 }")
	case !hashes(l.Strategy) && l.StickTable == "":
		c.fail(at+".hashKey", "has no effect with the strategy "+l.Strategy, "use maglev or hrw, or add a stickTable")
	case len(l.QUICLB) > 0 || l.Protocol == "tftp":
		c.fail(at+".hashKey", "cannot be used with quicLB or the protocol tftp", "remove one of the keys")
	}
}

// checkPayloadRules reports payload keys on entrypoints with rules. The key identifies the flow, so it must be known
// before the router is. leaders is the result of checkModes.
func (u *UDP) checkPayloadRules(c *checker, leaders map[string]string) {
	ruled := u.ruledEntryPoints()
	for name, r := range sorted(u.Routers) {
		leader := leaders[r.Service]
		if leader == "" || u.Services[leader].LoadBalancer.HashPayload == nil {
			continue
		}
		for _, e := range r.EntryPoints {
			if other := ruled[e]; other != "" {
				c.fail(blamed("udp.routers."+name+".service", "udp.routers."+other+".rule", "udp.services."+leader+".loadBalancer"),
					fmt.Sprintf("udp.services.%s has hashKey: payload, but udp.routers.%s has a rule at the same entrypoint", leader, other),
					"use another entrypoint")
				break
			}
		}
	}
}
