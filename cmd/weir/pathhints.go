package main

import (
	"fmt"

	"github.com/weirlb/weir/config"
)

// pathHints names the routers whose ordinary requests may meet the access control of another router.
func pathHints(cfg *config.Config) (hints []string) {
	overlaps := cfg.PathOverlaps()
	for _, o := range overlaps[:min(len(overlaps), maxShown)] {
		format := "http.routers.%s: a path with an encoded slash must also pass the access control of %s; " +
			"if such paths belong to this router, write .+ instead of [^/]+ in its rule"
		if o.Rewrites {
			format = "http.routers.%s: a path that it rewrites to a path of %s must also pass that router's access control; " +
				"to publish such a path, add a router whose PathPrefix names it"
		}
		hints = append(hints, fmt.Sprintf(format, o.Router, o.Restricted))
	}
	return hints
}
