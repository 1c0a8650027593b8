package config

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// UDPLoadBalancer is a UDP service that has servers. Flows of a server that goes down always move
// to another one.
type UDPLoadBalancer struct {
	Strategy           string                 `yaml:"strategy" enum:"wrr|leastconn|p2c|maglev|hrw|random" provider:"yes" doc:"Load balancing algorithm."`
	HashKey            string                 `yaml:"hashKey" enum:"sourceIP|sourceIPPort" provider:"yes" doc:"Input of the hash for maglev and hrw."`
	Affinity           string                 `yaml:"affinity" enum:"source|none" provider:"no" doc:"source: all datagrams of a client are one flow, which stays on its server. none: each datagram is distributed separately, over sockets shared by all clients."`
	Protocol           string                 `yaml:"protocol" enum:"auto|dns|oneWay|tftp" default:"\"auto\"" provider:"no" doc:"tftp: servers answer from a port of their choice, which weir follows. The others are for affinity none. dns: queries get responses. oneWay: there are no responses (syslog, statsd). auto: DNS queries are handled like dns, all else like oneWay."`
	QueryTimeout       Duration               `yaml:"queryTimeout" min:"1ms" default:"\"5s\"" provider:"no" doc:"Only with affinity none, and not with protocol oneWay: how long a query waits for its response."`
	Servers            []Server               `yaml:"servers" provider:"yes" doc:"The servers."`
	KeepPort           bool                   `yaml:"keepPort" provider:"no" doc:"Send to the port that the client used, not to that of the server's address, which stays for health checks. For entrypoints with a range of ports."`
	Discovery          Discovery              `yaml:"discovery" lone:"true" provider:"no" doc:"Source of further servers at run time, or a list of sources. Used in addition to servers."`
	QUICLB             []*QUICLB              `yaml:"quicLB" lone:"true" provider:"no" doc:"QUIC servers that write their IDs into connection IDs, as QUIC-LB has it. Clients that change their address keep their server then, on every node. A list while a new key is introduced. Not with affinity none."`
	HealthCheck        *HealthCheck           `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Active health checks of every server."`
	PassiveHealthCheck PassiveHealthCheck     `yaml:"passiveHealthCheck" provider:"yes" doc:"Ejects servers after datagrams that they refused."`
	SlowStart          Duration               `yaml:"slowStart" min:"0s" provider:"yes" doc:"Time in which a new or recovered server reaches its full share; 0 means immediately."`
	PanicThreshold     int                    `yaml:"panicThreshold" min:"0" max:"100" provider:"yes" doc:"If fewer than this percentage of servers are usable, health is ignored; 0 means never."`
	Responses          int                    `yaml:"responses" min:"0" provider:"no" doc:"Responses to each datagram of the client after which a flow ends; 0 means that only the idle timeout ends it. Default: 1 for DNS, else 0. Not with affinity none."`
	Retries            int                    `yaml:"retries" min:"0" max:"3" provider:"yes" doc:"Further servers to try for a flow after a server refused its datagrams."`
	ServersTransport   UDPServersTransportRef `yaml:"serversTransport" provider:"yes" doc:"Name of an entry of udp.serversTransports, or the settings themselves."`
}

func (l *UDPLoadBalancer) setDefaults() {
	*l = UDPLoadBalancer{
		Strategy: "wrr", HashKey: "sourceIP", Affinity: "source",
		SlowStart: Duration(10 * time.Second), Retries: 2,
	}
}

func (l *UDPLoadBalancer) check(c *checker, at string) {
	checkServers(c, at, "udp", l.Servers, l.Discovery, l.HealthCheck != nil)
	for i := range l.Servers {
		if l.Servers[i].Socket() != "" {
			c.fail(fmt.Sprintf("%s.servers[%d].address", at, i), "is a Unix socket, which only TCP servers can have", "")
		}
	}
	if l.HealthCheck != nil {
		l.HealthCheck.check(c, at+".healthCheck", "UDP")
	}
	ref := &l.ServersTransport
	checkReference(c, at+".serversTransport", &ref.Name, "udp.serversTransports", c.cfg.UDP.ServersTransports)
	ref.Inline.check(c, at+".serversTransport")
	l.checkAffinity(c, at)
	if l.Affinity == "none" { // otherwise Protocol and QueryTimeout have no default
		if l.Protocol = cmp.Or(l.Protocol, "auto"); l.Protocol != "oneWay" {
			l.QueryTimeout = cmp.Or(l.QueryTimeout, Duration(5*time.Second))
		}
	}
}

