package admin

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"syscall"

	"github.com/weirlb/weir/admin/internal/peer"
)

// connInfo describes a client's connection. Its requests are served one at a time, so it needs no lock.
type connInfo struct {
	owner
	limited *limitedConn // nil unless the listener comes from Listen or InheritListener
}

// owner identifies who has opened a connection; see peer.Peer.
type owner interface {
	Privileged(*http.Request) (bool, error)
	Remote() bool
	Credentials() *syscall.Ucred
}

type peerKey struct{}

// withPeer adds the peer of a connection to the context of its requests.
func withPeer(ctx context.Context, conn net.Conn) context.Context {
	if c, ok := conn.(*tls.Conn); ok {
		conn = c.NetConn()
	}
	p := new(connInfo)
	if c, ok := conn.(*limitedConn); ok {
		conn, p.limited = c.Conn, c
	}
	p.owner = peer.Of(conn)
	return context.WithValue(ctx, peerKey{}, p)
}

func peerOf(r *http.Request) *connInfo {
	if p, ok := r.Context().Value(peerKey{}).(*connInfo); ok {
		return p
	}
	return &connInfo{owner: new(peer.Peer)}
}

// anonymous returns the user of a request without a login, or the reason why the request needs one.
func anonymous(r *http.Request) (user, error) {
	u := user{role: RoleFull, login: "none"}
	if hasProcessSecret(r) {
		u.privileged = true
		return u, nil
	}
	p := peerOf(r)
	privileged, err := p.Privileged(r)
	if err != nil {
		return user{}, err
	}
	// The user that another proxy runs as says nothing about its clients.
	proxied := p.Credentials() == nil && (r.Header["Forwarded"] != nil || r.Header["X-Forwarded-For"] != nil)
	u.privileged = privileged && !proxied
	return u, nil
}

// sourceOf returns where a request came from, for logs.
func sourceOf(r *http.Request) string {
	if cred := peerOf(r).Credentials(); cred != nil {
		return describeProcess(cred)
	}
	return r.RemoteAddr
}

func describeProcess(cred *syscall.Ucred) string {
	return fmt.Sprintf("unix socket, uid %d, pid %d", cred.Uid, cred.Pid)
}

// clientOf returns the address that a request came from, the zero Addr for a Unix socket.
func clientOf(r *http.Request) netip.Addr {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return from.Addr()
}
