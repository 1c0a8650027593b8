package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/upstream"
)

// LoadBalancer is a TCP service that has servers.
type LoadBalancer struct {
	Strategy           string              `yaml:"strategy" strategies:"l4" provider:"yes" kernel:"strategy" doc:"Load-balancing algorithm. The default is hrw for several MySQL servers, and with a role check, so that cancel requests reach their session."`
	HashKey            string              `yaml:"hashKey" enum:"sourceIP|sourceIPPort|sni" provider:"yes" kernel:"sourceIP|sourceIPPort" doc:"Value that identifies a client for stickTable and for the strategies maglev and hrw."`
	HashServerPort     *bool               `yaml:"hashServerPort" provider:"yes" kernel:"yes" doc:"Whether maglev and hrw identify a server by its port as well as its IP address. With false, services with the same hosts send a client to the same host. Default: true, or false for services that hash sourceIP and list the same IP address with different ports."`
	StickTable         string              `yaml:"stickTable" secret:"no" provider:"yes" kernel:"offload" doc:"Name of an entry of stickTables. A known client returns to its server, and the strategy chooses for new clients."`
	Servers            []Server            `yaml:"servers" provider:"yes" kernel:"keys" doc:"Static list of the service's servers."`
	KeepPort           bool                `yaml:"keepPort" provider:"no" kernel:"yes" doc:"Connects to the port that the client connected to, which suits entrypoints with a port range. The port in the server's address is then used only for health checks."`
	Discovery          Discovery           `yaml:"discovery" lone:"true" provider:"no" kernel:"yes" doc:"Source, or list of sources, that discovers servers at run time. Discovered servers are used in addition to servers."`
	HealthCheck        *HealthCheck        `yaml:"healthCheck" toggle:"null" provider:"yes" kernel:"yes" doc:"Active health check that weir runs against each server."`
	PassiveHealthCheck PassiveHealthCheck  `yaml:"passiveHealthCheck" provider:"yes" kernel:"counts" doc:"Ejects a server after failed connection attempts."`
	OnUnhealthy        string              `yaml:"onUnhealthy" enum:"keep|close" provider:"yes" kernel:"yes" doc:"Whether to keep or close the open connections of a server that goes down. If the health check has a role, the default is close."`
	SlowStart          Duration            `yaml:"slowStart" min:"0s" provider:"yes" kernel:"yes" doc:"Time over which a new or recovered server gradually reaches its full weight. 0 means immediately."`
	Rebalance          Duration            `yaml:"rebalance" min:"0s" max:"24h" provider:"yes" kernel:"offload" doc:"Time over which connections move to a new or recovered server. weir gradually closes the excess connections on the other servers, so set this key only if clients reconnect automatically. 0 disables rebalancing."`
	PanicThreshold     int                 `yaml:"panicThreshold" min:"0" max:"100" provider:"yes" kernel:"yes" doc:"Ignores server health if less than this percentage of the servers is usable. 0 means never."`
	Connect            Connect             `yaml:"connect" provider:"yes" kernel:"keys" doc:"Timeout and retries for connecting to servers."`
	Queue              Queue               `yaml:"queue" provider:"no" kernel:"yes" doc:"Queue for connections that wait while all servers are at maxConnections."`
	HoldFor            Duration            `yaml:"holdFor" min:"0s" max:"1h" provider:"no" kernel:"yes" doc:"How long new connections wait in the queue while no server is usable, for example during a restart. 0 means that they fail immediately. If the health check has a role, the default is 10s. Otherwise, without this key, they wait only for a server that has just stopped responding."`
	OnDemand           *OnDemand           `yaml:"onDemand" provider:"no" kernel:"yes" doc:"Starts a stopped server when connections are waiting and no server is usable. Requires holdFor."`
	ServersTransport   ServersTransportRef `yaml:"serversTransport" provider:"yes" kernel:"checked" doc:"Settings for connections to the servers: the name of an entry of tcp.serversTransports, or inline settings."`

	ActiveStandby *bool    `yaml:"activeStandby" json:",omitzero" provider:"yes" kernel:"yes" doc:"Uses only one server at a time, the same on all nodes, and closes its connections before another server takes over. Implies a health check that connects, and holdFor: 10s. Default: true for Galera with role: primary, otherwise false."`
	FailbackAfter Duration `yaml:"failbackAfter" json:",omitzero" min:"0s" max:"24h" provider:"yes" kernel:"yes" doc:"With activeStandby, returns to a server with a lower priority number once that server has been up for this time. 0 means never."`

	SourceAddress string `yaml:"sourceAddress" json:",omitzero" secret:"no" provider:"no" kernel:"offload" doc:"Local IP address for traffic and health checks to servers of the same IP version. With a network, such as 10.0.1.0/24, each node uses its own address in that network. Default: the kernel chooses."`

	PreferZone *PreferZone `yaml:"preferZone" json:",omitzero" toggle:"bool" provider:"yes" kernel:"yes" doc:"Prefers the servers in this node's zone, and uses the other zones when too few of these servers are usable. Disabled by default."`
}

