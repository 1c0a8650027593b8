//go:build system

package e2e_test

import (
	"crypto/tls"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProxyACME gets the certificate for a public name from Pebble.
func TestProxyACME(t *testing.T) {
	t.Parallel()
	dns := weirtest.Knot(t, weirtest.DNSZone{Origin: "example.com", Records: "* A 127.0.0.1"})
	ca := weirtest.StartPebble(t, weirtest.PebbleOptions{DNS: dns.Addr})
	startReady(t, []string{"STATE_DIRECTORY=" + t.TempDir(), "SSL_CERT_FILE=" + ca.CAFile},
		"proxy", "--from", fmt.Sprint("shop.example.com:", ca.TLSPort), "--http-port", fmt.Sprint(ca.HTTPPort),
		"--bind", "127.0.0.1", "--ca-server", ca.Directory, "--to", namedSite(t, "shop").URL)
	weirtest.Eventually(t, soon, func() bool {
		resp, body, err := fetchLocally(&tls.Config{InsecureSkipVerify: true}, fmt.Sprint("http://shop.example.com:", ca.HTTPPort))
		if err != nil || body != "shop" || resp.TLS == nil {
			return false
		}
		cert := resp.TLS.PeerCertificates[0]
		return cert.VerifyHostname("shop.example.com") == nil && strings.HasPrefix(cert.Issuer.CommonName, "Pebble")
	}, "HTTP redirects to HTTPS with Pebble's certificate")
}

// TestProxyWithoutPrivileges runs weir without capabilities in a new network namespace, where port 443 needs one.
func TestProxyWithoutPrivileges(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "sh", "-c",
		`ip link set lo up && exec timeout 60 setpriv --bounding-set -all --inh-caps -all "$0" proxy --from app.localhost --to :3000`, weirtest.Binary(t))
	cmd.Env = append(cmd.Environ(), "STATE_DIRECTORY="+t.TempDir())
	r := resultOf(t, cmd)
	if r.code != 1 || !strings.Contains(r.stderr, "sudo setcap cap_net_bind_service=+ep "+weirtest.Binary(t)) ||
		!strings.Contains(r.stderr, "--from https://app.localhost:8443") {
		t.Errorf("exit code %d:\n%s", r.code, r.stderr)
	}
}
