package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket is a blocking socket of IPv4; 0 = none. The runtime does not know of the calls that wait: it would wake other threads to watch over them.
type socket int

// newSocket returns a socket whose calls fail with EAGAIN after startLimit. Those that it accepts inherit that.
func newSocket(kind int) (socket, error) {
	fd, err := unix.Socket(unix.AF_INET, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	limit := unix.NsecToTimeval(int64(startLimit))
	return socket(fd), unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &limit)
}

// call makes a system call on the socket, again if a signal interrupts it.
func (s socket) call(number uintptr, data unsafe.Pointer, size, flags uintptr) (int, error) {
	for {
		n, _, errno := unix.RawSyscall6(number, uintptr(s), uintptr(data), size, flags, 0, 0)
		if errno == 0 {
			return int(n), nil
		}
		if errno != unix.EINTR {
			return 0, errno
		}
	}
}

func (s socket) connect(ip [4]byte, port uint16) error {
	to := unix.RawSockaddrInet4{Family: unix.AF_INET, Addr: ip}
	*(*[2]byte)(unsafe.Pointer(&to.Port)) = [2]byte{byte(port >> 8), byte(port)}
	_, err := s.call(unix.SYS_CONNECT, unsafe.Pointer(&to), unix.SizeofSockaddrInet4, 0)
	return err
}

// connectToSender lets a socket of UDP answer the sender of the next datagram, which stays there.
func (s socket) connectToSender() error {
	for {
		_, from, err := unix.Recvfrom(int(s), nil, unix.MSG_PEEK)
		if err == nil {
			return unix.Connect(int(s), from)
		}
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func (s socket) accept() (socket, error) {
	fd, err := s.call(unix.SYS_ACCEPT4, nil, 0, unix.SOCK_CLOEXEC)
	return socket(fd), err
}

func (s socket) send(b []byte) error {
	_, err := s.call(unix.SYS_WRITE, unsafe.Pointer(&b[0]), uintptr(len(b)), 0)
	return err
}

// receive reads a message that is small enough to come in one piece.
func (s socket) receive(b []byte) error {
	switch n, err := s.call(unix.SYS_READ, unsafe.Pointer(&b[0]), uintptr(len(b)), 0); {
	case err != nil:
		return err
	case n == 0:
		return io.EOF
	case n != len(b):
		return fmt.Errorf("got %d of %d bytes", n, len(b))
	}
	return nil
}

// receiveAll fills b.
func (s socket) receiveAll(b []byte) error {
	for len(b) > 0 {
		n, err := s.call(unix.SYS_READ, unsafe.Pointer(&b[0]), uintptr(len(b)), 0)
		if n == 0 {
			return cmp.Or(err, io.EOF)
		}
		b = b[n:]
	}
	return nil
}

func (s socket) close() {
	if s != 0 {
		_, _, _ = unix.RawSyscall(unix.SYS_CLOSE, uintptr(s), 0, 0)
	}
}
