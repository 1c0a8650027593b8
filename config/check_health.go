package config

import (
	"fmt"
	"slices"
	"strings"
)

// healthTypes lists the check types for each kind of service. The first is the
// default.
var healthTypes = map[string][]string{
	"TCP":  {"tcp", "tls", "http", "postgres", "mysql", "redis", "patroni", "grpc"},
	"UDP":  {"udp", "dns", "tftp", "tcp", "http"},
	"HTTP": {"http", "grpc", "tcp", "tls"},
}

// healthKeys lists the keys that apply to some check types only, with those types.
var healthKeys = map[string][]string{
	"send":            {"tcp", "tls", "udp"},
	"expect":          {"tcp", "tls", "udp"},
	"scheme":          {"http", "grpc", "patroni"},
	"service":         {"grpc"},
	"path":            {"http", "patroni", "tftp"},
	"method":          {"http"},
	"status":          {"http"},
	"headers":         {"http"},
	"followRedirects": {"http"},
	"hostname":        {"http", "tls", "grpc"},
	"role":            {"postgres", "mysql", "redis", "patroni"},
	"sentinel":        {"redis"},
	"user":            {"postgres", "mysql"}, // and redis, with role
	"database":        {"postgres"},
	"name":            {"dns"},
	"recordType":      {"dns"},
}

func (h *HealthCheck) check(c *checker, at, family string) {
	h.checkMode(c, at, family)
	if h.Type == "" {
		h.Type = healthTypes[family][0]
	}
	if !slices.Contains(healthTypes[family], h.Type) {
		c.fail(at+".type", fmt.Sprintf("%s does not fit a %s service", h.Type, family),
			"one of "+strings.Join(healthTypes[family], ", "))
		return
	}
	if c.brokenAt(at+".type") || family == "HTTP" && c.brokenAt(at+".mode") {
		return // the allowed keys depend on the type
	}
	given := map[string]bool{
		"send": h.Send != "", "expect": h.Expect != "", "scheme": h.Scheme != "", "service": h.Service != "", "path": h.Path != "",
		"method": h.Method != "", "status": h.Status != 0, "headers": h.Headers != nil,
		"followRedirects": h.FollowRedirects != nil,
		"hostname":        h.Hostname != "", "role": h.Role != "", "sentinel": h.Sentinel != nil, "user": h.User != "" && (h.Type != "redis" || h.Role == ""), "database": h.Database != "", "name": h.Name != "",
		"recordType": h.RecordType != "",
	}
	for _, key := range sortedKeys(healthKeys) {
		if fits := healthKeys[key]; given[key] && !slices.Contains(fits, h.Type) {
			c.fail(at+"."+key, fmt.Sprintf("has no effect for type %s", h.Type), "only for type "+strings.Join(fits, ", "))
		}
	}
	h.checkValues(c, at)
	h.normalize(family)
	if family == "TCP" {
		h.warnIfDatabase(c, at)
	}
}

// checkMode replaces Traefik's mode by type. Only HTTP services have mode and
// followRedirects.
func (h *HealthCheck) checkMode(c *checker, at, family string) {
	switch {
	case family != "HTTP":
		if h.Mode != "" {
			c.fail(at+".mode", unsupportedMessage, "write type")
		}
		if h.FollowRedirects != nil {
			c.fail(at+".followRedirects", unsupportedMessage, "redirects are healthy unless status is set")
			h.FollowRedirects = nil
		}
	case h.Mode != "" && h.Type != "":
		c.fail(at+".mode", "duplicates type", "keep one of them")
	case h.Mode != "":
		h.Type, h.Mode = h.Mode, ""
	}
}

