package offload

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

// EachEnd visits both ends of the active flows of all processes. A listing of sockets would miss the flows that are
// passing to another process, and the clients whose sockets were closed to save descriptors.
func (e *Engine) EachEnd(visit func(remote, local netip.AddrPort)) {
	if !e.usable() {
		return
	}
	for batch := range slices.Chunk(e.translator.Flows, 2048) {
		_ = e.workers[0].loop.Call(func() { // fails once the loop has ended, and thus before the table is unmapped
			for i := range batch {
				f := &batch[i]
				if f.Owner.Load() == 0 || f.State.Load() != translator.Active {
					continue
				}
				for side := range f.Peers {
					visit(f.Peers[side].Key.Remote(), f.Peers[side].Key.Local())
				}
			}
		})
	}
}
