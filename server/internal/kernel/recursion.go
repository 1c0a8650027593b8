package kernel

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/appproto"
	"github.com/weirlb/weir/server/internal/topology"
)

// exposesRecursion reports whether the kernel would let any client of an entrypoint query name servers from this host's
// address. Public clients then need the relay, which refuses them recursion.
func (k *Forwarder) exposesRecursion(entrypoint string, pool *topology.Pool) bool {
	p := k.topology.Plan().Entrypoints[entrypoint]
	if p.Kernel.KeepClient || p.Kernel.DSR || k.topology.Plan().HasAllowList(entrypoint) {
		return false
	}
	onDNSPort := func(addr netip.AddrPort) bool { return appproto.DNS.HasPort(addr.Port()) }
	return pool.Options().DNS || slices.ContainsFunc(p.Addrs, onDNSPort) ||
		slices.ContainsFunc(pool.Backends(), func(b *topology.Backend) bool { return onDNSPort(b.Live().Addr()) })
}
