package acme

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"net"
	"strings"
	"testing"
)

func TestHTTPResponses(t *testing.T) {
	var a responder
	if _, ok := a.HTTPChallengeResponse([]byte("a.example"), []byte(PathPrefix+"0123456789abcdef")); ok {
		t.Error("an answer before any certificate is wanted")
	}
	a.setThumbprints(map[string]string{"a.example": "print"})
	tests := []struct{ host, path, want string }{
		{"a.example", PathPrefix + "LoqXcYV8q5ONbJQxbmR7SCTNo3tiAXDfowyjxAjEuX0", "LoqXcYV8q5ONbJQxbmR7SCTNo3tiAXDfowyjxAjEuX0.print"},
		{"b.example", PathPrefix + "LoqXcYV8q5ONbJQxbmR7SCTNo3tiAXDfowyjxAjEuX0", ""}, // a server behind weir may get it
		{"a.example", "/", ""},
		{"a.example", PathPrefix, ""},
		{"a.example", PathPrefix + "<script>alert(1)</script>", ""},
		{"a.example", PathPrefix + "0123456789abcdef/x", ""},
		{"a.example", PathPrefix + strings.Repeat("a", 300), ""},
	}
	for _, tt := range tests {
		if got, ok := a.HTTPChallengeResponse([]byte(tt.host), []byte(tt.path)); got != tt.want || ok != (tt.want != "") {
			t.Errorf("%s%s: %q, %v", tt.host, tt.path, got, ok)
		}
	}
}

func TestTLSResponses(t *testing.T) {
	var a responder
	if a.TLSChallengeConfig([]byte("a.example")) != nil {
		t.Error("an answer without a challenge")
	}
	for _, tt := range []struct{ name, server string }{
		{"a.example", "A.example"},
		{"192.0.2.1", "1.2.0.192.in-addr.arpa"},
		{"2001:db8::1", "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa"},
	} {
		first, err := a.presentTLS(t.Context(), tt.name, "one")
		if err != nil {
			t.Fatal(err)
		}
		second, err := a.presentTLS(t.Context(), tt.name, "two") // of another order
		if err != nil {
			t.Fatal(err)
		}
		checkValidation(t, a.TLSChallengeConfig([]byte(tt.server)), tt.name, "two")
		second()
		checkValidation(t, a.TLSChallengeConfig([]byte(tt.server)), tt.name, "one")
		first()
		if a.TLSChallengeConfig([]byte(tt.server)) != nil {
			t.Errorf("%s is still answered", tt.name)
		}
	}
}

// checkValidation checks a certificate as a CA does (RFC 8737, section 3).
func checkValidation(t *testing.T, c *tls.Config, name, answer string) {
	t.Helper()
	if c == nil {
		t.Fatalf("no answer for %s", name)
	}
	leaf, err := x509.ParseCertificate(c.Certificates[0].Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	if ip := net.ParseIP(name); (ip != nil && (len(leaf.IPAddresses) != 1 || !leaf.IPAddresses[0].Equal(ip))) || (ip == nil && (len(leaf.DNSNames) != 1 || leaf.DNSNames[0] != name)) {
		t.Errorf("%s: the certificate is for %v and %v", name, leaf.DNSNames, leaf.IPAddresses)
	}
	sum := sha256.Sum256([]byte(answer))
	for _, e := range leaf.Extensions {
		var value []byte
		if e.Id.Equal(oidACMEIdentifier) && e.Critical {
			if _, err := asn1.Unmarshal(e.Value, &value); err != nil || string(value) != string(sum[:]) {
				t.Errorf("%s: another answer, %v", name, err)
			}
			return
		}
	}
	t.Errorf("%s: no critical extension", name)
}
