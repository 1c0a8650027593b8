package plan

import (
	"crypto/x509"
	"fmt"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
)

// metricsOf returns which metrics the admin endpoint has.
func metricsOf(m *config.Metrics) admin.MetricsSelection {
	s := m.Selected()
	return admin.MetricsSelection{
		NoEntrypoints: !s.AddEntryPointsLabels, NoRouters: !s.AddRoutersLabels, NoServices: !s.AddServicesLabels, NoBackends: !s.AddServersLabels,
	}
}

// Access says who may use the admin endpoint.
type Access struct {
	login         bool
	routedLogin   bool
	tokens        []admin.Token
	certificate   *Certificate // nil = no TLS
	clientCAs     []byte       // PEM
	roles         map[string]admin.Role
	privateProbes bool
	publicMetrics bool
	auditLog      string
}

// adminAccess plans who may use the admin endpoint and reports unusable files.
func (c *compiler) adminAccess() Access {
	a := &c.cfg.Admin
	p := Access{
		login: a.NeedsLogin(), routedLogin: a.NeedsRoutedLogin(), tokens: c.adminTokens(),
		privateProbes: !a.PublicProbes, publicMetrics: a.PublicMetrics, auditLog: a.AuditLog,
	}
	if t := a.TLS; t != nil {
		own, _ := c.certificate("admin.tls", t.CertFile, t.KeyFile)
		p.certificate = &own
		p.clientCAs = c.caFiles("admin.tls.caFiles", t.CAFiles)
		p.roles = make(map[string]admin.Role, len(t.Roles))
		for name, role := range t.Roles {
			p.roles[name] = admin.Role(role)
		}
	}
	return p
}

func (c *compiler) adminTokens() []admin.Token {
	var all []admin.Token
	names := make(map[string]string) // by token
	for _, name := range control.SortedKeys(c.cfg.Admin.Tokens) {
		t, at := c.cfg.Admin.Tokens[name], "admin.tokens."+name+".file"
		token, err := config.ParseAdminToken(c.files[t.File])
		if err != nil {
			c.fail(at, t.File+" "+err.Error(), "make one with: openssl rand -hex 32")
			continue
		}
		if other, taken := names[token]; taken {
			c.fail(at, fmt.Sprintf("the same token as that of %s", other), "the audit log could not tell them apart: make one with: openssl rand -hex 32")
			continue
		}
		names[token] = name
		all = append(all, admin.Token{Name: name, Role: admin.Role(t.Role), Secret: admin.Secret(token)})
	}
	return all
}

// Access returns the plan in the terms of the admin endpoint.
func (p Access) Access() admin.Access {
	a := admin.Access{
		Login: p.login, RoutedLogin: p.routedLogin, Tokens: p.tokens, Roles: p.roles,
		PublicProbes: !p.privateProbes, PublicMetrics: p.publicMetrics, AuditLog: p.auditLog,
	}
	if len(p.clientCAs) > 0 {
		a.ClientCAs = x509.NewCertPool()
		a.ClientCAs.AppendCertsFromPEM(p.clientCAs)
	}
	if p.certificate != nil {
		a.Certificate, _ = p.certificate.Load() // the compiler has checked it
	}
	return a
}
