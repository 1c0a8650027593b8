package proxy

import (
	"errors"
	"fmt"
	"net/netip"
)

// checkAllow validates --allow. An empty list, as from an unset variable, must not admit everyone.
func checkAllow(networks []string) error {
	if networks != nil && len(networks) == 0 {
		return errors.New("--allow is empty: list addresses or networks, such as 10.0.0.0/8")
	}
	for _, network := range networks {
		_, notAddress := netip.ParseAddr(network)
		_, notNetwork := netip.ParsePrefix(network)
		if notAddress != nil && notNetwork != nil {
			return fmt.Errorf("--allow %q: not an IP address or a network such as 10.0.0.0/8", network)
		}
	}
	return nil
}

// allowList returns the allowed networks as a YAML list, or "".
func (p *Proxy) allowList() string {
	if len(p.options.Allow) == 0 {
		return ""
	}
	return list("%s", p.options.Allow)
}
