package health

import (
	"context"
	"net"
	"time"
)

// briefHang is how long logins may time out before they are spaced. One lost connection must not fail several probes.
const briefHang = 3 * time.Second

// hungLogin is like stall, but for logins. A database or pooler counts a blocked login toward its connection limit even
// after the client has left. So the connection stays open, and the next login waits until the server responds on it.
type hungLogin struct {
	conn  net.Conn  // nil = none
	err   error     // the timeout of its login
	since time.Time // of the first of consecutive timeouts
	until time.Time
}

type hungLoginKey struct{}

// attempt calls login, unless an earlier login still hangs. The patience doubles with each login.
func (h *hungLogin) attempt(ctx context.Context, login func(context.Context) error) error {
	if h.stillHangs(ctx) {
		return h.err
	}
	h.release()
	h.err = login(context.WithValue(ctx, hungLoginKey{}, h))
	now := time.Now()
	switch hung := now.Sub(h.since); {
	case h.conn == nil:
		h.since = time.Time{}
	case h.since.IsZero():
		h.since = now
		h.release()
	case hung < briefHang:
		h.release()
	default:
		h.until = now.Add(min(hung, maxStallPatience))
	}
	return h.err
}

// stillHangs waits for a response to the kept login, until ctx ends.
func (h *hungLogin) stillHangs(ctx context.Context) bool {
	if h.conn == nil || !time.Now().Before(h.until) {
		return false
	}
	release, err := applyContext(ctx, h.conn)
	if err != nil {
		return false
	}
	defer release()
	_, err = h.conn.Read(make([]byte, 1))
	return isTimeout(err) && ctx.Err() != context.Canceled
}

// release closes the kept connection.
func (h *hungLogin) release() {
	if h.conn != nil {
		abort(h.conn)
		h.conn.Close()
		h.conn = nil
	}
}

// closeUnlessHung closes the connection of a probe. After a timeout in hungLogin.attempt, it leaves that to the hungLogin.
func closeUnlessHung(ctx context.Context, conn net.Conn, err error) {
	h, ok := ctx.Value(hungLoginKey{}).(*hungLogin)
	if !ok || !isTimeout(err) {
		conn.Close()
		return
	}
	watchHost(conn)
	h.conn = conn
}

// watchHost makes an idle connection fail soon after the server's host has died.
func watchHost(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 2})
	}
}
