package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestTLSToServers connects to TCP servers with TLS, and checks whose certificates are accepted.
func TestTLSToServers(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("db.test")
	db := weirtest.ServeTLS(t, cert, weirtest.Who("db"))
	for _, tt := range []struct {
		name, tls string
		reached   bool
	}{
		{"the name of the certificate", "serverName: db.test, rootCAs: " + ca.File, true},
		{"another name", "serverName: other.test, rootCAs: " + ca.File, false},
		{"an unknown CA", "serverName: db.test", false},
		{"any certificate", "insecureSkipVerify: true", true},
		{"a further name", "serverName: db.test, rootCAs: " + ca.File + ", peerCertSANs: [ { type: DNSName, value: x.test }, { type: dnsname, value: db.test } ]", true},
		{"a further name that is missing", "serverName: db.test, rootCAs: " + ca.File + ", peerCertURI: spiffe://a/b", false},
		{"names without a known CA", "insecureSkipVerify: true, peerCertSANs: [ { type: DNSName, value: db.test } ]", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			r := start(t, fmt.Sprintf(`
entryPoints: { db: { address: "127.0.0.1:0" } }
tcp:
  routers:  { db: { rule: "HostSNI(`+"`*`"+`)", service: db } }
  services: { db: { loadBalancer: { serversTransport: { tls: { %s } }, servers: [ { address: %q } ] } } }
`, tt.tls, db.Addr))
			conn, err := net.Dial("tcp", r.addr("db"))
			if !tt.reached && errors.Is(err, syscall.ECONNRESET) {
				return // weir has reset the connection before Dial returned
			}
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			greeting, _ := io.ReadAll(io.LimitReader(conn, 3))
			if got := string(greeting) == "db\n"; got != tt.reached {
				t.Errorf("reached: %t, want %t\n%s", got, tt.reached, r.log.String())
			}
		})
	}
}

// A client that speaks PostgreSQL to other servers must not make weir send them an SSLRequest for all later clients.
func TestPostgresClientOfOtherTLSServers(t *testing.T) {
	echo := weirtest.ServeTLS(t, weirtest.CA(t).Server("db.test"), weirtest.Echo)
	r := start(t, fmt.Sprintf(`
entryPoints: { db: { address: "127.0.0.1:0" } }
tcp:
  routers:
    plain: { rule: 'HostSNI("*")', service: db }
    named: { rule: 'HostSNI("db.test")', service: db, tls: {} }
  services: { db: { loadBalancer: { serversTransport: { tls: { insecureSkipVerify: true } }, servers: [ { address: %q } ] } } }
`, echo.Addr))
	for _, message := range []string{"\x00\x00\x00\x10\x00\x03\x00\x00user\x00a\x00\x00", "*1\r\n$4\r\nPING\r\n"} {
		conn, err := net.Dial("tcp", r.addr("db"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprint(conn, message)
		if got, err := io.ReadAll(io.LimitReader(conn, int64(len(message)))); string(got) != message {
			t.Errorf("got %q (%v), want %q", got, err, message)
		}
	}
}