// checkValues checks the values of keys of one check type.
func (h *HealthCheck) checkValues(c *checker, at string) {
	const maxPayload, maxService = 4096, 1024
	switch {
	case len(h.Send) > maxPayload:
		c.failf(at+".send", "longer than %d bytes", maxPayload)
	case len(h.Expect) > maxPayload:
		c.failf(at+".expect", "longer than %d bytes", maxPayload)
	case h.Type == "dns" && h.Name == "":
		c.fail(at+".name", "missing", "the name to ask for")
	case h.Type == "dns" && !isDomainName(h.Name):
		c.failf(at+".name", "%q is not a domain name", abbreviated(h.Name))
	case len(h.Service) > maxService:
		c.failf(at+".service", "longer than %d bytes", maxService)
	case h.MaxLag != 0 && h.Type == "patroni":
		c.fail(at+".maxLag", "has no effect for type patroni", "Patroni counts bytes: write path: /replica?lag=16MB")
	case h.PasswordFile != "" && h.Type == "patroni":
		c.fail(at+".passwordFile", "has no effect for type patroni", "remove it: Patroni answers everybody")
	case h.MaxLag != 0 && h.Role != "replica":
		c.fail(at+".maxLag", "has no effect without role: replica", "")
	case h.Sentinel != nil && h.Role == "":
		c.fail(at+".sentinel", "has no effect without role", "add role: primary")
	case h.PasswordFile != "" && h.Role == "":
		c.fail(at+".passwordFile", "has no effect without role", "remove it: a server that refuses a login without a password is working")
	case h.Type == "udp" && h.Send == "":
		c.fail(at+".send", "missing", "set the data to send: UDP has no connection to check")
	}
	if h.Type == "tftp" && len(h.Path) > 255 {
		c.fail(at+".path", "longer than 255 bytes", "")
	}
	if h.Path != "" && h.Type != "tftp" && (!strings.HasPrefix(h.Path, "/") || strings.ContainsFunc(h.Path, notVisible)) {
		c.failf(at+".path", "%q is not the path of a request: it must start with / and have no spaces", abbreviated(h.Path))
	}
	if h.Method != "" && !isToken(h.Method) {
		c.failf(at+".method", "%q is not a method", abbreviated(h.Method))
	}
	if strings.ContainsFunc(h.Hostname, notVisible) {
		c.failf(at+".hostname", "%q is not a host name", abbreviated(h.Hostname))
	}
	c.headers(at+".headers", h.Headers)
	if h.Sentinel != nil {
		if h.Sentinel.User != "" && h.Sentinel.PasswordFile == "" {
			c.fail(at+".sentinel.user", "has no effect without passwordFile", "")
		}
		for i, s := range h.Sentinel.Servers {
			if _, wrong := parseServerAddress(s); wrong != nil {
				c.fail(fmt.Sprintf("%s.sentinel.servers[%d]", at, i), wrong.message, wrong.hint)
			}
		}
	}
}

// headers checks headers of requests that weir sends by itself.
func (c *checker) headers(at string, headers map[string]string) {
	for _, name := range sortedKeys(headers) {
		value := headers[name]
		switch {
		case !isToken(name):
			c.failf(at+"."+name, "%q is not a header name", abbreviated(name))
		case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }):
			c.failf(at+"."+name, "%q has a control character", abbreviated(value))
		}
	}
}

// isDomainName reports whether s is a valid domain name: labels of 1 to 63 bytes,
// 253 bytes in total without the final dot (RFC 1035 section 2.3.4), or "." for
// the root.
func isDomainName(s string) bool {
	if s == "." {
		return true
	}
	bare := strings.TrimSuffix(s, ".")
	if len(bare) > 253 || strings.ContainsFunc(bare, func(r rune) bool { return notVisible(r) || r > '~' }) {
		return false
	}
	for label := range strings.SplitSeq(bare, ".") {
		if label == "" || len(label) > 63 {
			return false
		}
	}
	return true
}

// notVisible reports whether r is a space or control character.
func notVisible(r rune) bool { return r <= ' ' || r == 0x7f }

// isToken reports whether s is a token of RFC 9110 section 5.6.2.
func isToken(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return r <= ' ' || r >= 0x7f || strings.ContainsRune("\"(),/:;<=>?@[\\]{}", r)
	})
}
