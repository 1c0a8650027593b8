package haproxy

import (
	"context"
	"errors"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/weirlb/weir/config"
)

// socket is a listening Unix socket.
type socket struct {
	file  *os.File
	entry os.FileInfo // of its path, to notice when another program removes or replaces it
	stop  func()      // stops accepting; nil while the socket does not accept
}

// openSocket creates a socket file. It replaces a socket on which no process listens, and no other file.
func openSocket(c config.HAProxySocket) (*socket, error) {
	if err := os.MkdirAll(filepath.Dir(c.Path), 0o755); err != nil {
		return nil, err
	}
	removeStale(c.Path)
	// The file gets the mode of the descriptor, so no other user can connect before it has its permissions.
	private := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var chmodErr error
		err := raw.Control(func(fd uintptr) { chmodErr = syscall.Fchmod(int(fd), 0o600) })
		return errors.Join(err, chmodErr)
	}}
	opened, err := private.Listen(context.Background(), "unix", c.Path)
	if err != nil {
		return nil, err
	}
	ln := opened.(*net.UnixListener)
	defer ln.Close()
	if err := setPermissions(c); err != nil {
		return nil, err
	}
	file, err := ln.File()
	if err != nil {
		return nil, err
	}
	ln.SetUnlinkOnClose(false)
	return newSocket(file, c.Path), nil
}

func newSocket(file *os.File, path string) *socket {
	entry, _ := os.Lstat(path) // after an error, isAt is false
	return &socket{file: file, entry: entry}
}

func removeStale(path string) {
	if info, err := os.Lstat(path); err != nil || info.Mode().Type() != os.ModeSocket {
		return
	}
	conn, err := net.Dial("unix", path)
	if err == nil {
		_ = conn.Close()
	} else if errors.Is(err, syscall.ECONNREFUSED) {
		_ = os.Remove(path) // otherwise, Listen fails
	}
}

func setPermissions(c config.HAProxySocket) error {
	uid, userErr := idOf(c.User, user.Lookup, func(u *user.User) string { return u.Uid })
	gid, groupErr := idOf(c.Group, user.LookupGroup, func(g *user.Group) string { return g.Gid })
	mode, modeErr := strconv.ParseUint(c.Mode, 8, 9)
	if err := errors.Join(userErr, groupErr, modeErr); err != nil {
		return err
	}
	if uid >= 0 || gid >= 0 {
		if err := os.Lchown(c.Path, uid, gid); err != nil {
			return err
		}
	}
	return os.Chmod(c.Path, os.FileMode(mode))
}

// idOf returns the number of a user or a group, or -1 if name is empty.
func idOf[T any](name string, lookUp func(string) (T, error), id func(T) string) (int, error) {
	if name == "" {
		return -1, nil
	}
	if n, err := strconv.Atoi(name); err == nil {
		return n, nil
	}
	found, err := lookUp(name)
	if err != nil {
		return -1, err
	}
	return strconv.Atoi(id(found))
}

// isAt reports whether a path still leads to the socket.
func (s *socket) isAt(path string) bool {
	entry, err := os.Lstat(path)
	return err == nil && os.SameFile(entry, s.entry)
}

// pause leaves new clients in the kernel's queue.
func (s *socket) pause() {
	if s.stop != nil {
		s.stop()
		s.stop = nil
	}
}
