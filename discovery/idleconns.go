package discovery

import (
	"net"
	"slices"
	"sync"
	"time"
)

// idleTimeout is long enough for the next query of a lookup. Connections do not stay open between lookups, because
// name servers accept only a few (RFC 7766, section 6.2.3).
const idleTimeout = 250 * time.Millisecond

// idleConns keeps the connections to one name server for further queries. The zero value is ready for use.
type idleConns struct {
	mu    sync.Mutex
	conns []*idleConn
}

type idleConn struct {
	conn  net.Conn
	timer *time.Timer
}

// take returns the connection that was used last, or nil.
func (p *idleConns) take() net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.conns)
	if n == 0 {
		return nil
	}
	c := p.conns[n-1]
	p.conns = slices.Delete(p.conns, n-1, n)
	c.timer.Stop()
	return c.conn
}

// put adds a connection, and closes it unless it is taken within d.
func (p *idleConns) put(conn net.Conn, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := &idleConn{conn: conn}
	c.timer = time.AfterFunc(d, func() {
		if p.remove(c) {
			conn.Close()
		}
	})
	p.conns = append(p.conns, c)
}

// remove reports whether c was still idle.
func (p *idleConns) remove(c *idleConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.conns, c)
	if i < 0 {
		return false
	}
	p.conns = slices.Delete(p.conns, i, i+1)
	return true
}
