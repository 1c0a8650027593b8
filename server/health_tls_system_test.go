//go:build system

package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestChecksWithClientCertificates(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	roots, certificates := clientTLSKeys(ca)
	patroni := weirtest.PatroniMTLS(t, weirtest.Etcd(t, weirtest.EtcdOptions{}).Addr, ca)
	etcd := weirtest.Etcd(t, weirtest.EtcdOptions{
		TLS: ca.Server("etcd.test"), Client: ca.Client("test"), Args: []string{"--client-cert-auth", "--trusted-ca-file", ca.File},
	})
	for _, tt := range []struct{ name, server, check string }{
		{"etcd.test", etcd.Addr, `type: http, path: /health, expect: '"health":"true"'`},
		{"etcd.test", etcd.Addr, "type: grpc"},
		{"patroni.test", patroni.Addr, "type: patroni, port: " + strings.TrimPrefix(patroni.API, "https://127.0.0.1:")},
	} {
		t.Run(tt.name, func(t *testing.T) {
			text := func(certificates string) string {
				check := fmt.Sprintf("%s, interval: 100ms, tls: { serverName: %s, %s, %s }", tt.check, tt.name, roots, certificates)
				return checkedService("TCP", tt.server, check, "")
			}
			r := start(t, text(certificates))
			server := r.topology.View().Backends[0].Backend
			r.eventually(func() bool { return server.Health() == upstream.Up }, "the server is up with a certificate")
			r.mustReload(text(""))
			r.eventually(func() bool { return server.Health() == upstream.Down }, "the server is down without a certificate")
		})
	}
}
