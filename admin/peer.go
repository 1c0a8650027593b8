package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"syscall"
)

// A client that does not log in gets its permissions from the connection. weir connects wherever a label or a route says, so its
// own connections must get none. They are recognized here, by the owner of the socket, so that no feature has to mark them.

// Reasons why a connection has no permissions of its own.
var (
	errFromWeir  = errors.New("weir itself opened this connection")
	errForwarded = errors.New("the kernel forwarded this connection from another address")
	errClosed    = errors.New("the client has closed its socket, so its owner is unknown")
	errExited    = errors.New("the process that opened this connection has exited, so its owner is unknown")
	errNoSocket  = errors.New("this connection comes from a local address, but no local socket belongs to it")
)

// peer is the client end of a connection. The requests of a connection are served one at a time, so it needs no lock.
type peer struct {
	conn syscall.RawConn // nil if another server than Serve's has accepted the connection
	cred *syscall.Ucred  // nil unless it is a Unix socket

	limited *limitedConn // nil unless the listener comes from Listen or InheritListener

	known      bool // the fields below are set
	privileged bool
	refused    error
}

type peerKey struct{}

// withPeer adds the peer of a connection to the context of its requests.
func withPeer(ctx context.Context, conn net.Conn) context.Context {
	if c, ok := conn.(*tls.Conn); ok {
		conn = c.NetConn()
	}
	p := new(peer)
	if c, ok := conn.(*limitedConn); ok {
		conn, p.limited = c.Conn, c
	}
	if c, ok := conn.(syscall.Conn); ok {
		p.conn, _ = c.SyscallConn() // fails only for a nil connection
	}
	if c, ok := conn.(*net.UnixConn); ok {
		if p.cred, p.refused = peerCredentials(c); p.refused == nil {
			p.refused = checkOpener(p.cred)
		}
		p.known = p.refused != nil
	}
	return context.WithValue(ctx, peerKey{}, p)
}

func peerOf(r *http.Request) *peer {
	if p, ok := r.Context().Value(peerKey{}).(*peer); ok {
		return p
	}
	return new(peer)
}

// anonymous returns the user of a request without a login, or the reason why the request needs one.
func anonymous(r *http.Request) (user, error) {
	u := user{role: RoleFull, login: "none"}
	if hasProcessSecret(r) {
		u.privileged = true
		return u, nil
	}
	p := peerOf(r)
	if !p.known {
		p.privileged, p.refused = p.inspect(r)
		p.known = p.refused == nil || p.refused == errFromWeir // other errors may be temporary
	}
	if p.refused != nil {
		return user{}, p.refused
	}
	// The user that another proxy runs as says nothing about its clients.
	proxied := p.cred == nil && (r.Header["Forwarded"] != nil || r.Header["X-Forwarded-For"] != nil)
	u.privileged = p.privileged && !proxied
	return u, nil
}

// inspect reports whether the peer may change the configuration. It returns an error if the peer is weir, or could be.
func (p *peer) inspect(r *http.Request) (privileged bool, err error) {
	if p.closed() {
		return false, errClosed
	}
	switch local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); {
	case p.cred != nil:
		privileged, err = true, checkProcess(p.cred) // the mode of the socket file decides who can connect
	case isTCP:
		privileged, err = p.inspectTCP(unmapped(local.AddrPort()), r.RemoteAddr)
	}
	if err == nil && p.closed() {
		return false, errClosed // what was inspected may be another connection or process by now
	}
	return privileged, err
}

func (p *peer) inspectTCP(local netip.AddrPort, remoteAddr string) (privileged bool, err error) {
	remote, err := netip.ParseAddrPort(remoteAddr)
	if err != nil {
		return false, err
	}
	remote = unmapped(remote)
	if p.conn != nil {
		if err := checkDestination(p.conn, local); err != nil {
			return false, err
		}
	}
	s, found, err := findSocket(remote, local)
	switch {
	case err != nil:
		return false, fmt.Errorf("cannot find the owner of this connection: %w", err)
	case !found && isOwnAddress(remote.Addr()):
		return false, errNoSocket
	case !found:
		return false, nil // a client on another host
	case s.inode == 0:
		return false, errClosed
	}
	return s.uid == 0 || int(s.uid) == os.Geteuid(), checkSocket(s)
}

// closed reports whether the peer has reset a TCP connection or closed a Unix socket. Its request can still be read then.
func (p *peer) closed() bool {
	return p.conn != nil && control(p.conn, func(fd int) error {
		return syscall.Sendto(fd, nil, syscall.MSG_NOSIGNAL|syscall.MSG_DONTWAIT, nil) // sends nothing
	}) != nil
}

// control calls f with the descriptor of a connection.
func control(conn syscall.RawConn, f func(fd int) error) (err error) {
	if closed := conn.Control(func(fd uintptr) { err = f(int(fd)) }); closed != nil {
		return closed
	}
	return err
}

// peerCredentials returns the process at the other end of a Unix socket. Its Pid is 0 if it is outside this PID namespace.
func peerCredentials(conn *net.UnixConn) (cred *syscall.Ucred, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	err = control(raw, func(fd int) (err error) {
		cred, err = syscall.GetsockoptUcred(fd, syscall.SOL_SOCKET, syscall.SO_PEERCRED)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot find the process at the other end of a Unix socket: %w", err)
	}
	return cred, nil
}

// sourceOf returns where a request came from, for logs.
func sourceOf(r *http.Request) string {
	if cred := peerOf(r).cred; cred != nil {
		return fmt.Sprintf("unix socket, uid %d, pid %d", cred.Uid, cred.Pid)
	}
	return r.RemoteAddr
}

// clientOf returns the address that a request came from, the zero Addr for a Unix socket.
func clientOf(r *http.Request) netip.Addr {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return from.Addr()
}
