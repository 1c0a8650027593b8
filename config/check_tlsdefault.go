package config

import (
	"cmp"
	"slices"
	"strings"
)

// defaultTLS are the TLS options for routers that name none.
type defaultTLS struct {
	name      string // default, default@PROVIDER, or "" if there are none
	restricts bool   // they may require client certificates
}

// chooseDefaultTLS chooses among the TLS options called default. Options that require client certificates come first, so that no other source
// can remove the requirement; then those of the files; then those of the providers by precedence. Confined providers take no part.
func (c *checker) chooseDefaultTLS() {
	var names []string
	for name := range c.cfg.TLS.Options {
		names = append(names, name)
	}
	for at := range c.leftOut {
		// Broken options of a provider that may require client certificates are replaced by options that no client can meet.
		if name, ok := strings.CutPrefix(at, "tls.options."); ok && strings.HasPrefix(name, "default@") && c.tlsOptionsRestrict(name) {
			names = append(names, name)
			c.cfg.missing = append(c.cfg.missing, Missing{object: at})
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return name != "default" && (!strings.HasPrefix(name, "default@") || c.confinementAt(name) != nil)
	})
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(strings.Count(a, "@")-strings.Count(b, "@"), c.cfg.Providers.Rank(a)-c.cfg.Providers.Rank(b), strings.Compare(a, b))
	})
	if i := slices.IndexFunc(names, c.tlsOptionsRestrict); i >= 0 {
		c.defaultTLS = defaultTLS{names[i], true}
	} else if len(names) > 0 {
		c.defaultTLS.name = names[0]
	}
}

// applyDefaultTLS makes the chosen options the default. It runs after the stand-ins are added.
func (c *checker) applyDefaultTLS() {
	if o := c.cfg.TLS.Options[c.defaultTLS.name]; o != nil {
		c.cfg.TLS.Options["default"] = o
	}
}

// tlsOptionsName checks a reference to TLS options. A router that names none gets the default of its own provider, unless only the common
// default requires client certificates.
func (c *checker) tlsOptionsName(at string, name *string) {
	if *name != "" && *name != "default" {
		checkReference(c, at, name, "tls.options", c.cfg.TLS.Options)
		return
	}
	own := "default@" + providerOf(at)
	_, leftOut := c.leftOut["tls.options."+own]
	if works := c.cfg.TLS.Options[own] != nil; (works || leftOut) && c.tlsOptionsRestrict(own) || works && !c.defaultTLS.restricts {
		*name = own
	}
}

// Core has the keys of Traefik's section core that remain after loading.
type Core struct {
	StrictTLSOptions bool `yaml:"strictTLSOptions" doc:"If HTTP routers have different tls.options for one host, refuse all TLS connections to that host instead of using the default options."`
}

// ConflictTLSOptions returns the name of the TLS options for a host whose routers disagree. It is empty for the default options.
func (c *Config) ConflictTLSOptions() string {
	if c.Core != nil && c.Core.StrictTLSOptions {
		return unavailable
	}
	return ""
}
