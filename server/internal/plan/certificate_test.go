package plan

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/certindex"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestCertificatesFind(t *testing.T) {
	first := selfSignedCert(t, false, "first.example")
	exact, exactRSA := selfSignedCert(t, false, "a.example"), selfSignedCert(t, true, "a.example")
	wild := selfSignedCert(t, false, "*.w.example")
	address := weirtest.CA(t).Server("127.0.0.1", "2001:db8::1").TLS
	address.Leaf = parttest.Leaf(t, &weirtest.Certificate{TLS: address})
	store := NewCertificateIndex([]*tls.Certificate{first, exactRSA, exact, wild, &address})
	modern := func(name string) *tls.ClientHelloInfo {
		return &tls.ClientHelloInfo{
			ServerName: name, SupportedVersions: []uint16{tls.VersionTLS13},
			SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256, tls.PSSWithSHA256},
			SupportedCurves:  []tls.CurveID{tls.CurveP256},
		}
	}
	old := func(name string) *tls.ClientHelloInfo {
		h := modern(name)
		h.SignatureSchemes = h.SignatureSchemes[1:]
		return h
	}
	tests := []struct {
		name   string
		hello  *tls.ClientHelloInfo
		strict bool
		want   *tls.Certificate
	}{
		{"exact, elliptic preferred", modern("a.example"), false, exact},
		{"exact, client knows RSA only", old("a.example"), false, exactRSA},
		{"capitals and a dot", modern("A.Example."), false, exact},
		{"a space after it", modern("a.example "), true, exact},
		{"wildcard", modern("x.w.example"), false, wild},
		{"wildcard is one label", modern("x.y.w.example"), false, first},
		{"unknown name", modern("zzz.example"), false, first},
		{"no name", modern(""), false, first},
		{"unknown name, strict", modern("zzz.example"), true, nil},
		{"no name, strict", modern(""), true, nil},
		{"known name, strict", modern("x.w.example"), true, wild},
		{"address", modern("127.0.0.1"), true, &address},
		{"IPv6 address", modern("2001:DB8:0::1"), true, &address},
		{"another address", modern("127.0.0.2"), false, first},
		{"another address, strict", modern("127.0.0.2"), true, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := store.find(tt.hello, tt.strict); got != tt.want {
				t.Errorf("got %v, want %v", nameOf(got), nameOf(tt.want))
			}
		})
	}
	if NewCertificateIndex(nil).find(modern("a.example"), false) != nil {
		t.Error("an empty store finds something")
	}
}

// Changed certificates affect only their own names.
func TestSameCertificates(t *testing.T) {
	first, second := selfSignedCert(t, false, "first.example"), selfSignedCert(t, false, "first.example")
	exact, wild, other := selfSignedCert(t, false, "a.example"), selfSignedCert(t, false, "*.w.example"), selfSignedCert(t, true, "x.w.example")
	again := func(c *tls.Certificate) *tls.Certificate { // a copy, as after a reload
		copied := *c
		return &copied
	}
	was := NewCertificateIndex([]*tls.Certificate{first, exact, wild})
	for _, tt := range []struct {
		name    string
		is      []*tls.Certificate
		changed []string
	}{
		{"read again", []*tls.Certificate{again(first), again(exact), again(wild)}, nil},
		{"in another order", []*tls.Certificate{again(first), again(wild), again(exact)}, nil},
		{"another default", []*tls.Certificate{second, exact, wild}, []string{"first.example", "", "zzz.example"}},
		{"one gone", []*tls.Certificate{first, wild}, []string{"a.example"}},
		{"one more for a name", []*tls.Certificate{first, exact, wild, other}, []string{"x.w.example"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			is := NewCertificateIndex(tt.is)
			for _, name := range []string{"first.example", "a.example", "A.Example.", "x.w.example", "y.w.example", "", "zzz.example"} {
				want := !slices.Contains(tt.changed, strings.TrimSuffix(strings.ToLower(name), "."))
				if got := SameCertificates(was, is, name); got != want {
					t.Errorf("%q: %v, want %v", name, got, want)
				}
			}
		})
	}
}

func nameOf(c *tls.Certificate) string {
	if c == nil {
		return "none"
	}
	return fmt.Sprintf("%v (%v)", c.Leaf.DNSNames, c.Leaf.PublicKeyAlgorithm)
}

func selfSignedCert(t *testing.T, rsaKey bool, names ...string) *tls.Certificate {
	t.Helper()
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: names[0]}, DNSNames: names, NotAfter: time.Now().Add(time.Hour)}
	var key crypto.Signer
	var err error
	if rsaKey {
		key, err = rsa.GenerateKey(rand.Reader, 2048)
	} else {
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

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
	p, names := new(Plan), []string{"aaa.test", "files.test", "shop.test"}
	p.sources.configured = []*configuredCertificate{newConfiguredCertificate(at, Certificate{}, selfSignedCert(t, false, names...))}
	(&compiler{cfg: cfg, plan: p}).compileCertificates()
	if len(p.Certificates) != 1 || !slices.Equal(p.Certificates[0].names, []string{"aaa.test"}) || !p.SelfSigned {
		t.Errorf("certificates %+v, self-signed default: %t", p.Certificates, p.SelfSigned)
	}
	const want = "certificates from Kubernetes are not used for files.test (namespace aaa), shop.test (namespace aaa) ("
	if len(p.Warnings) != 1 || !strings.HasPrefix(p.Warnings[0].Error(), want) {
		t.Errorf("warnings %q, want %q", p.Warnings, want)
	}
}

// Which certificates the clients of a router may get.
func TestCertificatesForRule(t *testing.T) {
	first, wild, inner := selfSignedCert(t, false, "first.example"), selfSignedCert(t, false, "*.w.example"), selfSignedCert(t, true, "x.w.example")
	store := NewCertificateIndex([]*tls.Certificate{first, wild, inner})
	all := store.All()
	if len(all) != 3 {
		t.Fatalf("%d certificates, want 3", len(all))
	}
	for text, want := range map[string]string{
		"Host(`first.example`)":                      "first.example",
		"Host(`a.w.example`) || Host(`b.w.example`)": "*.w.example",
		"Host(`x.w.example`)":                        "x.w.example *.w.example",
		"Host(`*.w.example`)":                        "*.w.example x.w.example",
		"Host(`unknown.example`)":                    "first.example",
		"Host(`*.unknown.example`)":                  "first.example",
		"PathPrefix(`/`)":                            "first.example *.w.example x.w.example",
		"HostRegexp(`.*`)":                           "first.example *.w.example x.w.example",
	} {
		e, err := rule.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]bool{}
		found := store.forRule(e, all)
		for _, cert := range found {
			got[strings.Join(certindex.Names(cert.Leaf), " ")] = true
		}
		names := strings.Fields(want)
		if len(found) != len(names) {
			t.Errorf("%s: %v, want %s", text, got, want)
		}
		for _, name := range names {
			if !got[name] {
				t.Errorf("%s: %v, want %s", text, got, want)
			}
		}
	}
}
