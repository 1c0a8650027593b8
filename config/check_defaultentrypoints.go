package config

import (
	"cmp"
	"fmt"
	"strings"
)

// warnOfInterference warns of routers without entryPoints that delay or take the traffic of a router which names its
// entrypoint. It gives at most one warning for each entrypoint.
func warnOfInterference(c *checker) {
	if len(c.cfg.TCP.Routers) == 0 {
		return
	}
	// kinds holds the path of the first router of each kind.
	type kinds struct{ tls, plainTCP, plainHTTP, catchAll string }
	explicit, implicit := make(map[string]kinds), make(map[string]kinds) // by entrypoint
	for _, protocol := range []string{"tcp", "http"} {
		for _, r := range c.routersOf(protocol) {
			path, found := protocol+".routers."+r.name, explicit
			if len(r.entryPoints) > 1 && !c.cfg.Written(path+".entryPoints") {
				found = implicit
			}
			for _, name := range r.entryPoints {
				k := found[name]
				switch {
				case r.service == unavailable:
				case r.tls:
					k.tls = cmp.Or(k.tls, path)
				case protocol == "http":
					k.plainHTTP = cmp.Or(k.plainHTTP, path)
				default:
					k.plainTCP = cmp.Or(k.plainTCP, path)
					if strings.TrimSpace(r.rule) == "HostSNI(`*`)" {
						k.catchAll = cmp.Or(k.catchAll, path)
					}
				}
				found[name] = k
			}
		}
	}
	for name, guest := range sorted(implicit) {
		var at, effect string
		switch own := explicit[name]; {
		case guest.catchAll != "" && own.plainHTTP != "":
			at, effect = guest.catchAll, "takes the plaintext connections of "+own.plainHTTP
		case guest.tls != "" && own.plainTCP != "" && own.tls == "":
			at = guest.tls
			effect = "delays the clients of " + own.plainTCP + " by sniffTimeout if the server speaks first"
		default:
			continue
		}
		message := fmt.Sprintf("has no entryPoints, so it also uses entrypoint %s, where it %s", name, effect)
		c.warn(at, message, "set entryPoints in this router")
	}
}
