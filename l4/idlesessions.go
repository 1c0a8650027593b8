package l4

import (
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// A database session is usually encrypted, so only its traffic shows whether it is in use. A dump can pause at any
// time, and the coordinator of a parallel dump is silent while the other sessions of its host transfer the data.

const (
	// idleAfter is the silence after a response from which a session is idle.
	idleAfter = 200 * time.Millisecond
	// A response of largeResponse bytes may belong to a dump, so its session stays for largePause. The catalog
	// queries with which pg_dump begins are larger.
	largeResponse = 32 << 10
	largePause    = 5 * time.Minute
	// A response of bulkResponse bytes keeps all sessions from the client's address for bulkPause.
	bulkResponse = 1 << 20
	bulkPause    = time.Minute
)

// usage is what CloseIdle remembers about a session. Its times are relative to the session's start.
type usage struct {
	moved                 int64 // bytes at the last call
	largeUntil, bulkUntil time.Duration
	idle                  bool
}

// update records a session's activity at an age, and reports whether the session is a bulk transfer.
func (u *usage) update(a eventloop.Activity, moved int64, settled bool, age time.Duration) (bulk bool) {
	if max(a.Largest, a.Response) >= largeResponse {
		u.largeUntil = age + largePause
	}
	if a.Largest >= bulkResponse || (a.Response >= largeResponse && !settled) {
		u.bulkUntil = age + bulkPause
	}
	quiet := a.Silence >= idleAfter || moved == u.moved
	u.moved = moved
	u.idle = a.Response > 0 && settled && quiet && age >= u.largeUntil
	return age < u.bulkUntil
}

// CloseIdle closes up to a number of each backend's idle sessions, if their service has a better backend. Call it about
// once a second, and not on a loop. Offloaded sessions stay, because weir cannot see whether they await a response.
func (s *Server) CloseIdle(limits map[*upstream.Backend]int) {
	type client struct {
		addr    netip.Addr
		backend *upstream.Backend
	}
	var mu sync.Mutex
	transfers, closed := make(map[client]bool), make(map[*upstream.Backend]int)
	each := func(visit func(*downstreamConn, client)) {
		s.walk(func(*worker) visitor {
			return visitor{conn: func(c *downstreamConn) {
				if c.phase != relaying || c.upstreamState == nil || c.isOffloaded() || limits[c.Backend] == 0 {
					return
				}
				mu.Lock()
				defer mu.Unlock()
				visit(c, client{c.source().Addr(), c.Backend})
			}}
		})
	}
	each(func(c *downstreamConn, from client) {
		if c.ownDetails().usage.update(c.relay.Activity(), c.moved(), c.relay.Settled(), time.Since(c.start)) {
			transfers[from] = true
		}
	})
	each(func(c *downstreamConn, from client) {
		u := &c.ownDetails().usage
		if u.idle && u.moved == c.moved() && !transfers[from] && closed[c.Backend] < limits[c.Backend] && c.hasPreferred() {
			closed[c.Backend]++
			c.stopReason = accesslog.Drain
			c.relay.Stop(eventloop.ErrStopped, false)
		}
	})
}

// hasPreferred reports whether the connection's service needs no last resort for a new connection.
func (c *downstreamConn) hasPreferred() bool {
	if c.route == nil || c.route.Service == nil {
		return false
	}
	chooser := *c.route.Service.chooser.Load()
	return chooser != nil && upstream.HasPreferred(chooser)
}
