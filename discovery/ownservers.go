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

// otherServers returns the name servers without this process, whose forwarding may depend on the lookup. If there are
// no others, it returns the servers behind this process. The caller holds mu.
func (r *Resolver) otherServers(now time.Time) ([]*nameserver, error) {
	if !slices.ContainsFunc(r.servers, r.isOwn) {
		return r.servers, nil
	}
	others := slices.DeleteFunc(slices.Clone(r.servers), r.isOwn)
	if len(others) > 0 {
		return others, nil
	}
	r.uplinks.servers = slices.DeleteFunc(nameserversAt(r.behind(r.servers[0].addr, now), r.uplinks.servers), r.isOwn)
	if len(r.uplinks.servers) == 0 {
		return nil, errOwnServer
	}
	return r.uplinks.servers, nil
}

// behind returns the servers of systemd-resolved if this process has replaced its stub, and otherwise the servers that
// this process forwards to.
func (r *Resolver) behind(own netip.AddrPort, now time.Time) []netip.AddrPort {
	if own.Addr() == resolvedStub {
		r.uplinks.conf.refresh(now)
		if servers := r.uplinks.conf.system.servers; len(servers) > 0 {
			return servers
		}
	}
	if r.options.ForwardsTo == nil {
		return nil
	}
	servers := r.options.ForwardsTo(own)
	return servers[:min(len(servers), maxQueries)]
}

// uplinks are the name servers that replace this process.
type uplinks struct {
	conf    resolvConf // of systemd-resolved
	servers []*nameserver
}
