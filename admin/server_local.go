package admin

import (
	"net"
	"net/http"

	"github.com/weirlb/weir/internal/localsocket"
)

// Root and weir's own user can reload and upgrade with signals, but a signal has no result. The local socket lets them
// do the same, and nothing more, with a result. The endpoint itself cannot trust them, as they may run a proxy.

func onLocalSocket(r *http.Request) bool {
	addr, ok := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return ok && localsocket.IsName(addr.Name)
}

// serveLocal accepts connections on the local socket until stop is called.
func (s *Server) serveLocal() (stop func()) {
	ln, err := localsocket.Listen(s.localName)
	if err != nil {
		s.o.Log.Warn("cannot open the local socket; systemctl reload will fail, so send SIGHUP instead", "error", err)
		return func() {}
	}
	go func() { _ = s.http.Serve(ln) }() // fails only when ln is closed
	return func() { _ = ln.Close() }
}

// identifyLocal returns the user of a request on the local socket.
func identifyLocal(r *http.Request) (user, *refusal) {
	if !isLocalCommand(r) {
		return user{}, &refusal{status: http.StatusForbidden, text: "the local socket serves only reload and upgrade"}
	}
	u, err := anonymous(r)
	if err != nil {
		return user{}, &refusal{status: http.StatusForbidden, text: err.Error()}
	}
	return u, nil
}
