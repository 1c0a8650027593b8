package admin

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
)

// unixPath returns the path in an address of the form unix:/run/weir.sock.
func unixPath(address string) (string, bool) { return strings.CutPrefix(address, "unix:") }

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