func (l *LoadBalancer) setDefaults() {
	*l = LoadBalancer{
		Strategy: "wrr", HashKey: "sourceIP", OnUnhealthy: "keep",
		SlowStart: Duration(10 * time.Second),
	}
}

func (l *LoadBalancer) check(c *checker, at string) {
	l.checkActiveStandby(c, at)
	checkSourceAddress(c, at, l.SourceAddress)
	l.PreferZone.check(c, at, l.ActiveStandby != nil && *l.ActiveStandby)
	checkRebalance(c, at, l.Strategy, l.Rebalance)
	checkServers(c, at, "tcp", l.Servers, l.Discovery, l.HealthCheck != nil)
	if l.HealthCheck != nil {
		l.HealthCheck.check(c, at+".healthCheck", "TCP")
		l.checkRole(c, at)
	}
	checkStickTable(c, at, &l.StickTable, l.Rebalance)
	l.OnDemand.check(c, at, l.HoldFor, l.Queue)
	ref := &l.ServersTransport
	checkReference(c, at+".serversTransport", &ref.Name, "tcp.serversTransports", c.cfg.TCP.ServersTransports)
	if ref.Inline != nil {
		ref.Inline.ProxyProtocol.check(c, at+".serversTransport")
	}
}

// allowedStrategies returns the strategies of HTTP services, or of TCP and UDP services.
func allowedStrategies(http bool) (names []string) {
	for _, s := range upstream.Strategies() {
		if http || !s.Traits().HTTPOnly {
			names = append(names, string(s))
		}
	}
	return names
}

func hashes(strategy string) bool { return upstream.Strategy(strategy).Hashes() }

func checkRebalance(c *checker, at, strategy string, rebalance Duration) {
	if upstream.Strategy(strategy).Traits().Ordered && rebalance > 0 {
		c.fail(at+".rebalance", "spreads connections evenly, which contradicts strategy: "+strategy, "remove one of them")
	}
}

// checkSourceAddress checks the key sourceAddress of a load balancer.
func checkSourceAddress(c *checker, at, written string) {
	if written == "" {
		return
	}
	at += ".sourceAddress"
	source := parseHostPrefix(written)
	isVirtual := func(a ClusterAddress) bool { return a.has(source.Addr()) }
	switch {
	case !source.Addr().IsGlobalUnicast() && !source.Addr().IsLoopback():
		c.fail(at, fmt.Sprintf("%q is not an IP address or a network to connect from", abbreviated(written)),
			`write it like "10.0.1.5" or "10.0.1.0/24"`)
	case source.IsSingleIP() && slices.ContainsFunc(c.cfg.virtualIPs(), isVirtual):
		c.warn(at, "is a virtual IP, so only its owner can reach and check the servers", "use the nodes' own addresses")
	case source.IsSingleIP() && c.cfg.Cluster != nil:
		c.warn(at, "is the address of one node, but all nodes should have the same services",
			`write the network, such as "10.0.1.0/24"`)
	}
}

// Connect has the limits for connecting to a server.
type Connect struct {
	Timeout Duration `yaml:"timeout" min:"1ms" provider:"yes" kernel:"ignored" doc:"Timeout of one connection attempt."`
	Retries int      `yaml:"retries" min:"0" max:"16" provider:"yes" kernel:"ignored" doc:"Number of additional connection attempts, by default each to a different server."`

	SameServer int  `yaml:"sameServer" json:",omitzero" min:"0" max:"16" provider:"yes" kernel:"ignored" doc:"Number of the first retries that go to the same server, one second apart. Above 0, refused connections count toward retries."`
	NoResend   bool `yaml:"noResend" json:",omitzero" provider:"yes" kernel:"ignored" doc:"Leaves an HTTP request with the server that has received it, even if that server disconnects or goes down. TCP data is never resent."`
}

func (c *Connect) setDefaults() { *c = Connect{Timeout: Duration(3 * time.Second), Retries: 2} }

// Queue has the limits of the queue for servers that are at maxConnections.
type Queue struct {
	Limit    int      `yaml:"limit" min:"0" doc:"Maximum length of the service's queue. 0 disables the queue."`
	MaxBytes int      `yaml:"maxBytes" min:"0" doc:"Maximum memory for the data that queued clients have sent: request headers, buffered bodies and the first bytes of connections. 0 means 32 KiB times limit."`
	Timeout  Duration `yaml:"timeout" min:"1ms" doc:"Maximum time that a client waits in the queue."`
}

func (q *Queue) setDefaults() { *q = Queue{Limit: 1024, Timeout: Duration(time.Second)} }

