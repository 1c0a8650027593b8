package weirtest

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestRefuseWithInheritedListener(t *testing.T) {
	backend := Serve(t, func(net.Conn) {})
	inherited, err := backend.listener.(interface{ File() (*os.File, error) }).File()
	if err != nil {
		t.Fatal(err)
	}
	defer inherited.Close()

	backend.Refuse()
	conn, err := net.Dial("tcp", backend.Addr)
	if err == nil {
		conn.Close()
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("Dial returned %v, want ECONNREFUSED", err)
	}
	if reserve(t, int(backend.AddrPort().Port()), 1) {
		t.Error("another test can take the port while the backend refuses connections")
	}
	backend.Accept()
}
