package l4

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/l4/flow"
)

// phaseNames are the phases as operators see them.
var phaseNames = [...]string{
	readingProxy: "proxy-header", sniffing: "first-bytes", handshaking: "tls-handshake", queueing: "queued", connecting: "connecting",
	negotiating: "connecting", refusing: "connecting", relaying: "relaying",
	moving: "relaying", handedOver: "http", ended: "ended",
}

// live describes the connection. ServerName is only valid until the connection ends.
func (c *downstreamConn) live() connlist.Conn {
	l := connlist.Conn{
		ID:       connlist.ID{Kind: connlist.Connection, Loop: c.worker.loop.ID(), Key: uint64(c.start.UnixNano())},
		Protocol: "tcp", Client: c.source(), Entrypoint: c.settings.entrypoint.Name(), ServerName: view(c.serverName()),
		Phase: phaseNames[c.phase], Start: c.start,
	}
	if c.phase == handedOver {
		l.Protocol = "http"
	}
	if c.route != nil {
		l.Service = c.route.Service.Name()
	}
	if c.upstreamState != nil && c.Backend != nil {
		c.findSourcePort()
		l.Backend, l.Pool, l.SourcePort = c.Backend.Addr(), c.Backend.Key().Service, c.sourcePort
		l.In, l.Out = c.mover().Moved()
	}
	return l
}

// lastActive asks the kernel when the client's socket last carried data. It returns zero if the socket is bypassed.
func (c *downstreamConn) lastActive() time.Time {
	if c.isOffloaded() || !c.client.IsOpen() {
		return time.Time{}
	}
	return time.Now().Add(-c.client.Quiet())
}

func (f *flowForwarder) live(fl *flow.Flow) connlist.Conn {
	r, key := f.table.Live(fl)
	l := connlist.Conn{
		ID:       connlist.ID{Kind: connlist.Flow, Loop: f.listener.worker.loop.ID(), Key: key},
		Protocol: "udp", Client: r.Key.Client, Entrypoint: f.listener.entrypoint.Name(), Service: udpRouteOf(fl).Service.Name(),
		Phase: "relaying", Start: r.Start, In: int64(r.In.Bytes), Out: int64(r.Out.Bytes),
	}
	if r.Backend != nil {
		l.Backend = r.Backend.Addr()
	}
	return l
}

// Conns returns up to limit matching connections and flows for each loop. Loops serve traffic meanwhile. DNS queries
// over shared sockets are not included.
func (s *Server) Conns(want *connlist.Filter, by connlist.Order, limit int) []*connlist.First {
	found := make([]*connlist.First, len(s.workers))
	s.walk(func(w *worker) visitor {
		f := connlist.NewFirst(want, by, limit)
		found[w.loop.ID()] = f
		return visitor{
			conn: func(c *downstreamConn) {
				l := c.live()
				if f.Keeps(&l) {
					l.LastActive = c.lastActive()
				}
				f.Add(l)
			},
			flow: func(t *flowForwarder, fl *flow.Flow) {
				l, now := t.live(fl), time.Now()
				l.LastActive = now.Add(-t.table.Idle(fl, now))
				f.Add(l)
			},
		}
	})
	return found
}

// CloseConns ends the open connections and flows that match and returns their number. Those that begin meanwhile may
// remain.
func (s *Server) CloseConns(want *connlist.Filter) (closed int) {
	counts := make([]int, len(s.workers))
	s.walk(func(w *worker) visitor {
		n := &counts[w.loop.ID()]
		return visitor{
			conn: func(c *downstreamConn) {
				if l := c.live(); want.Matches(&l) {
					*n++
					c.stop(accesslog.Drain)
				}
			},
			flow: func(t *flowForwarder, fl *flow.Flow) {
				if l := t.live(fl); want.Matches(&l) {
					*n++
					now := time.Now()
					t.execute(t.table.End(fl, flow.Removed, now, t.actions), nil, now)
				}
			},
		}
	})
	for _, n := range counts {
		closed += n
	}
	return closed
}
