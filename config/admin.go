package config

import (
	"errors"
	"fmt"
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

// adminRoles lists the roles for the admin endpoint.
var adminRoles = [...]string{"metrics", "readOnly", "full"}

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
