package weirtest

import (
	"net"
	"syscall"
)

// listen is net.Listen for a TCP server that a test stops and restarts.
func listen(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return shutdownListener{l.(*net.TCPListener)}, nil
}

// shutdownListener stops listening before Close returns. Closing the descriptor is not enough, because a child
// process of a parallel test holds a copy between fork and exec.
type shutdownListener struct{ *net.TCPListener }

func (l shutdownListener) Close() error {
	if raw, err := l.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) })
	}
	return l.TCPListener.Close()
}
