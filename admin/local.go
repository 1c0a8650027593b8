package admin

import (
	"context"
	"errors"
	"net"
	"net/http"

	"github.com/weirlb/weir/internal/localsocket"
)

// Root and weir's own user can reload and upgrade with signals, but a signal has no result. The local socket lets them
// do the same, and nothing more, with a result. The endpoint itself cannot trust them, as they may run a proxy.

// localHeader names the local socket in a response with status 401.
const localHeader = "Weir-Local-Socket"

func isLocalCommand(r *http.Request) bool {
	return r.Method == http.MethodPost && (r.URL.Path == "/api/v1/reload" || r.URL.Path == "/api/v1/upgrade")
}

func onLocalSocket(r *http.Request) bool {
	addr, ok := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return ok && localsocket.IsName(addr.Name)
}

// serveLocal accepts connections on the local socket until stop is called.
func (s *Server) serveLocal() (stop func()) {
	ln, err := localsocket.Listen(s.localName)
	if err != nil {
		s.o.Log.Warn("cannot open the local socket; systemctl reload will not report its result", "error", err)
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

// retryLocally repeats a command on the local socket that a refusal names. It returns refused if the socket is on
// another host, or does not admit this user.
func retryLocally(ctx context.Context, resp *http.Response, refused error, send func(*Client) error) error {
	name := resp.Header.Get(localHeader)
	if !localsocket.IsName(name) || !isLocalCommand(resp.Request) {
		return refused
	}
	local, err := NewClient("unix:" + name)
	if err != nil {
		return refused
	}
	defer local.http.CloseIdleConnections()
	err = send(local)
	if errors.Is(err, ErrUnreachable) && ctx.Err() == nil {
		return refused
	}
	return err
}
