package server

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/l7/exchange"
)

// check plans a health check. version is that of the PROXY header that the service sends; 0 = none. A check of the same port needs
// the header, too; one of another port does not.
func (c *compiler) check(at string, h *config.HealthCheck, version int) *checkPlan {
	p := checkOf(h)
	p.params.Login = health.Login{User: h.User, Password: c.password(h.PasswordFile), Database: h.Database}
	p.params.Role = health.RoleCheck{Want: health.Role(h.Role), MaxLag: time.Duration(h.MaxLag), Fall: h.Fall}
	if s := h.Sentinel; s != nil {
		p.params.Role.Sentinel = health.Sentinel{Master: s.Master, Servers: s.Servers, User: s.User, Password: c.password(s.PasswordFile)}
		if p.params.Role.Sentinel.DetectTLS = s.TLS == nil; s.TLS != nil && *s.TLS {
			p.params.Role.Sentinel.TLS = &health.TLS{Verify: true} // prober replaces it by the service's settings, if there are any
		}
	}
	if h.Port == 0 {
		p.params.ProxyProtocol = version
	}
	p.spec = specOf(h, p)
	switch h.Type {
	case "dns":
		p.params.DNS = health.DNS{Name: h.Name, RecordType: h.RecordType}
	case "tcp", "tls", "udp":
		p.params.Exchange = health.SendExpect{Send: c.payload(at+".send", h.Send), Expect: c.payload(at+".expect", h.Expect)}
	case "http", "patroni", "tftp":
		p.params.HTTP = health.HTTP{
			Method: h.Method, Path: h.Path, Host: h.Hostname, Headers: headersOf(h.Headers), Status: h.Status,
		}
	}
	switch {
	case h.Type == "tls":
		p.params.TLS = &health.TLS{ServerName: h.Hostname}
	case (h.Type == "http" || h.Type == "patroni") && h.Scheme == "https":
		p.params.TLS = &health.TLS{} // the prober takes the server name from Host
	}
	if _, err := health.New(p.kind, p.params); err != nil {
		c.fail(at, err.Error(), "")
	}
	return p
}

// password returns the content of a file without the end of its line.
func (c *compiler) password(file string) string {
	return strings.TrimRight(string(c.files[file]), "\r\n")
}

// checkOf returns the settings that all health checks have.
func checkOf(h *config.HealthCheck) *checkPlan {
	p := &checkPlan{
		kind:   h.Type,
		params: health.Params{Port: uint16(h.Port)},
		options: health.Options{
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
		p.options.Jitter = -1 // health.Options uses a default for 0
	}
	return p
}

// specOf describes everything that affects the result of a probe.
func specOf(h *config.HealthCheck, p *checkPlan) string {
	text, err := json.Marshal(h)
	if err != nil {
		text = fmt.Append(nil, err) // not reached: all of it can be marshalled
	}
	spec := fmt.Sprintf("%s %s proxy=%d", p.kind, text, p.params.ProxyProtocol)
	if t := p.tls; t != nil {
		spec += fmt.Sprintf(" tls=%q,%t,%x,%d,%d,%d", t.serverName, t.insecure, sha256.Sum256(t.rootCAs), t.min, t.max, len(t.certificates))
	}
	return spec
}

// httpCheck plans a health check of HTTP backends. Unless the check says otherwise, it connects as requests do.
func (c *compiler) httpCheck(at string, h *config.HealthCheck, t transportPlan) *checkPlan {
	p := checkOf(h)
	if h.Port == 0 {
		p.params.ProxyProtocol = t.proxyProtocol
	}
	if h.Type == "http" {
		p.params.HTTP = health.HTTP{
			Method: h.Method, Path: h.Path, Host: h.Hostname, Headers: headersOf(h.Headers), Status: h.Status,
			FollowRedirects: h.FollowRedirects == nil || *h.FollowRedirects,
			HTTP2:           t.http2 == exchange.OnlyHTTP2 && h.Scheme == "" && h.Port == 0,
			HTTP1:           t.tls != nil && t.http2 == exchange.NoHTTP2,
		}
	}
	if h.Type == "grpc" {
		p.params.GRPC = health.GRPC{Host: h.Hostname, Service: h.Service}
	}
	if h.Scheme == "https" || h.Scheme == "" && t.tls != nil {
		p.tls = cmp.Or(t.tls, &clientTLSPlan{insecure: true})
		p.params.TLS = &health.TLS{}
	}
	p.spec = specOf(h, p)
	if _, err := health.New(p.kind, p.params); err != nil {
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
