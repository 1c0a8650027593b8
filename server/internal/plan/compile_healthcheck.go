package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/upstream"
)

// check plans a health check. version is that of the PROXY header that the service sends; 0 = none. A check of the same port needs
// the header, too; one of another port does not.
func (c *compiler) check(at string, h *config.HealthCheck, version int) *HealthCheck {
	p := checkOf(h)
	p.Params.Login = health.Login{User: h.User, Password: c.password(h.PasswordFile), Database: h.Database}
	p.Params.Role = health.RoleCheck{Want: health.Role(h.Role), MaxLag: time.Duration(h.MaxLag), Fall: h.Fall}
	if s := h.Sentinel; s != nil {
		p.Params.Role.Sentinel = health.Sentinel{Master: s.Master, Servers: s.Servers, User: s.User, Password: c.password(s.PasswordFile)}
		if p.Params.Role.Sentinel.DetectTLS = s.TLS == nil; s.TLS != nil && *s.TLS {
			p.Params.Role.Sentinel.TLS = &health.TLS{Verify: true} // prober replaces it by the service's settings, if there are any
		}
	}
	if h.Port == 0 {
		p.Params.ProxyProtocol = version
	}
	p.spec = specOf(h, p)
	switch h.Type {
	case "dns":
		p.Params.DNS = health.DNS{Name: h.Name, RecordType: h.RecordType}
	case "tcp", "tls", "udp":
		p.Params.Exchange = health.SendExpect{Send: c.payload(at+".send", h.Send), Expect: c.payload(at+".expect", h.Expect)}
	case "http", "patroni", "tftp":
		p.Params.HTTP = health.HTTP{
			Method: h.Method, Path: h.Path, Host: h.Hostname, Headers: headersOf(h.Headers), Status: h.Status,
		}
	}
	switch {
	case h.Type == "tls":
		p.Params.TLS = &health.TLS{ServerName: h.Hostname}
	case (h.Type == "http" || h.Type == "patroni") && h.Scheme == "https":
		p.Params.TLS = &health.TLS{} // the prober takes the server name from Host
	}
	if _, err := health.New(p.Kind, p.Params); err != nil {
		c.fail(at, err.Error(), "")
	}
	return p
}

// password returns the content of a file without the end of its line.
func (c *compiler) password(file string) string {
	return strings.TrimRight(string(c.files[file]), "\r\n")
}

// checkOf returns the settings that all health checks have.
func checkOf(h *config.HealthCheck) *HealthCheck {
	p := &HealthCheck{
		Kind:   h.Type,
		Params: health.Params{Port: uint16(h.Port)},
		Options: health.Options{
			Interval:          time.Duration(h.Interval),
			FastInterval:      time.Duration(h.FastInterval),
			UnhealthyInterval: time.Duration(h.Unhealthy),
			Timeout:           time.Duration(h.Timeout),
			Rise:              h.Rise,
			Fall:              h.Fall,
			Jitter:            h.Jitter,
		},
	}
	if h.Jitter == 0 {
		p.Options.Jitter = -1 // health.Options uses a default for 0
	}
	return p
}

// specOf describes everything that affects the result of a probe.
func specOf(h *config.HealthCheck, p *HealthCheck) string {
	text, err := json.Marshal(h)
	if err != nil {
		text = fmt.Append(nil, err) // not reached: all of it can be marshalled
	}
	spec := fmt.Sprintf("%s %s proxy=%d", p.Kind, text, p.Params.ProxyProtocol)
	if t := p.tls; t != nil {
		spec += fmt.Sprintf(" tls=%q,%t,%x,%d,%d,%d", t.serverName, t.insecure, sha256.Sum256(t.rootCAs), t.min, t.max, len(t.certificates))
	}
	return spec
}

