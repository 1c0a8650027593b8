package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/upstream"
)

// check compiles the health check of a TCP or UDP service.
func (c *compiler) check(at string, h *config.HealthCheck, proxyVersion int) *HealthCheck {
	p := c.baseCheck(at, h, proxyVersion)
	p.Params.Login = health.Login{User: h.User, Password: c.password(h.PasswordFile), Database: h.Database, Strict: h.Strict}
	p.Params.Login.FallbackDatabase = h.FallbackDatabase
	if h.PasswordEnv != "" {
		p.Params.Login.Password = os.Getenv(h.PasswordEnv)
		if p.Params.Login.Password == "" {
			c.fail(at+".passwordEnv", "this variable is not set", "set it in weir's environment, or use passwordFile")
		}
	}
	if h.PgpassFile != "" {
		p.pgpass = newPgpass(c.files[h.PgpassFile], p.Params.Login)
		// The path may differ between nodes, and earlier releases passed its password in this variable.
		h = new(*h)
		h.PgpassFile, h.PasswordEnv = "", "PGPASSWORD"
	}
	if own := h.ClientCertificate; own != nil {
		p.certificate = []Certificate{c.certificate(at+".clientCertificate", own.CertFile, own.KeyFile)}
	}
	p.skipName = h.TLS != nil && h.TLS.SkipNameVerify
	h = WithoutLoginOptions(h)
	if h.FallbackDatabase != "" && h.Database == "" { // in the spec of earlier releases, a URL's database is in database
		h = new(*h)
		h.Database, h.FallbackDatabase = h.FallbackDatabase, ""
	}
	p.Params.Role = health.RoleCheck{Want: health.Role(h.Role), MaxLag: time.Duration(h.MaxLag), Fall: h.Fall}
	if s := h.Sentinel; s != nil {
		p.Params.Role.Sentinel = health.Sentinel{
			Master: s.Master, Servers: s.Servers, User: s.User, Password: c.password(s.PasswordFile),
			DetectTLS: s.TLS == nil,
		}
		if s.TLS != nil && *s.TLS {
			p.Params.Role.Sentinel.TLS = &health.TLS{Verify: true} // NewProber prefers the service's TLS settings
		}
	}
	return c.finishCheck(at, h, p)
}

// WithoutLoginOptions returns a check without the keys that nodes do not compare, or h if it has none of them. URLs and
// variables imply these keys, but not in release 0.6.0.
func WithoutLoginOptions(h *config.HealthCheck) *config.HealthCheck {
	if h == nil || (h.ClientCertificate == nil && (h.TLS == nil || !h.TLS.SkipNameVerify)) {
		return h
	}
	h = new(*h)
	h.ClientCertificate = nil
	if h.TLS != nil {
		h.TLS = new(*h.TLS)
		h.TLS.SkipNameVerify = false
	}
	return h
}

// inheritTLS gives the check of a TCP service the TLS settings of its traffic, unless the check has its own settings.
// c and h are nil if the service has no check.
func (c *HealthCheck) inheritTLS(h *config.HealthCheck, traffic *ClientTLS) {
	switch {
	case h == nil || h.TLS != nil:
	case (h.Role != "" && h.Type != "patroni") || h.Query != "":
		c.tls = traffic // the check logs in like a client
	case c.Params.TLS != nil, h.Scheme == "" && slices.Contains([]string{"tcp", "redis", "mongodb", "dns", "grpc"}, h.Type):
		c.trafficTLS = traffic
		if traffic != nil && h.Hostname != "" { // another name may have another certificate
			c.trafficTLS = &ClientTLS{serverName: h.Hostname, insecure: true, certificates: traffic.certificates}
		}
	}
}

// password returns the content of a file without trailing line breaks.
func (c *compiler) password(file string) string {
	return textfile.Password(c.files[file])
}

