package weirtest

import (
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// ResetAtOnce resets every connection.
func ResetAtOnce(conn net.Conn) { Reset(conn) }

// ResetAfter reads at least n bytes, or until EOF, and resets the connection.
func ResetAfter(n int) Behaviour {
	return func(conn net.Conn) {
		_, _ = io.CopyN(io.Discard, conn, int64(n))
		Reset(conn)
	}
}

// Silent accepts connections, and neither reads, writes nor closes.
func Silent(conn net.Conn) { hold(conn) }

// Stall reads once and sends text. Then it neither reads, writes nor closes.
func Stall(text string) Behaviour {
	return func(conn net.Conn) {
		if readSome(conn) {
			_, _ = io.WriteString(conn, text)
		}
		hold(conn)
	}
}

// CloseAfter echoes n bytes and closes.
func CloseAfter(n int) Behaviour {
	return func(conn net.Conn) { _, _ = io.CopyN(conn, conn, int64(n)) }
}

// Drip reads once, then sends text byte by byte with a pause after each, and closes.
func Drip(text string, pause time.Duration) Behaviour {
	return func(conn net.Conn) {
		if !readSome(conn) {
			return
		}
		for i := range len(text) {
			if _, err := conn.Write([]byte{text[i]}); err != nil {
				return
			}
			time.Sleep(pause)
		}
	}
}

// Flood sends n bytes as fast as possible and closes. It does not read.
func Flood(n int) Behaviour {
	return func(conn net.Conn) { _, _ = io.CopyN(conn, strings.NewReader(strings.Repeat("f", n)), int64(n)) }
}

// hold blocks until this side closes the connection. It does not read.
func hold(conn net.Conn) {
	raw, ok := rawConn(conn)
	if !ok {
		discard(conn)
		return
	}
	// The callback never accepts the readiness, so Read returns only when the connection is closed.
	_ = raw.Read(func(fd uintptr) bool { return false })
}

func rawConn(conn net.Conn) (syscall.RawConn, bool) {
	if inner, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = inner.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return nil, false
	}
	raw, err := tcp.SyscallConn()
	return raw, err == nil
}

// Refused returns a loopback address that refuses TCP connections.
func Refused(t testing.TB) string {
	t.Helper()
	// The socket is bound, so that no other process uses the port, and does not listen, so that the kernel refuses
	// connections.
	fd := boundSocket(t)
	return socketAddr(t, fd)
}

// Unanswered returns a loopback address that drops SYN packets, as a firewall does.
func Unanswered(t testing.TB) string {
	t.Helper()
	fd := boundSocket(t)
	if err := syscall.Listen(fd, 0); err != nil {
		t.Fatalf("listen: %v", err)
	}
	addr := socketAddr(t, fd)
	// With a backlog of 0 the accept queue holds one connection. When it is full, the kernel drops SYN packets.
	conn, err := net.DialTimeout("tcp", addr, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	Eventually(t, time.Minute, func() bool {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err == nil && info.Unacked == 1 // the length of the queue
	}, "the accept queue is full")
	return addr
}

func boundSocket(t testing.TB) int {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatalf("make a socket: %v", err)
	}
	t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatalf("bind: %v", err)
	}
	return fd
}

func socketAddr(t testing.TB, fd int) string {
	t.Helper()
	sa, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatalf("name of a socket: %v", err)
	}
	return loopback(sa.(*syscall.SockaddrInet4).Port)
}