// checkAffinity checks the keys that apply only with, or only without, flows.
func (l *UDPLoadBalancer) checkAffinity(c *checker, at string) {
	switch {
	case c.brokenAt(at + ".affinity"): // the allowed keys depend on it
	case l.Affinity == "none" && l.Protocol == "tftp":
		c.fail(at+".protocol", "needs affinity: source", "a file takes many datagrams, all of one server")
	case l.Affinity == "none":
		if l.Responses > 0 {
			c.fail(at+".responses", "has no effect with affinity none", "there are no flows; remove the key")
		}
		if l.KeepPort {
			c.fail(at+".keepPort", "cannot be used with affinity none", "which sends the datagrams of all clients through one socket; remove one of the keys")
		}
		if l.Protocol == "oneWay" && l.QueryTimeout > 0 {
			c.fail(at+".queryTimeout", "has no effect with protocol oneWay", "there are no responses; remove the key")
		}
	default:
		const hint = "only with affinity: none"
		if l.Protocol == "tftp" && l.Responses > 0 {
			c.fail(at+".responses", "cannot be used with protocol tftp", "a file takes many datagrams; remove the key")
		}
		if l.Protocol != "" && l.Protocol != "tftp" {
			c.fail(at+".protocol", "has no effect with affinity source", hint)
		}
		if l.QueryTimeout > 0 {
			c.fail(at+".queryTimeout", "has no effect with affinity source", hint)
		}
	}
}

// servesDNS reports whether the servers are DNS servers, by their ports or health check.
func (l *UDPLoadBalancer) servesDNS() bool {
	if l.HealthCheck != nil && l.HealthCheck.Type == "dns" {
		return true
	}
	other := func(s Server) bool { return !strings.HasSuffix(s.Address, ":53") }
	return len(l.Servers) > 0 && !slices.ContainsFunc(l.Servers, other)
}

func (l *UDPLoadBalancer) mode() udpMode { return udpMode{l.Affinity, l.Protocol, l.QueryTimeout} }

// QUICLB has the settings of draft-ietf-quic-load-balancers that servers and load balancers share.
type QUICLB struct {
	ConfigID    int               `yaml:"configID" min:"0" max:"6" doc:"Number of these settings, which connection IDs begin with. If several services of an entrypoint have the same one, their servers need different IDs."`
	NonceLength int               `yaml:"nonceLength" need:"true" min:"4" max:"18" doc:"Bytes after the server's ID."`
	Key         string            `yaml:"key" secret:"all" doc:"Key of 16 bytes, as 32 hexadecimal digits. Without one, connection IDs are not encrypted, and anybody can see which server a client has."`
	ServerIDs   map[string]string `yaml:"serverIDs" need:"true" secret:"no" doc:"Addresses of the servers by their IDs, which are hexadecimal and equally long."`
}

func (q *QUICLB) checkServerIDs(c *checker, at string, l *UDPLoadBalancer) {
	size := 0
	for _, id := range sortedKeys(q.ServerIDs) {
		here := at + "." + id
		b, err := hex.DecodeString(id)
		switch {
		case err != nil || len(b) == 0:
			c.fail(here, fmt.Sprintf("%q is not a server's ID", id), "write an even number of hexadecimal digits, in quotes")
			continue
		case size != 0 && len(b) != size:
			c.fail(here, "has another length than the first ID", "begin short ones with 00")
		case len(b)+q.NonceLength > maxQUICLB:
			c.fail(here, fmt.Sprintf("has %d bytes, and the nonce %d: together they may have %d", len(b), q.NonceLength, maxQUICLB), "")
		}
		if size == 0 {
			size = len(b)
		}
		addr, err := netip.ParseAddrPort(q.ServerIDs[id])
		listed := func(s Server) bool { return s.AddrPort() == addr }
		if err != nil {
			c.fail(here, fmt.Sprintf("%q is not an IP address with a port", q.ServerIDs[id]), "write it as in 10.0.0.1:443")
		} else if len(l.Discovery) == 0 && !slices.ContainsFunc(l.Servers, listed) {
			c.warn(here, fmt.Sprintf("%s is not in servers", addr), "clients of this server do not keep it when they move")
		}
	}
}

// udpMode is how a load balancer distributes datagrams. It must be the same for
// all datagrams of an entrypoint.
type udpMode struct {
	affinity, protocol string
	queryTimeout       Duration
}

func (m udpMode) String() string {
	words := []string{"affinity " + m.affinity}
	if m.protocol != "" {
		words = append(words, "protocol "+m.protocol)
	}
	if m.queryTimeout > 0 {
		words = append(words, "queryTimeout "+m.queryTimeout.String())
	}
	return strings.Join(words, ", ")
}

