package plan

import (
	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
)

func metricsOf(m *config.Metrics) admin.MetricsSelection {
	s := m.Selected()
	return admin.MetricsSelection{
		NoEntrypoints: !s.AddEntryPointsLabels, NoRouters: !s.AddRoutersLabels,
		NoServices: !s.AddServicesLabels, NoBackends: !s.AddServersLabels, NoIdle: m != nil && !m.IdleSeries,
		Traefik: m.HasTraefikNames(),
	}
}

// AdminAccess is the access control of the admin endpoint. The zero value has the defaults.
type AdminAccess struct {
	options       admin.Access // without the settings in the fields below
	certificate   *Certificate // nil means no TLS
	clientCAs     []byte       // PEM
	privateProbes bool
	openToOthers  bool
}

func (c *compiler) adminAccess() AdminAccess {
	a := &c.cfg.Admin
	p := AdminAccess{privateProbes: !a.PublicProbes, openToOthers: !a.RestrictsOthers(), options: admin.Access{
		OthersReadOnly: a.OthersReadOnly,
		Login:          a.NeedsLogin(), RoutedLogin: a.NeedsRoutedLogin(), Tokens: c.adminTokens(),
		PublicMetrics: a.PublicMetrics, AuditLog: a.AuditLog,
	}}
	if t := a.TLS; t != nil {
		p.certificate = new(c.certificate("admin.tls", t.CertFile, t.KeyFile))
		p.clientCAs = c.caFiles("admin.tls.caFiles", t.CAFiles)
		p.options.Roles = make(map[string]admin.Role, len(t.Roles))
		for name, role := range t.Roles {
			p.options.Roles[name] = admin.Role(role)
		}
	}
	return p
}

func (c *compiler) adminTokens() (all []admin.Token) {
	const hint = "create a token with: openssl rand -hex 32"
	names := make(map[string]string) // by token
	for _, name := range control.SortedKeys(c.cfg.Admin.Tokens) {
		t, at := c.cfg.Admin.Tokens[name], "admin.tokens."+name+".file"
		token, err := config.ParseAdminToken(c.files[t.File])
		if err != nil {
			c.fail(at, t.File+" "+err.Error(), hint)
		} else if other, taken := names[token]; taken {
			c.fail(at, "has the same token as "+other+", so the audit log could not distinguish them", hint)
		} else {
			names[token] = name
			all = append(all, admin.Token{Name: name, Role: admin.Role(t.Role), Secret: admin.Secret(token)})
		}
	}
	return all
}

// Build returns the settings in the form that package admin uses.
func (p AdminAccess) Build() admin.Access {
	a := p.options
	a.PublicProbes, a.RestrictOthers, a.ClientCAs = !p.privateProbes, !p.openToOthers, certPool(p.clientCAs)
	if p.certificate != nil {
		a.Certificate, _ = p.certificate.Load() // Compile has validated it
	}
	return a
}
