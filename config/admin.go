package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
)

// Admin is the endpoint for operators and monitoring.
type Admin struct {
	Address       string                 `yaml:"address" need:"true" secret:"no" doc:"ip:port the admin endpoint listens on, or unix:/path of a socket that owner and group can use. (restart)"`
	Login         string                 `yaml:"login" enum:"remote|always|never" doc:"Who needs a token or a client certificate. remote: everybody, unless address is on loopback or a Unix socket. always: everybody. never: nobody, even if others can reach the address. Default: remote, but an address that others can reach stays open, with a warning, while there are neither tokens nor client certificates."`
	Tokens        map[string]*AdminToken `yaml:"tokens" doc:"Tokens that give access, by the name that the audit log shows."`
	TLS           *AdminTLS              `yaml:"tls" doc:"Serves the endpoint over TLS."`
	PublicProbes  bool                   `yaml:"publicProbes" doc:"/livez, /healthz and /readyz need no login."`
	PublicMetrics bool                   `yaml:"publicMetrics" doc:"/metrics needs no login."`
	AuditLog      string                 `yaml:"auditLog" secret:"no" doc:"File for the audit log, one JSON object per line; default: only the log of weir."`
}

func (a *Admin) setDefaults() {
	*a = Admin{Address: "127.0.0.1:9901", PublicProbes: true}
}

func (a *Admin) check(c *checker) {
	if a.checkAddress(c) {
		a.checkTLS(c)
		a.checkLogin(c)
	}
}

// checkAddress checks the address and reports whether it is valid.
func (a *Admin) checkAddress(c *checker) bool {
	const at = "admin.address"
	if path, isUnix := strings.CutPrefix(a.Address, "unix:"); isUnix {
		if !filepath.IsAbs(path) {
			c.fail(at, "the path of the socket is not absolute", `write it like "unix:/run/weir/admin.sock"`)
		}
		return filepath.IsAbs(path)
	}
	l, err := ParseListen(a.Address)
	switch {
	case a.Address == "":
		return false
	case err != nil:
		c.fail(at, err.Error(), "")
		return false
	case l.Network != "tcp" || l.First != l.Last:
		c.failf(at, "%s: the admin endpoint listens on one TCP port", a.Address)
		return false
	}
	return true
}

func (a *Admin) checkTLS(c *checker) {
	t := a.TLS
	if t == nil {
		return
	}
	if strings.HasPrefix(a.Address, "unix:") {
		c.fail("admin.tls", "is not possible on a Unix socket", "remove it; the permissions of the socket file protect it")
	}
	switch {
	case len(t.CAFiles) > 0 && len(t.Roles) == 0:
		c.fail("admin.tls.caFiles", "gives no role to anybody, because roles is missing", `write roles: { "*": readOnly, NAME: full }`)
	case len(t.CAFiles) == 0 && len(t.Roles) > 0:
		c.fail("admin.tls.roles", "has no effect without caFiles", "name the CA of the client certificates in caFiles")
	}
	c.enumValues("admin.tls.roles", t.Roles, []string{"metrics", "readOnly", "full"}, "role")
}

// checkLogin checks who needs a login. Releases without login accepted every address, so a configuration that says nothing
// about access stays valid and open, with a warning. One that does must say so if the endpoint is to be open.
func (a *Admin) checkLogin(c *checker) {
	const at = "admin.address"
	open := fmt.Sprintf("anyone who can connect to %s can control weir: the admin endpoint has no login", a.Address)
	remedy := "add admin.tokens or admin.tls.caFiles, or listen on this host only: "
	if l, err := ParseListen(a.Address); err == nil {
		remedy += `"127.0.0.1:` + strconv.Itoa(int(l.First)) + `"`
	}
	switch {
	case a.Login == "never" && a.hasLogin():
		c.warn("admin.login", "never lets clients read and drain without the tokens and client certificates", "remove login, or the tokens and caFiles")
	case a.Login == "never":
	case a.Login == "always" && !a.hasLogin():
		c.fail("admin.login", "nobody could log in", "add admin.tokens or admin.tls.caFiles")
	case a.isLocal() && a.hasLogin() && a.Login != "always" && !routesAdmin(c):
		c.warnf("admin.login", "write login: always, or remove the tokens and caFiles",
			"nobody needs to log in at %s, because only this host can reach it", a.Address)
	case a.isLocal():
	case !a.hasLogin() && (a.TLS != nil || a.Login != ""):
		c.fail(at, open, remedy+". If it must be open, write admin.login: never")
	case !a.hasLogin():
		c.warn(at, open, remedy+". If it must be open, write admin.login: never")
	case len(a.Tokens) > 0 && a.TLS == nil:
		c.warn("admin.tokens", "the network can read the tokens, because the endpoint has no TLS", "add admin.tls")
	}
}

