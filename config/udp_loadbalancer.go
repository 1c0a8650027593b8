package config

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/internal/appproto"
)

// UDPLoadBalancer is a UDP service that has servers. Flows of a server that goes down always move
// to another one.
type UDPLoadBalancer struct {
	Strategy           string                 `yaml:"strategy" strategies:"l4" provider:"yes" kernel:"strategy" doc:"Load-balancing algorithm."`
	HashKey            string                 `yaml:"hashKey" enum:"sourceIP|sourceIPPort|payload" provider:"yes" kernel:"sourceIP|sourceIPPort" doc:"Value that identifies a client for stickTable and for the strategies maglev and hrw."`
	HashPayload        *PayloadRange          `yaml:"hashPayload" provider:"yes" kernel:"no" doc:"Bytes of each datagram that form the key for hashKey: payload. Shorter datagrams use sourceIP."`
	HashServerPort     *bool                  `yaml:"hashServerPort" provider:"yes" kernel:"yes" doc:"Whether maglev and hrw identify a server by its port as well as its IP address. With false, services with the same hosts send a client to the same host. Default: true, or false for services that hash sourceIP and list the same IP address with different ports."`
	StickTable         string                 `yaml:"stickTable" secret:"no" provider:"yes" kernel:"no" doc:"Name of an entry of stickTables. A known client returns to its server, and the strategy chooses for new clients."`
	Affinity           string                 `yaml:"affinity" enum:"source|none" provider:"no" kernel:"source" doc:"With source, all datagrams of a client form one flow, which stays on its server. With none, each datagram is balanced separately, over sockets that all clients share."`
	Protocol           string                 `yaml:"protocol" enum:"auto|dns|oneWay|tftp" default:"\"auto\"" provider:"no" kernel:"no" doc:"Application protocol. With tftp, weir follows servers that respond from a different port. The other values require affinity none: dns expects a response to each query, oneWay expects none (syslog, statsd), and auto treats DNS queries like dns and everything else like oneWay."`
	QueryTimeout       Duration               `yaml:"queryTimeout" min:"1ms" default:"\"10s\"" provider:"no" kernel:"no" doc:"How long a query waits for its response. Requires affinity none, and cannot be used with protocol oneWay."`
	Servers            []Server               `yaml:"servers" provider:"yes" kernel:"keys" doc:"Static list of the service's servers."`
	KeepPort           bool                   `yaml:"keepPort" provider:"no" kernel:"yes" doc:"Sends to the port that the client sent to, which suits entrypoints with a port range. The port in the server's address is then used only for health checks."`
	Discovery          Discovery              `yaml:"discovery" lone:"true" provider:"no" kernel:"yes" doc:"Source, or list of sources, that discovers servers at run time. Discovered servers are used in addition to servers."`
	QUICLB             []*QUICLB              `yaml:"quicLB" lone:"true" provider:"no" kernel:"ignored" doc:"Routes by the server IDs that QUIC servers encode in their connection IDs (QUIC-LB). A client whose address changes then keeps its server, on every node. Use a list while you rotate the key. Cannot be used with affinity none."`
	HealthCheck        *HealthCheck           `yaml:"healthCheck" toggle:"null" provider:"yes" kernel:"yes" doc:"Active health check that weir runs against each server."`
	PassiveHealthCheck PassiveHealthCheck     `yaml:"passiveHealthCheck" provider:"yes" kernel:"counts" doc:"Ejects a server that refuses datagrams, is unreachable, or stops responding."`
	SlowStart          Duration               `yaml:"slowStart" min:"0s" provider:"yes" kernel:"yes" doc:"Time over which a new or recovered server gradually reaches its full weight. 0 means immediately."`
	PanicThreshold     int                    `yaml:"panicThreshold" min:"0" max:"100" provider:"yes" kernel:"yes" doc:"Ignores server health if less than this percentage of the servers is usable. 0 means never."`
	Responses          int                    `yaml:"responses" min:"0" provider:"no" kernel:"ignored" doc:"Number of responses per client datagram after which a flow ends. 0 means that only the idle timeout ends a flow. Cannot be used with affinity none. Default: 1 for the DNS requests of a DNS service, otherwise 0."`
	Retries            int                    `yaml:"retries" min:"0" max:"3" provider:"yes" kernel:"ignored" doc:"Number of other servers to try for a flow whose server is unreachable or silent, or for a DNS query that is overdue or gets an error response."`
	ServersTransport   UDPServersTransportRef `yaml:"serversTransport" provider:"yes" kernel:"checked" doc:"Settings for datagrams to the servers: the name of an entry of udp.serversTransports, or inline settings."`

	ResponseTimeout Duration `yaml:"responseTimeout" json:",omitzero" min:"500ms" provider:"yes" kernel:"ignored" doc:"A server is silent if a request has waited this long and no client has received a response from the server meanwhile. A DNS query is retried after this time. Default: 500ms for DNS with affinity none, 2s for RADIUS and NTP requests on their ports (only for accounting while the server passes a UDP health check), and 1s with responses. Other services expect no response by default."`

	ActiveStandby bool     `yaml:"activeStandby" json:",omitzero" provider:"yes" kernel:"yes" doc:"Uses only one server at a time, the same on all nodes, and closes its flows before another server takes over. The server also changes when it is ejected."`
	FailbackAfter Duration `yaml:"failbackAfter" json:",omitzero" min:"0s" max:"24h" provider:"yes" kernel:"yes" doc:"With activeStandby, returns to a server with a lower priority number once that server has been up for this time. 0 means never."`

	SourceAddress string `yaml:"sourceAddress" json:",omitzero" secret:"no" provider:"no" kernel:"no" doc:"Local IP address for traffic and health checks to servers of the same IP version. With a network, such as 10.0.1.0/24, each node uses its own address in that network. Default: the kernel chooses."`

	PreferZone *PreferZone `yaml:"preferZone" json:",omitzero" toggle:"bool" provider:"yes" kernel:"yes" doc:"Prefers the servers in this node's zone, and uses the other zones when too few of these servers are usable. Disabled by default."`
}

