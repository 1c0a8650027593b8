package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// joined is a connection whose first write has something before it.
type joined struct {
	net.Conn
	before []byte
}

func (c *joined) Write(b []byte) (int, error) {
	before := len(c.before)
	n, err := c.Conn.Write(append(c.before, b...))
	c.before = nil
	return n - before, err
}

// TestStartTLSAtOnce has a MySQL client send its ClientHello together with the request for TLS, to which there is no response.
func TestStartTLSAtOnce(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	cert := ca.Server("db.test")
	request := append([]byte{32, 0, 0, 1, 0, 8}, make([]byte, 30)...) // wants TLS
	server := weirtest.Serve(t, func(conn net.Conn) {
		_, _ = io.WriteString(conn, "\x05\x00\x00\x00\x0a8.0\x00")
		if _, err := io.ReadFull(conn, make([]byte, len(request))); err != nil {
			return
		}
		encrypted := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{cert.TLS}})
		_, _ = io.WriteString(encrypted, "hello")
		encrypted.Close()
	})
	r := start(t, fmt.Sprintf(`
entryPoints: { db: { address: "127.0.0.1:0", protocol: mysql } }
tcp:
  routers:  { db: { rule: "HostSNI(`+"`db.test`"+`)", service: db, tls: { passthrough: true } } }
  services: { db: { loadBalancer: { servers: [ { address: %q } ] } } }
`, server.Addr))
	conn, err := net.Dial("tcp", r.addr("db"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	head := make([]byte, 4)
	if _, err := io.ReadFull(conn, head); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(conn, make([]byte, head[0])); err != nil {
		t.Fatal(err)
	}
	client := tls.Client(&joined{conn, request}, &tls.Config{ServerName: "db.test", RootCAs: ca.Pool()})
	if got, err := io.ReadAll(client); string(got) != "hello" {
		t.Errorf("the client gets %q, %v", got, err)
	}
}
