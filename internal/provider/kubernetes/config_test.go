package kubernetes

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestServiceAccount(t *testing.T) {
	dir := t.TempDir()
	ca := authorityText(t)
	write(t, filepath.Join(dir, "namespace"), "edge")
	write(t, filepath.Join(dir, "token"), "secret\n")
	write(t, filepath.Join(dir, "ca.crt"), ca)
	c := inCluster(dir, "10.96.0.1:443")
	token, err := c.token()
	config, wrong := c.tls()
	if c.Server != "https://10.96.0.1:443" || c.Namespace != "edge" || token != "secret" || err != nil || wrong != nil || config.RootCAs == nil {
		t.Errorf("got %+v, token %q, %v, %v", c, token, err, wrong)
	}
	if o := c.Override("http://127.0.0.1:8001/", "", ""); o.Server != "http://127.0.0.1:8001" || o.Namespace != "edge" {
		t.Errorf("with another server: %+v", o)
	}
}

// authorityText returns the certificate of a CA.
func authorityText(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(weirtest.CA(t).File)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestKubeconfig(t *testing.T) {
	dir := t.TempDir()
	ca := authorityText(t)
	write(t, filepath.Join(dir, "ca.crt"), ca)
	write(t, filepath.Join(dir, "token"), "from a file")
	const text = `
current-context: b
contexts:
- { name: a, context: { cluster: none, user: none } }
- { name: b, context: { cluster: c, user: u, namespace: n } }
clusters:
- { name: c, cluster: { server: "https://k:6443/", CA } }
users:
- { name: u, user: { USER } }
`
	file := filepath.Join(dir, "config")
	write(t, file, "current-context: none")
	if _, err := FromFile(file); err == nil || !strings.Contains(err.Error(), `"none" names no server`) {
		t.Errorf("an unknown context: %v", err)
	}
	for _, tt := range []struct{ name, ca, user, token, wrong string }{
		{"files", "certificate-authority: ca.crt", "tokenFile: token", "from a file", ""},
		{"data", "certificate-authority-data: " + base64.StdEncoding.EncodeToString([]byte(ca)), "token: x", "x", ""},
		{"a program", "insecure-skip-tls-verify: true", "exec: { command: /bin/false }", "", "does not start"},
		{"no base64", "certificate-authority-data: '?'", "token: x", "", "not base64"},
		{"a key twice", "certificate-authority: ca.crt } }\ncurrent-context: z\nx: { y: {", "token: x", "", "mapping key"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			write(t, file, strings.NewReplacer("CA", tt.ca, "USER", tt.user).Replace(text))
			c, err := FromFile(file)
			if tt.wrong != "" {
				if err == nil || !strings.Contains(err.Error(), tt.wrong) {
					t.Errorf("got %v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			token, _ := c.token()
			if config, err := c.tls(); err != nil || config.RootCAs == nil || c.Server != "https://k:6443" || c.Namespace != "n" || token != tt.token {
				t.Errorf("got %+v, token %q, %v", c, token, err)
			}
		})
	}
}