func (l *UDPLoadBalancer) setDefaults() {
	*l = UDPLoadBalancer{
		Strategy: "wrr", HashKey: "sourceIP", Affinity: "source",
		SlowStart: Duration(10 * time.Second), Retries: 2,
	}
}

func (l *UDPLoadBalancer) check(c *checker, at string) {
	l.checkActiveStandby(c, at)
	checkSourceAddress(c, at, l.SourceAddress)
	l.PreferZone.check(c, at, l.ActiveStandby)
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
	l.checkPayloadKey(c, at)
	checkStickTable(c, at, &l.StickTable, 0)
	if l.Affinity == "none" { // otherwise Protocol and QueryTimeout have no default
		if l.Protocol = cmp.Or(l.Protocol, "auto"); l.Protocol != "oneWay" {
			l.QueryTimeout = cmp.Or(l.QueryTimeout, Duration(10*time.Second))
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
		if l.Protocol == "oneWay" && l.ResponseTimeout > 0 {
			c.fail(at+".responseTimeout", "has no effect with protocol oneWay", "there are no responses; remove the key")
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

func (l *UDPLoadBalancer) mode() udpMode {
	return udpMode{l.Affinity, l.Protocol, l.QueryTimeout, *cmp.Or(l.HashPayload, &PayloadRange{})}
}

// QUICLB has the settings of draft-ietf-quic-load-balancers that servers and load balancers share.
type QUICLB struct {
	ConfigID    int               `yaml:"configID" min:"0" max:"6" doc:"QUIC-LB configuration ID, with which connection IDs start. If several services on an entrypoint have the same configID, their servers need different server IDs."`
	NonceLength int               `yaml:"nonceLength" need:"true" min:"4" max:"18" doc:"Length in bytes of the nonce that follows the server ID."`
	Key         string            `yaml:"key" secret:"all" doc:"Encryption key of 16 bytes, as 32 hexadecimal digits. Without a key, connection IDs are not encrypted, and observers can see which server a client uses."`
	ServerIDs   map[string]string `yaml:"serverIDs" need:"true" secret:"no" doc:"Server addresses by server ID. The IDs are hexadecimal, and must all have the same length."`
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
	payload            PayloadRange
}

func (m udpMode) String() string {
	words := []string{"affinity " + m.affinity}
	if m.protocol != "" {
		words = append(words, "protocol "+m.protocol)
	}
	if m.queryTimeout > 0 {
		words = append(words, "queryTimeout "+m.queryTimeout.String())
	}
	if p := m.payload; p.Length > 0 {
		words = append(words, fmt.Sprintf("hashPayload of %d bytes at %d", p.Length, p.Offset))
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
			if key, err := hex.DecodeString(q.Key); err != nil || (len(key) != 16 && q.Key != "") {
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
	u.checkPayloadRules(c, leaders)
	return leaders
}

// modeKnown reports whether the keys that make up the mode are valid.
func modeKnown(c *checker, service string) bool {
	at := "udp.services." + service + ".loadBalancer"
	return !c.brokenAt(at+".affinity") && !c.brokenAt(at+".protocol") && !c.brokenAt(at+".queryTimeout")
}

// setDefaultResponses sets the default of responses where the configuration shows that a service has DNS servers.
func (u *UDP) setDefaultResponses(c *checker, next map[string][]checkedRef) {
	dns, others := map[string]bool{}, map[string]bool{} // services reached through port 53, and through other ports
	for _, r := range u.Routers {
		for _, name := range r.EntryPoints {
			if e := c.cfg.EntryPoints[name]; e != nil && e.Listen().First == e.Listen().Last && appproto.DNS.HasPort(e.Listen().First) {
				addReachable(dns, r.Service, next)
			} else {
				addReachable(others, r.Service, next)
			}
		}
	}
	for name, s := range u.Services {
		l, at := s.LoadBalancer, "udp.services."+name+".loadBalancer.responses"
		if l == nil || l.Affinity == "none" {
			continue
		}
		onlyDNSPort := dns[name] && !others[name]
		if !onlyDNSPort && writtenProtocol("udp", l.HealthCheck, l.Servers, nil) != appproto.DNS {
			continue
		}
		if !c.cfg.Written(at) {
			l.Responses = appproto.DNS.Responses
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
