package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// HTTPLoadBalancer is an HTTP service that has servers. In a loaded Config Scheme is
// never empty.
type HTTPLoadBalancer struct {
	Strategy           string                  `yaml:"strategy" strategies:"http" provider:"yes" doc:"Load-balancing algorithm."`
	HashKey            string                  `yaml:"hashKey" enum:"sourceIP|sourceIPPort" provider:"yes" doc:"Value that identifies a client for stickTable and for the strategies maglev and hrw."`
	Servers            []HTTPServer            `yaml:"servers" provider:"yes" doc:"Static list of the service's servers."`
	Discovery          Discovery               `yaml:"discovery" lone:"true" provider:"no" doc:"Source, or list of sources, that discovers servers at run time. Discovered servers are used in addition to servers."`
	Scheme             string                  `yaml:"scheme" enum:"http|https|h2c" default:"\"http\"" provider:"yes" doc:"Protocol for discovered servers and Unix sockets. h2c is HTTP/2 without TLS. Default: the scheme of the listed servers, or else http."`
	Sticky             *Sticky                 `yaml:"sticky" toggle:"null" provider:"yes" doc:"Enables sticky sessions, which keep a client on the server that handled its first request."`
	HealthCheck        *HealthCheck            `yaml:"healthCheck" toggle:"null" provider:"yes" doc:"Active health check that weir runs against each server."`
	PassiveHealthCheck PassiveHealthCheck      `yaml:"passiveHealthCheck" provider:"yes" doc:"Ejects a server after failed requests. Connection failures and missing responses are always failures. If this key is set, so are responses with status 500 or above."`
	PassHostHeader     bool                    `yaml:"passHostHeader" provider:"yes" doc:"Forwards the client's Host header. With false, weir sends the host and port of the server's URL."`
	ResponseForwarding ResponseForwarding      `yaml:"responseForwarding" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect. weir never delays responses."`
	OnUnhealthy        string                  `yaml:"onUnhealthy" enum:"keep|close" provider:"yes" doc:"Handling of requests in flight and upgraded connections when their server goes down. close ends all of them. keep ends only the requests to a server that does not respond at all."`
	SlowStart          Duration                `yaml:"slowStart" min:"0s" provider:"yes" doc:"Time over which a new or recovered server gradually reaches its full weight. 0 means immediately."`
	Rebalance          Duration                `yaml:"rebalance" min:"0s" max:"24h" provider:"yes" doc:"Time over which long-lived requests (WebSockets, event streams, gRPC) move to a new or recovered server. weir gradually ends the excess requests on the other servers, and their clients reconnect. 0 disables rebalancing."`
	PanicThreshold     int                     `yaml:"panicThreshold" min:"0" max:"100" provider:"yes" doc:"Ignores server health if less than this percentage of the servers is usable. 0 means never."`
	Connect            Connect                 `yaml:"connect" provider:"yes" doc:"Timeout and retries for connecting to servers. If the transport sets forwardingTimeouts.dialTimeout, that value is the default of timeout."`
	Queue              Queue                   `yaml:"queue" provider:"no" doc:"Queue for requests that wait while all servers are at maxConnections."`
	HoldFor            Duration                `yaml:"holdFor" min:"0s" max:"1h" provider:"no" doc:"How long requests wait in the queue while no server is usable, for example during a restart. 0 means that they fail immediately."`
	OnDemand           *OnDemand               `yaml:"onDemand" provider:"no" doc:"Starts a stopped server when requests are waiting and no server is usable. Requires holdFor."`
	ServersTransport   HTTPServersTransportRef `yaml:"serversTransport" provider:"yes" doc:"Settings for connections to the servers: the name of an entry of http.serversTransports, or inline settings."`

	StickTable string `yaml:"stickTable" secret:"no" provider:"yes" doc:"Name of an entry of stickTables. A known client returns to its server, and the strategy chooses for new clients."`
	HashBy     string `yaml:"hashBy" secret:"no" provider:"yes" doc:"Text with variables that identifies a client for stickTable and for the strategies maglev and hrw, such as {header.X-Tenant}, {cookie.session}, {path} or {query.id}. If the text is empty for a request, hashKey applies."`

	ActiveStandby bool     `yaml:"activeStandby" json:",omitzero" provider:"yes" doc:"Uses only one server at a time, the same on all nodes, and closes its connections before another server takes over. Implies a health check that connects, and holdFor: 10s."`
	FailbackAfter Duration `yaml:"failbackAfter" json:",omitzero" min:"0s" max:"24h" provider:"yes" doc:"With activeStandby, returns to a server with a lower priority number once that server has been up for this time. 0 means never."`

	SourceAddress string `yaml:"sourceAddress" json:",omitzero" secret:"no" provider:"no" doc:"Local IP address for traffic and health checks to servers of the same IP version. With a network, such as 10.0.1.0/24, each node uses its own address in that network. Default: the kernel chooses."`

	PreferZone *PreferZone `yaml:"preferZone" json:",omitzero" toggle:"bool" provider:"yes" doc:"Prefers the servers in this node's zone, and uses the other zones when too few of these servers are usable. Disabled by default."`
}

