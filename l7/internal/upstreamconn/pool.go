package upstreamconn

import (
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/h2io"
	"github.com/weirlb/weir/upstream"
)

const (
	SweepEvery  = time.Second     // longest interval at which idle connections are checked
	surplusIdle = time.Second / 2 // how long those above MaxIdle are kept
)

// Pools holds a loop's connections to backends. Only that loop uses it.
type Pools struct {
	h2io.FrameBuffers
	Limit    *Limit
	Draining *atomic.Bool                          // the server stops: connections are closed after use
	Count    func(*upstream.Backend) *atomic.Int64 // where to publish the number of idle connections to a backend
	Panicked func(cause any)

	ByBackend   map[*upstream.Backend]*Pool
	idle        int
	freeConns   []*Conn
	freeStreams []*stream
	Texts       http2.StringCache
	greeting    []byte
	sweeper     eventloop.Timer
	sweepIn     time.Duration // for which sweeper was armed last
}

// Expired closes connections that have been idle for too long.
func (w *Pools) Expired(*eventloop.Timer) { w.closeExpiredIdle(time.Now()) }

// Pool holds a loop's connections to one backend.
type Pool struct {
	h2Pool
	idleConns           // for any client; the latest is used first, so that the others can expire
	Private   idleConns // each for one client
	conns     *Pools
	Backend   *upstream.Backend
	idleCount *atomic.Int64 // for other goroutines to read

	Shared    bool // some of its requests have moved to another backend, and outlast Forget
	forgotten bool
}

// idleConns is a list of idle connections, ordered by when they became idle.
type idleConns struct {
	newest, oldest *Conn
	Count          int
}

func (i *idleConns) push(l *Conn) {
	l.prev, l.next = nil, i.newest
	if i.newest != nil {
		i.newest.prev = l
	} else {
		i.oldest = l
	}
	i.newest = l
	i.Count++
}

func (i *idleConns) pull(l *Conn) {
	if l.prev != nil {
		l.prev.next = l.next
	} else {
		i.newest = l.next
	}
	if l.next != nil {
		l.next.prev = l.prev
	} else {
		i.oldest = l.prev
	}
	l.prev, l.next = nil, nil
	i.Count--
}

// connPool returns the pool of b and makes it if needed.
func (w *Pools) connPool(b *upstream.Backend) *Pool {
	p := w.ByBackend[b]
	if p == nil {
		p = &Pool{conns: w, Backend: b, idleCount: w.Count(b)}
		if w.ByBackend == nil {
			w.ByBackend = make(map[*upstream.Backend]*Pool)
		}
		w.ByBackend[b] = p
	}
	return p
}

// GetIdle returns a connection for h: one that belongs to its client, a free HTTP/2 stream unless apart is set, or an idle one;
// nil if there is none. With certain set it checks that the server has not closed it, for requests that cannot be sent again.
func (w *Pools) GetIdle(h Handler, b *upstream.Backend, t *Transport, certain, apart bool) *Conn {
	p := w.ByBackend[b]
	if p == nil {
		return nil
	}
	if l := h.PrivateConns().take(p, t, certain); l != nil {
		l.handler = h
		return l
	}
	if !apart && p.multiplexes(t) {
		k := p.freeStream(t, certain)
		if k == nil {
			return nil
		}
		l := w.newUpstreamConn(h, b, t)
		freelist.Pop(&w.freeStreams).begin(l)
		l.H2Stream.join(k)
		l.Served = k.served
		return l
	}
	for l := p.newest; l != nil; l = p.newest {
		p.remove(l)
		if l.Transport == t && (!certain || l.Stream.CheckIdle()) {
			l.handler = h
			return l
		}
		l.Close()
	}
	return nil
}

// StaleAfter is shorter than the idle timeouts of servers, which begin at one second.
const StaleAfter = 900 * time.Millisecond

// CloseIfStale closes the shared idle connections to a backend if none was used recently. The server might close such a
// connection while a request is on its way.
func (w *Pools) CloseIfStale(b *upstream.Backend, now time.Time) {
	p := w.ByBackend[b]
	for p != nil && p.newest != nil && now.Sub(p.newest.IdleSince) > StaleAfter {
		p.newest.discard()
	}
}

