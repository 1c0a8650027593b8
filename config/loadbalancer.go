package config

import (
	"strings"
	"time"
)

// LoadBalancer is a TCP service that has servers.
type LoadBalancer struct {
	Strategy           string              `yaml:"strategy" enum:"wrr|leastconn|p2c|maglev|hrw|random" provider:"yes" doc:"Load balancing algorithm."`
	HashKey            string              `yaml:"hashKey" enum:"sourceIP|sourceIPPort|sni" provider:"yes" doc:"Input of the hash for maglev and hrw."`
	Servers            []Server            `yaml:"servers" provider:"yes" doc:"The servers."`
	KeepPort           bool                `yaml:"keepPort" provider:"no" doc:"Connect to the port that the client used, not to that of the server's address, which stays for health checks. For entrypoints with a range of ports."`
	Discovery          Discovery           `yaml:"discovery" lone:"true" provider:"no" doc:"Source of further servers at run time, or a list of sources. Used in addition to servers."`
	HealthCheck        *HealthCheck        `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Active health checks of every server."`
	PassiveHealthCheck PassiveHealthCheck  `yaml:"passiveHealthCheck" provider:"yes" doc:"Ejects servers after failed connections."`
	OnUnhealthy        string              `yaml:"onUnhealthy" enum:"keep|close" provider:"yes" doc:"What happens to open connections of a server that goes down; default with a health check that has a role: close."`
	SlowStart          Duration            `yaml:"slowStart" min:"0s" provider:"yes" doc:"Time in which a new or recovered server reaches its full share; 0 means immediately."`
	Rebalance          Duration            `yaml:"rebalance" min:"0s" max:"24h" provider:"yes" doc:"Time in which connections move to a server that joins or recovers: those that the others have too many of end one after the other. Set it only if clients connect anew by themselves; 0 means that connections stay."`
	PanicThreshold     int                 `yaml:"panicThreshold" min:"0" max:"100" provider:"yes" doc:"If fewer than this percentage of servers are usable, health is ignored; 0 means never."`
	Connect            Connect             `yaml:"connect" provider:"yes" doc:"Connecting to servers."`
	Queue              Queue               `yaml:"queue" provider:"no" doc:"Connections that wait while all servers are at maxConnections."`
	HoldFor            Duration            `yaml:"holdFor" min:"0s" max:"1h" provider:"no" doc:"How long new connections wait in the queue while no server is usable, such as during its restart; 0 means that they fail. Default with a health check that has a role: 10s."`
	OnDemand           *OnDemand           `yaml:"onDemand" provider:"no" doc:"Starts a sleeping server when clients wait because none is usable. Needs holdFor."`
	ServersTransport   ServersTransportRef `yaml:"serversTransport" provider:"yes" doc:"Name of an entry of tcp.serversTransports, or the settings themselves."`
}

func (l *LoadBalancer) setDefaults() {
	*l = LoadBalancer{
		Strategy: "wrr", HashKey: "sourceIP", OnUnhealthy: "keep",
		SlowStart: Duration(10 * time.Second),
	}
}

func (l *LoadBalancer) check(c *checker, at string) {
	checkServers(c, at, "tcp", l.Servers, l.Discovery, l.HealthCheck != nil)
	if l.HealthCheck != nil {
		l.HealthCheck.check(c, at+".healthCheck", "TCP")
		l.checkRole(c, at)
	}
	l.OnDemand.check(c, at, l.HoldFor, l.Queue)
	ref := &l.ServersTransport
	checkReference(c, at+".serversTransport", &ref.Name, "tcp.serversTransports", c.cfg.TCP.ServersTransports)
}

// Connect has the limits for connecting to a server.
type Connect struct {
	Timeout Duration `yaml:"timeout" min:"1ms" provider:"yes" doc:"Timeout of one attempt."`
	Retries int      `yaml:"retries" min:"0" max:"16" provider:"yes" doc:"Further attempts, each with another server."`
}

func (c *Connect) setDefaults() { *c = Connect{Timeout: Duration(3 * time.Second), Retries: 2} }

// Queue has the limits of the queue for servers that are at maxConnections.
type Queue struct {
	Limit    int      `yaml:"limit" min:"0" doc:"Maximum length of the queue of the service; 0 disables it."`
	MaxBytes int      `yaml:"maxBytes" min:"0" doc:"Maximum memory for what the clients in the queue have sent: request heads, buffered bodies, first bytes of connections. 0 means 32 KiB for each client that limit allows."`
	Timeout  Duration `yaml:"timeout" min:"1ms" doc:"Maximum waiting time."`
}

func (q *Queue) setDefaults() { *q = Queue{Limit: 1024, Timeout: Duration(time.Second)} }

// PassiveHealthCheck ejects a server for a while after failures.
type PassiveHealthCheck struct {
	MaxFailedAttempts  int      `yaml:"maxFailedAttempts" min:"0" provider:"yes" doc:"Consecutive failures until a server is ejected; 0 disables passive checks."`
	FailureWindow      Duration `yaml:"failureWindow" min:"1ms" provider:"yes" doc:"Maximum time between failures that are counted together."`
	EjectionTime       Duration `yaml:"ejectionTime" min:"1ms" provider:"yes" doc:"Duration of the first ejection; further ones are longer."`
	MaxEjectionPercent int      `yaml:"maxEjectionPercent" min:"0" max:"100" provider:"yes" doc:"Maximum percentage of servers ejected at the same time; one always can be."`
	EjectLast          bool     `yaml:"ejectLast" provider:"yes" doc:"Ejects any number of servers, even the last usable one; nobody is served then."`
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
	ProxyProtocol *SendProxyProtocol `yaml:"proxyProtocol" toggle:"bool" provider:"yes" doc:"Send a PROXY protocol header with the client address."`
	TLS           *ServerTLS         `yaml:"tls" provider:"yes" doc:"Connect to the servers with TLS."`
}

// SendProxyProtocol configures the PROXY protocol header sent to servers.
type SendProxyProtocol struct {
	Version int `yaml:"version" min:"1" max:"2" provider:"yes" doc:"Version of the header."`
}

func (p *SendProxyProtocol) setDefaults() { p.Version = 2 }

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
	URL      string   `yaml:"url" secret:"url" doc:"URL that gets a POST request without a body. Any status but 2xx is a failure."`
	Command  []string `yaml:"command" secret:"all" doc:"Program with its arguments, such as [systemctl, start, shop]. It runs without a shell, and must end."`
	Timeout  Duration `yaml:"timeout" min:"1ms" doc:"Maximum duration of a request or command."`
	Interval Duration `yaml:"interval" min:"1s" doc:"Minimum time from the start of one to that of the next."`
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
