package l4

import (
	"net/netip"

	"github.com/weirlb/weir/sni"
)

// Client describes a connection or UDP flow whose route is looked up without any traffic.
type Client struct {
	Addr           netip.Addr
	TLS            bool      // it asks for TLS
	Hello          sni.Hello // with TLS or QUIC
	User, Database string    // of a PostgreSQL client; otherwise empty
	RawServerName  bool      // the entrypoint has this option
}

// Lookup returns the name of the route that a client would get, or reports whether an HTTP handler would serve it.
func (t *Table) Lookup(c Client) (route string, http bool) {
	r, handler := t.plainRoute(c.Addr), t.http
	secure := c.TLS && t.acceptsTLS
	if secure {
		r, handler = t.tlsRouteFor(&c.Hello, clientInfo{addr: c.Addr, rawName: c.RawServerName})
	}
	switch session := (clientInfo{addr: c.Addr, user: c.User, database: c.Database, rawName: c.RawServerName}); {
	case !t.postgres.needsStartup(r):
	case c.User == "":
		r = nil
	case secure:
		handshake := r.Config
		r, _ = t.tlsRouteFor(&c.Hello, session)
		if r != nil && !r.continuesTLS(handshake) {
			r = nil
		}
	default:
		r, handler = t.plainRouteFor(session), nil
	}
	if r == nil {
		return "", handler != nil
	}
	return r.Name, false
}

// Lookup returns the name of the route that a client would get, or "". r may be nil.
func (r *UDPRoute) Lookup(c Client) string {
	if r != nil && r.byRule != nil {
		r = r.byRule.find(&c.Hello, c.Addr)
	}
	if r == nil {
		return ""
	}
	return r.Name
}
