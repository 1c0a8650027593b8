package config

import (
	"net/netip"
	"time"
)

// EntryPoint is an address range that weir listens on.
type EntryPoint struct {
	Address          string           `yaml:"address" need:"true" secret:"no" provider:"yes" doc:"[ip]:port or [ip]:first-last, optionally followed by /tcp or /udp. Without an ip: all IPv4 and IPv6 addresses."`
	Protocol         string           `yaml:"protocol" enum:"smtp|imap|pop3|ldap|mysql|ftp|xmpp|rdp" provider:"no" doc:"Protocol in which clients ask for TLS before they begin it, as with STARTTLS. weir answers them, and routes by the server name in TLS. Clients without TLS are refused."`
	AsDefault        bool             `yaml:"asDefault" provider:"no" doc:"TCP and HTTP routers without entryPoints use the entrypoints marked here; if none is, all TCP entrypoints."`
	ProxyProtocol    *ProxyProtocol   `yaml:"proxyProtocol" toggle:"bool" provider:"no" doc:"Accept PROXY protocol v1 and v2 from trusted peers."`
	Transport        Transport        `yaml:"transport" provider:"no" doc:"Timeouts of connections, and graceful shutdown."`
	ForwardedHeaders ForwardedHeaders `yaml:"forwardedHeaders" provider:"no" doc:"Peers whose X-Forwarded-* headers are trusted; those of other peers are removed."`
	HTTP             EntryPointHTTP   `yaml:"http" provider:"no" doc:"Settings for all HTTP requests of this entrypoint."`
	MaxConnections   int              `yaml:"maxConnections" min:"0" provider:"no" doc:"Maximum number of client connections of this entrypoint; 0 means no limit."`
	HTTP2            EntryPointHTTP2  `yaml:"http2" provider:"no" doc:"Settings of HTTP/2, which clients negotiate over TLS (alpnProtocols) or use directly over plaintext."`
	HTTP3            *EntryPointHTTP3 `yaml:"http3" provider:"no" doc:"Serve HTTP/3 as well, at the UDP port with the same number. {} for the defaults."`
	UDP              *UDPSessions     `yaml:"udp" provider:"no" doc:"Limits of a /udp entrypoint. Of the other keys, only forwarding, keepClientAddress, directServerReturn, conntrackEvents and transport.lifeCycle apply to it."`

	AllowACMEByPass bool `yaml:"allowACMEByPass" provider:"no" doc:"http.redirections leave out paths below /.well-known/acme-challenge/, so that a router can lead them to a server that gets certificates."`

	Forwarding        string `yaml:"forwarding" enum:"relay|kernel|auto" default:"\"relay\"" provider:"no" doc:"relay: weir passes on what clients and servers send. kernel: the kernel does, for less CPU time; only for one TCP or UDP router that looks at nothing. auto: the kernel where nothing is lost by that, else a relay; weir check says which. HTTP routers without entryPoints do not use it."`
	KeepClientAddress bool   `yaml:"keepClientAddress" provider:"no" doc:"TCP and UDP servers see the addresses of clients. Their answers must come back through this machine; weir installs the routing for that if it has CAP_NET_ADMIN."`

	DirectServerReturn bool `yaml:"directServerReturn" provider:"no" doc:"Only for /udp with forwarding: kernel. Servers have the entrypoint's address, too, and answer clients themselves, past this machine."`

	ConntrackEvents *bool `yaml:"conntrackEvents" default:"true" provider:"no" doc:"Only with forwarding: kernel. With false, the kernel does not report when connections begin and end. They cost no more than plain NAT then; the access log lacks them, and metrics lack short ones."`
}

