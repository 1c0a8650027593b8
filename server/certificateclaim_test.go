package server

import (
	"slices"
	"testing"

	"github.com/weirlb/weir/config"
)

// TestClaimWithoutCertificate checks hosts that have no certificate yet: another namespace must neither stop the order nor supply the default.
func TestClaimWithoutCertificate(t *testing.T) {
	const at = "tls.certificates.aaa/tls@kubernetesingress"
	cfg := &config.Config{HTTP: &config.HTTP{Routers: map[string]*config.HTTPRouter{
		"site": {EntryPoints: []string{"web"}, Rule: "Host(`files.test`)", TLS: &config.HTTPRouterTLS{CertResolver: "le"}},
	}}}
	cfg.TLS.Claims = map[string]*config.TLSClaim{
		"shop": {Namespace: "shop", Created: 1, Hosts: []string{"shop.test"}},
		"aaa":  {Namespace: "aaa", Created: 2, Hosts: []string{"aaa.test", "files.test", "shop.test"}, Certificates: []string{at}},
	}
	limited, selfSigned, warning := limitCertificates(cfg, []configuredCertificate{{at: at, names: []string{"aaa.test", "files.test", "shop.test"}}})
	if len(limited) != 1 || !slices.Equal(limited[0].plan.names, []string{"aaa.test"}) || !selfSigned {
		t.Errorf("certificates %+v, self-signed default: %t", limited, selfSigned)
	}
	if want := "certificates from Kubernetes are not used for files.test (namespace aaa), shop.test (namespace aaa)"; warning != want {
		t.Errorf("warning %q, want %q", warning, want)
	}
}
