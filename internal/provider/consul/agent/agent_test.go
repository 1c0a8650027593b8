package agent

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirlb/weir/internal/provider/longpoll"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestEnvironmentAndStaleReads(t *testing.T) {
	ca := weirtest.CA(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Consul-KnownLeader", "false")
		fmt.Fprintf(w, "%q", r.Header.Get("X-Consul-Token")+" "+r.URL.RawQuery)
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Server("127.0.0.1").TLS}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.Pool()}
	server.StartTLS()
	defer server.Close()
	file, own := filepath.Join(t.TempDir(), "token"), ca.Client("weir")
	if err := os.WriteFile(file, []byte("from-file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"HTTP_SSL": "true", "CACERT": ca.File, "CLIENT_CERT": own.CertFile, "CLIENT_KEY": own.KeyFile, "HTTP_TOKEN_FILE": file, "NAMESPACE": "team",
	} {
		t.Setenv("CONSUL_"+name, value)
	}
	for want, o := range map[string]Options{
		"from-file ns=team&stale=": {Mode: "stale"},
		"own ns=own&stale=":        {Mode: "stale", Token: "own", Namespace: "own"},
		"":                         {}, // fails without a leader
	} {
		o.API = longpoll.Options{Address: server.Listener.Addr().String()}
		c, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		var got string
		if err := c.Get(t.Context(), "/v1/catalog/services", &got); got != want || (err != nil) != (want == "") {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
