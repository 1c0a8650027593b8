package main

import (
	"fmt"

	"github.com/weirlb/weir/config"
)

// recursionHints names the DNS entrypoints at which public clients would get no recursion.
func recursionHints(cfg *config.Config) []string {
	names := cfg.PublicDNSEntryPoints()
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("clients from the Internet get no DNS recursion, and no "+
		"kernel forwarding, at %s; if they need either, list them in allow or an ipAllowList", firstOf(names, maxShown))}
}
