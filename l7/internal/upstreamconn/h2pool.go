package upstreamconn

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/l7/internal/h2io"
	"github.com/weirlb/weir/upstream"
)

// h2Pool holds the HTTP/2 connections to a backend and the queue for a free stream.
type h2Pool struct {
	Conns   []*h2Conn // oldest first
	Waiting h2io.Waitlist[stream]
	order   uint64        // of the last stream that was queued
	most    int           // streams that the server allows on a connection; 0 = not known yet
	wait    time.Duration // timeout of a dial
	retry   time.Time     // no dial before, because the last one has failed

	plain      *Transport // over which the server has chosen HTTP/1.1
	plainUntil time.Time
}

// multiplexes reports whether requests to the backend use HTTP/2.
func (p *Pool) multiplexes(t *Transport) bool {
	switch t.HTTP2 {
	case OnlyHTTP2:
		return true
	case OfferHTTP2:
		return p.plain != t || time.Now().After(p.plainUntil)
	}
	return false
}

// freeStream returns a connection with a free stream, nil if there is none. With certain set it checks that the server has not closed
// it, for requests that cannot be sent again.
func (p *Pool) freeStream(t *Transport, certain bool) *h2Conn {
	for i := 0; i < len(p.Conns); {
		k := p.Conns[i]
		if k.transport == t && k.hasFreeStream() {
			if !certain || k.reading || k.Core.Open() > 0 || k.conn.Stream.CheckIdle() {
				return k
			}
			k.FlushSoon()
			k.read()
			if k.hasFreeStream() {
				return k
			}
		}
		if i < len(p.Conns) && p.Conns[i] == k {
			i++
		}
	}
	return nil
}

// queue queues h for a stream, and dials one more connection if those that there are will not do.
func (p *Pool) queue(h Handler, t *Transport, o upstream.Options) (*Conn, error) {
	w := p.conns
	if p.Waiting.Count >= o.Queue.Limit+p.expected(t) && len(p.Conns) >= maxH2Conns {
		return nil, ErrNoStream
	}
	l := w.newUpstreamConn(h, p.Backend, t)
	b := freelist.Pop(&w.freeStreams)
	b.begin(l)
	p.order++
	b.order = p.order
	p.Waiting.Add(&b.waiter, b, false)
	p.wait = o.Connect.Timeout
	if err := p.dialMore(t); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// expected is how many streams will become free on connections that are being set up.
func (p *Pool) expected(t *Transport) (n int) {
	each := assumedMaxStreams
	if p.most > 0 {
		each = p.most
	}
	for _, k := range p.Conns {
		switch {
		case k.transport != t:
		case k.state == h2Connecting:
			n += each
		case k.acceptsRequests() && k.Core.MaxStreams() == 0:
			n += max(each-k.Core.Open(), 0)
		}
	}
	return n
}

// dialMore dials as many connections as the queue needs, up to the limit. The error means that there is none at all.
func (p *Pool) dialMore(t *Transport) error {
	if len(p.Conns) > 0 && !p.retry.IsZero() && time.Now().Before(p.retry) {
		return nil
	}
	for p.Waiting.Count > p.expected(t) && len(p.Conns) < maxH2Conns {
		if err := p.h2Conn(t, p.wait); err != nil {
			if len(p.Conns) > 0 {
				return nil
			}
			return err
		}
	}
	return nil
}

// serveQueue gives free streams to the queue, first come, first served.
func (p *Pool) serveQueue() {
	for b := p.Waiting.Head(); b != nil; b = p.Waiting.Head() {
		k := p.freeStream(b.view.Transport, false)
		if k == nil {
			if err := p.dialMore(b.view.Transport); err != nil {
				p.failQueue(err)
			}
			return
		}
		p.Waiting.Remove(&b.waiter)
		b.join(k)
		b.view.report(nil)
	}
}

// attemptFailed reports a failed dial to the queue, unless there are other connections to wait for.
func (p *Pool) attemptFailed(t *Transport, err error) {
	p.retry = time.Now().Add(H2Tick)
	for _, k := range p.Conns {
		if k.transport == t && k.acceptsRequests() {
			return
		}
	}
	p.retry = time.Time{}
	p.failQueue(err)
}

// failQueue fails all that are queued now. The first one accounts for it.
func (p *Pool) failQueue(err error) {
	shared := false
	for now, b := p.order, p.Waiting.Head(); b != nil && b.order <= now; b = p.Waiting.Head() {
		p.Waiting.Remove(&b.waiter)
		b.view.Shared, shared = shared, true
		b.view.report(err)
	}
}

// closeH2 closes all connections and fails their requests. A Shared pool keeps the connections that have requests.
func (p *Pool) closeH2() {
	for kept := 0; len(p.Conns) > kept; {
		k := p.Conns[kept]
		if p.Shared && k.state == h2Open && k.Core.Open() > 0 {
			kept++
			continue
		}
		if k.state == h2Open && k.Core.Open() == 0 {
			k.closeUnused()
			continue
		}
		k.close()
		for s := range k.Core.Streams() {
			s.Owner.(*stream).fail(errNotProcessed)
		}
	}
	p.failQueue(errNotProcessed)
}

// pingH2 closes connections without requests and pings on the others.
func (p *Pool) pingH2() {
	for i := len(p.Conns) - 1; i >= 0; i-- { // backwards, as a closed one is removed
		if k := p.Conns[i]; k.state == h2Open && k.Core.Open() == 0 {
			k.closeUnused()
		} else {
			k.ping()
		}
	}
}

// closeIdleH2 closes connections without requests.
func (p *Pool) closeIdleH2() {
	for i := len(p.Conns) - 1; i >= 0; i-- { // backwards, as a closed one is removed
		if k := p.Conns[i]; k.state == h2Open {
			k.closeIfUnused()
		}
	}
}
