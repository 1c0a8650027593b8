//go:build system

package server

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// weir orders and renews, starts again with nothing but acme.json, and is then replaced by Traefik.
func TestAcmeJSONIsWrittenBack(t *testing.T) {
	const name = "shop.example.test"
	s := newOrderingSite(t, weirtest.PebbleOptions{})
	dir := t.TempDir()
	s.storage = filepath.Join(dir, "acme.json")
	s.challenge += ", email: ops@example.test" // without an address, Traefik registers again at every start
	accountURL := func() string {
		var file map[string]struct {
			Account struct{ Registration struct{ URI string } }
		}
		data, _ := os.ReadFile(s.storage)
		_ = json.Unmarshal(data, &file) // Traefik truncates the file before it writes
		return file["le"].Account.Registration.URI
	}
	r := start(t, s.config())
	r.eventually(s.isFromCA(name), "no certificate")
	r.eventually(s.isFromCA("db.example.test"), "no certificate")
	first := s.shown(name)
	if list, err := r.certs.Renew(t.Context(), admin.RenewCertificates{Names: []string{name}}); err != nil || len(list) != 1 {
		t.Fatalf("%v, %v", list, err)
	}
	r.eventually(func() bool { return !s.shown(name).Equal(first) }, "the certificate is not renewed")
	renewed := s.shown(name)
	r.cancel()
	<-r.done
	account := accountURL()
	if err := os.RemoveAll(filepath.Join(dir, "acme")); err != nil || account == "" {
		t.Fatalf("account %q, %v", account, err)
	}

	r = start(t, s.config())
	for _, c := range r.certs.States() {
		if c.Resolver == "le" && time.Until(*c.NextOrder) < 24*time.Hour {
			t.Errorf("with only the file, %v is ordered at %s", c.Names, c.NextOrder)
		}
	}
	if !s.shown(name).Equal(renewed) {
		t.Error("with only the file, weir serves another certificate")
	}
	r.cancel()
	<-r.done

	config := filepath.Join(dir, "traefik.yml")
	text := fmt.Sprintf(`
global: { checkNewVersion: false }
entryPoints: { web: { address: "127.0.0.1:%d" }, secure: { address: "127.0.0.1:%d" } }
providers: { providersThrottleDuration: 10ms, file: { filename: %q } }
certificatesResolvers:
  le: { acme: { caServer: %q, caCertificates: [ %q ], storage: %q, keyType: EC256, %s } }
http:
  routers:
    shop: { entryPoints: [ secure ], rule: "Host('shop.example.test')", service: noop@internal, tls: { certResolver: le } }
    new: { entryPoints: [ secure ], rule: "Host('new.example.test')", service: noop@internal, tls: { certResolver: le } }
`, s.ca.HTTPPort, s.ca.TLSPort, config, s.directory, s.ca.CAFile, s.storage, s.challenge)
	if err := os.WriteFile(config, []byte(strings.ReplaceAll(text, "'", "`")), 0o600); err != nil {
		t.Fatal(err)
	}
	traefik := weirtest.Start(t, "/opt/weir-test-deps-traefik/bin/traefik", []string{"--configFile=" + config}, func() bool {
		conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", s.ca.TLSPort), &tls.Config{ServerName: name, InsecureSkipVerify: true})
		return err == nil && conn.Close() == nil
	})
	weirtest.Eventually(t, time.Minute, s.isFromCA("new.example.test"), "Traefik orders a further certificate")
	if !s.shown(name).Equal(renewed) {
		t.Errorf("Traefik does not serve weir's certificate:\n%s", traefik.Log())
	}
	weirtest.Eventually(t, time.Minute, func() bool { return accountURL() == account }, "Traefik uses weir's account")
}
