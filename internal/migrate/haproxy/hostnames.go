package haproxy

import (
	"slices"

	"github.com/weirlb/weir/internal/migrate"
)

func (s server) hasHostName() bool {
	return !s.isSocket() && !s.isSRV() && !migrate.IsIP(s.host) && s.host != "localhost"
}

// checkHostNames keeps DNS from spreading or moving the clients of a backend with one server and its backups. HAProxy
// uses one address of a name, and without resolvers it never looks the name up again.
func (b *backend) checkHostNames(lb *migrate.Map) {
	regular := slices.DeleteFunc(slices.Clone(b.servers), func(s server) bool { return s.has("backup") })
	if len(regular) != 1 || len(b.servers) == 1 || b.has("server-template") || !regular[0].hasHostName() {
		return
	}
	if !hasAffinity(lb) && lb.Get("activeStandby") == nil && !b.has("option allbackups") {
		lb.Set("strategy", "first")
	}
	if s := regular[0]; !s.has("check", "resolvers") {
		b.lose(s.header(), "weir uses the backup if this name disappears from DNS: add check, or write the address")
	}
}
