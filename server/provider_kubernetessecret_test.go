package server

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

// An Opaque Secret that weir has dropped as unused is fetched when an Ingress refers to it, and is then watched.
func TestOpaqueSecretIsFetchedOnDemand(t *testing.T) {
	t.Parallel()
	api, address := weirtest.StartKubernetes(t), weirtest.FreeAddr(t)
	issue := func() (served func() bool) {
		ca := weirtest.CA(t)
		both := base64.StdEncoding.EncodeToString(parttest.Read(t, ca.Server("shop.test").BothFile))
		api.Apply(fmt.Sprintf("{ apiVersion: v1, kind: Secret, metadata: { name: site, namespace: shop }, type: Opaque, data: { tls.crt: %s, tls.key: %[1]s } }", both))
		return func() bool {
			conn, err := tls.Dial("tcp", address, &tls.Config{RootCAs: ca.Pool(), ServerName: "shop.test"})
			return err == nil && conn.Close() == nil
		}
	}
	served := issue()
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: %q, http: { tls: {} } } }\nproviders: { kubernetesIngress: { endpoint: %q } }\n", address, api.URL))
	api.Apply(webService + ingressManifest("site", "", "shop.test", "/", "tls: [ { hosts: [ shop.test ], secretName: site } ]"))
	r.eventually(served, "the certificate is served")
	r.eventually(issue(), "the renewed certificate is served")
	if n := api.Asked("GET /api/v1/namespaces/shop/secrets"); n != 1 {
		t.Errorf("the Secret was fetched %d times", n)
	}
}
