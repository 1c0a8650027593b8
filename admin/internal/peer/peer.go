// Package peer finds out who has opened a connection to the admin endpoint.
//
// A client that does not log in gets its permissions from the connection. weir connects wherever a label or a route
// says, so its own connections must get none. They are recognized by the owner of the socket, so that no feature has to
// mark them.
package peer

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"syscall"
)

// Reasons why a connection has no permissions of its own.
var (
	ErrFromWeir  = errors.New("weir itself opened this connection")
	ErrForwarded = errors.New("the kernel forwarded this connection from another address")
	ErrClosed    = errors.New("the client has closed its socket, so its owner is unknown")
	ErrExited    = errors.New("the process that opened this connection has exited, so its owner is unknown")
	ErrNoSocket  = errors.New("this connection comes from a local address, but no local socket belongs to it")
)

// Peer is the client end of a connection. It is not safe for concurrent use. The zero value identifies a client by its
// addresses alone.
type Peer struct {
	conn syscall.RawConn // may be nil
	cred *syscall.Ucred  // nil unless it is a Unix socket

	known      bool // the fields below are set
	privileged bool
	remote     bool
	refused    error
}

// Of returns the peer of a connection that has just been accepted.
func Of(conn net.Conn) *Peer {
	p := new(Peer)
	if c, ok := conn.(syscall.Conn); ok {
		p.conn, _ = c.SyscallConn() // fails only for a nil connection
	}
	if c, ok := conn.(*net.UnixConn); ok {
		if p.cred, p.refused = peerCredentials(c); p.refused == nil {
			p.refused = checkOpener(p.cred)
		}
		p.known = p.refused != nil
	}
	return p
}

// Credentials returns the process at the other end of a Unix socket, or nil for other connections.
func (p *Peer) Credentials() *syscall.Ucred { return p.cred }

// Privileged reports whether the peer may change the configuration. It returns an error if the peer is weir, or could
// be. r is a request on the connection.
func (p *Peer) Privileged(r *http.Request) (bool, error) {
	if !p.known {
		p.privileged, p.refused = p.inspect(r)
		p.known = p.refused == nil || p.refused == ErrFromWeir // other errors may be temporary
	}
	return p.privileged && p.refused == nil, p.refused
}

// Remote reports whether Privileged has found the peer to be on another host, or in another network namespace.
func (p *Peer) Remote() bool { return p.remote }

// inspect is Privileged without the cache.
func (p *Peer) inspect(r *http.Request) (privileged bool, err error) {
	if p.closed() {
		return false, ErrClosed
	}
	switch local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); {
	case p.cred != nil:
		privileged, err = true, checkProcess(p.cred) // the mode of the socket file decides who can connect
	case isTCP:
		privileged, err = p.inspectTCP(unmapped(local.AddrPort()), r.RemoteAddr)
	}
	if err == nil && p.closed() {
		return false, ErrClosed // what was inspected may be another connection or process by now
	}
	return privileged, err
}

func (p *Peer) inspectTCP(local netip.AddrPort, remoteAddr string) (privileged bool, err error) {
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
		return false, ErrNoSocket
	case !found:
		p.remote = true
		return false, nil
	case s.inode == 0:
		return false, ErrClosed
	}
	return s.uid == 0 || int(s.uid) == os.Geteuid(), checkSocket(s)
}

// closed reports whether the peer has reset a TCP connection or closed a Unix socket. Its request can still be read
// then.
func (p *Peer) closed() bool {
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

// peerCredentials returns the process at the other end of a Unix socket. Its Pid is 0 if it is outside this PID
// namespace.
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
