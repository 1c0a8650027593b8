package system

import (
	"context"
	"net"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/admin"
)

// ListenBeside opens an admin socket whose address overlaps with the predecessor's socket, as 0.0.0.0:9901 does with
// 127.0.0.1:9901. The sockets allow that only during the call.
func ListenBeside(old int, address string) (net.Listener, error) {
	reusePort := func(fd, on int) {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, on) // Listen reports the consequence
	}
	reusePort(old, 1)
	defer reusePort(old, 0)
	var own int
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			own = int(fd)
			reusePort(own, 1)
		})
	}}
	config.SetMultipathTCP(false) // as in admin.Listen
	ln, err := config.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	defer ln.Close()
	reusePort(own, 0)
	file, err := admin.CopyListener(ln)
	if err != nil {
		return nil, err
	}
	return admin.InheritListener(file)
}
