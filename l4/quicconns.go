package l4

import (
	"net/netip"

	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// QUICConns counts the QUIC connections of an entrypoint, which it does not accept itself, together with those over
// TCP. Its methods are safe from any goroutine.
type QUICConns struct{ entrypoint *Entrypoint }

// QUICConns returns the count of the entrypoint's QUIC connections.
func (e *Entrypoint) QUICConns() QUICConns { return QUICConns{e} }

// Admit counts a new connection. It returns false if there are too many. most is the limit of those over QUIC if the
// entrypoint has none.
func (c QUICConns) Admit(most int) bool {
	e := c.entrypoint
	set, own := e.settings.Load(), c.counters()
	own[0].Open(1)
	if (set.MaxConnections == 0 && sum(own).Active > int64(most)) || !e.admit(set) {
		own[0].End(accesslog.Limit)
		return false
	}
	return true
}

// Leave is called at the end of an admitted connection.
func (c QUICConns) Leave(client netip.Addr, why accesslog.Reason) {
	c.entrypoint.release()
	c.counters()[0].End(why)
	w := c.entrypoint.server.workers[0]
	_ = w.loop.Post(func() { w.busiest.Add(limit.Client{Addr: client, Connections: 1}) }) // fails only if the loop has ended
}

// counters returns the one set of counters that no loop owns. Unlike Entrypoint.Tally, it does not affect the limit.
func (c QUICConns) counters() []counters {
	all := c.entrypoint.loopCounters
	return all[len(all)-1:]
}