// PutIdle keeps a connection for the next request. Those above MaxIdle are closed by the next sweep, not at once: hundreds of
// HTTP/2 requests can end in one loop iteration, and the next ones would have to dial again.
func (w *Pools) PutIdle(l *Conn, now time.Time) {
	p := l.Pool
	if p.closing() || (!l.private && l.Transport.MaxIdle <= 0) || (l.private && !l.handler.PrivateConns().add(l)) {
		l.Close()
		return
	}
	l.handler, l.IdleSince = nil, now
	w.idle++
	if l.private {
		p.Private.push(l)
	} else {
		p.push(l)
		p.idleCount.Store(int64(p.Count))
	}
	if d := l.Transport.sweepEvery(); !w.sweeper.Armed() || d < w.sweepIn {
		w.sweepAfter(d)
	}
}

func (w *Pools) sweepAfter(d time.Duration) {
	w.sweepIn = d
	w.Loop.Arm(&w.sweeper, d, w)
}

// sweepEvery returns how often idle connections have to be checked, so that none stays much longer than IdleTimeout.
func (t *Transport) sweepEvery() time.Duration {
	if t.IdleTimeout <= 0 {
		return SweepEvery
	}
	return min(SweepEvery, t.IdleTimeout)
}

// sweepEvery returns how often the connections that are idle now have to be checked.
func (w *Pools) sweepEvery() time.Duration {
	every := SweepEvery
	for _, p := range w.ByBackend {
		if p.oldest != nil {
			every = min(every, p.oldest.Transport.sweepEvery())
		}
	}
	return every
}

// remove takes l off its idle list.
func (p *Pool) remove(l *Conn) {
	p.conns.idle--
	if l.private {
		l.owner.remove(l)
		p.Private.pull(l)
		return
	}
	p.pull(l)
	p.idleCount.Store(int64(p.Count))
}

// closeExpiredIdle closes connections that are idle for too long or above MaxIdle, all unused ones near the limit, and those to
// backends that are drained.
func (w *Pools) closeExpiredIdle(now time.Time) {
	crowded := w.Limit.near()
	for _, p := range w.ByBackend {
		gone := p.Backend.Draining()
		for l := p.oldest; l != nil && (gone || p.Spare(l, now, crowded)); l = p.oldest {
			l.discard()
		}
		for gone && p.Private.oldest != nil {
			p.Private.oldest.discard()
		}
	}
	if w.idle > 0 {
		w.sweepAfter(w.sweepEvery())
	}
}

// discard closes an idle connection.
func (l *Conn) discard() {
	l.Pool.remove(l)
	l.Close()
}

// Spare reports whether l, the oldest idle connection, can be closed.
func (p *Pool) Spare(l *Conn, now time.Time, crowded bool) bool {
	t, rested := l.Transport, now.Sub(l.IdleSince)
	return (t.IdleTimeout > 0 && rested > t.IdleTimeout) || ((crowded || p.Count > t.MaxIdle) && rested > surplusIdle)
}

// CloseIdle closes the idle connections for which meant is true.
func (w *Pools) CloseIdle(meant func(*Conn) bool) {
	for _, p := range w.ByBackend {
		for _, first := range [...]*Conn{p.newest, p.Private.newest} {
			for l := first; l != nil; {
				next := l.next
				if meant(l) {
					l.discard()
				}
				l = next
			}
		}
	}
}

// closing reports whether connections are closed after use.
func (p *Pool) closing() bool { return p.forgotten || p.conns.Draining.Load() || p.Backend.Draining() }

// Forget closes the connections to a removed backend that have no requests, and drops its pool.
func (w *Pools) Forget(b *upstream.Backend) {
	if p := w.ByBackend[b]; p != nil {
		p.forgotten = true
		p.closeH2()
	}
	w.CloseIdle(func(l *Conn) bool { return l.Pool.Backend == b })
	delete(w.ByBackend, b)
}

// CloseIdleH2 closes HTTP/2 connections without requests.
func (w *Pools) CloseIdleH2() {
	for _, p := range w.ByBackend {
		p.closeIdleH2()
	}
}

// PingH2 closes HTTP/2 connections to a backend without requests and pings on the others.
func (w *Pools) PingH2(b *upstream.Backend) {
	if p := w.ByBackend[b]; p != nil {
		p.pingH2()
	}
}

var _ eventloop.Expirer = (*Pools)(nil)
