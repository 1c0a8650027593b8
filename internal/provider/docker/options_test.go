package docker

import (
	"crypto/tls"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// certPath returns a directory with copies of files under the given names.
func certPath(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, source := range files {
		text, err := os.ReadFile(source)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestTLS(t *testing.T) {
	d, ca := startDaemon(t, "a"), weirtest.CA(t)
	plain, secure := httptest.NewServer(d), httptest.NewUnstartedServer(d)
	secure.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Server("127.0.0.1").TLS}, ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert}
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)
	tcp, plainTCP := "tcp://"+secure.Listener.Addr().String(), "tcp://"+plain.Listener.Addr().String()

	own := ca.Client("weir")
	good := certPath(t, map[string]string{"ca.pem": ca.File, "cert.pem": own.CertFile, "key.pem": own.KeyFile})
	otherCA := certPath(t, map[string]string{"ca.pem": weirtest.CA(t).File, "cert.pem": own.CertFile, "key.pem": own.KeyFile})
	noKey := certPath(t, map[string]string{"ca.pem": ca.File, "cert.pem": own.CertFile})
	configured := func() (*tls.Config, error) {
		return &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{own.TLS}}, nil
	}
	const verify = "TLS_VERIFY=1"
	for _, tt := range []struct {
		name    string
		options Options
		env     []string // without the prefix DOCKER_
		want    string
	}{
		{"configured", Options{Endpoint: tcp, TLS: configured}, nil, "container a"},
		{"configuration takes precedence", Options{Endpoint: tcp, TLS: configured}, []string{verify, "CERT_PATH=" + otherCA}, "container a"},
		{"environment", Options{Endpoint: tcp}, []string{"HOST=" + tcp, verify, "CERT_PATH=" + good}, "container a"},
		{"environment without DOCKER_HOST", Options{Endpoint: secure.URL}, []string{verify, "CERT_PATH=" + good}, "container a"},
		{"default directory", Options{Endpoint: tcp}, []string{verify, "CONFIG=" + good}, "container a"},
		{"no verification", Options{Endpoint: tcp}, []string{"CERT_PATH=" + otherCA}, "container a"},
		{"variables of another daemon", Options{Endpoint: plainTCP}, []string{"HOST=" + tcp, verify, "CERT_PATH=" + good}, "container a"},
		{"Unix socket", Options{Endpoint: d.Endpoint}, []string{verify, "CERT_PATH=" + good}, "container a"},
		{"wrong CA", Options{Endpoint: tcp}, []string{verify, "CERT_PATH=" + otherCA}, "error: .*unknown authority.*ca.pem.*"},
		{"missing key", Options{Endpoint: tcp}, []string{verify, "CERT_PATH=" + noKey}, "error: cannot load the TLS files.*"},
		{"missing directory", Options{Endpoint: tcp}, []string{"CERT_PATH=" + good + "/missing"}, "error: cannot read DOCKER_CERT_PATH.*"},
		{"no downgrade", Options{Endpoint: plainTCP}, []string{verify, "CONFIG=" + t.TempDir()}, "error: .*does not use TLS.*"},
		{"TLS is required", Options{Endpoint: tcp}, nil, "error: .*"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, variable := range tt.env {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv("DOCKER_"+name, value)
			}
			watch(t, tt.options).expect(t, tt.want)
		})
	}
}

func TestNoHTTPProxy(t *testing.T) {
	c, err := newClient(Options{Endpoint: "tcp://socket-proxy.test:2375"})
	if err != nil {
		t.Fatal(err)
	}
	if c.transport.Proxy != nil {
		t.Error("requests to the daemon would follow HTTP_PROXY")
	}
}
