//go:build system

package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestTLSToMySQL logs in at a MariaDB that wants a certificate of its clients, which weir has. The clients have no TLS, TLS that ends in weir, or
// TLS with the server itself.
func TestTLSToMySQL(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	cert, own := ca.Server("db.test"), ca.Client("weir")
	db := weirtest.MariaDB(t, weirtest.MariaDBOptions{TLS: cert, ClientCA: ca.File, Flags: []string{"--plugin-load-add=auth_ed25519"}})
	db.Query("CREATE USER shop@'%' IDENTIFIED BY 'secret' REQUIRE X509; CREATE USER modern@'%' IDENTIFIED VIA ed25519 USING PASSWORD('secret') REQUIRE X509; CREATE USER open@'%' IDENTIFIED BY 'secret'; CREATE USER free@'%' REQUIRE X509")
	full := weirtest.Serve(t, func(conn net.Conn) { _, _ = io.WriteString(conn, "\x17\x00\x00\x00\xff\x10\x04Too many connections") })
	var asked atomic.Int32
	stopping := weirtest.Serve(t, func(conn net.Conn) { // it accepts connections, and closes all but the first one, that of the check
		if asked.Add(1) == 1 {
			_, _ = io.WriteString(conn, "\x17\x00\x00\x00\xff\x10\x04Too many connections")
		}
	})
	r := start(t, fmt.Sprintf(`
entryPoints:
  plain:  { address: "127.0.0.1:0" }
  full:   { address: "127.0.0.1:0" }
  none:   { address: "127.0.0.1:0" }
  moving: { address: "127.0.0.1:0" }
  passed: { address: "127.0.0.1:0", protocol: mysql }
  ended:  { address: "127.0.0.1:0", protocol: mysql }
  inside: { address: "127.0.0.1:0", protocol: mysql }
tls: { stores: { default: { defaultCertificate: { certFile: %[1]s, keyFile: %[2]s } } } }
tcp:
  routers:
    none:   { entryPoints: [none], rule: "HostSNI(`+"`*`"+`)", service: none }
    moving: { entryPoints: [moving], rule: "HostSNI(`+"`*`"+`)", service: moving }
    full:   { entryPoints: [full], rule: "HostSNI(`+"`*`"+`)", service: full }
    plain:  { entryPoints: [plain], rule: "HostSNI(`+"`*`"+`)", service: db }
    passed: { entryPoints: [passed], rule: "HostSNI(`+"`*`"+`)", service: db, tls: { passthrough: true } }
    ended:  { entryPoints: [ended], rule: "HostSNI(`+"`*`"+`)", service: db, tls: {} }
    inside: { entryPoints: [inside], rule: "HostSNI(`+"`*`"+`)", service: near, tls: {} }
  services:
    full: { loadBalancer: { servers: [ { address: %[7]q } ], serversTransport: { tls: {} }, healthCheck: { type: mysql, timeout: 1m } } }
    none: { loadBalancer: { servers: [ { address: %[8]q } ], healthCheck: { type: mysql, timeout: 1m } } }
    moving: { loadBalancer: { servers: [ { address: %[9]q }, { address: %[3]q } ], holdFor: 1m, slowStart: 0s, healthCheck: { type: mysql, interval: 10m, timeout: 1m } } }
    near: { loadBalancer: { servers: [ { address: %[3]q } ] } }
    db:
      loadBalancer:
        servers: [ { address: %[3]q } ]
        healthCheck: { type: mysql, interval: 50ms, timeout: 1m }
        serversTransport: { tls: { serverName: db.test, rootCAs: %[4]s, certificates: [ { certFile: %[5]s, keyFile: %[6]s } ] } }
`, cert.CertFile, cert.KeyFile, db.Addr, ca.File, own.CertFile, own.KeyFile, full.Addr, weirtest.Refused(t), stopping.Addr))
	query := func(entrypoint, user string, flags ...string) (string, error) {
		_, port, _ := net.SplitHostPort(r.addr(entrypoint))
		out, err := weirtest.TryRun(t, "mariadb", append([]string{"--no-defaults", "-h", "127.0.0.1", "-P", port, "-u", user, "-psecret", "-N", "-B",
			"-e", "SHOW STATUS LIKE 'Ssl_cipher'; SELECT REPEAT('x', 100000)"}, flags...)...)
		return out, err
	}
	for _, tt := range []struct {
		entrypoint, user string
		encrypted        bool // between weir and the server
		flags            []string
	}{
		{"plain", "shop", true, []string{"--skip-ssl"}},
		{"plain", "modern", true, []string{"--skip-ssl"}},
		{"plain", "shop", true, []string{"--ssl", "--ssl-cert=" + own.CertFile, "--ssl-key=" + own.KeyFile}},
		{"passed", "shop", true, []string{"--ssl", "--ssl-cert=" + own.CertFile, "--ssl-key=" + own.KeyFile}}, // who learns the nonce only inside TLS
		{"ended", "shop", true, []string{"--ssl"}},
		{"ended", "modern", true, []string{"--ssl"}},
		{"ended", "free", true, []string{"--ssl", "--password="}}, // whose answer is empty
		{"inside", "open", false, []string{"--ssl"}},
	} {
		out, err := query(tt.entrypoint, tt.user, tt.flags...)
		cipher := strings.Contains(out, "Ssl_cipher\tTLS_") || strings.Contains(out, "Ssl_cipher\tECDHE")
		if err != nil || cipher != tt.encrypted || strings.Count(out, "x") < 100000 {
			t.Errorf("%s %s %s: %v %.300s\n%s", tt.entrypoint, tt.user, tt.flags, err, out, r.log)
		}
	}
	for range 4 {
		if out, err := query("moving", "open", "--skip-ssl"); err != nil {
			t.Errorf("while one of two servers stops: %v %s", err, out)
		}
	}
	if out, err := query("none", "open", "--skip-ssl"); err == nil || !strings.Contains(out, "weir: no server takes connections") {
		t.Errorf("without a server: %v %s", err, out)
	}
	if out, err := query("passed", "shop", "--skip-ssl"); err == nil || !strings.Contains(out, "without TLS are not accepted") {
		t.Errorf("without TLS: %v %s", err, out)
	}
	// MySQL blocks the address of those who connect and do not log in, so such clients are weir's alone.
	const aborted = "SHOW GLOBAL STATUS LIKE 'Aborted_connects'"
	before := db.Query(aborted)
	for range 3 {
		conn, err := net.Dial("tcp", r.addr("ended"))
		if err != nil {
			t.Fatal(err)
		}
		greeting := make([]byte, 4)
		_, _ = io.ReadFull(conn, greeting) // if it fails, so does the handshake
		_, _ = io.ReadFull(conn, make([]byte, greeting[0]))
		_, _ = conn.Write(append([]byte{32, 0, 0, 1, 0, 8}, make([]byte, 30)...))
		if err := tls.Client(conn, &tls.Config{RootCAs: ca.Pool(), ServerName: "db.test"}).Handshake(); err != nil {
			t.Error(err)
		}
		conn.Close()
	}
	if out, err := query("ended", "shop", "--ssl"); err != nil {
		t.Errorf("%v %s", err, out)
	}
	if after := db.Query(aborted); after != before {
		t.Errorf("clients without a login: %s, before them %s", after, before)
	}
	// A server that insists on TLS is healthy, also for a check without it.
	checks := r.backend(db.Addr).Checks
	db.Query("SET GLOBAL require_secure_transport = ON")
	r.eventually(func() bool { return r.backend(db.Addr).Checks > checks+3 }, "the server is checked again")
	if health := r.backend(db.Addr).Health; health != "up" {
		t.Errorf("with require_secure_transport it is %s: %s", health, r.backend(db.Addr).LastCheckError)
	}
	if out, err := query("plain", "shop", "--skip-ssl"); err != nil {
		t.Errorf("with require_secure_transport: %v %s", err, out)
	}
	if out, err := query("full", "shop", "--skip-ssl"); err == nil || !strings.Contains(out, "1040") {
		t.Errorf("of a full server, the client hears: %v %s", err, out)
	}
	if out, err := query("plain", "nobody", "--skip-ssl"); err == nil || !strings.Contains(out, "1045") {
		t.Errorf("a wrong account: %v %s", err, out)
	}
}