// PassiveHealthCheck ejects a server for a while after failures.
type PassiveHealthCheck struct {
	MaxFailedAttempts  int      `yaml:"maxFailedAttempts" min:"0" provider:"yes" doc:"Number of consecutive failures after which a server is ejected. 0 disables passive health checks."`
	FailureWindow      Duration `yaml:"failureWindow" min:"1ms" provider:"yes" doc:"Maximum time between two failures for them to be considered consecutive."`
	EjectionTime       Duration `yaml:"ejectionTime" min:"1ms" provider:"yes" doc:"Duration of a server's first ejection. Repeated ejections last longer."`
	MaxEjectionPercent int      `yaml:"maxEjectionPercent" min:"0" max:"100" provider:"yes" doc:"Maximum percentage of the servers that may be ejected at the same time. One server may be ejected regardless of the percentage."`
	EjectLast          bool     `yaml:"ejectLast" provider:"yes" doc:"Allows ejecting any number of servers, including the last usable server. The service then serves no clients."`
}

func (p *PassiveHealthCheck) setDefaults() {
	*p = PassiveHealthCheck{
		MaxFailedAttempts: 5, FailureWindow: Duration(10 * time.Second),
		EjectionTime: Duration(10 * time.Second), MaxEjectionPercent: 50,
	}
}

// ServersTransportRef is the name of an entry of tcp.serversTransports, or the
// settings themselves; TCP.Transport resolves it. The zero value is neither.
type ServersTransportRef struct {
	Name   string               `yaml:",scalar" doc:"Name of an entry of tcp.serversTransports."`
	Inline *TCPServersTransport `yaml:",object" doc:"Connection settings for the servers."`
}

// TCPServersTransport has the connection settings for TCP servers.
type TCPServersTransport struct {
	ProxyProtocol *SendProxyProtocol `yaml:"proxyProtocol" toggle:"bool" provider:"yes" kernel:"offload" doc:"Sends a PROXY protocol header with the client address."`
	TLS           *ServerTLS         `yaml:"tls" provider:"yes" kernel:"no" doc:"Connects to the servers over TLS."`
}

// SendProxyProtocol configures the PROXY protocol header sent to servers.
type SendProxyProtocol struct {
	Version int `yaml:"version" min:"1" max:"2" provider:"yes" doc:"Version of the PROXY protocol."`

	// TLVs is a pointer so that the type stays comparable.
	TLVs *[]string `yaml:"tlvs" json:",omitzero" secret:"no" provider:"yes" doc:"Details of the client's TLS to add to the header: serverName, alpn, tls and clientCommonName. Requires version 2, and a TCP or HTTP service."`
}

func (p *SendProxyProtocol) setDefaults() { p.Version = 2 }

// check checks the key proxyProtocol of a transport.
func (p *SendProxyProtocol) check(c *checker, at string) {
	if p == nil || p.TLVs == nil {
		return
	}
	at += ".proxyProtocol.tlvs"
	c.listed(at, *p.TLVs, []string{"serverName", "alpn", "tls", "clientCommonName"}, "TLV")
	if p.Version == 1 {
		c.fail(at, "version 1 has no TLVs", "write version: 2")
	}
}

// Transport returns the connection settings for the servers of lb, with references
// resolved. In a loaded Config it never returns nil.
func (t *TCP) Transport(lb *LoadBalancer) *TCPServersTransport {
	if lb.ServersTransport.Inline != nil {
		return lb.ServersTransport.Inline
	}
	if named := t.ServersTransports[lb.ServersTransport.Name]; named != nil {
		return named
	}
	return &TCPServersTransport{}
}

// OnDemand starts sleeping servers: exactly one of URL and Command is set.
type OnDemand struct {
	URL      string   `yaml:"url" secret:"url" doc:"URL to which weir sends an empty POST request to start the server. Any status other than 2xx is a failure."`
	Command  []string `yaml:"command" secret:"all" doc:"Program and arguments that start the server, such as [systemctl, start, shop]. The program runs without a shell, and must exit."`
	Timeout  Duration `yaml:"timeout" min:"1ms" doc:"Timeout of the request to url, or of the command."`
	Interval Duration `yaml:"interval" min:"1s" doc:"Minimum time between the starts of two attempts to start the server."`
}

func (o *OnDemand) setDefaults() {
	*o = OnDemand{Timeout: Duration(30 * time.Second), Interval: Duration(10 * time.Second)}
}

func (o *OnDemand) check(c *checker, at string, holdFor Duration, queue Queue) {
	if holdFor > 0 && queue.Limit == 0 {
		c.fail(at+".holdFor", "has no effect without a queue", "remove queue.limit: 0")
	}
	if o == nil {
		return
	}
	at += ".onDemand"
	c.webURL(at+".url", o.URL)
	switch {
	case (o.URL == "") == (len(o.Command) == 0):
		c.fail(at, "is not exactly one of url and command", "write one of them")
	case len(o.Command) > 0 && strings.TrimSpace(o.Command[0]) == "":
		c.fail(at+".command", "has no program", "write one such as [systemctl, start, shop]")
	}
	if holdFor <= 0 {
		c.fail(at, "needs holdFor, which makes clients wait for the server", "add holdFor: 30s to the load balancer")
	}
}