// httpCheck plans a health check of HTTP backends. Unless the check says otherwise, it connects as requests do.
func (c *compiler) httpCheck(at string, h *config.HealthCheck, t Transport) *HealthCheck {
	p := checkOf(h)
	if h.Port == 0 {
		p.Params.ProxyProtocol = t.ProxyProtocol
	}
	if h.Type == "http" {
		p.Params.HTTP = health.HTTP{
			Method: h.Method, Path: h.Path, Host: h.Hostname, Headers: headersOf(h.Headers), Status: h.Status,
			FollowRedirects: h.FollowRedirects == nil || *h.FollowRedirects,
			HTTP2:           t.HTTP2 == exchange.OnlyHTTP2 && h.Scheme == "" && h.Port == 0,
			HTTP1:           t.TLS != nil && t.HTTP2 == exchange.NoHTTP2,
		}
	}
	if h.Type == "grpc" {
		p.Params.GRPC = health.GRPC{Host: h.Hostname, Service: h.Service}
	}
	if h.Scheme == "https" || h.Scheme == "" && t.TLS != nil {
		p.tls = cmp.Or(t.TLS, &ClientTLS{insecure: true})
		p.Params.TLS = &health.TLS{}
	}
	p.spec = specOf(h, p)
	if _, err := health.New(p.Kind, p.Params); err != nil {
		c.fail(at, err.Error(), "")
	}
	return p
}

func (c *compiler) payload(at, written string) []byte {
	if written == "" {
		return nil
	}
	b, err := health.ParsePayload(written)
	if err != nil {
		c.fail(at, err.Error(), "")
	}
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

// Role returns the type of the check and the role that it requires; empty = it requires none.
func (c *HealthCheck) Role() string {
	if c == nil || c.Params.Role.Want == "" {
		return ""
	}
	return c.Kind + " " + string(c.Params.Role.Want)
}

// AsksNewRole reports whether the check requires another role than the one before.
func (c *HealthCheck) AsksNewRole(before string) bool { return c.Role() != "" && c.Role() != before }

// SpecFor returns the hash of all settings that affect the result of a probe of e.
func (c *HealthCheck) SpecFor(e upstream.Endpoint) uint64 {
	if e.CheckPort == 0 {
		return cluster.SpecOf(c.spec)
	}
	return cluster.SpecOf(fmt.Sprintf("%s port=%d", c.spec, e.CheckPort))
}

// NewProber returns the prober for backends with the host name and check port of e. Unless the check sets a host, a backend with a name gets that
// name as Host, as in requests, and as TLS server name. shared is what role checks share.
func (c *HealthCheck) NewProber(e upstream.Endpoint, shared health.RoleCheck) (health.Prober, error) {
	params := c.Params
	params.Role.Sessions, params.Role.Peers = shared.Sessions, shared.Peers
	if e.CheckPort != 0 { // another service of the server, as with healthCheck.port
		params.Port, params.ProxyProtocol, params.HTTP.HTTP2 = e.CheckPort, 0, false
	}
	if host := e.Host; host != "" {
		if params.Port != 0 {
			host = net.JoinHostPort(e.ServerName(), strconv.Itoa(int(params.Port)))
		}
		if params.HTTP.Headers.Get("Host") == "" {
			params.HTTP.Host = cmp.Or(params.HTTP.Host, host)
		}
		params.GRPC.Host = cmp.Or(params.GRPC.Host, host)
		if params.TLS != nil {
			t := *params.TLS
			t.ServerName = cmp.Or(t.ServerName, e.ServerName())
			params.TLS = &t
		}
	}
	if c.tls != nil {
		t := NewClientTLS(c.tls)
		transport := health.TLS{
			ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify, RootCAs: t.RootCAs, Certificates: t.Certificates, Verify: true,
		}
		if s := &params.Role.Sentinel; s.DetectTLS || s.TLS != nil {
			s.TLS = &transport
		}
		server := transport
		server.ServerName = cmp.Or(t.ServerName, e.ServerName())
		params.TLS = &server
	}
	return health.New(c.Kind, params)
}
