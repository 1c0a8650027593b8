package config

import "time"

// HTTPLoadBalancer is an HTTP service that has servers. In a loaded Config Scheme is
// never empty.
type HTTPLoadBalancer struct {
	Strategy           string                  `yaml:"strategy" enum:"wrr|leastconn|p2c|hrw|maglev|leasttime|random" provider:"yes" doc:"Load balancing algorithm."`
	HashKey            string                  `yaml:"hashKey" enum:"sourceIP|sourceIPPort" provider:"yes" doc:"Input of the hash for maglev and hrw."`
	Servers            []HTTPServer            `yaml:"servers" provider:"yes" doc:"The servers."`
	Discovery          Discovery               `yaml:"discovery" lone:"true" provider:"no" doc:"Source of further servers at run time, or a list of sources. Used in addition to servers."`
	Scheme             string                  `yaml:"scheme" enum:"http|https|h2c" default:"\"http\"" provider:"yes" doc:"Protocol for discovered servers and Unix sockets; h2c is HTTP/2 without TLS. Default: that of the listed servers, or http."`
	Sticky             *Sticky                 `yaml:"sticky" toggle:"null" provider:"yes" doc:"Keeps a client on the server that handled its first request."`
	HealthCheck        *HealthCheck            `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Active health checks of every server."`
	PassiveHealthCheck PassiveHealthCheck      `yaml:"passiveHealthCheck" provider:"yes" doc:"Ejects servers after failed requests: connection failures, missing responses and, if this key is set, status 500 and above."`
	PassHostHeader     bool                    `yaml:"passHostHeader" provider:"yes" doc:"Forward the client's Host header; otherwise, use host and port of the server's URL."`
	ResponseForwarding ResponseForwarding      `yaml:"responseForwarding" provider:"yes" doc:"Accepted for compatibility with Traefik: weir never delays responses."`
	OnUnhealthy        string                  `yaml:"onUnhealthy" enum:"keep|close" provider:"yes" doc:"What happens to current requests and upgraded connections when a server goes down. close: all are ended. keep: only requests whose server does not respond at all are."`
	SlowStart          Duration                `yaml:"slowStart" min:"0s" provider:"yes" doc:"Time in which a new or recovered server reaches its full share; 0 means immediately."`
	Rebalance          Duration                `yaml:"rebalance" min:"0s" max:"24h" provider:"yes" doc:"Time in which lasting requests (WebSockets, event streams, gRPC) move to a server that joins or recovers: those that the others have too many of end one after the other, and their clients connect anew. 0 means that they stay."`
	PanicThreshold     int                     `yaml:"panicThreshold" min:"0" max:"100" provider:"yes" doc:"If fewer than this percentage of servers are usable, health is ignored; 0 means never."`
	Connect            Connect                 `yaml:"connect" provider:"yes" doc:"Connecting to servers. Default of timeout: forwardingTimeouts.dialTimeout of the transport, if set."`
	Queue              Queue                   `yaml:"queue" provider:"no" doc:"Requests that wait while all servers are at maxConnections."`
	HoldFor            Duration                `yaml:"holdFor" min:"0s" max:"1h" provider:"no" doc:"How long requests wait in the queue while no server is usable, such as during its restart; 0 means that they fail."`
	OnDemand           *OnDemand               `yaml:"onDemand" provider:"no" doc:"Starts a sleeping server when requests wait because none is usable. Needs holdFor."`
	ServersTransport   HTTPServersTransportRef `yaml:"serversTransport" provider:"yes" doc:"Name of an entry of http.serversTransports, or the settings themselves."`
}

func (l *HTTPLoadBalancer) setDefaults() {
	*l = HTTPLoadBalancer{
		Strategy: "wrr", HashKey: "sourceIP", PassHostHeader: true, OnUnhealthy: "keep",
		SlowStart: Duration(10 * time.Second),
	}
}

// ResponseForwarding is accepted for compatibility with Traefik: weir does not delay
// responses.
type ResponseForwarding struct {
	FlushInterval Duration `yaml:"flushInterval" min:"-8784h" provider:"yes" doc:"No effect."`
}

// Sticky keeps a client on one server by a cookie.
type Sticky struct {
	Cookie *Cookie `yaml:"cookie" need:"true" toggle:"null" provider:"yes" doc:"The cookie."`
}

// Cookie is the cookie of a sticky service (RFC 6265).
type Cookie struct {
	Name     string `yaml:"name" secret:"no" provider:"yes" doc:"Name of the cookie; default: derived from the name of the service."`
	Secure   bool   `yaml:"secure" provider:"yes" doc:"Set the Secure attribute: send the cookie over HTTPS only."`
	HTTPOnly bool   `yaml:"httpOnly" provider:"yes" doc:"Set the HttpOnly attribute: hide the cookie from scripts."`
	SameSite string `yaml:"sameSite" enum:"none|lax|strict" provider:"yes" doc:"SameSite attribute; default: none is set."`
	MaxAge   int    `yaml:"maxAge" min:"0" provider:"yes" doc:"Lifetime in seconds; 0 means until the browser is closed."`
	Path     string `yaml:"path" secret:"no" provider:"yes" doc:"Path attribute."`
	KeyFile  string `yaml:"keyFile" secret:"no" provider:"no" doc:"File with the key that signs the cookie, at least 16 bytes. Use the same on all nodes, so that clients stay on their server whichever node they reach. Without it, cookies are valid until weir restarts."`
	Domain   string `yaml:"domain" secret:"no" provider:"yes" doc:"Domain attribute; default: the host of the request."`
}

func (c *Cookie) setDefaults() { c.Path = "/" }
