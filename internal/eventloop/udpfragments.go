package eventloop

import "golang.org/x/sys/unix"

// AllowFragments sets whether routers may fragment the socket's IPv4 datagrams, also on a dual-stack socket. IPv6 keeps
// its path MTU discovery, because only the sender can fragment. Errors are ignored: some kernels lack the option.
func (d *UDPConn) AllowFragments(allow bool) {
	if allow {
		_ = unix.SetsockoptInt(int(d.fd), unix.SOL_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_OMIT)
		return
	}
	// The socket may be inherited. Any other mode is the host's default.
	mode, _ := unix.GetsockoptInt(int(d.fd), unix.SOL_IP, unix.IP_MTU_DISCOVER)
	if mode == unix.IP_PMTUDISC_OMIT {
		_ = unix.SetsockoptInt(int(d.fd), unix.SOL_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_WANT)
	}
}
