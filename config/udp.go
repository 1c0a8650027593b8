package config

import (
	"fmt"
	"time"

	"github.com/weirlb/weir/internal/rule"
)

// UDP is the routing of UDP datagrams.
type UDP struct {
	Routers           map[string]*UDPRouter           `yaml:"routers" doc:"Which entrypoints go to which service, by name."`
	Middlewares       map[string]*UDPMiddleware       `yaml:"middlewares" doc:"Checks before a datagram is forwarded, by name."`
	Services          map[string]*UDPService          `yaml:"services" doc:"Targets of datagrams, by name."`
	ServersTransports map[string]*UDPServersTransport `yaml:"serversTransports" doc:"Connection settings for servers, by name."`
}

// UDPRouter routes datagrams of its entrypoints to a service. In a loaded Config EntryPoints is never
// empty, and an entrypoint has at most one router without a rule.
type UDPRouter struct {
	EntryPoints []string `yaml:"entryPoints" secret:"no" provider:"yes" doc:"UDP entrypoints, which no other router without a rule may use; default: all of them."`
	Rule        string   `yaml:"rule" secret:"rule" provider:"yes" doc:"Which QUIC connections the router is for: HostSNI, HostSNIRegexp, ClientIP and ALPN, combined by && || ! ( ). Without a rule, the router gets what no other one of the entrypoint matches."`
	Priority    int      `yaml:"priority" provider:"yes" doc:"Routers with a higher priority are tried first; 0 means the length of the rule."`
	Middlewares []string `yaml:"middlewares" secret:"no" provider:"yes" doc:"UDP middlewares, in the order in which they run."`
	Service     string   `yaml:"service" need:"true" secret:"no" provider:"yes" doc:"UDP service for the datagrams."`
}

func (r *UDPRouter) check(c *checker, at string) {
	c.routerEntryPoints(at, &r.EntryPoints, "udp")
	if r.Rule != "" {
		c.rule(at+".rule", r.Rule, rule.TCP, true)
	} else if r.Priority != 0 {
		c.fail(at+".priority", "has no effect without a rule", "the router gets what no other one of its entrypoints matches; remove the key")
	}
	checkReference(c, at+".service", &r.Service, "udp.services", c.cfg.UDP.Services)
	for i := range r.Middlewares {
		checkReference(c, fmt.Sprintf("%s.middlewares[%d]", at, i), &r.Middlewares[i], "udp.middlewares", c.cfg.UDP.Middlewares)
	}
}

// UDPMiddleware has exactly one member set.
type UDPMiddleware struct {
	IPAllowList          *IPAllowList          `yaml:"ipAllowList" provider:"yes" doc:"Accepts only the listed client addresses."`
	RateLimit            *RateLimit            `yaml:"rateLimit" provider:"yes" doc:"Limits the datagrams of each client address."`
	MaxSessionsPerSource *MaxSessionsPerSource `yaml:"maxSessionsPerSource" provider:"yes" doc:"Limits the flows of each client address. Not for services with affinity none."`
}

// MaxSessionsPerSource limits the flows of each client address.
type MaxSessionsPerSource struct {
	Amount int `yaml:"amount" need:"true" min:"1" provider:"yes" doc:"Maximum number of flows per client address."`
}

// UDPService has exactly one member set. Weighted and Failover refer to other services and nest
// without cycles. All load balancers at or below one service have the same Affinity, Protocol
// and QueryTimeout.
type UDPService struct {
	LoadBalancer *UDPLoadBalancer `yaml:"loadBalancer" provider:"yes" doc:"Servers that handle the datagrams."`
	Weighted     *Weighted        `yaml:"weighted" provider:"yes" doc:"Distributes datagrams over other services by weight."`
	Failover     *Failover        `yaml:"failover" provider:"yes" doc:"A primary service, and a fallback for when it has no usable server."`
}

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

// QUICLB has the settings of draft-ietf-quic-load-balancers that servers and load balancers share.
type QUICLB struct {
	ConfigID    int               `yaml:"configID" min:"0" max:"6" doc:"Number of these settings, which connection IDs begin with. If several services of an entrypoint have the same one, their servers need different IDs."`
	NonceLength int               `yaml:"nonceLength" need:"true" min:"4" max:"18" doc:"Bytes after the server's ID."`
	Key         string            `yaml:"key" secret:"all" doc:"Key of 16 bytes, as 32 hexadecimal digits. Without one, connection IDs are not encrypted, and anybody can see which server a client has."`
	ServerIDs   map[string]string `yaml:"serverIDs" need:"true" secret:"no" doc:"Addresses of the servers by their IDs, which are hexadecimal and equally long."`
}

func (l *UDPLoadBalancer) setDefaults() {
	*l = UDPLoadBalancer{
		Strategy: "wrr", HashKey: "sourceIP", Affinity: "source",
		SlowStart: Duration(10 * time.Second), Retries: 2,
	}
}

// normalize sets defaults that apply only with affinity none. Otherwise Protocol and QueryTimeout stay
// empty.
func (l *UDPLoadBalancer) normalize() {
	if l.Affinity != "none" {
		return
	}
	l.Protocol = orDefault(l.Protocol, "auto")
	if l.Protocol != "oneWay" && l.QueryTimeout == 0 {
		l.QueryTimeout = Duration(5 * time.Second)
	}
}

// UDPServersTransportRef is the name of an entry of udp.serversTransports, or the settings
// themselves; UDP.Transport resolves it. The zero value is neither.
type UDPServersTransportRef struct {
	Name   string               `yaml:",scalar" doc:"Name of an entry of udp.serversTransports."`
	Inline *UDPServersTransport `yaml:",object" doc:"Connection settings for the servers."`
}

// UDPServersTransport has the settings for datagrams to servers.
type UDPServersTransport struct {
	ProxyProtocol *SendProxyProtocol `yaml:"proxyProtocol" toggle:"bool" provider:"yes" doc:"Send a PROXY protocol header with the client address before each datagram. Requires version 2."`
}

// Transport returns the connection settings for the servers of lb, with references resolved. In a
// loaded Config it never returns nil.
func (u *UDP) Transport(lb *UDPLoadBalancer) *UDPServersTransport {
	if lb.ServersTransport.Inline != nil {
		return lb.ServersTransport.Inline
	}
	if named := u.ServersTransports[lb.ServersTransport.Name]; named != nil {
		return named
	}
	return &UDPServersTransport{}
}
