package config

import (
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// readPortKeys are the keys of an entry of listen that belong to none of its three objects.
type readPortKeys struct {
	ReadPort int `yaml:"readPort" min:"1" max:"65535" doc:"Additional port that leads to the replicas, or to the primary if no replica is usable. Requires a health check with role: primary."`
}

// addReadPort adds the objects for the key readPort to long, the expansion of a TCP entry: an entrypoint, a router and a
// failover service NAME-read, and a load balancer NAME-read-replicas.
func (s *shortForm) addReadPort(at, name string, key tree.Entry, long *tree.Node) {
	primary := long.At("tcp", "services", name, "loadBalancer")
	entryPoint := long.At(entryPoints, name).Clone()
	address := entryPoint.Get("address")
	if address == nil {
		return // the checker reports it
	}
	if message, hint := readPortError(key.Value, entryPoint, primary); message != "" {
		s.fail(at+".readPort", key.ProblemPos(), message, hint)
		return
	}
	read, replicas := name+"-read", name+"-read-replicas"
	put := func(value *tree.Node, path ...string) {
		addTo(&s.entries, strings.Join(path, "."), at)
		n := long
		for _, section := range path[:len(path)-1] {
			n = n.Section(section, key.Pos)
		}
		n.Put(tree.Entry{Key: path[len(path)-1], Pos: key.Pos, Value: value})
	}
	host := address.Value[:max(strings.LastIndexByte(address.Value, ':'), 0)]
	entryPoint.Drop("address")
	entryPoint.PutText("address", host+":"+key.Value.Value, key.Value.Pos)
	if forwarding := entryPoint.Get("forwarding"); forwarding != nil && strings.EqualFold(forwarding.Value, "kernel") {
		forwarding.Value = "auto" // nftables rules cannot express a failover service
		entryPoint.Drop("conntrackEvents")
	}
	put(entryPoint, entryPoints, read)

	router := long.At("tcp", "routers", name).Clone()
	router.Get("service").Value = read
	router.Get(entryPoints).Items[0].Value = read
	put(router, "tcp", "routers", read)

	failover := &tree.Node{Kind: tree.Mapping, Pos: key.Pos}
	failover.PutText("service", replicas, key.Pos)
	failover.PutText("fallback", name, key.Pos)
	put(failover, "tcp", "services", read, "failover")
	put(replicaBalancer(primary, key.Pos), "tcp", "services", replicas, "loadBalancer")
	primary.Get("healthCheck").Drop("maxLag")
}

// readPortError returns why an entry cannot have a read port, or "".
func readPortError(port, entryPoint, loadBalancer *tree.Node) (message, hint string) {
	entryPoint.FixCase("directServerReturn", "forwarding", "conntrackEvents")
	loadBalancer.FixCase("healthCheck", "strategy", "activeStandby", "failbackAfter")
	check := loadBalancer.Get("healthCheck")
	if check != nil {
		check.FixCase("type", "role", "maxLag", "path")
	}
	is := func(n *tree.Node, key, value string) bool {
		return n.At(key) != nil && strings.EqualFold(n.At(key).Value, value)
	}
	findsPrimary := is(check, "role", "primary") || (is(check, "type", "patroni") && check.At("role") == nil)
	listen := listenAddress(entryPoint.Get("address"))
	switch number, err := strconv.ParseUint(port.Value, 10, 16); {
	case err != nil || number == 0:
		return "expected a port from 1 to 65535, found " + port.Describe(), "write it like readPort: 5433"
	case int(number) >= int(listen.First) && int(number) <= int(listen.Last):
		return "is also the port of address", "choose another port"
	case !findsPrimary:
		return "needs a health check that finds the primary", "add one like healthCheck: { type: postgres, role: primary }"
	case is(loadBalancer, "keepPort", "true"), is(entryPoint, "directServerReturn", "true"):
		return "must be translated to the servers' port", "remove keepPort and directServerReturn"
	}
	return "", ""
}

// replicaBalancer returns a load balancer for the replicas among the servers of primary.
func replicaBalancer(primary *tree.Node, pos tree.Position) *tree.Node {
	replicas := primary.Clone()
	replicas.Drop("activeStandby")
	replicas.Drop("failbackAfter")
	if replicas.Get("strategy") == nil {
		replicas.PutText("strategy", "hrw", pos)
	}
	check := replicas.Get("healthCheck")
	check.Drop("path") // of Patroni's leader
	check.Drop("role")
	check.PutText("role", "replica", pos)
	return replicas
}