// checkNetwork checks that the keys of an entrypoint fit its network, and sets the
// limits of UDP entrypoints.
func (e *EntryPoint) checkNetwork(c *checker, at, network string) {
	if network == "tcp" {
		if e.UDP != nil {
			c.failf(at+".udp", "only for an address that ends in /udp")
		}
		if t := &e.Transport; c.cfg.Written(at+".transport.idleTimeout") && !c.cfg.Written(at+".transport.respondingTimeouts.streamIdleTimeout") {
			t.RespondingTimeouts.StreamIdleTimeout = t.IdleTimeout
		}
		if t := &e.Transport; t.RespondingTimeouts.ReadTimeout > 0 && !c.cfg.Written(at+".transport.sniffTimeout") {
			t.SniffTimeout = min(t.SniffTimeout, t.RespondingTimeouts.ReadTimeout)
		}
		return
	}
	for _, key := range sortedKeys(tcpKeys) {
		if c.cfg.Written(at + "." + key) {
			c.fail(at+"."+key, "has no effect for a UDP entrypoint", tcpKeys[key])
		}
	}
	if e.UDP == nil {
		e.UDP = withDefaults[UDPSessions]()
	}
}

// EntryPointHTTP3 has the settings of HTTP/3. All others are those of HTTPS.
type EntryPointHTTP3 struct {
	AdvertisedPort int  `yaml:"advertisedPort" min:"0" max:"65535" doc:"Port that clients are told, if they reach the entrypoint at another one; 0 means that of the entrypoint."`
	EarlyData      bool `yaml:"earlyData" doc:"Clients that come back may send requests that change nothing before their handshake has ended (0-RTT). Others wait for that, and get 425 if it does not come. Somebody who has recorded such a request can repeat it."`
}

// ForwardsInKernel reports whether the kernel forwards what arrives at the entrypoint.
func (e *EntryPoint) ForwardsInKernel() bool { return e.Forwarding == "kernel" }

// HasConntrackEvents reports whether the kernel reports the connections that it forwards.
func (e *EntryPoint) HasConntrackEvents() bool { return e.ConntrackEvents == nil || *e.ConntrackEvents }

// AlertsTLSClients reports whether TLS clients that are refused, or for whom there is no server, get an alert that says so. With
// Traefik's defaults, their connections are closed.
func (c *Config) AlertsTLSClients() bool { return !c.likeTraefik() }

// PrefersHTTP reports whether the TLS connections to a host that an HTTP router names go to it, even if a TCP router is for that name too. So
// it is with Traefik's defaults.
func (c *Config) PrefersHTTP() bool { return c.likeTraefik() }

// ProxyProtocol lists the peers whose PROXY protocol header is trusted. Headers of
// other peers are removed and ignored.
type ProxyProtocol struct {
	TrustedIPs []netip.Prefix `yaml:"trustedIPs" doc:"Addresses or networks of the peers whose header is trusted."`
	Insecure   bool           `yaml:"insecure" doc:"Trust all peers. For tests only."`
	Require    bool           `yaml:"require" doc:"Reject connections without a header, and those of untrusted peers."`
}

func (p *ProxyProtocol) check(c *checker, at string) {
	if len(p.TrustedIPs) == 0 && !p.Insecure && !c.brokenWithin(at) {
		c.fail(at, "has no trusted proxies, so every PROXY header is ignored", "list the proxies in trustedIPs")
	}
}

// ForwardedHeaders lists the peers whose X-Forwarded-* headers are trusted. Those of
// other peers are removed, because any client can send them.
type ForwardedHeaders struct {
	TrustedIPs []netip.Prefix `yaml:"trustedIPs" doc:"Addresses or networks of the peers whose X-Forwarded-* headers are kept and extended."`
	Insecure   bool           `yaml:"insecure" doc:"Trust all peers. For tests only."`

	NotAppendXForwardedFor bool `yaml:"notAppendXForwardedFor" doc:"Servers get X-Forwarded-For as a trusted peer has sent it, without the peer's own address, or not at all."`
}

