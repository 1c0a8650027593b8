//go:build system && mysql

package server

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestMySQL logs in at MySQL 9, whose accounts use caching_sha2_password: weir's check, and a client whose TLS is passed through.
func TestMySQL(t *testing.T) {
	addr := weirtest.MySQL(t, "CREATE USER weir@'%' IDENTIFIED BY 'tell me';\nCREATE USER shop@'%' IDENTIFIED BY 'secret' REQUIRE SSL;\nCREATE USER plain@'%' IDENTIFIED BY 'secret';\nCREATE USER first@'%' IDENTIFIED BY 'secret' REQUIRE SSL;\n")
	cert := weirtest.CA(t).Server("db.test")
	file := t.TempDir() + "/password"
	if err := os.WriteFile(file, []byte("tell me\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := start(t, fmt.Sprintf(`
entryPoints:
  plain: { address: "127.0.0.1:0" }
  named: { address: "127.0.0.1:0", protocol: mysql }
  ended: { address: "127.0.0.1:0", protocol: mysql }
  outer: { address: "127.0.0.1:0" }
tls: { certificates: [ { certFile: %s, keyFile: %s } ] }
tcp:
  routers:
    plain: { entryPoints: [plain], rule: "HostSNI(`+"`*`"+`)", service: db }
    named: { entryPoints: [named], rule: "HostSNI(`+"`*`"+`)", service: db, tls: { passthrough: true } }
    ended: { entryPoints: [ended], rule: "HostSNI(`+"`*`"+`)", service: db, tls: {} }
    outer: { entryPoints: [outer], rule: "HostSNI(`+"`*`"+`)", service: secure }
  services:
    secure: { loadBalancer: { servers: [ { address: %[3]q } ], healthCheck: { type: mysql, timeout: 1m }, serversTransport: { tls: { insecureSkipVerify: true } } } }
    db: { loadBalancer: { servers: [ { address: %[3]q } ], healthCheck: { type: mysql, timeout: 1m, role: primary, passwordFile: %[4]s } } }
`, cert.CertFile, cert.KeyFile, addr, file))
	r.eventually(func() bool { return r.backend(addr).Health == "up" }, "weir has logged in")
	// The server has neither password in its cache, and wants it encrypted: by TLS, or by a key.
	for entrypoint, login := range map[string][]string{"outer": {"-u", "first", "--skip-ssl"}, "ended": {"-u", "plain", "--ssl"}} {
		host, port, _ := strings.Cut(r.addr(entrypoint), ":")
		got := weirtest.Run(t, "mariadb", append([]string{"--no-defaults", "--protocol=TCP", "-h", host, "-P", port, "-psecret", "-N", "-B", "-e", "SELECT VERSION()"}, login...)...)
		if !strings.HasPrefix(got, "9.") {
			t.Errorf("%s: %s", entrypoint, got)
		}
	}
	for range 2 { // the second time, the server has the password in its cache
		for _, entrypoint := range []string{"plain", "named"} {
			host, port, _ := strings.Cut(r.addr(entrypoint), ":")
			got := weirtest.Run(t, "mariadb", "--no-defaults", "--protocol=TCP", "-h", host, "-P", port, "-u", "shop", "-psecret", "--ssl", "-N", "-B", "-e", "SELECT VERSION()")
			if !strings.HasPrefix(got, "9.") {
				t.Errorf("%s: %s", entrypoint, got)
			}
		}
	}
}