// maxQUICLB is how many bytes a server's ID and a nonce may have together.
const maxQUICLB = 19

func (u *UDP) checkQUICLB(c *checker) {
	for _, name := range sortedKeys(u.Services) {
		l, at := u.Services[name].LoadBalancer, "udp.services."+name+".loadBalancer.quicLB"
		if l == nil || len(l.QUICLB) == 0 {
			continue
		}
		if l.Affinity == "none" {
			c.fail(at, "has no effect with affinity none", "there are no connections; remove one of the keys")
		}
		for i, q := range l.QUICLB {
			here := c.cfg.item(at, i)
			if key, err := hex.DecodeString(q.Key); err != nil || len(key) != 16 && q.Key != "" {
				c.fail(here+".key", "is not a key of 32 hexadecimal digits", "make one with: openssl rand -hex 16")
			}
			if j := slices.IndexFunc(l.QUICLB[:i], func(other *QUICLB) bool { return other.ConfigID == q.ConfigID }); j >= 0 {
				c.failf(here+".configID", "is that of quicLB[%d] too", j)
			}
			q.checkServerIDs(c, here+".serverIDs", l)
		}
	}
}

// checkModes reports load balancers below one service whose modes differ. It
// returns for each service the first valid load balancer at or below it, or "".
// next holds the references of each service.
func (u *UDP) checkModes(c *checker, next map[string][]checkedRef) map[string]string {
	services := u.Services
	leaders := make(map[string]string, len(services))
	var visit func(string) string
	visit = func(name string) string {
		if leader, seen := leaders[name]; seen {
			return leader
		}
		leaders[name] = "" // ends cycles, which are reported elsewhere
		if services[name].LoadBalancer != nil && modeKnown(c, name) {
			leaders[name] = name
		}
		for _, r := range next[name] {
			first, other := leaders[name], visit(r.name)
			switch {
			case first == "" || other == "":
				leaders[name] = cmp.Or(first, other)
			case services[first].LoadBalancer.mode() != services[other].LoadBalancer.mode():
				at := blamed(r.at, "udp.services."+other+".loadBalancer", "udp.services."+first+".loadBalancer")
				c.fail(at, fmt.Sprintf("udp.services.%s has %s, but udp.services.%s has %s", other,
					services[other].LoadBalancer.mode(), first, services[first].LoadBalancer.mode()),
					"these settings must be the same for all servers behind a service")
			}
		}
		return leaders[name]
	}
	for _, name := range sortedKeys(services) {
		visit(name)
	}
	return leaders
}

// modeKnown reports whether the keys that make up the mode are valid.
func modeKnown(c *checker, service string) bool {
	at := "udp.services." + service + ".loadBalancer"
	return !c.brokenAt(at+".affinity") && !c.brokenAt(at+".protocol") && !c.brokenAt(at+".queryTimeout")
}

const dnsPort = 53

// setDefaultResponses sets the default of responses to 1 for DNS. Resolvers use a new
// source port for each query; if flows stayed open after the response, a resolver
// would soon reach the limit of flows per source.
func (u *UDP) setDefaultResponses(c *checker, next map[string][]checkedRef) {
	dns, others := map[string]bool{}, map[string]bool{} // services reached through port 53, and through other ports
	for _, r := range u.Routers {
		for _, name := range r.EntryPoints {
			if e := c.cfg.EntryPoints[name]; e != nil && e.Listen().First == dnsPort && e.Listen().Last == dnsPort {
				addReachable(dns, r.Service, next)
			} else {
				addReachable(others, r.Service, next)
			}
		}
	}
	for name, s := range u.Services {
		l, at := s.LoadBalancer, "udp.services."+name+".loadBalancer.responses"
		if l == nil || l.Affinity == "none" || !(dns[name] && !others[name] || l.servesDNS()) {
			continue
		}
		if !c.cfg.Written(at) {
			l.Responses = 1
		} else if l.Responses == 0 {
			c.warn(at, "keeps a flow for each query until udp.timeout: resolvers use a new port for each query and soon reach udp.maxSessionsPerSource",
				"set 1, or use affinity: none instead")
		}
	}
}

// addReachable adds a service and all services that it refers to.
func addReachable(all map[string]bool, name string, next map[string][]checkedRef) {
	if all[name] {
		return
	}
	all[name] = true
	for _, r := range next[name] {
		addReachable(all, r.name, next)
	}
}
