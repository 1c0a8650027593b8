package weirtest

import (
	"cmp"
	"net"
	"syscall"
)

// Listen opens a TCP listener on the host. Once it is closed, its port refuses connections and can be bound again.
func (h *Host) Listen(addr string) (l net.Listener, err error) {
	entered := h.enter(func() { l, err = listen(addr) })
	return l, cmp.Or(entered, err)
}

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
