package discovery

import (
	"errors"
	"net/netip"
	"slices"
	"time"
)

// resolvedConf lists the name servers that systemd-resolved forwards to.
const resolvedConf = "/run/systemd/resolve/resolv.conf"

// resolvedStub is the address of systemd-resolved's stub listener.
var resolvedStub = netip.MustParseAddr("127.0.0.53")

var errOwnServer = errors.New("the name server is weir itself: set another with --resolver, or nameservers in resolvers")

// isOwn reports whether this process listens on the address of a name server.
func (r *Resolver) isOwn(s *nameserver) bool {
	return r.options.IsOwn != nil && r.options.IsOwn(s.addr)
}

// otherServers returns the name servers without this process, whose forwarding may depend on the lookup. If it has
// replaced the stub of systemd-resolved, they are the servers behind the stub. If there are no others, it returns all,
// which works for an entrypoint with static servers. The caller holds mu.
func (r *Resolver) otherServers(now time.Time) []*nameserver {
	if !slices.ContainsFunc(r.servers, r.isOwn) {
		return r.servers
	}
	others := slices.DeleteFunc(slices.Clone(r.servers), r.isOwn)
	if len(others) == 0 && r.servers[0].addr.Addr() == resolvedStub {
		others = slices.DeleteFunc(r.uplinks.current(now), r.isOwn)
	}
	if len(others) == 0 {
		return r.servers
	}
	return others
}

// uplinks are the name servers behind systemd-resolved.
type uplinks struct {
	conf    resolvConf
	servers []*nameserver
}

// current returns a copy of the list.
func (u *uplinks) current(now time.Time) []*nameserver {
	if u.conf.refresh(now) {
		u.servers = nil
		for _, addr := range u.conf.system.servers {
			u.servers = append(u.servers, newNameserver(addr))
		}
	}
	return slices.Clone(u.servers)
}
