package system

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"

	"github.com/coreos/go-systemd/v22/activation"
)

// socketsVariable passes the sockets on as FD=NAME:FD=NAME. systemd's own variables are valid for only one PID.
const socketsVariable = "WEIR_SOCKETS"

// Socket is a socket from systemd's socket activation. It stays open as long as the process runs.
type Socket struct {
	Name string         // FileDescriptorName= of the socket unit
	Addr netip.AddrPort // without an IP address if the socket accepts all of IPv4 and IPv6
	UDP  bool
	fd   int
}

// Sockets are the sockets that systemd has passed to this service.
type Sockets []Socket

// FindSockets takes the TCP and UDP sockets that systemd, a supervisor or a predecessor has passed to this process. It
// also returns systemd's other descriptors. It may be called only once.
func FindSockets() (sockets Sockets, others []*os.File, err error) {
	files := activation.Files(true)
	for entry := range strings.SplitSeq(os.Getenv(socketsVariable), ":") {
		number, name, _ := strings.Cut(entry, "=")
		if fd, err := strconv.Atoi(number); err == nil && fd >= 3 {
			files = append(files, os.NewFile(uintptr(fd), name))
		}
	}
	_ = os.Unsetenv(socketsVariable) // child processes must not inherit it
	for _, f := range files {
		s := Socket{Name: f.Name(), fd: int(f.Fd())}
		if !s.identify() {
			others = append(others, f)
			continue
		}
		// An open os.File would wake the runtime's poller for every connection.
		if s.fd, err = s.Dup(); err == nil {
			err = errors.Join(f.Close(), s.setOptions())
		}
		if err != nil {
			return nil, nil, fmt.Errorf("socket %s from systemd: %w", s.Name, err)
		}
		sockets = append(sockets, s)
	}
	return sockets, others, nil
}

// identify sets Addr and UDP. It returns false if the descriptor is not a TCP or UDP socket.
func (s *Socket) identify() bool {
	switch name, _ := syscall.Getsockname(s.fd); a := name.(type) {
	case *syscall.SockaddrInet4:
		s.Addr = netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *syscall.SockaddrInet6:
		s.Addr = netip.AddrPortFrom(netip.AddrFrom16(a.Addr), uint16(a.Port))
	default:
		return false
	}
	// The event loops use the same test, which a Multipath TCP socket for IPv4 passes too.
	if only, err := syscall.GetsockoptInt(s.fd, syscall.IPPROTO_IPV6, syscall.IPV6_V6ONLY); err == nil && only == 0 {
		s.Addr = netip.AddrPortFrom(netip.Addr{}, s.Addr.Port())
	}
	kind, _ := syscall.GetsockoptInt(s.fd, syscall.SOL_SOCKET, syscall.SO_TYPE)
	s.UDP = kind == syscall.SOCK_DGRAM
	return s.UDP || kind == syscall.SOCK_STREAM
}

// setOptions sets the options that the event loops rely on. Buffer sizes are left to the socket unit.
func (s *Socket) setOptions() error {
	enable := func(level, option int) error { return syscall.SetsockoptInt(s.fd, level, option, 1) }
	if !s.UDP {
		return enable(syscall.IPPROTO_TCP, syscall.TCP_NODELAY)
	}
	_ = enable(syscall.SOL_SOCKET, syscall.SO_RXQ_OVFL) // only counts dropped datagrams
	if s.Addr.Addr().Is4() {
		return enable(syscall.IPPROTO_IP, syscall.IP_PKTINFO)
	}
	return enable(syscall.IPPROTO_IPV6, syscall.IPV6_RECVPKTINFO)
}

// Dup returns a new descriptor of the socket, which the caller owns.
func (s *Socket) Dup() (int, error) {
	fd, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(s.fd), syscall.F_DUPFD_CLOEXEC, 0)
	if errno != 0 {
		return -1, fmt.Errorf("duplicate the descriptor: %w", errno)
	}
	return int(fd), nil
}

// PassTo gives the sockets to the process that cmd will start. Call release after the start, and after an error.
func (all Sockets) PassTo(cmd *exec.Cmd) (release func(), err error) {
	var files []*os.File
	release = func() {
		for _, f := range files {
			_ = f.Close()
		}
	}
	var entries []string
	for i, s := range all {
		fd, err := s.Dup()
		if err != nil {
			return release, fmt.Errorf("socket %s from systemd: %w", s.Name, err)
		}
		files = append(files, os.NewFile(uintptr(fd), s.Name))
		entries = append(entries, fmt.Sprintf("%d=%s", 3+len(cmd.ExtraFiles)+i, s.Name))
	}
	if len(all) > 0 {
		cmd.Env = append(cmd.Env, socketsVariable+"="+strings.Join(entries, ":"))
		cmd.ExtraFiles = append(cmd.ExtraFiles, files...)
	}
	return release, nil
}