func (l *HTTPLoadBalancer) setDefaults() {
	*l = HTTPLoadBalancer{
		Strategy: "wrr", HashKey: "sourceIP", PassHostHeader: true, OnUnhealthy: "keep",
		SlowStart: Duration(10 * time.Second),
	}
}

func (l *HTTPLoadBalancer) check(c *checker, at string) {
	l.checkActiveStandby(c, at)
	checkSourceAddress(c, at, l.SourceAddress)
	l.PreferZone.check(c, at, l.ActiveStandby)
	checkRebalance(c, at, l.Strategy, l.Rebalance)
	l.Discovery.check(c, at+".discovery")
	repeated := l.checkServers(c, at)
	l.OnDemand.check(c, at, l.HoldFor, l.Queue)
	if l.Rebalance > 0 && l.Sticky != nil {
		c.fail(at+".rebalance", "has no effect with sticky, because clients come back to the same server", "remove one of them")
	}
	checkStickTable(c, at, &l.StickTable, l.Rebalance)
	l.checkHashBy(c, at+".hashBy")
	l.checkScheme(c, at)
	l.checkProxyProtocol(c, at)
	for _, i := range slices.Backward(repeated) {
		l.Servers = slices.Delete(l.Servers, i, i+1)
	}
	l.Sticky.check(c, at+".sticky")
	if l.Sticky != nil && c.cfg.likeTraefik() && !c.cfg.Written(at+".passiveHealthCheck") {
		l.PassiveHealthCheck.MaxFailedAttempts = 0 // an ejection would move all clients of a server permanently
	}
	if l.HealthCheck != nil {
		l.HealthCheck.check(c, at+".healthCheck", "HTTP")
	}
	ref := &l.ServersTransport
	checkReference(c, at+".serversTransport", &ref.Name, "http.serversTransports", c.cfg.HTTP.ServersTransports)
	if dial := c.cfg.HTTP.Transport(l).ForwardingTimeouts.DialTimeout; dial > 0 && !c.cfg.Written(at+".connect.timeout") {
		l.Connect.Timeout = dial
	}
}

func (l *HTTPLoadBalancer) checkHashBy(c *checker, at string) {
	switch {
	case l.HashBy == "":
	case !hashes(l.Strategy) && l.StickTable == "":
		c.fail(at, "has no effect with the strategy "+l.Strategy, "use maglev or hrw, or add a stickTable")
	case checkTemplate(c, at, l.HashBy) == l.HashBy:
		c.warn(at, "has no variable, so one server gets all requests", `write it like "{header.X-Tenant}"`)
	}
}

