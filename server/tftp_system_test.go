//go:build system

package server

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestTFTP loads and stores files at servers that answer each request from another port.
func TestTFTP(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("0123456789abcdef", 100) // four blocks
	port := weirtest.FreePorts(t, 1)
	a, b := fmt.Sprintf("127.0.0.2:%d", port), fmt.Sprintf("127.0.0.3:%d", port)
	first := weirtest.TFTPD(t, a, map[string]string{"whose": "a", "large": large})
	weirtest.TFTPD(t, b, map[string]string{"whose": "b", "large": large})
	r := start(t, fmt.Sprintf(`
entryPoints: { boot: { address: "127.0.0.1:0/udp" } }
udp:
  routers: { boot: { service: boot } }
  services:
    boot:
      loadBalancer:
        protocol: tftp
        servers: [ { address: %q }, { address: %q, priority: 1 } ]
        healthCheck: { type: tftp, path: whose, interval: 50ms, timeout: 1m }
`, a, b))
	r.eventually(func() bool { return r.backend(a).Health == "up" && r.backend(b).Health == "up" }, "the servers have the file")

	url := "tftp://" + r.addr("boot") + "/"
	if got := weirtest.Run(t, "curl", "-sS", "--max-time", "60", url+"large"); got != large {
		t.Errorf("curl gets %d bytes, want %d", len(got), len(large))
	}
	file := filepath.Join(t.TempDir(), "new")
	if err := os.WriteFile(file, []byte(large), 0o600); err != nil {
		t.Fatal(err)
	}
	weirtest.Run(t, "curl", "-sS", "--max-time", "60", "-T", file, url+"new")

	// Some boot loaders use one port for all files.
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, want := range []struct{ file, content string }{{"new", large}, {"whose", "a"}, {"large", large}} {
		if got := loadTFTP(t, conn, r.addr("boot"), want.file); got != want.content {
			t.Errorf("%s has %d bytes, want %d", want.file, len(got), len(want.content))
		}
	}
	first.Stop()
	r.eventually(func() bool { return r.backend(a).Health == "down" }, "the first server is down")
	if got := loadTFTP(t, conn, r.addr("boot"), "whose"); got != "b" {
		t.Errorf("the file is that of %q", got)
	}
	if s := r.backend(b); s.ConnectFailures > 0 {
		t.Errorf("closed ports of transfers count as %d failures", s.ConnectFailures)
	}
}

// loadTFTP loads a file.
func loadTFTP(t *testing.T, conn net.PacketConn, server, name string) string {
	t.Helper()
	to, err := net.ResolveUDPAddr("udp", server)
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	const blockSize = 512
	var content []byte
	message, b := []byte("\x00\x01"+name+"\x00octet\x00"), make([]byte, 4+blockSize)
	for want := uint16(1); ; {
		if _, err := conn.WriteTo(message, to); err != nil {
			t.Fatal(err)
		}
		n, _, err := conn.ReadFrom(b)
		if err != nil || n < 4 || b[1] != 3 {
			t.Fatalf("%s, block %d: %q, %v", name, want, b[:n], err)
		}
		if binary.BigEndian.Uint16(b[2:]) != want {
			continue // sent again
		}
		content = append(content, b[4:n]...)
		message = append([]byte{0, 4}, b[2:4]...)
		if n < len(b) {
			_, _ = conn.WriteTo(message, to)
			return string(content)
		}
		want++
	}
}
