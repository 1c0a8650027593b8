package localca

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"os"
	"testing"
)

// Clients trust the root that a release has created, so weir must keep it and renew certificates with it.
func TestReleasedCA(t *testing.T) {
	for _, release := range []string{"50af88c4", "57d7eaf5", "cc979cd0", "ab1f96c7"} {
		t.Run(release, func(t *testing.T) { testReleasedCA(t, "../../../../internal/released/testdata/"+release+"/local-ca") })
	}
}

func testReleasedCA(t *testing.T, sample string) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(sample)); err != nil {
		t.Fatal(err)
	}
	leaf := sample + "/certificates/app.localhost.pem"
	now := must(tls.LoadX509KeyPair(leaf, leaf)).Leaf.NotBefore.AddDate(0, 0, 1)
	ca := must(Open(dir, now))
	file := must(ca.Certificate("app.localhost", now))
	for name, path := range map[string]string{"/root.crt": ca.RootFile(), "/certificates/app.localhost.pem": file} {
		got, want := must(os.ReadFile(path)), must(os.ReadFile(sample+name))
		if !bytes.Equal(got, want) {
			t.Errorf("%s was replaced: got\n%s\nwant\n%s", name, got, want)
		}
	}

	later := x509.VerifyOptions{DNSName: "app.localhost", Roots: x509.NewCertPool(), CurrentTime: now.AddDate(1, 0, 0)}
	later.Roots.AppendCertsFromPEM(must(os.ReadFile(sample + "/root.crt")))
	if err := Renew(dir, later.CurrentTime); err != nil {
		t.Fatal(err)
	}
	if _, err := must(tls.LoadX509KeyPair(file, file)).Leaf.Verify(later); err != nil {
		t.Errorf("verify the renewed certificate with the released root: %v", err)
	}
}
