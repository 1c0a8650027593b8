package l4

import (
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/dnswire"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// Connections move in batches, because a connection is paused until its whole batch has moved.
const (
	batchConns = 64
	batchBytes = 1 << 20 // of buffered data; one connection may exceed it
)

// PassedConn is a relayed connection on its way to the process that replaces this process. Its JSON form is a protocol
// between releases.
type PassedConn struct {
	Relay      eventloop.RelayState `json:"relay"`
	Entrypoint string               `json:"entrypoint"`
	Local      netip.AddrPort       `json:"local,omitzero"` // an address of the entrypoint
	Router     string               `json:"router"`
	Service    string               `json:"service"`
	Backend    upstream.Key         `json:"backend"`

	Peer         netip.AddrPort `json:"peer"`
	Destination  netip.AddrPort `json:"destination"`
	ServerName   []byte         `json:"serverName,omitempty"`
	ALPN         []byte         `json:"alpn,omitempty"`
	Passthrough  bool           `json:"passthrough,omitzero"`
	Postgres     bool           `json:"postgres,omitzero"` // the service has had PostgreSQL sessions
	ProxyChecked bool           `json:"proxyChecked,omitzero"`
	Offload      bool           `json:"offload,omitzero"` // it is waiting to be offloaded
	DNS          dnswire.Stream `json:"dns,omitzero"`

	Start       time.Time     `json:"start"`
	RouteTime   time.Duration `json:"routeTime"`
	QueueTime   time.Duration `json:"queueTime,omitzero"`
	ConnectTime time.Duration `json:"connectTime"`
	Retries     uint8         `json:"retries,omitzero"`
}

// ConnSender passes relayed connections to another process. One goroutine may use it, but no event loop.
type ConnSender struct {
	server *Server
	found  [][]lastingConn // by loop
}

// NewConnSender returns a sender for the connections of a server.
func NewConnSender(s *Server) *ConnSender { return &ConnSender{server: s} }

// Protect sets whether a gradual shutdown postpones the connections that can move and have not been declined.
func (s *ConnSender) Protect(on bool) { s.server.protectsPortable.Store(on) }

// Find looks for connections that can move, and reports whether there are any. It skips the connections that a receiver
// has declined, unless all is set.
func (s *ConnSender) Find(all bool) bool {
	s.found = make([][]lastingConn, len(s.server.workers))
	if s.server.Relayed() == 0 {
		return false
	}
	s.server.walk(func(w *worker) visitor {
		mine := &s.found[w.loop.ID()]
		return visitor{conn: func(c *downstreamConn) {
			if c.isPortable() && (all || !c.wasDeclined()) {
				*mine = append(*mine, lastingConn{conn: c, start: c.start})
			}
		}}
	})
	return slices.ContainsFunc(s.found, func(mine []lastingConn) bool { return len(mine) > 0 })
}

func (c *downstreamConn) isPortable() bool  { return c.phase == relaying && c.relay.Portable() }
func (c *downstreamConn) wasDeclined() bool { return c.details != nil && c.details.declined }

func (c *downstreamConn) isProtected() bool {
	return c.worker.server.protectsPortable.Load() && c.isPortable() && !c.wasDeclined()
}

// ConnBatch is a group of paused connections.
type ConnBatch struct {
	Conns []PassedConn
	Taken []bool // the caller sets which connections the receiver continues; missing entries are false

	paused []*downstreamConn
}

// Batches yields the connections from the last call of Find. After each iteration, the connections that were taken are
// gone from this process, and the other connections continue here.
func (s *ConnSender) Batches() iter.Seq[*ConnBatch] {
	return func(yield func(*ConnBatch) bool) {
		for i, left := range s.found {
			for loop := s.server.workers[i].loop; len(left) > 0; {
				b := new(ConnBatch)
				if loop.Call(func() { left = b.fill(left) }) != nil {
					return
				}
				more := len(b.Conns) == 0 || yield(b)
				if loop.Call(b.finish) != nil || !more {
					return
				}
			}
		}
	}
}

// fill pauses candidates until the batch is full, and returns the remaining candidates.
func (b *ConnBatch) fill(candidates []lastingConn) []lastingConn {
	for size := 0; len(candidates) > 0 && len(b.Conns) < batchConns && size < batchBytes; candidates = candidates[1:] {
		c := candidates[0].conn
		if candidates[0].gone() || !c.isPortable() {
			continue
		}
		if state, err := c.relay.Pause(); err == nil {
			c.phase = moving
			c.worker.loop.Disarm(&c.client.Timer)
			c.countBytes()
			b.Conns, b.paused = append(b.Conns, c.describe(state)), append(b.paused, c)
			size += state.Pending()
		}
	}
	return candidates
}

func (c *downstreamConn) describe(state eventloop.RelayState) PassedConn {
	return PassedConn{
		Relay: state, Entrypoint: c.settings.entrypoint.Name(), Router: c.route.Name, Service: c.route.Service.Name(),
		Backend: c.Backend.Key(), Local: c.listener.Addr(), Peer: c.peer(), Destination: c.destinationAddr(),
		ServerName: c.serverName(), ALPN: c.alpn(), Passthrough: c.tls == accesslog.Passthrough,
		Postgres: c.route.Service.postgres.Load(), ProxyChecked: c.proxyChecked,
		Offload: c.details != nil && c.details.offloadWait.timer.Armed(),
		Start:   c.start, RouteTime: c.routeTime, QueueTime: c.queueTime, ConnectTime: c.connectTime,
		Retries: uint8(max(len(c.Tried)-1, 0)), DNS: c.ownDetails().dns,
	}
}

func (b *ConnBatch) finish() {
	for i, c := range b.paused {
		if i < len(b.Taken) && b.Taken[i] {
			c.removeHop()
			c.relay.Detach()
			c.handOver()
			continue
		}
		c.ownDetails().declined = true
		c.enterRelaying()
		if c.stopReason != accesslog.Unknown { // it was stopped during the pause
			c.stop(c.stopReason)
		} else {
			c.relay.Resume()
		}
	}
}
