package config

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"

	"github.com/weirlb/weir/internal/file/textfile"
)

// Admin is the endpoint for operators and monitoring.
type Admin struct {
	Address        string                 `yaml:"address" need:"true" secret:"no" doc:"Address of the admin endpoint: ip:port, or unix:/path for a socket that its owner and group can use. A change requires a restart."`
	Login          string                 `yaml:"login" enum:"remote|always|never" doc:"Which clients need a token or a client certificate. remote requires one unless address is a loopback address or a Unix socket. always requires one from every client. never requires none: everyone who can connect may read and drain. Default: remote if there are tokens or client certificates. Without them, other hosts get only the probes and /metrics."`
	OthersReadOnly bool                   `yaml:"othersReadOnly" json:",omitzero" doc:"Without a login, only root, weir's own user and clients of the Unix socket can change anything or see the paths of requests. false lets everyone who can connect read everything and drain servers. Default: true, unless login is never."`
	Tokens         map[string]*AdminToken `yaml:"tokens" doc:"Access tokens, by the name that appears in the audit log."`
	TLS            *AdminTLS              `yaml:"tls" doc:"Serves the admin endpoint over TLS, optionally with client certificates (mTLS)."`
	PublicProbes   bool                   `yaml:"publicProbes" doc:"Serves /livez, /healthz and /readyz without authentication."`
	PublicMetrics  bool                   `yaml:"publicMetrics" doc:"Serves /metrics without authentication."`
	AuditLog       string                 `yaml:"auditLog" secret:"no" doc:"File for the audit log, with one JSON object per line. Default: audit records go only to weir's log."`

	HAProxySockets []HAProxySocket `yaml:"haproxySockets" json:",omitzero" doc:"Unix sockets that accept common commands of HAProxy's runtime API. The permissions of the socket file control access, instead of tokens."`

	// othersOperate records a written othersReadOnly: false. OthersReadOnly is false for a missing key too, because the
	// checksum of a configuration must be equal in all releases.
	othersOperate bool
}

func (a *Admin) setDefaults() {
	*a = Admin{Address: "127.0.0.1:9901", PublicProbes: true}
}

func (a *Admin) check(c *checker) {
	a.othersOperate = !a.OthersReadOnly && c.cfg.Written("admin.othersReadOnly")
	checkHAProxySockets(c, a)
	if a.checkAddress(c) {
		a.checkTLS(c)
		a.checkLogin(c)
	}
}

// maxSocketFile is the longest path at which Linux creates a Unix socket.
const maxSocketFile = 107

// checkAddress checks the address and reports whether it is valid.
func (a *Admin) checkAddress(c *checker) bool {
	const at = "admin.address"
	if path, isUnix := strings.CutPrefix(a.Address, "unix:"); isUnix {
		if !filepath.IsAbs(path) {
			c.fail(at, "the path of the socket is not absolute", `write it like "unix:/run/weir/admin.sock"`)
		}
		if len(path) > maxSocketFile {
			c.failf(at, "the path of the socket has more than %d bytes", maxSocketFile)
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
	case strings.ContainsAny(a.Address[strings.LastIndexByte(a.Address, ':'):], "/-"):
		c.fail(at, a.Address+": nothing may follow the port", `write it like "127.0.0.1:9901"`)
		return false
	}
	return true
}

// socket returns the TCP address of the endpoint, or the zero value. A wildcard covers both IP versions.
func (a *Admin) socket() Listen {
	l, _ := ParseListen(a.Address) // checkAddress reports the error
	if l.everywhere() {
		l.Addr = netip.Addr{}
	}
	return l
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
		c.fail("admin.tls.caFiles", "gives no client a role, because roles is missing", `write roles: { "*": readOnly, NAME: full }`)
	case len(t.CAFiles) == 0 && len(t.Roles) > 0:
		c.fail("admin.tls.roles", "has no effect without caFiles", "name the CA of the client certificates in caFiles")
	}
	c.enumValues("admin.tls.roles", t.Roles, []string{"metrics", "readOnly", "full"}, "role")
}

// checkLogin checks who needs a login.
func (a *Admin) checkLogin(c *checker) {
	const at, addLogin = "admin.address", "add admin.tokens or admin.tls.caFiles"
	switch {
	case a.Login == "never" && a.hasLogin():
		c.warn("admin.login", "with login: never, clients can read and drain without the tokens and client certificates", "write login: always; only if the endpoint must be open, remove the tokens and caFiles")
	case a.Login == "never":
	case !a.hasLogin() && (a.Login == "always" || (a.Login == "remote" && !a.isLocal())):
		c.fail("admin.login", "no client could log in", addLogin)
	case a.isLocal():
	case !a.hasLogin() && a.othersOperate:
		c.warn(at, "with othersReadOnly: false, anyone who can connect to "+a.Address+" can control weir",
			addLogin+". If the endpoint must be open, write admin.login: never")
	case !a.hasLogin() && !a.PublicMetrics:
		c.warn(at, "other hosts get only the probes and /metrics at "+a.Address+", because they cannot log in",
			"if that is enough, write admin.publicMetrics: true. For commands and the dashboard, "+addLogin+
				", or open them to everyone with admin.login: never")
	case len(a.Tokens) > 0 && a.TLS == nil:
		c.warn("admin.tokens", "the network can read the tokens, because the endpoint has no TLS", "add admin.tls")
	}
}

// AdminToken gives access to those who know the content of a file.
type AdminToken struct {
	File string `yaml:"file" need:"true" secret:"no" doc:"File that contains the token, which must have at least 16 characters. weir reads the file again when it changes."`
	Role string `yaml:"role" enum:"metrics|readOnly|full" doc:"Permissions of the token. metrics allows only /metrics and the probes. readOnly allows every request that changes nothing. full allows everything."`
}

func (t *AdminToken) setDefaults() { t.Role = "readOnly" }

// AdminTLS has the certificate of the admin endpoint, and the client certificates that give access.
type AdminTLS struct {
	CertFile string            `yaml:"certFile" need:"true" secret:"no" doc:"Certificate and its chain, as a PEM file or PEM text."`
	KeyFile  string            `yaml:"keyFile" need:"true" secret:"no" doc:"Private key of the certificate, as a PEM file or PEM text."`
	CAFiles  []string          `yaml:"caFiles" secret:"no" doc:"CA certificates that verify client certificates, as PEM files or PEM text."`
	Roles    map[string]string `yaml:"roles" secret:"no" doc:"Role of each client certificate (metrics, readOnly or full), by common name or subject alternative name. The name * matches all other certificates. Required with caFiles."`
}

// hasLogin reports whether somebody can log in.
func (a *Admin) hasLogin() bool { return len(a.Tokens) > 0 || (a.TLS != nil && len(a.TLS.CAFiles) > 0) }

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

// RestrictsOthers reports whether clients without a login are restricted unless they are root or weir's user.
func (a *Admin) RestrictsOthers() bool { return a.Login != "never" && !a.othersOperate }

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
	token := strings.TrimSpace(string(textfile.Decode(content)))
	switch {
	case len(token) < minAdminToken:
		return "", fmt.Errorf("holds a token of %s, at least %d are needed", plural(len(token), "character"), minAdminToken)
	case len(token) > maxAdminToken:
		return "", fmt.Errorf("is longer than %d characters", maxAdminToken)
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return "", errors.New("must hold one token, of visible ASCII characters without spaces")
	}
	return token, nil
}
