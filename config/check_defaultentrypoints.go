package config

import (
	"strings"

	"github.com/weirlb/weir/internal/interference"
)

func warnOfInterference(c *checker) {
	if len(c.cfg.TCP.Routers) == 0 {
		return
	}
	for _, w := range interference.Find(c.cfg.RouterSummaries()) {
		c.cfg.warnings = append(c.cfg.warnings, Problem(w))
	}
}

// RouterSummaries returns what the warning about routers without entryPoints depends on, in sorted order.
func (c *Config) RouterSummaries() (all []*interference.Router) {
	for _, protocol := range []string{"tcp", "http"} {
		for _, r := range (&checker{cfg: c}).routersOf(protocol) {
			if r.service == unavailable {
				continue
			}
			path := protocol + ".routers." + r.name
			s := &interference.Router{Path: path, Kind: interferenceKind(protocol, r), EntryPoints: r.entryPoints}
			s.Implicit = len(r.entryPoints) > 1 && !c.Written(path+".entryPoints")
			s.File, s.Line, s.Col = c.Position(path)
			all = append(all, s)
		}
	}
	return all
}

func interferenceKind(protocol string, r routerView) interference.Kind {
	switch {
	case r.tls:
		return interference.TLS
	case protocol == "http":
		return interference.PlainHTTP
	case strings.TrimSpace(r.rule) == "HostSNI(`*`)":
		return interference.CatchAll
	}
	return interference.PlainTCP
}
