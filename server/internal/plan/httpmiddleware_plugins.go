package plan

import (
	"crypto/tls"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/plugins"
)

// plugins returns the compiler for a middleware of package plugins.
func (c *compiler) plugins(name string) plugins.Compiler {
	return plugins.Compiler{Cache: &c.custom.cache, Config: c.cfg, Files: c.files, Name: name, TLS: c.pluginTLS}
}

func (c *compiler) pluginTLS(t *config.ForwardAuthTLS) (*tls.Config, error) {
	own := *c
	own.problems = nil
	p := own.calloutTLS("tls", t.CA, t.Cert, t.Key, t.InsecureSkipVerify)
	if own.problems == nil {
		return NewClientTLS(p), nil
	}
	return nil, config.Problem{Path: own.problems[0].Path, Message: own.problems[0].Message}
}

// connPlugin adds the crowdSec or geoBlock of the TCP or UDP middleware at a path, if it has one.
func (c *compiler) connPlugin(at string, m Middleware, b *config.ConnCrowdSec, g *config.ConnGeoBlock) Middleware {
	var err error
	m.plugin, err = c.plugins(at).Conn(b, g)
	c.ok(at, err)
	return m
}

// Plugins returns the middlewares that package plugins has created.
func (p *Plan) Plugins() (all []*plugins.Middleware) {
	for _, m := range p.Middlewares {
		if m.plugin != nil {
			all = append(all, m.plugin)
		}
	}
	for _, m := range p.HTTP.Middlewares {
		if m.plugin != nil {
			all = append(all, m.plugin)
		}
	}
	return all
}