// checkServers checks the URLs of a service's servers. It returns those that repeat
// the address of another: a server has one health state and one connection count.
func (l *HTTPLoadBalancer) checkServers(c *checker, at string) (repeated []int) {
	if len(l.Servers) == 0 && len(l.Discovery) == 0 && !c.cfg.likeTraefik() && !c.brokenWithin(at) {
		c.fail(at+".servers", "the service has no servers", `add one, such as { url: "http://10.0.0.9:8080" }, or write discovery`)
	}
	first := map[string]int{}
	for i := range l.Servers {
		s, here := &l.Servers[i], at+".servers["+strconv.Itoa(i)+"].url"
		if s.URL == "" {
			continue // reported as missing
		}
		u, wrong := parseServerURL(s.URL)
		if wrong != nil {
			c.fail(here, wrong.message, wrong.hint)
			continue
		}
		if u.unsent != nil {
			c.warn(here, u.unsent.message, u.unsent.hint)
			s.URL = withoutUnsent(s.URL)
		}
		if u.path != "" && !s.PreservePath {
			c.warn(here, fmt.Sprintf("the path %q is not used", abbreviated(u.path)),
				"write preservePath: true to put it before the path of every request, or remove it")
		}
		where := u.where()
		if j, twice := first[where]; twice {
			c.warnf(here, "write weight for a larger share", "has no effect: %s duplicates servers[%d]", abbreviated(where), j)
			repeated = append(repeated, i)
			continue
		}
		first[where] = i
		warnOfLoop(c, here, "tcp", u.location)
		if s.CheckPort != 0 {
			checkHealthPort(c, fmt.Sprintf("%s.servers[%d].checkPort", at, i), s.CheckPort, u.socket != "", l.HealthCheck != nil)
		}
	}
	return repeated
}

// checkScheme checks that all servers of a service use the same protocol, and makes it
// the protocol of discovered servers.
func (l *HTTPLoadBalancer) checkScheme(c *checker, at string) {
	for i := range l.Servers {
		u, wrong := parseServerURL(l.Servers[i].URL)
		if wrong != nil {
			continue // reported there
		}
		if u.scheme == "unix" {
			u.scheme = "http"
			if l.Scheme == "h2c" {
				u.scheme = "h2c"
			}
		}
		const hint = "make two services and combine them with weighted"
		l.Scheme = cmp.Or(l.Scheme, u.scheme)
		switch {
		case l.Scheme == u.scheme:
		case c.cfg.Written(at + ".scheme"):
			c.fail(at+".scheme", fmt.Sprintf("servers[%d] uses %s", i, u.scheme), hint)
			return
		default:
			c.fail(fmt.Sprintf("%s.servers[%d].url", at, i), fmt.Sprintf("%s and %s servers in one service are not supported by weir", min(l.Scheme, u.scheme), max(l.Scheme, u.scheme)), hint)
		}
	}
	l.Scheme = cmp.Or(l.Scheme, "http")
}

// checkProxyProtocol rejects PROXY protocol over h2c: a connection carries requests of many clients, and the header
// names one.
func (l *HTTPLoadBalancer) checkProxyProtocol(c *checker, at string) {
	if l.Scheme == "h2c" && c.cfg.HTTP.Transport(l).ProxyProtocol != nil {
		c.fail(at+".serversTransport", "proxyProtocol needs one client per connection, but clients share h2c connections",
			"remove proxyProtocol: servers read X-Forwarded-For; or write http instead of h2c")
	}
}

// ResponseForwarding is accepted for compatibility with Traefik: weir does not delay
// responses.
type ResponseForwarding struct {
	FlushInterval Duration `yaml:"flushInterval" min:"-8784h" provider:"yes" doc:"Accepted for compatibility with Traefik, and has no effect."`
}

// Sticky keeps a client on one server by a cookie.
type Sticky struct {
	Cookie *Cookie `yaml:"cookie" need:"true" toggle:"null" provider:"yes" doc:"Settings of the sticky session cookie."`
}

