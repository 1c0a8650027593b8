package admin

import (
	"context"
	"fmt"
	"net"
	"os"
)

// Listen listens on an admin address: ip:port, or unix:/path. It replaces a socket file that is not in use any more.
// Only owner and group can access a new one.
func Listen(address string) (net.Listener, error) {
	path, isUnix := unixPath(address)
	if !isUnix {
		var config net.ListenConfig
		config.SetMultipathTCP(false) // its sockets do not report their original destination
		ln, err := config.Listen(context.Background(), "tcp", address)
		if err != nil {
			return nil, fmt.Errorf("admin: %w", err)
		}
		return limit(ln), nil
	}
	if err := removeStaleSocket(path); err != nil {
		return nil, fmt.Errorf("admin: %w", err)
	}
	ln, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("admin: %w", err)
	}
	if err := os.Chmod(path, 0o660); err != nil {
		_ = ln.Close()
		return nil, fmt.Errorf("admin: %w", err)
	}
	return limit(ln), nil
}

// removeStaleSocket removes a socket file that no process listens on. Other files are kept.
func removeStaleSocket(path string) error {
	info, err := os.Lstat(path)
	if err != nil || info.Mode().Type() != os.ModeSocket {
		return nil // no file, or one for which Listen returns an error
	}
	conn, err := net.Dial("unix", path)
	if err == nil {
		_ = conn.Close()
		return fmt.Errorf("%s: address already in use", path)
	}
	return os.Remove(path)
}

// CopyListener returns a copy of the socket of a listener, for another process.
func CopyListener(ln net.Listener) (*os.File, error) {
	socket, ok := inner(ln).(interface{ File() (*os.File, error) })
	if !ok {
		return nil, fmt.Errorf("admin: no socket in a %T", ln)
	}
	file, err := socket.File()
	if err != nil {
		return nil, fmt.Errorf("admin: copy the listening socket: %w", err)
	}
	return file, nil
}

// InheritListener returns a listener for a socket that CopyListener has copied, and closes file. The path of a Unix
// socket still belongs to the other process.
func InheritListener(file *os.File) (net.Listener, error) {
	defer file.Close()
	ln, err := net.FileListener(file)
	if err != nil {
		return nil, fmt.Errorf("admin: inherit the listening socket: %w", err)
	}
	return limit(ln), nil
}

// OwnPath sets whether closing the listener removes the path of its Unix socket.
func OwnPath(ln net.Listener, owns bool) {
	if l, ok := inner(ln).(*net.UnixListener); ok {
		l.SetUnlinkOnClose(owns)
	}
}

func inner(ln net.Listener) net.Listener {
	if l, ok := ln.(*limited); ok {
		return l.Listener
	}
	return ln
}
