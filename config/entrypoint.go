package config

import (
	"maps"
	"net/netip"
	"time"
)

// EntryPoint is an address range that weir listens on.
type EntryPoint struct {
	Address          string           `yaml:"address" need:"true" secret:"no" provider:"yes" kernel:"yes" doc:"Address to listen on: [ip]:port or [ip]:first-last, optionally followed by /tcp or /udp. Without an IP address, weir listens on all IPv4 and IPv6 addresses. 0.0.0.0 is IPv4 only, and [::] is IPv6 only."`
	Protocol         string           `yaml:"protocol" enum:"smtp|imap|pop3|ldap|mysql|ftp|xmpp|rdp" provider:"no" kernel:"ignored" doc:"Protocol in which clients negotiate TLS before the handshake, as with STARTTLS. weir performs the negotiation, and then routes by the TLS server name. Clients that do not start TLS are refused."`
	AsDefault        bool             `yaml:"asDefault" provider:"no" kernel:"yes" doc:"Makes this a default entrypoint for TCP and HTTP routers without entryPoints. If no entrypoint has this key, such routers use all TCP entrypoints."`
	Dedicated        bool             `yaml:"dedicated" json:",omitzero" provider:"no" kernel:"yes" doc:"Reserves the entrypoint for routers that name it in entryPoints. The entries of listen set this key."`
	ProxyProtocol    *ProxyProtocol   `yaml:"proxyProtocol" toggle:"bool" provider:"no" kernel:"offload" doc:"Accepts PROXY protocol v1 and v2 headers from trusted peers."`
	Transport        Transport        `yaml:"transport" provider:"no" kernel:"keys" doc:"Connection timeouts and graceful shutdown."`
	ForwardedHeaders ForwardedHeaders `yaml:"forwardedHeaders" provider:"no" kernel:"yes" doc:"Peers whose X-Forwarded-* headers are trusted. weir removes these headers from the requests of other peers."`
	HTTP             EntryPointHTTP   `yaml:"http" provider:"no" kernel:"yes" doc:"Settings for all HTTP requests on this entrypoint."`
	MaxConnections   int              `yaml:"maxConnections" min:"0" provider:"no" kernel:"offload" doc:"Maximum number of client connections on this entrypoint. 0 means no limit."`
	HTTP2            EntryPointHTTP2  `yaml:"http2" provider:"no" kernel:"yes" doc:"HTTP/2 settings. Clients negotiate HTTP/2 over TLS (see alpnProtocols), or use it with prior knowledge over plaintext."`
	HTTP3            *EntryPointHTTP3 `yaml:"http3" provider:"no" kernel:"no" doc:"Also serves HTTP/3, on the UDP port with the same number. {} uses the defaults."`
	UDP              *UDPSessions     `yaml:"udp" provider:"no" kernel:"no" doc:"Limits of a UDP entrypoint. The only other keys that apply to a UDP entrypoint are address, dedicated, forwarding, keepClientAddress, directServerReturn, conntrackEvents and transport.lifeCycle."`

	Observability *Observability `yaml:"observability" provider:"no" kernel:"yes" doc:"Excludes HTTP requests from the access log or from metrics, unless their router includes them."`

	DirectTLS     bool `yaml:"directTLS" json:",omitzero" provider:"no" kernel:"yes" doc:"Turns off PostgreSQL's negotiation of TLS, with clients and with servers. As in HAProxy and nginx, its requests for encryption and cancellation are then routed like any plaintext."`
	RawServerName bool `yaml:"rawServerName" json:",omitzero" provider:"no" kernel:"yes" doc:"Matches TCP routers against the server name as the client sent it, except for letter case. A trailing dot is then part of the name, and an IP address counts as a name."`

	AllowACMEByPass bool `yaml:"allowACMEByPass" provider:"no" kernel:"yes" doc:"Exempts paths below /.well-known/acme-challenge/ from http.redirections, so that a router can forward them to a server that obtains its own certificates."`

	Forwarding        string `yaml:"forwarding" enum:"relay|kernel|auto|offload" default:"\"relay\"" provider:"no" kernel:"yes" doc:"How traffic is forwarded. With relay, weir copies the data between client and server. With kernel, the Linux kernel forwards the packets, which uses less CPU time. That allows either TCP routers with TLS passthrough, or one TCP or UDP router that does not inspect the traffic. auto uses the kernel in the second case, if no configured feature needs the relay; weir check prints the choice. With offload, weir routes each TCP connection as with relay, and then leaves its data to the kernel. HTTP routers without entryPoints do not use a kernel or offload entrypoint."`
	KeepClientAddress bool   `yaml:"keepClientAddress" provider:"no" kernel:"yes" doc:"Preserves the client's source address on TCP connections and UDP datagrams to servers (transparent proxying). The servers' responses must be routed through this host. weir installs the local routing rules if it has CAP_NET_ADMIN."`

	KeepConnections bool `yaml:"keepConnections" json:",omitzero" provider:"no" kernel:"offload" doc:"Lets open TCP connections continue on the next owner of their virtual IP, even if this node dies. Implies forwarding: offload. Servers see the virtual IP as the source address."`

	DirectServerReturn bool `yaml:"directServerReturn" provider:"no" kernel:"yes" doc:"Lets servers respond directly to clients, bypassing this host. The servers must also have the entrypoint's IP address. Requires forwarding: kernel."`

	ConntrackEvents *bool `yaml:"conntrackEvents" default:"true" provider:"no" kernel:"yes" doc:"Makes the kernel report when connections start and end. With false, connections cost little more than plain NAT, but the access log omits them and metrics miss short connections. Applies only with forwarding: kernel."`

	WhenFull string `yaml:"whenFull" json:",omitzero" enum:"refuse|wait" provider:"no" kernel:"offload" doc:"Handling of new TCP connections at maxConnections of the entrypoint or the engine. refuse closes them. wait leaves them in the kernel's listen queue until another connection ends. Default: engine.whenFull."`
}

