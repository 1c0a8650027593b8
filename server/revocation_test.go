package server

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

// A revoked client is refused, also one that resumes a session from before, as soon as the list is read again.
func TestRevokedClients(t *testing.T) {
	ca, own, dir, addr := parttest.NewClientCA(t), weirtest.CA(t).Server("a.example"), t.TempDir(), weirtest.FreeAddr(t)
	caFile, listFile := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "revoked.pem")
	parttest.WriteCertificate(t, caFile, ca.Cert)
	ca.WriteRevoked(listFile, 1, 7)
	text := fmt.Sprintf(`
entryPoints: { secure: { address: %q } }
tls:
  certificates: [ { certFile: %q, keyFile: %q } ]
  options: { default: { clientAuth: { caFiles: [ %q ], crlFiles: [ %q ] } } }
http:
  routers: { a: { rule: "Host(%sa.example%s)", service: a, tls: {} } }
  services: { a: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9" } ] } } }
`, addr, own.CertFile, own.KeyFile, caFile, listFile, "`", "`")
	r := start(t, text)
	config := func(cert tls.Certificate) *tls.Config {
		return &tls.Config{ServerName: "a.example", InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, Certificates: []tls.Certificate{cert}, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	}
	accepted := func(c *tls.Config) bool {
		conn, err := tls.Dial("tcp", addr, c)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	}
	good, bad := config(ca.Client(8)), config(ca.Client(7))
	if !accepted(good) || accepted(bad) {
		t.Error("the list has no effect, or too much")
	}
	ca.WriteRevoked(listFile, 2, 7, 8)
	r.signals <- syscall.SIGHUP
	r.eventually(func() bool { return !accepted(good) }, "the new list has no effect")

	other := parttest.NewClientCA(t)
	other.WriteRevoked(listFile, 3)
	cfg := parttest.Parse(t, text)
	contents, err := plan.ReadFiles(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := plan.Compile(new(plan.CustomMiddlewares), cfg, contents); err == nil || !strings.Contains(err.Error(), "signed by none of the CAs") {
		t.Errorf("a list of another CA: %v", err)
	}
}
