package plan

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/server/internal/parttest"
)

// A file may have the lists of several CAs, and all of them count.
func TestSeveralRevocationListsInAFile(t *testing.T) {
	dir := t.TempDir()
	var cas, lists []string
	var clients []*x509.Certificate
	for i := range 2 {
		ca, caFile, listFile := parttest.NewClientCA(t), filepath.Join(dir, fmt.Sprint("ca", i)), filepath.Join(dir, fmt.Sprint("list", i))
		parttest.WriteCertificate(t, caFile, ca.Cert)
		ca.WriteRevoked(listFile, 1, int64(7+i))
		text, err := os.ReadFile(listFile)
		if err != nil {
			t.Fatal(err)
		}
		cas, lists, clients = append(cas, caFile), append(lists, string(text)), append(clients, ca.Client(int64(7+i)).Leaf)
	}
	all := filepath.Join(dir, "all")
	compiled := func(text string) (*Plan, error) {
		if err := os.WriteFile(all, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg := parttest.Parse(t, fmt.Sprintf(`
entryPoints: { secure: { address: ":443" } }
tls: { options: { default: { clientAuth: { caFiles: [ %q, %q ], crlFiles: [ %q ] } } } }
http:
  routers: { a: { rule: "Host(%sa.example%s)", service: a, tls: {} } }
  services: { a: { loadBalancer: { servers: [ { url: "http://127.0.0.1:9" } ] } } }
`, cas[0], cas[1], all, "`", "`"))
		contents, err := ReadFiles(cfg)
		if err != nil {
			t.Fatal(err)
		}
		return compile(cfg, contents)
	}
	p, err := compiled(lists[0] + lists[1])
	if err != nil {
		t.Fatal(err)
	}
	for _, options := range p.TLS {
		for _, client := range clients {
			if !revokedBy(options.revoked).has([]*x509.Certificate{client}) {
				t.Errorf("the certificate %s is not refused", client.SerialNumber)
			}
		}
	}
	for _, text := range []string{lists[0] + lists[1][:len(lists[1])/2], "", "text"} {
		if _, err := compiled(text); err == nil || !strings.Contains(err.Error(), "not a revocation list") {
			t.Errorf("%.20q...: %v", text, err)
		}
	}
}

// versionOneList is a CA, and the output of "openssl ca -gencrl" without crlnumber. It revokes the serial number 7.
const versionOneList = `
-----BEGIN CERTIFICATE-----
MIIBMDCB46ADAgECAhQNZEZIZKgZUCIWzeOigA360wIKOjAFBgMrZXAwDTELMAkG
A1UEAwwCY2EwIBcNMjcwMTAxMDIyODAyWhgPMjA1MTA4MjMwMjI4MDJaMA0xCzAJ
BgNVBAMMAmNhMCowBQYDK2VwAyEA+HWNGEDTHQH3KK2teRpK5FamAd+wmnJ5AEEb
joeANIyjUzBRMB0GA1UdDgQWBBSx99hYmL6lHl8lMG8Jqh5KVa6/jTAfBgNVHSME
GDAWgBSx99hYmL6lHl8lMG8Jqh5KVa6/jTAPBgNVHRMBAf8EBTADAQH/MAUGAytl
cANBAKvFMupMFoy3Y/AgmgLhYzYg1gTF3OAkaS30lGlPxx32qvPkyYHKbs+FPaU/
ra+Pwkg6OdS+Sm6xTcF3cjgt+gI=
-----END CERTIFICATE-----
-----BEGIN X509 CRL-----
MIGYMEwwBQYDK2VwMA0xCzAJBgNVBAMMAmNhFw0yNzAxMDEwMjI4MDJaGA8yMDUx
MDgyMzAyMjgwMlowFDASAgEHFw0yNjAxMDEwMDAwMDBaMAUGAytlcANBAL4vGR8o
Y7yzCcVgd1qHfRQ7L8LfDEwiqjy7IpUZX4RBSpaVAHs92dQXe5kgXk2lnuYm156l
geHwAj7DXrOP4AY=
-----END X509 CRL-----
`

func TestRevocationListOfVersionOne(t *testing.T) {
	blocks := blocksOf([]byte(versionOneList))
	ca, err := x509.ParseCertificate(blocks[0])
	if err != nil {
		t.Fatal(err)
	}
	list, err := parseRevocationList(blocks[1])
	if err != nil {
		t.Fatal(err)
	}
	if err := list.CheckSignatureFrom(ca); err != nil {
		t.Error(err)
	}
	if !revokedBy(blocks[1:])[issuerAndSerial{string(ca.RawSubject), "7"}] {
		t.Error("the certificate is not revoked")
	}
}
