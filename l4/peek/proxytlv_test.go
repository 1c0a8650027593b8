package peek

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/netip"
	"strings"
	"testing"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"
)

func TestAppendTLVs(t *testing.T) {
	addr := netip.MustParseAddrPort("192.0.2.1:80")
	for _, tt := range []struct {
		set      TLVs
		name     string
		verified bool
		want     string
	}{
		{TLVClientCommonName, "alice", true, "alice"},
		{TLVClientCommonName, "alice", false, ""},
		{TLVClientCommonName, strings.Repeat("a", maxTLVText+1), true, ""},
		{TLVTLS, "alice", true, ""},
	} {
		state := tls.ConnectionState{
			Version: tls.VersionTLS13, ServerName: "a.test", NegotiatedProtocol: "mqtt",
			PeerCertificates: []*x509.Certificate{{Subject: pkix.Name{CommonName: tt.name}}},
		}
		if tt.verified {
			state.VerifiedChains = append(state.VerifiedChains, state.PeerCertificates)
		}
		encoded := (tt.set | TLVALPN | TLVServerName).Append(AppendProxyV2(nil, addr, addr, false), state)
		header, err := proxyproto.Read(bufio.NewReader(bytes.NewReader(encoded)))
		if err != nil {
			t.Fatal(err)
		}
		tlvs, err := header.TLVs()
		if len(tlvs) != 3 || string(tlvs[0].Value) != "mqtt" || string(tlvs[1].Value) != "a.test" {
			t.Fatalf("got %v and %v, want ALPN, the server name and SSL", tlvs, err)
		}
		ssl, _ := tlvparse.FindSSL(tlvs)
		name, _ := ssl.ClientCN()
		if version, _ := ssl.SSLVersion(); name != tt.want || ssl.Verified() != tt.verified || version != "TLSv1.3" {
			t.Errorf("got %q, %t and %s, want %q, %t and TLSv1.3", name, ssl.Verified(), version, tt.want, tt.verified)
		}
	}
}
