package proxy

import (
	"fmt"
	"strings"

	"github.com/weirlb/weir/internal/address"
)

// Warnings returns a line for each flag that is valid, but probably a mistake.
func (p *Proxy) Warnings() string {
	text := p.schemeWarning()
	for _, to := range p.To {
		if address.LooksLikeSRV(to.Host) {
			text += fmt.Sprintf("warning: weir looks up %s as a host; for SRV records, use --to srv://%[1]s\n", to.Host)
		}
	}
	if c := p.options.Cluster; len(c.VIPs) > 0 && len(c.Join) == 0 {
		text += "warning: this node looks for no other node that could take the virtual IP; list all nodes, as in " +
			"--join lb1,lb2\n"
	}
	return text
}

// portSchemes has the schemes for well-known ports of other protocols than HTTP.
var portSchemes = map[int]string{
	5432: "postgres", 5433: "postgres", 6432: "postgres", 3306: "mysql", 6379: "redis", 27017: "mongodb", 53: "dns",
	22: "tcp", 25: "tcp", 389: "tcp", 636: "tcp", 1433: "tcp", 1521: "tcp", 1883: "tcp", 3389: "tcp", 5672: "tcp",
	11211: "tcp", 123: "udp", 514: "udp", 1812: "udp",
}

// schemeWarning returns a line for a proxy that serves HTTP only because --from has no scheme, or "".
func (p *Proxy) schemeWarning() string {
	if !p.From.isHTTP() || strings.Contains(p.options.From, "://") {
		return ""
	}
	for _, a := range append([]Address{p.From}, p.To...) {
		if scheme := portSchemes[a.Port]; scheme != "" {
			return fmt.Sprintf("warning: without a scheme, this is an HTTP proxy, which is unusual for port %d; "+
				"you probably want --from %s://%s\n", a.Port, scheme, p.listen.hostPort())
		}
	}
	return ""
}
