package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// HealthCheck is an active health check. Which keys are allowed, apart from those
// for timing, depends on Type.
type HealthCheck struct {
	Type            string            `yaml:"type" enum:"tcp|tls|http|grpc|postgres|mysql|redis|patroni|dns|udp|tftp" provider:"yes" doc:"Protocol of the check; default: tcp for a TCP service, udp for a UDP service, http for an HTTP service."`
	Mode            string            `yaml:"mode" enum:"http|grpc" provider:"yes" doc:"HTTP services: Traefik's name for type; set only one of the two."`
	Interval        Duration          `yaml:"interval" min:"1ms" provider:"yes" doc:"Time between two checks of one server."`
	Timeout         Duration          `yaml:"timeout" min:"1ms" provider:"yes" doc:"Timeout of one check."`
	Fall            int               `yaml:"fall" min:"1" max:"1000" provider:"yes" doc:"Consecutive failed checks until a server is down."`
	Rise            int               `yaml:"rise" min:"1" max:"1000" provider:"yes" doc:"Consecutive successful checks until it is up again."`
	Jitter          int               `yaml:"jitter" min:"0" max:"100" provider:"yes" doc:"Random variation of each interval, in percent."`
	FastInterval    Duration          `yaml:"fastInterval" min:"1ms" provider:"yes" doc:"Interval while a server changes between up and down; default: 500ms, or interval if that is shorter."`
	Unhealthy       Duration          `yaml:"unhealthyInterval" min:"1ms" provider:"yes" doc:"Interval while a server is down; default: interval."`
	Port            int               `yaml:"port" min:"1" max:"65535" provider:"yes" doc:"Port to check instead of the server's own; default for patroni: 8008."`
	Send            string            `yaml:"send" secret:"all" provider:"yes" doc:"tcp, tls, udp: data to send; required for udp."`
	Expect          string            `yaml:"expect" secret:"all" provider:"yes" doc:"tcp, tls, udp: what the response must contain, in the same notation as send. Without it, any response to a udp check is a success."`
	Scheme          string            `yaml:"scheme" enum:"http|https" provider:"yes" doc:"http, grpc: scheme of the check; default: that of the servers, or http."`
	Service         string            `yaml:"service" secret:"no" provider:"yes" doc:"grpc: service name to check; default: the server as a whole."`
	Path            string            `yaml:"path" secret:"url" provider:"yes" doc:"http: path of the request. patroni: default: /primary or /replica, by role. tftp: a file that the server must have."`
	Method          string            `yaml:"method" secret:"no" provider:"yes" doc:"http: method of the request."`
	Status          int               `yaml:"status" min:"100" max:"599" provider:"yes" doc:"http: expected status; default: any 2xx or 3xx."`
	Hostname        string            `yaml:"hostname" secret:"no" provider:"yes" doc:"http: Host header. tls, https: server name (SNI)."`
	Headers         map[string]string `yaml:"headers" secret:"all" provider:"yes" doc:"http: additional request headers."`
	FollowRedirects *bool             `yaml:"followRedirects" default:"true" provider:"yes" doc:"http, HTTP services: follow redirects and check the response at the end."`
	Role            string            `yaml:"role" enum:"primary|replica" provider:"yes" doc:"postgres, mysql, redis: the role that a server must have. Needs a user that may log in. patroni: default: primary."`
	MaxLag          Duration          `yaml:"maxLag" min:"1ms" provider:"yes" doc:"role: replica: how far a server may be behind the primary; default: any time."`
	Sentinel        *Sentinel         `yaml:"sentinel" provider:"yes" doc:"redis, with role: the Sentinels that decide which server is the master."`
	User            string            `yaml:"user" secret:"no" provider:"yes" doc:"postgres, mysql: user name to log in with, without a password unless role is set; default: weir. redis, with role: default: the default user."`
	PasswordFile    string            `yaml:"passwordFile" secret:"no" provider:"no" doc:"role: file with the password of the user, read again when it changes."`
	Database        string            `yaml:"database" secret:"no" provider:"yes" doc:"postgres: database name; default: that of the user, with role: postgres."`
	Name            string            `yaml:"name" secret:"no" provider:"yes" doc:"dns: name to query. NOERROR and NXDOMAIN are successes; SERVFAIL, REFUSED and others are failures."`
	RecordType      string            `yaml:"recordType" enum:"A|AAAA|SOA|NS|SRV|TXT|MX|PTR|CNAME" default:"\"A\"" provider:"yes" doc:"dns: record type to query."`
}

// Sentinel says who decides which Redis server is the master.
type Sentinel struct {
	Master       string   `yaml:"master" need:"true" secret:"no" provider:"yes" doc:"Name of the master, as in sentinel monitor."`
	Servers      []string `yaml:"servers" need:"true" secret:"url" provider:"yes" doc:"Addresses of the Sentinels: host:port."`
	User         string   `yaml:"user" secret:"no" provider:"yes" doc:"User to log in with at the Sentinels; default: their default user."`
	PasswordFile string   `yaml:"passwordFile" secret:"no" provider:"no" doc:"File with the password of the Sentinels, if they have one; read again when it changes."`
	TLS          *bool    `yaml:"tls" provider:"yes" doc:"Whether the Sentinels use TLS, with the settings of serversTransport.tls. Default: if the service has these, TLS for each Sentinel that does not respond in plaintext."`
}

func (h *HealthCheck) setDefaults() {
	*h = HealthCheck{
		Interval: Duration(2 * time.Second), Timeout: Duration(time.Second),
		Fall: 3, Rise: 2, Jitter: 10,
	}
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
	for _, f := range keysOf(reflect.TypeFor[HealthCheck]()) {
		key, given := f.key, !reflect.ValueOf(h).Elem().Field(f.index).IsZero()
		if key == "user" && h.Type == "redis" && h.Role != "" {
			continue
		}
		if fits := healthKeys[key]; given && fits != nil && !slices.Contains(fits, h.Type) {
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
	c.token(at+".method", h.Method, "a method")
	c.serverName(at+".hostname", h.Hostname)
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

// normalize sets the defaults that depend on other keys. family is TCP, UDP or HTTP;
// for HTTP, the scheme stays empty because the servers determine it.
func (h *HealthCheck) normalize(family string) {
	h.FastInterval = cmp.Or(h.FastInterval, min(h.Interval, Duration(500*time.Millisecond)))
	h.Unhealthy = cmp.Or(h.Unhealthy, h.Interval)
	if h.Type == "dns" {
		h.RecordType = cmp.Or(h.RecordType, "A")
	}
	if h.Type == "patroni" {
		h.Role = cmp.Or(h.Role, "primary")
		h.Port = cmp.Or(h.Port, 8008)
		h.Scheme = cmp.Or(h.Scheme, "http")
	}
	if h.Type != "http" {
		return
	}
	h.Path = cmp.Or(h.Path, "/")
	h.Method = cmp.Or(h.Method, "GET")
	if family != "HTTP" {
		h.Scheme = cmp.Or(h.Scheme, "http")
		return
	}
	if h.FollowRedirects == nil {
		follow := true
		h.FollowRedirects = &follow
	}
}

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
