package peer

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

func TestImitatedMarkIsIgnored(t *testing.T) {
	ln, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	m := mark{name: ln.Addr().String(), uid: uint32(os.Geteuid()) + 1}
	if conn, _, err := m.dial(); conn != nil || err != nil {
		t.Errorf("another user's imitation of a mark counts: %v", err)
	}
	_ = ln.Close()
}
