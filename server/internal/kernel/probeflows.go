package kernel

import (
	"net/netip"

	"github.com/weirlb/weir/upstream"
)

// ProbeFlows implements topology.Offload.
func (k *Forwarder) ProbeFlows(backends map[*upstream.Backend]bool) {
	servers := make(map[netip.Addr]bool) // without ports, because of keepPort
	for b := range backends {
		if len(k.index.byBackend[b]) > 0 {
			servers[b.Addr().Addr()] = true
		}
	}
	f := k.nat.Load()
	if f == nil || len(servers) == 0 {
		return
	}
	k.loop.Go(func() {
		if err := f.ProbeServers(servers); err != nil {
			k.log.Warn("cannot probe the connections to a server that is up again; run weir check --host", "error", err)
		}
	})
}