// check checks that the cookie can be written into a Set-Cookie header
// (RFC 6265 section 4.1.1).
func (s *Sticky) check(c *checker, at string) {
	if s == nil || s.Cookie == nil {
		return
	}
	at += ".cookie"
	c.token(at+".name", s.Cookie.Name, "the name of a cookie")
	if path := s.Cookie.Path; !strings.HasPrefix(path, "/") || strings.ContainsFunc(path, notInCookie) {
		c.fail(at+".path", fmt.Sprintf("%q is not the path of a cookie", abbreviated(path)), "it starts with /")
	}
	if strings.ContainsFunc(s.Cookie.Domain, notInCookie) {
		c.failf(at+".domain", "%q is not a domain", abbreviated(s.Cookie.Domain))
	}
	if p := s.Cookie.Plain; p != nil {
		p.check(c, at+".plain")
	}
	if n := len(s.Cookie.Key); n > 0 && n < 16 {
		c.fail(at+".key", "is shorter than 16 bytes", "create a key with: openssl rand -base64 32")
	}
	if s.Cookie.SameSite == "none" && !s.Cookie.Secure && !s.Cookie.SecureOverHTTPS {
		c.fail(at+".sameSite", "none requires secure: browsers reject the cookie otherwise", "add secure: true, or write lax")
	}
}

// Cookie is the cookie of a sticky service (RFC 6265).
type Cookie struct {
	Name     string `yaml:"name" secret:"no" provider:"yes" doc:"Name of the cookie. Default: a name derived from the service's name."`
	Secure   bool   `yaml:"secure" provider:"yes" doc:"Sets the Secure attribute, so that browsers send the cookie only over HTTPS."`
	HTTPOnly bool   `yaml:"httpOnly" provider:"yes" doc:"Sets the HttpOnly attribute, which hides the cookie from scripts."`
	SameSite string `yaml:"sameSite" enum:"none|lax|strict" provider:"yes" doc:"SameSite attribute of the cookie. Default: the attribute is omitted."`
	MaxAge   int    `yaml:"maxAge" min:"0" provider:"yes" doc:"Lifetime of the cookie in seconds. 0 means until the browser is closed."`
	Path     string `yaml:"path" secret:"no" provider:"yes" doc:"Path attribute of the cookie."`
	KeyFile  string `yaml:"keyFile" secret:"no" provider:"no" doc:"File with the key that signs the cookie, at least 16 bytes long. Use the same key on all nodes, so that a client keeps its server on every node. Without a key, each node stores its own."`
	Domain   string `yaml:"domain" secret:"no" provider:"yes" doc:"Domain attribute of the cookie. Default: the host of the request."`

	SecureOverHTTPS bool   `yaml:"secureOverHTTPS" provider:"yes" doc:"Sets the Secure attribute if the client uses HTTPS."`
	Key             string `yaml:"key" secret:"all" provider:"yes" doc:"Key that signs the cookie, at least 16 bytes long. keyFile takes precedence."`

	Plain *PlainCookie `yaml:"plain" json:",omitzero" provider:"no" doc:"Uses fixed values instead of signed IDs, like HAProxy. Clients can then choose their server. Only for a load balancer."`
}

// PlainCookie has the settings of a sticky cookie with fixed values.
type PlainCookie struct {
	Values  map[string]string `yaml:"values" need:"true" secret:"no" doc:"Value of the cookie for each server, by the server's name."`
	Mode    string            `yaml:"mode" enum:"insert|indirect|prefix" doc:"insert sets the cookie when the server changes, and removes a cookie with that name from responses. indirect also hides it from servers. prefix puts the value and ~ before the application's own cookie, and removes both from requests."`
	Private bool              `yaml:"private" doc:"Adds Cache-Control: private to a response in which weir inserts the cookie."`
}

func (p *PlainCookie) setDefaults() { p.Mode = "insert" }

func (p *PlainCookie) check(c *checker, at string) {
	if strings.HasSuffix(at, ".weighted.sticky.cookie.plain") {
		c.fail(at, "has no effect in a weighted service", "move it to a loadBalancer")
	}
	for _, name := range slices.Sorted(maps.Keys(p.Values)) {
		if v := p.Values[name]; v == "" || strings.ContainsFunc(v, notInCookie) || strings.ContainsAny(v, `"\~`) {
			c.fail(at+".values."+name, fmt.Sprintf("%q is not the value of a cookie", abbreviated(v)), "use letters and digits")
		}
	}
}

func (c *Cookie) setDefaults() { c.Path = "/" }

// notInCookie reports whether r is not allowed in a cookie attribute.
func notInCookie(r rune) bool { return notVisible(r) || r > '~' || r == ';' || r == ',' }