// Transport has the timeouts of an entrypoint's connections.
type Transport struct {
	SniffTimeout         Duration           `yaml:"sniffTimeout" min:"1ms" doc:"Maximum time from accept to the routing decision; by default not longer than respondingTimeouts.readTimeout."`
	IdleTimeout          Duration           `yaml:"idleTimeout" min:"0s" doc:"A TCP connection without data in either direction is closed after this time; 0 means never. Vanished peers are detected by TCP keep-alive regardless."`
	RespondingTimeouts   RespondingTimeouts `yaml:"respondingTimeouts" doc:"Timeouts of HTTP requests."`
	KeepAliveMaxRequests int                `yaml:"keepAliveMaxRequests" min:"0" doc:"HTTP requests after which a client connection is closed; 0 means no limit."`
	KeepAliveMaxTime     Duration           `yaml:"keepAliveMaxTime" min:"0s" doc:"Age after which a client's HTTP connection is closed with its next request; for each one, 80 to 100 % of this value. 0 means no limit."`
	MaxConnectionAge     Duration           `yaml:"maxConnectionAge" min:"0s" doc:"Age at which a client's TCP, HTTP or WebSocket connection is ended, idle or not; requests may finish. Each one ends at 80 to 100 % of it, so that clients do not reconnect at once. 0 means no limit."`
	LifeCycle            LifeCycle          `yaml:"lifeCycle" doc:"Graceful shutdown."`
}

func (t *Transport) setDefaults() {
	t.SniffTimeout = Duration(10 * time.Second)
}

// RespondingTimeouts has the timeouts of HTTP requests on the client side.
type RespondingTimeouts struct {
	ReadTimeout  Duration `yaml:"readTimeout" min:"0s" doc:"Maximum time from the first byte of a request to the end of its headers, and maximum pause while its body is received; 0 means no limit."`
	WriteTimeout Duration `yaml:"writeTimeout" min:"0s" doc:"Maximum time from the first byte of the request to the end of the response; 0 means no limit."`
	IdleTimeout  Duration `yaml:"idleTimeout" min:"0s" doc:"An idle HTTP connection of a client is closed after this time; 0 means never."`

	StreamIdleTimeout Duration `yaml:"streamIdleTimeout" min:"0s" doc:"A request that waits for its server, or a WebSocket, ends after this time without data in either direction; 0 means never. Default: transport.idleTimeout if that is set."`
}

func (r *RespondingTimeouts) setDefaults() {
	*r = RespondingTimeouts{
		ReadTimeout: Duration(60 * time.Second), IdleTimeout: Duration(180 * time.Second), StreamIdleTimeout: Duration(10 * time.Minute),
	}
}

// LifeCycle has the durations of the two phases of a graceful shutdown.
type LifeCycle struct {
	RequestAcceptGraceTimeout Duration `yaml:"requestAcceptGraceTimeout" min:"0s" doc:"How long connections are still accepted after /readyz starts to fail."`
	GraceTimeOut              Duration `yaml:"graceTimeOut" min:"0s" doc:"How long open connections may continue after that before they are closed."`
}

func (l *LifeCycle) setDefaults() { l.GraceTimeOut = Duration(30 * time.Second) }

// UDPSessions has the limits of a UDP entrypoint: of flows, or of pending queries if
// its service has affinity none. In a loaded Config, UDP entrypoints always have it
// and others never do.
type UDPSessions struct {
	Timeout              Duration `yaml:"timeout" min:"1ms" doc:"A flow without datagrams in either direction ends after this time."`
	MaxSessions          int      `yaml:"maxSessions" min:"1" doc:"Maximum number of flows; with affinity none, of queries that wait for a response."`
	MaxSessionsPerSource int      `yaml:"maxSessionsPerSource" min:"1" doc:"Maximum number of flows per client address; no effect with affinity none."`
	MaxAmplification     int      `yaml:"maxAmplification" min:"0" doc:"Until a client sends again after a response, it gets at most this many times the bytes it has sent; 0 means no limit. Protects spoofed addresses from floods. Not with affinity none."`
}

func (u *UDPSessions) setDefaults() {
	*u = UDPSessions{Timeout: Duration(60 * time.Second), MaxSessions: 65536, MaxSessionsPerSource: 4096}
}

