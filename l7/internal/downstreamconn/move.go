package downstreamconn

import "github.com/weirlb/weir/internal/eventloop"

// Client is a TCP connection of HTTP/1.1 or HTTP/2. It is valid until the loop handles its next event.
type Client struct {
	Socket *eventloop.Conn
	Conns  []*Conn // the HTTP/1.1 connection, or the open streams
	info   *Info
}

// Clients returns the TCP connections of an entrypoint.
func (w *Conns) Clients(e *Entrypoint) (all []Client) {
	streams := make(map[*H2Conn][]*Conn)
	for c := w.first; c != nil; c = c.next {
		if c.entrypoint != e || c.state == Closed {
			continue
		}
		if s, ok := c.virtual.(*H2Stream); ok {
			streams[s.h2conn] = append(streams[s.h2conn], c)
		} else if c.virtual == nil {
			all = append(all, Client{c.Stream, []*Conn{c}, &c.Info})
		}
	}
	w.EachH2(func(s *H2Conn) {
		if s.entrypoint == e && s.state != Closed {
			all = append(all, Client{s.Stream, streams[s], &s.Info})
		}
	})
	return all
}

// MoveTo makes another entrypoint serve the next requests. The counters of HTTP/2 stay with the first entrypoint.
func (c Client) MoveTo(e *Entrypoint) {
	c.info.entrypoint = e
	for _, conn := range c.Conns {
		conn.entrypoint = e
	}
}