// AdminToken gives access to those who know the content of a file.
type AdminToken struct {
	File string `yaml:"file" need:"true" secret:"no" doc:"File with the token, at least 16 characters; read again when it changes."`
	Role string `yaml:"role" enum:"metrics|readOnly|full" doc:"metrics: only /metrics and the probes. readOnly: everything that changes nothing. full: everything."`
}

func (t *AdminToken) setDefaults() { t.Role = "readOnly" }

// AdminTLS has the certificate of the admin endpoint, and the client certificates that give access.
type AdminTLS struct {
	CertFile string            `yaml:"certFile" need:"true" secret:"no" doc:"PEM file with the certificate and its chain, or its text."`
	KeyFile  string            `yaml:"keyFile" need:"true" secret:"no" doc:"PEM file with the private key, or its text."`
	CAFiles  []string          `yaml:"caFiles" secret:"no" doc:"PEM files with the CA certificates that verify client certificates, or their text."`
	Roles    map[string]string `yaml:"roles" secret:"no" doc:"Roles of client certificates, as for tokens, by common name or subject alternative name; * means all others. Required with caFiles."`
}

// hasLogin reports whether somebody can log in.
func (a *Admin) hasLogin() bool { return len(a.Tokens) > 0 || a.TLS != nil && len(a.TLS.CAFiles) > 0 }

// isLocal reports whether only this host can reach the endpoint.
func (a *Admin) isLocal() bool {
	if strings.HasPrefix(a.Address, "unix:") {
		return true
	}
	l, err := ParseListen(a.Address)
	return err == nil && l.Addr.IsLoopback()
}

// NeedsLogin reports whether the endpoint requires a token or a client certificate.
func (a *Admin) NeedsLogin() bool {
	switch a.Login {
	case "always":
		return true
	case "never":
		return false
	}
	return a.hasLogin() && !a.isLocal()
}

// NeedsRoutedLogin reports whether requests that come to the endpoint through a router require a token.
func (a *Admin) NeedsRoutedLogin() bool { return a.Login != "never" && a.hasLogin() }

// tokenFiles returns the files with tokens.
func (a *Admin) tokenFiles() []NamedFile {
	var all []NamedFile
	for _, name := range sortedKeys(a.Tokens) {
		all = append(all, NamedFile{"admin.tokens." + name + ".file", a.Tokens[name].File})
	}
	return all
}

const (
	minAdminToken = 16
	maxAdminToken = 1024
)

// ParseAdminToken returns the token in the content of a file. White space around it is ignored. The error does not repeat it.
func ParseAdminToken(content []byte) (string, error) {
	token := strings.TrimSpace(string(content))
	switch {
	case len(token) < minAdminToken:
		return "", fmt.Errorf("holds a token of %d characters, at least %d are needed", len(token), minAdminToken)
	case len(token) > maxAdminToken:
		return "", fmt.Errorf("is longer than %d characters", maxAdminToken)
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return "", errors.New("must hold one token, of visible ASCII characters without spaces")
	}
	return token, nil
}

// Metrics selects the metrics of the admin endpoint.
type Metrics struct {
	Prometheus *PrometheusMetrics `yaml:"prometheus" toggle:"null" doc:"What /metrics has."`
}

// PrometheusMetrics leaves out metrics, which makes /metrics smaller for large configurations. The keys are Traefik's, except
// AddServersLabels.
type PrometheusMetrics struct {
	AddEntryPointsLabels bool `yaml:"addEntryPointsLabels" doc:"Metrics of entrypoints."`
	AddRoutersLabels     bool `yaml:"addRoutersLabels" doc:"Metrics of routers."`
	AddServicesLabels    bool `yaml:"addServicesLabels" doc:"Metrics of services, their servers and their discovery."`
	AddServersLabels     bool `yaml:"addServersLabels" doc:"Metrics of servers."`
}

func (p *PrometheusMetrics) setDefaults() { *p = PrometheusMetrics{true, true, true, true} }

// Selected returns the selection of metrics. m may be nil, which selects all.
func (m *Metrics) Selected() PrometheusMetrics {
	if m == nil || m.Prometheus == nil {
		return PrometheusMetrics{true, true, true, true}
	}
	return *m.Prometheus
}