// baseCheck compiles what is equal for all kinds of services. proxyVersion is the version of the PROXY header that the
// service sends, or zero. A check sends the header only if it uses the service's port.
func (c *compiler) baseCheck(at string, h *config.HealthCheck, proxyVersion int) *HealthCheck {
	p := &HealthCheck{
		Kind: h.Type, Conclusive: h.Conclusive,
		Params: health.Params{Port: uint16(h.Port), Command: h.Command, ExpectWithin: h.ExpectWithin},
		Options: health.Options{
			Interval:          time.Duration(h.Interval),
			FastInterval:      time.Duration(h.FastInterval),
			UnhealthyInterval: time.Duration(h.Unhealthy),
			Timeout:           time.Duration(h.Timeout),
			ConnectTimeout:    time.Duration(h.ConnectTimeout),
			SlowTimeout:       c.slowTimeout(at, h),
			Rise:              h.Rise,
			Fall:              h.Fall,
			Jitter:            cmp.Or(h.Jitter, -1), // for package health, zero means the default
		},
	}
	if h.Port == 0 {
		p.Params.ProxyProtocol = proxyVersion
	}
	switch h.Type {
	case "postgres", "mysql":
		p.Params.Query = health.Query{Text: h.Query, Expect: h.Expect, Timeout: time.Duration(h.Timeout)}
		p.Params.StartTLS = h.TLS != nil
	case "dns":
		p.Params.DNS = health.DNS{Name: h.Name, RecordType: h.RecordType, Expect: h.Expect, TCP: strings.HasPrefix(at, "tcp.")}
	case "tcp", "tls", "udp":
		p.Params.Exchange = c.checkStep(at, config.CheckStep{Send: h.Send, Expect: h.Expect})
		for i, step := range h.Steps {
			p.Params.Steps = append(p.Params.Steps, c.checkStep(fmt.Sprintf("%s.steps[%d]", at, i), step))
		}
	case "http", "patroni", "tftp":
		p.Params.HTTP = health.HTTP{
			Method: h.Method, Path: h.Path, Host: h.Hostname, Headers: headersOf(h.Headers), Status: h.Status,
			MaxStatus: h.MaxStatus, Expect: c.payload(at+".expect", h.Expect),
			Version: h.HTTPVersion, NoDefaultHeaders: h.NoDefaultHeaders,
		}
	case "grpc":
		p.Params.GRPC = health.GRPC{Host: h.Hostname, Service: h.Service}
	}
	switch {
	case h.TLS != nil:
		p.tls = c.checkTLS(at+".tls", h)
	case h.Type == "tls":
		p.Params.TLS = &health.TLS{ServerName: h.Hostname}
	case h.Scheme == "https":
		p.Params.TLS = &health.TLS{} // the prober takes the server name from Host
	}
	return p
}

// slowTimeout returns the timeout for slow servers, or zero if the check's timeout is exact. It is at most the interval,
// as in HAProxy, so that checks with a short interval keep their detection time.
func (c *compiler) slowTimeout(at string, h *config.HealthCheck) time.Duration {
	const limit = 2 * time.Second
	configured := time.Duration(h.Timeout) != health.DefaultTimeout || c.cfg.Written(at+".timeout")
	if configured || h.Interval <= h.Timeout || !connectsForEachProbe(at, h) {
		return 0
	}
	return min(limit, time.Duration(h.Interval))
}

// connectsForEachProbe reports whether each probe opens a TCP connection, and decides no role.
func connectsForEachProbe(at string, h *config.HealthCheck) bool {
	switch h.Type {
	case "tcp", "tls", "http", "grpc", "postgres", "mysql", "redis":
		return h.Role == "" && h.Query == ""
	case "dns":
		return strings.HasPrefix(at, "tcp.")
	}
	return false
}

func (c *compiler) checkStep(at string, s config.CheckStep) health.SendExpect {
	return health.SendExpect{
		Send: c.payload(at+".send", s.Send), Expect: c.payload(at+".expect", s.Expect), Regexp: s.Regex,
	}
}

// checkTLS compiles a check's own TLS settings.
func (c *compiler) checkTLS(at string, h *config.HealthCheck) *ClientTLS {
	p := &ClientTLS{
		serverName: cmp.Or(h.TLS.ServerName, h.Hostname), insecure: h.TLS.InsecureSkipVerify,
		rootCAs: c.caFiles(at+".rootCAs", h.TLS.RootCAs),
	}
	for i, own := range h.TLS.Certificates {
		here := fmt.Sprintf("%s.certificates[%d]", at, i)
		p.certificates = append(p.certificates, c.certificate(here, own.CertFile, own.KeyFile))
	}
	return p
}

// finishCheck validates a check and sets its spec. Nodes compare specs, so the format must not change.
func (c *compiler) finishCheck(at string, h *config.HealthCheck, p *HealthCheck) *HealthCheck {
	if a := h.Agent; a != nil {
		p.Options.Agent = &health.Agent{
			Port: uint16(a.Port), Send: c.payload(at+".agent.send", a.Send), Interval: time.Duration(a.Interval),
			Strict: a.Strict,
		}
	}
	text, _ := json.Marshal(h) // all its fields can be encoded
	p.spec = fmt.Sprintf("%s %s proxy=%d", p.Kind, text, p.Params.ProxyProtocol)
	if t := p.tls; t != nil {
		p.spec += fmt.Sprintf(" tls=%q,%t,%x,%d,%d,%d",
			t.serverName, t.insecure, sha256.Sum256(t.rootCAs), t.min, t.max, len(t.certificates))
	}
	_, err := health.New(p.Kind, p.Params)
	c.ok(at, err)
	return p
}

