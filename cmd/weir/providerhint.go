package main

import (
	"maps"
	"slices"

	"github.com/weirlb/weir/config"
)

// providerHints names the providers that give no router to objects without labels, although no key says so. It is not a
// warning, because the configuration does not show whether such objects exist.
func providerHints(cfg *config.Config) (hints []string) {
	written := cfg.UnlabeledRouters()
	for _, key := range slices.Sorted(maps.Keys(written)) {
		if !written[key] {
			hints = append(hints, "providers."+key+": a container or service without any label or tag of weir or "+
				"Traefik gets no router; to serve one, label it, or write exposedByDefault: true to serve all")
		}
	}
	return hints
}
