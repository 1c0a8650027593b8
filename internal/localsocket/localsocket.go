// Package localsocket provides the socket on which root and weir's own user can reload and upgrade without a login.
//
// It is an abstract Unix socket, so it needs no directory and ends with its process. Its name is random, so no other
// user can take the name first, and no proxy is configured to forward to it.
package localsocket

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
)

const prefix = "@weir-local/"

// NewName returns an unused name.
func NewName() string { return prefix + rand.Text() }

// IsName reports whether an address has the form of a result of NewName.
func IsName(address string) bool { return strings.HasPrefix(address, prefix) }

// Listen returns a listener that accepts only the processes that could also send a signal to this one.
func Listen(name string) (net.Listener, error) {
	ln, err := net.ListenUnix("unix", &net.UnixAddr{Name: name})
	if err != nil {
		return nil, err
	}
	return listener{ln}, nil
}

type listener struct{ *net.UnixListener }

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}
		if peer := credentials(conn); peer != nil && trusted(peer) {
			return conn, nil
		}
		_ = conn.Close()
	}
}

// trusted excludes containers that share the host's network. With hidepid, it cannot recognize their root.
func trusted(peer *syscall.Ucred) bool {
	if peer.Uid != 0 && int(peer.Uid) != os.Geteuid() {
		return false
	}
	return peer.Pid != 0 && namespaceDepth(peer.Pid) <= namespaceDepth("self")
}

// namespaceDepth returns the number of PID namespaces that contain a process, or 0 if that is unknown.
func namespaceDepth(pid any) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%v/status", pid))
	_, rest, _ := strings.Cut(string(status), "\nNSpid:")
	ids, _, _ := strings.Cut(rest, "\n")
	return len(strings.Fields(ids))
}

// credentials returns the process at the other end, or nil.
func credentials(conn *net.UnixConn) (peer *syscall.Ucred) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil
	}
	closed := raw.Control(func(fd uintptr) {
		peer, err = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	if closed != nil || err != nil {
		return nil
	}
	return peer
}

// Find returns the name of the socket of a process, of its child, or of a process in the session that it leads, as the
// main process of a systemd service does. The name is empty if there is no such socket. The kernel's list can omit
// a socket while others close, so callers should try more than once.
func Find(pid int) (name string, owner int) {
	table, _ := os.ReadFile("/proc/self/net/unix") // empty after an error
	for name := range strings.FieldsSeq(string(table)) {
		if !IsName(name) {
			continue
		}
		conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: name})
		if err != nil {
			continue
		}
		peer := credentials(conn)
		_ = conn.Close()
		if peer != nil && belongsTo(int(peer.Pid), pid) {
			return name, int(peer.Pid)
		}
	}
	return "", 0
}

func belongsTo(pid, main int) bool {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	afterName := string(stat)[strings.LastIndexByte(string(stat), ')')+1:]
	var state string
	var parent, group, session int
	_, err := fmt.Sscan(afterName, &state, &parent, &group, &session)
	return err == nil && (pid == main || parent == main || session == main)
}