// httpCheck compiles the health check of an HTTP service. By default, the check connects in the same way as requests.
func (c *compiler) httpCheck(at string, h *config.HealthCheck, t Transport) *HealthCheck {
	p := c.baseCheck(at, h, t.ProxyProtocol)
	if h.Type == "http" {
		p.Params.HTTP.FollowRedirects = h.FollowRedirects == nil || *h.FollowRedirects
		p.Params.HTTP.HTTP2 = t.HTTP2 == exchange.OnlyHTTP2 && h.Scheme == "" && h.Port == 0
		p.Params.HTTP.HTTP1 = t.TLS != nil && t.HTTP2 == exchange.NoHTTP2
	}
	if h.Scheme == "https" || (h.Scheme == "" && t.TLS != nil) {
		p.tls = cmp.Or(p.tls, t.TLS, &ClientTLS{insecure: true})
		p.Params.TLS = &health.TLS{}
	}
	return c.finishCheck(at, h, p)
}

func (c *compiler) payload(at, text string) []byte {
	if text == "" {
		return nil
	}
	b, err := health.ParsePayload(text)
	c.ok(at, err)
	return b
}

func headersOf(headers map[string]string) http.Header {
	if len(headers) == 0 {
		return nil
	}
	out := make(http.Header, len(headers))
	for name, value := range headers {
		out.Set(name, value)
	}
	return out
}

// Role returns the type of the check and the role that it requires, or "" if it requires no role.
func (c *HealthCheck) Role() string {
	if c == nil || c.Params.Role.Want == "" {
		return ""
	}
	return c.Kind + " " + string(c.Params.Role.Want)
}

// HasAgent reports whether the check, which may be nil, polls an agent.
func (c *HealthCheck) HasAgent() bool { return c != nil && c.Options.Agent != nil }

// RequiresNewRole reports whether the check requires a role that differs from before, an earlier result of Role.
func (c *HealthCheck) RequiresNewRole(before string) bool {
	return c.Role() != "" && c.Role() != before
}

// SpecFor returns the hash of all settings that affect the result of a probe of e.
func (c *HealthCheck) SpecFor(e upstream.Endpoint) uint64 {
	if e.CheckPort == 0 {
		return cluster.SpecOf(c.spec)
	}
	return cluster.SpecOf(fmt.Sprintf("%s port=%d", c.spec, e.CheckPort))
}

// NewProber returns the prober for backends with the host name and check port of e. As in requests, the host name is
// the default Host header and TLS server name. shared has the state that all role checks share.
func (c *HealthCheck) NewProber(e upstream.Endpoint, shared health.RoleCheck) (health.Prober, error) {
	params := c.Params
	params.Role.Sessions, params.Role.Peers = shared.Sessions, shared.Peers
	if e.CheckPort != 0 { // like healthCheck.port, this is another service on the server
		params.Port, params.ProxyProtocol, params.HTTP.HTTP2 = e.CheckPort, 0, false
	}
	if c.pgpass != nil {
		params.Login.Password = c.pgpass.password(e, params.Port)
	}
	for _, cert := range loadAll(c.certificate) {
		params.Login.Certificate = cert
	}
	if host := e.Host; host != "" {
		if params.Port != 0 {
			host = net.JoinHostPort(e.ServerName(), strconv.Itoa(int(params.Port)))
		}
		if params.HTTP.Headers.Get("Host") == "" && !params.HTTP.NoDefaultHeaders {
			params.HTTP.Host = cmp.Or(params.HTTP.Host, host)
		}
		params.GRPC.Host = cmp.Or(params.GRPC.Host, host)
		if params.TLS != nil {
			t := *params.TLS
			t.ServerName = cmp.Or(t.ServerName, e.ServerName())
			params.TLS = &t
		}
	}
	settings := c.tls
	switch {
	case c.trafficTLS == nil:
	case params.Port == 0:
		settings = c.trafficTLS
	case params.TLS != nil: // another port may have another certificate, or no TLS
		params.TLS = &health.TLS{ServerName: params.TLS.ServerName, Certificates: NewClientTLS(c.trafficTLS).Certificates}
	}
	if settings != nil {
		t := NewClientTLS(settings)
		transport := health.TLS{
			ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify, Verify: true,
			RootCAs: t.RootCAs, Certificates: t.Certificates,
		}
		if s := &params.Role.Sentinel; s.DetectTLS || s.TLS != nil {
			s.TLS = &transport
		}
		server := transport
		server.ServerName = cmp.Or(t.ServerName, e.ServerName())
		server.SkipNameVerify = c.skipName
		if c.Kind == "tcp" && settings == c.trafficTLS {
			c.tlsStart.applyTo(&server)
		}
		params.TLS = &server
	}
	return health.New(c.Kind, params)
}
