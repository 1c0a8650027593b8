package weirtest

import (
	"net"
	"sync/atomic"
	"testing"
)

// DeafSocket is a UDP socket that loses what arrives while it is deaf. It hides the other methods of the socket, which a library would use.
type DeafSocket struct {
	net.PacketConn
	Deaf atomic.Bool
}

// NewDeafSocket returns a socket on loopback, which is not deaf yet.
func NewDeafSocket(t testing.TB) *DeafSocket {
	t.Helper()
	s, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return &DeafSocket{PacketConn: s}
}

// ReadFrom implements net.PacketConn.
func (d *DeafSocket) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := d.PacketConn.ReadFrom(b)
		if err != nil || !d.Deaf.Load() {
			return n, from, err
		}
	}
}
