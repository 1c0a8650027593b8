package l4

import (
	"math"
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// Losing a transaction or a backup is worse than a stale read, so in doubt a session stays. Only PostgreSQL in plaintext
// shows its exact state. Elsewhere, the amount of traffic must reveal a dump: it can pause at any time, and the
// coordinator of a parallel dump is silent while the other sessions of its host transfer the data.

const (
	// idleAfter is the silence after a response from which a session is idle.
	idleAfter = 200 * time.Millisecond
	// A response of largeResponse bytes may belong to a dump, so its session stays for largePause. The catalog
	// queries with which pg_dump begins are larger. A dump of small tables has largeVolume within volumeWindow.
	largeResponse = 32 << 10
	largeVolume   = 64 << 10
	volumeWindow  = 10 * time.Second
	largePause    = 5 * time.Minute
	// A response of bulkResponse bytes keeps all sessions from the client's address for bulkPause.
	bulkResponse = 1 << 20
	bulkPause    = time.Minute
	// reviewGap is the time without a call of CloseIdle after which a backend counts as newly stale.
	reviewGap = 5 * time.Second
)

// IdleRule says how CloseIdle treats the sessions of a backend.
type IdleRule struct {
	Limit           int  // how many sessions to close at most
	Postgres, MySQL bool // the backend's protocol
	InTransaction   bool // the backend reports that one of its sessions is in a transaction
}

// usage is what CloseIdle remembers about a session. Its times are relative to the session's start.
type usage struct {
	reviewed              time.Duration // the last call; 0 = none
	moved                 int64         // bytes at the last call
	volume                float64       // moving average of the bytes per volumeWindow
	largeUntil, bulkUntil time.Duration
	used                  bool // it has had traffic since its backend became stale
	idle                  bool
	certain               bool // the server has said that the session is idle
}

// update records a session's activity at an age, and reports whether the session is a bulk transfer.
func (u *usage) update(rule IdleRule, a eventloop.Activity, moved int64, settled bool, age time.Duration) (bulk bool) {
	elapsed, added := age-u.reviewed, moved-u.moved
	u.used = u.reviewed > 0 && elapsed < reviewGap && (u.used || added > 0)
	u.reviewed, u.moved = age, moved
	windows := float64(elapsed) / float64(volumeWindow)
	u.volume = u.volume*math.Exp(-windows) + float64(added)/max(windows, 1)
	if max(a.Largest, a.Response) >= largeResponse || u.volume >= largeVolume {
		u.largeUntil = age + largePause
	}
	if a.Largest >= bulkResponse || (a.Response >= largeResponse && !settled) {
		u.bulkUntil = age + bulkPause
	}
	quiet := a.Response > 0 && settled && (a.Silence >= idleAfter || added == 0)
	u.certain = rule.Postgres && a.Ending == eventloop.Complete
	u.idle = quiet && (u.certain || (age >= u.largeUntil && !u.mayHoldState(rule, a.Ending)))
	return age < u.bulkUntil
}

// mayHoldState reports whether a quiet session may have a running query, a transaction or a lock.
func (u *usage) mayHoldState(rule IdleRule, e eventloop.Ending) bool {
	switch {
	case rule.MySQL && !u.used: // its lock may be what stops the replication, and it reads nothing while it is silent
		return true
	case e == eventloop.Encrypted:
		return rule.InTransaction
	}
	return (rule.Postgres || rule.MySQL) && e != eventloop.Complete
}

// CloseIdle closes some of each backend's idle sessions, if their service has a better backend. Call it about once a
// second, and not on a loop. Offloaded sessions stay, because weir cannot see whether they await a response.
func (s *Server) CloseIdle(rules map[*upstream.Backend]IdleRule) {
	type client struct {
		addr    netip.Addr
		backend *upstream.Backend
	}
	var mu sync.Mutex
	transfers, closed := make(map[client]bool), make(map[*upstream.Backend]int)
	each := func(visit func(*downstreamConn, client)) {
		s.walk(func(*worker) visitor {
			return visitor{conn: func(c *downstreamConn) {
				if c.phase != relaying || c.upstreamState == nil || c.isOffloaded() || rules[c.Backend].Limit == 0 {
					return
				}
				mu.Lock()
				defer mu.Unlock()
				visit(c, client{c.source().Addr(), c.Backend})
			}}
		})
	}
	each(func(c *downstreamConn, from client) {
		u := &c.ownDetails().usage
		if u.update(rules[c.Backend], c.relay.Activity(), c.moved(), c.relay.Settled(), time.Since(c.start)) {
			transfers[from] = true
		}
	})
	each(func(c *downstreamConn, from client) {
		u := &c.ownDetails().usage
		idle := u.idle && u.moved == c.moved() && (u.certain || !transfers[from])
		if idle && closed[c.Backend] < rules[c.Backend].Limit && c.hasPreferred() {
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
