package exchange

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// LoadBalancer is a service with a pool of backends. It never changes; its pool outlives it.
type LoadBalancer struct {
	Pool        *upstream.Pool
	Transport   *upstreamconn.Transport
	Sticky      *Sticky // nil = no sticky sessions
	RewriteHost bool    // send the server's name or address as Host
	CountErrors bool    // responses with 5xx count as failures of the backend

	// BasePaths are the base paths of backends whose Endpoint has none, in its form.
	BasePaths map[netip.AddrPort]string

	// HashBy returns the text that identifies a client. If it is nil or the text is empty, the pool's HashKey applies.
	HashBy func(*Exchange) []byte
	// IdleTimeout replaces the entrypoint's IdleTimeout, unless it is zero.
	IdleTimeout time.Duration

	reply *Reply // set if there is no pool, see NewReply
}

func (lb *LoadBalancer) choose(x *Exchange) selection {
	c := selection{lb: lb}
	if lb.reply != nil {
		c.offer = sound
		return c
	}
	switch _, ok := lb.Pool.Choose(0); {
	case lb.Pool.HasUsable():
		c.offer = sound
	case ok:
		c.offer = panicky
	}
	if lb.Sticky == nil {
		return c
	}
	// A backend without weight still serves its sticky sessions.
	if b, unsigned := lb.Sticky.find(x, lb); b != nil {
		c.session, c.unsigned, c.offer = b, unsigned, sound
	}
	return c
}

// keeps reports whether a backend serves its sticky sessions: not when it is drained or down.
func keeps(b *upstream.Backend) bool {
	s := b.Status()
	return !s.Draining && s.Health != upstream.Down && !s.Ejected()
}

// host is the Host for a server where the client's is not used. A Unix socket has none.
func (lb *LoadBalancer) host(b *upstream.Backend) string {
	if _, ok := upstream.UnixPath(b.Addr()); ok {
		return "localhost"
	}
	if host := b.Endpoint().Host; host != "" {
		return host
	}
	return b.Addr().String()
}

// basePath is the base path of a backend.
func (lb *LoadBalancer) basePath(b *upstream.Backend) string {
	if path := b.Endpoint().Path; path != "" {
		return path
	}
	return lb.BasePaths[b.Addr()]
}

// Transport is how the servers of a load balancer are spoken to: TLS, versions of HTTP, idle connections and timeouts.
// It never changes; connections of another Transport are not used again.
type Transport = upstreamconn.Transport

// HTTP2 says where a Transport speaks HTTP/2.
type HTTP2 = upstreamconn.HTTP2

const (
	NoHTTP2    = upstreamconn.NoHTTP2
	OfferHTTP2 = upstreamconn.OfferHTTP2 // over TLS, to servers that pick it
	OnlyHTTP2  = upstreamconn.OnlyHTTP2  // to all, with prior knowledge
)

// LogsInConnection reports whether a request has credentials that a server takes for all that comes on the connection.
func LogsInConnection(h *head.Head) bool { return upstreamconn.LogsInConnection(h) }
