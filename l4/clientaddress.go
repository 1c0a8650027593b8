package l4

import (
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// kept returns the source address for a connection to a server, or the zero value for weir's own address. Local clients
// and servers always get weir's address, because replies would not return otherwise.
func kept(keep bool, client, server netip.AddrPort) netip.AddrPort {
	if _, unix := upstream.UnixPath(server); !keep || unix || client.Addr().IsLoopback() || server.Addr().IsLoopback() {
		return netip.AddrPort{}
	}
	return client
}

// UsesClientAddresses reports whether an open connection or flow may have a socket with the address of its client. It
// visits all of them. Safe from any goroutine except the loops.
func (s *Server) UsesClientAddresses() bool {
	var found atomic.Bool
	s.walk(func(*worker) visitor {
		return visitor{
			conn: func(c *downstreamConn) {
				if c.settings.KeepClientAddress {
					found.Store(true)
				}
			},
			flow: func(_ *flowForwarder, f *flow.Flow) {
				if w, open := f.Socket.(*flowSocket); open && !w.local.IsValid() {
					found.Store(true)
				}
			},
		}
	})
	return found.Load()
}

// EndFlows ends some UDP flows, and returns when their sockets are closed. Safe from any goroutine except the loops.
func (s *Server) EndFlows(keys map[flow.Key]bool) {
	if s.Flows() == 0 {
		return
	}
	s.walk(func(*worker) visitor {
		return visitor{conn: func(*downstreamConn) {}, flow: func(f *flowForwarder, fl *flow.Flow) {
			if keys[fl.Key] {
				now := time.Now()
				f.execute(f.table.End(fl, flow.Lost, now, f.actions), nil, now)
			}
		}}
	})
}

// nonEphemeralPort returns a random port below the default ephemeral ranges of Linux, Windows and macOS.
func nonEphemeralPort() uint16 {
	const first, end = 10000, 32768
	return first + rand.N[uint16](end-first)
}