func checkEntryPoints(c *checker) {
	names := filesFirst(c.cfg.EntryPoints)
	listens := make(map[string]Listen, len(names))
	for _, name := range names {
		e := c.cfg.EntryPoints[name]
		at := "entryPoints." + name
		if l, err := ParseListen(e.Address); err == nil {
			listens[name] = l
			e.checkNetwork(c, at, l.Network)
		} else if e.Address != "" {
			c.fail(at+".address", err.Error(), "")
		}
		if e.ProxyProtocol != nil {
			e.ProxyProtocol.check(c, at+".proxyProtocol")
		}
		e.HTTP.check(c, at+".http")
	}
	checkPortClashes(c, names, listens)
	checkHTTP3Ports(c, names, listens)
	checkRedirections(c, names)
}

// mayUseKernel reports whether the kernel may forward for the entrypoint. Kernel rules do not prefer specific addresses.
func (e *EntryPoint) mayUseKernel() bool { return e.Forwarding == "kernel" || e.Forwarding == "auto" }

// checkPortClashes reports entrypoints that share a port with each other or with the
// admin endpoint. The kernel would accept that, because the event loops listen
// with SO_REUSEPORT, and would distribute connections between them at random.
// Of a TCP entrypoint with an address and one without, the first gets those to
// its address.
func checkPortClashes(c *checker, names []string, listens map[string]Listen) {
	for i, name := range names {
		l, ok := listens[name]
		if !ok {
			continue
		}
		at := "entryPoints." + name + ".address"
		for _, other := range names[:i] {
			if m, ok := listens[other]; ok && l.overlaps(m) && !(l.within(m) && !c.cfg.EntryPoints[name].mayUseKernel() && !c.cfg.EntryPoints[other].mayUseKernel()) {
				file, line, col := c.cfg.Position("entryPoints." + other + ".address")
				c.failf(at, "%s clashes with %s of entryPoints.%s at %s:%d:%d",
					c.cfg.EntryPoints[name].Address, c.cfg.EntryPoints[other].Address, other, file, line, col)
			}
		}
		if admin, err := ParseListen(c.cfg.Admin.Address); err == nil && l.overlaps(admin) {
			c.failf(at, "%s clashes with the admin endpoint at %s", c.cfg.EntryPoints[name].Address, c.cfg.Admin.Address)
		}
	}
}

// checkHTTP3Ports checks that the UDP ports of HTTP/3 are free.
func checkHTTP3Ports(c *checker, names []string, listens map[string]Listen) {
	for _, name := range names {
		l, ok := listens[name]
		if !ok || c.cfg.EntryPoints[name].HTTP3 == nil {
			continue
		}
		at := "entryPoints." + name + ".http3"
		if l.Network == "udp" {
			c.fail(at, "has no effect for a UDP entrypoint", "write it at the entrypoint for HTTPS")
			continue
		}
		if l.First != l.Last {
			c.fail(at, "needs an entrypoint with a single port", "")
		}
		l.Network = "udp"
		for _, other := range names {
			if m, ok := listens[other]; ok && l.overlaps(m) {
				c.failf(at, "the UDP port belongs to entryPoints.%s", other)
			}
		}
	}
}

// tcpKeys lists the keys of an entrypoint that do not apply to UDP, each with a hint
// that may be empty.
var tcpKeys = map[string]string{
	"asDefault":                      "a UDP router without entryPoints takes all UDP entrypoints",
	"protocol":                       "",
	"proxyProtocol":                  "",
	"forwardedHeaders":               "",
	"http":                           "",
	"http2":                          "",
	"maxConnections":                 "write udp.maxSessions",
	"transport.sniffTimeout":         "",
	"transport.idleTimeout":          "write udp.timeout",
	"transport.respondingTimeouts":   "",
	"transport.keepAliveMaxRequests": "",
	"transport.keepAliveMaxTime":     "",
	"transport.maxConnectionAge":     "",
}