// checkNetwork checks that the keys of an entrypoint fit its network, and sets the
// limits of UDP entrypoints.
func (e *EntryPoint) checkNetwork(c *checker, at, network string) {
	if network == "tcp" {
		if e.UDP != nil {
			c.failf(at+".udp", "only for an address that ends in /udp")
		}
		t := &e.Transport
		if c.cfg.Written(at+".transport.idleTimeout") && !c.cfg.Written(at+".transport.respondingTimeouts.streamIdleTimeout") {
			t.RespondingTimeouts.StreamIdleTimeout = t.IdleTimeout
		}
		timeouts := at + ".transport.respondingTimeouts."
		if c.cfg.Written(timeouts+"readTimeout") && !c.cfg.Written(timeouts+"sendTimeout") && !c.cfg.likeTraefik() {
			e.Transport.RespondingTimeouts.SendTimeout = e.Transport.RespondingTimeouts.ReadTimeout
		}
		if t.RespondingTimeouts.ReadTimeout > 0 && !c.cfg.Written(at+".transport.sniffTimeout") {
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
	AdvertisedPort int  `yaml:"advertisedPort" min:"0" max:"65535" doc:"Port to advertise for HTTP/3, if clients reach the entrypoint through a different port. 0 means the entrypoint's port."`
	EarlyData      bool `yaml:"earlyData" doc:"Accepts safe requests from returning clients before the handshake completes (0-RTT). Other requests wait for the handshake, and get 425 if it does not complete. An attacker who records an early request can replay it."`
}

// ForwardsInKernel reports whether the kernel forwards what arrives at the entrypoint.
func (e *EntryPoint) ForwardsInKernel() bool {
	return e.Forwarding == "kernel" || e.Forwarding == "offload"
}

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
	TrustedIPs []netip.Prefix `yaml:"trustedIPs" doc:"Addresses or networks of the peers whose PROXY protocol header is trusted."`
	Insecure   bool           `yaml:"insecure" doc:"Trusts the PROXY protocol header of every peer. Use it only for tests."`
	Require    bool           `yaml:"require" doc:"Rejects connections that have no PROXY protocol header or come from an untrusted peer."`
}

func (p *ProxyProtocol) check(c *checker, at string) {
	if len(p.TrustedIPs) == 0 && !p.Insecure && !c.brokenWithin(at) {
		c.fail(at, "has no trusted proxies, so every PROXY header is ignored",
			"list the proxies in trustedIPs; "+sendProxyHint)
	}
}

// ForwardedHeaders lists the peers whose X-Forwarded-* headers are trusted. Those of
// other peers are removed, because any client can send them.
type ForwardedHeaders struct {
	TrustedIPs []netip.Prefix `yaml:"trustedIPs" doc:"Addresses or networks of the peers whose X-Forwarded-* headers weir keeps and extends."`
	Insecure   bool           `yaml:"insecure" doc:"Trusts the X-Forwarded-* headers of every peer. Use it only for tests."`

	NotAppendXForwardedFor bool `yaml:"notAppendXForwardedFor" doc:"Does not append the peer's address to X-Forwarded-For. Servers get the header as a trusted peer sent it, or not at all."`
	AddNone                bool `yaml:"addNone" json:",omitzero" doc:"Adds neither X-Real-Ip nor any X-Forwarded-* header. Servers get only those from a trusted peer or a middleware."`
}

// Transport has the timeouts of an entrypoint's connections.
type Transport struct {
	SniffTimeout         Duration           `yaml:"sniffTimeout" min:"1ms" kernel:"yes" doc:"Maximum time from accepting a connection to choosing its router. With protocol, the default is 1m. Either default is capped at respondingTimeouts.readTimeout."`
	IdleTimeout          Duration           `yaml:"idleTimeout" min:"0s" kernel:"offload" doc:"Closes a TCP connection after this time without data in either direction. 0 means never. A reload does not add it to open connections. TCP keep-alive detects unreachable peers regardless of this setting."`
	RespondingTimeouts   RespondingTimeouts `yaml:"respondingTimeouts" kernel:"yes" doc:"Timeouts of HTTP requests on the client side."`
	KeepAliveMaxRequests int                `yaml:"keepAliveMaxRequests" min:"0" kernel:"yes" doc:"Number of HTTP requests after which weir closes a client connection. 0 means no limit."`
	KeepAliveMaxTime     Duration           `yaml:"keepAliveMaxTime" min:"0s" kernel:"yes" doc:"Age after which weir closes a client's HTTP connection with the next request. Each connection gets a random 80 to 100% of this value. 0 means no limit."`
	MaxConnectionAge     Duration           `yaml:"maxConnectionAge" min:"0s" kernel:"offload" doc:"Age at which weir closes a client's TCP, HTTP or WebSocket connection, even if it is busy. Requests in flight may finish. Each connection gets a random 80 to 100% of this value, so that clients do not all reconnect together. 0 means no limit."`
	LifeCycle            LifeCycle          `yaml:"lifeCycle" kernel:"yes" doc:"Timing of a graceful shutdown."`

	RequireData bool `yaml:"requireData" json:",omitzero" kernel:"offload" doc:"Closes a connection whose client sends nothing within sniffTimeout. By default, a TCP router without TLS gets that connection."`

	OfflineTimeout Duration `yaml:"offlineTimeout" json:",omitzero" min:"2m" max:"9h" kernel:"offload" doc:"How long the client of a TCP router may be unreachable, counted from its last packet, before weir closes its connection. The default is 2m, or 2h for a server on port 22."`
}

func (t *Transport) setDefaults() {
	t.SniffTimeout = Duration(10 * time.Second)
}

// RespondingTimeouts has the timeouts of HTTP requests on the client side.
type RespondingTimeouts struct {
	ReadTimeout  Duration `yaml:"readTimeout" min:"0s" doc:"Maximum time from the first byte of a request to the end of its headers, and maximum pause while its body is received. 0 means no limit."`
	SendTimeout  Duration `yaml:"sendTimeout" min:"0s" doc:"Maximum time for which a client may stop reading a response, as in a paused download. 0 means no limit. If readTimeout is set, its value is the default, unless defaults is traefik."`
	WriteTimeout Duration `yaml:"writeTimeout" min:"0s" doc:"Maximum time from the first byte of a request to the end of its response. 0 means no limit."`
	IdleTimeout  Duration `yaml:"idleTimeout" min:"0s" doc:"Closes a client's idle HTTP keep-alive connection after this time. 0 means never."`

	StreamIdleTimeout Duration `yaml:"streamIdleTimeout" min:"0s" doc:"Ends a WebSocket, or a request that is waiting for its server, after this time without data in either direction. 0 means never. If transport.idleTimeout is set, its value is the default."`
	ReadHeaderTimeout Duration `yaml:"readHeaderTimeout" json:",omitzero" min:"1ms" doc:"Maximum time from the first byte of a request to the end of its headers. Default: readTimeout."`
}

func (r *RespondingTimeouts) setDefaults() {
	*r = RespondingTimeouts{
		ReadTimeout: Duration(60 * time.Second), SendTimeout: Duration(10 * time.Minute),
		IdleTimeout: Duration(180 * time.Second), StreamIdleTimeout: Duration(10 * time.Minute),
	}
}

// LifeCycle has the durations of the two phases of a graceful shutdown.
type LifeCycle struct {
	RequestAcceptGraceTimeout Duration `yaml:"requestAcceptGraceTimeout" min:"0s" doc:"How long weir still accepts connections during a shutdown, after /readyz starts to fail."`
	GraceTimeOut              Duration `yaml:"graceTimeOut" min:"0s" doc:"How long connections may stay open during a shutdown, after weir stops accepting new connections."`
}

func (l *LifeCycle) setDefaults() { l.GraceTimeOut = Duration(30 * time.Second) }

// UDPSessions has the limits of a UDP entrypoint: of flows, or of pending queries if
// its service has affinity none. In a loaded Config, UDP entrypoints always have it
// and others never do.
type UDPSessions struct {
	Timeout              Duration `yaml:"timeout" min:"1ms" auto:"true" doc:"Ends a flow after this time without datagrams in either direction. auto is 1m, but a session can stay idle for 10m while few flows are in use."`
	MaxSessions          int      `yaml:"maxSessions" min:"1" doc:"Maximum number of flows. With affinity none, it is the maximum number of queries that wait for a response."`
	MaxSessionsPerSource int      `yaml:"maxSessionsPerSource" min:"1" auto:"true" doc:"Maximum number of flows per client address. auto is 4096, and lets a new flow replace an idle one-way flow. Has no effect with affinity none."`
	MaxAmplification     int      `yaml:"maxAmplification" min:"0" doc:"Limits responses to this multiple of the bytes that a client has sent, until the client sends again after a response. This protects spoofed addresses from amplification attacks. 0 means no limit. Cannot be used with affinity none."`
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
		if e.Dedicated && e.AsDefault {
			c.fail(at+".dedicated", "contradicts asDefault", "remove one of them")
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
	overlaps := findOverlaps(names, listens)
	for i, name := range names {
		l, ok := listens[name]
		if !ok {
			continue
		}
		at := "entryPoints." + name + ".address"
		for _, k := range overlaps[i] {
			if other := names[k]; k < i && !(l.within(listens[other]) && !c.cfg.EntryPoints[name].mayUseKernel() && !c.cfg.EntryPoints[other].mayUseKernel()) {
				file, line, col := c.cfg.Position("entryPoints." + other + ".address")
				c.failf(at, "%s clashes with %s of entryPoints.%s at %s:%d:%d",
					c.cfg.EntryPoints[name].Address, c.cfg.EntryPoints[other].Address, other, file, line, col)
			}
		}
		if c.cfg.Cluster.occupies(l) && !c.cfg.EntryPoints[name].mayUseKernel() {
			c.fail(at, c.cfg.EntryPoints[name].Address+" clashes with the cluster port", clusterPortHint)
		}
		if l.Addr.Is6() && l.Addr.IsLinkLocalUnicast() && l.Addr.Zone() == "" {
			c.fail(at, "a link-local address needs its interface", `write it like "[fe80::1%eth0]:443"`)
		}
		if l.overlaps(c.cfg.Admin.socket()) {
			c.failf(at, "%s clashes with the admin endpoint at %s", c.cfg.EntryPoints[name].Address, c.cfg.Admin.Address)
		}
	}
}

// checkHTTP3Ports checks that the UDP ports of HTTP/3 are free.
func checkHTTP3Ports(c *checker, names []string, listens map[string]Listen) {
	withQUIC := maps.Clone(listens)
	for name, l := range listens {
		if c.cfg.EntryPoints[name].HTTP3 != nil {
			l.Network = "udp"
			withQUIC[name] = l
		}
	}
	overlaps := findOverlaps(names, withQUIC)
	for i, name := range names {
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
		for _, k := range overlaps[i] {
			if other := names[k]; listens[other].Network == "udp" {
				c.failf(at, "the UDP port belongs to entryPoints.%s", other)
			}
		}
	}
}

// tcpKeys lists the keys of an entrypoint that do not apply to UDP, each with a hint
// that may be empty.
var tcpKeys = map[string]string{
	"asDefault":                      "a UDP router without entryPoints takes all UDP entrypoints",
	"directTLS":                      "",
	"rawServerName":                  "",
	"protocol":                       "",
	"proxyProtocol":                  "",
	"forwardedHeaders":               "",
	"http":                           "",
	"http2":                          "",
	"maxConnections":                 "write udp.maxSessions",
	"keepConnections":                "",
	"whenFull":                       "",
	"transport.offlineTimeout":       "",
	"transport.requireData":          "",
	"transport.sniffTimeout":         "",
	"transport.idleTimeout":          "write udp.timeout",
	"transport.respondingTimeouts":   "",
	"transport.keepAliveMaxRequests": "",
	"transport.keepAliveMaxTime":     "",
	"transport.maxConnectionAge":     "",
}
