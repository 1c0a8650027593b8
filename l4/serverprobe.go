package l4

import (
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/upstream"
)

// ProbeServers sends keepalive probes on the idle connections to some backends, until stop is called. A server that has
// lost a connection resets it.
func ProbeServers(s *Server, backends map[*upstream.Backend]bool) (stop func()) {
	each := func(relayed func(*eventloop.Conn)) {
		visit := func(c *downstreamConn) {
			switch {
			case c.phase != relaying || !backends[c.Backend]:
			case c.isOffloaded():
				c.details.offloaded.ProbeServer()
			default:
				relayed(&c.server)
			}
		}
		s.walk(func(*worker) visitor { return visitor{conn: visit} })
	}
	each(eventloop.ProbeOften)
	return func() { each((*eventloop.Conn).KeepAlive) }
}
