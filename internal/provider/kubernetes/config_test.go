//go:build !slim

package kubernetes

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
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

// serveTLS starts a server with HTTP/2 and returns its address.
func serveTLS(t *testing.T, ca *weirtest.Authority, h http.HandlerFunc) string {
	s := httptest.NewUnstartedServer(h)
	s.EnableHTTP2, s.TLS = true, &tls.Config{Certificates: []tls.Certificate{ca.Server("127.0.0.1").TLS}, ClientAuth: tls.RequestClientCert}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// echoUser responds with the credentials of a request. Like an API server, it rejects an expired certificate with 401.
func echoUser(w http.ResponseWriter, r *http.Request) {
	user := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ") + r.Header.Get("Impersonate-User")
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		user = r.TLS.PeerCertificates[0].Subject.CommonName
	}
	if user == "expired" {
		w.WriteHeader(http.StatusUnauthorized)
	}
	fmt.Fprintf(w, "%q", user)
}

func whoAmI(t *testing.T, c *Client) (user string) {
	if err := c.call(t.Context(), http.MethodGet, "/", "", nil, &user); err != nil {
		return err.Error()
	}
	return user
}

func TestServiceAccount(t *testing.T) {
	dir, ca := t.TempDir(), weirtest.CA(t)
	write(t, filepath.Join(dir, "namespace"), "edge")
	write(t, filepath.Join(dir, "token"), "secret\n")
	write(t, filepath.Join(dir, "ca.crt"), read(t, ca.File))
	c := inCluster(dir, serveTLS(t, ca, echoUser))
	if got := whoAmI(t, New(c)); got != "secret" || c.Namespace != "edge" {
		t.Errorf("got %+v, user %q", c, got)
	}
	if o := c.Override("http://127.0.0.1:8001/", "", ""); o.Server != "http://127.0.0.1:8001" || o.Namespace != "edge" {
		t.Errorf("with another server: %+v", o)
	}
}

// writeKubeconfig writes a cluster and a user to two files, and returns the list of these files.
func writeKubeconfig(t *testing.T, dir, cluster, user string) string {
	write(t, dir+"/a", "\ufeffcurrent-context: b\ncontexts: [{ name: b, context: { cluster: c, user: u, namespace: edge } }]\nclusters: [{ name: c, cluster: { "+cluster+" } }]")
	write(t, dir+"/b", "users: [{ name: u, user: { "+user+" } }]")
	return dir + "/a:" + dir + "/missing:" + dir + "/b"
}

func TestKubeconfig(t *testing.T) {
	dir, ca := t.TempDir(), weirtest.CA(t)
	write(t, dir+"/ca.crt", "\ufeff"+read(t, ca.File))
	write(t, dir+"/token", "\ufefffrom-file\r\n")
	write(t, dir+"/login", `echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"from-plugin"}}'`)
	plain := httptest.NewServer(http.HandlerFunc(echoUser))
	defer plain.Close()
	server := "server: 'https://" + serveTLS(t, ca, echoUser) + "/', "
	trusted := server + "certificate-authority: ca.crt"
	for _, tt := range []struct{ cluster, user, want string }{
		{trusted, "tokenFile: token", "from-file"},
		{server + "certificate-authority-data: " + base64.StdEncoding.EncodeToString([]byte(read(t, ca.File))), "token: x", "x"},
		{trusted + ", insecure-skip-tls-verify: true", "token: x, as: +other", "x+other"},
		{trusted, "exec: { apiVersion: client.authentication.k8s.io/v1, interactiveMode: IfAvailable, command: sh, args: [" + dir + "/login] }", "from-plugin"},
		{"server: '" + plain.URL + "'", "token: x", "x"},
		{"server: 'http://127.0.0.1:1', proxy-url: '" + plain.URL + "'", "token: x", "x"},
	} {
		c, err := FromFile(writeKubeconfig(t, dir, tt.cluster, tt.user))
		if err != nil {
			t.Fatal(err)
		}
		if got := whoAmI(t, New(c)); got != tt.want || c.Namespace != "edge" {
			t.Errorf("%+v: got %q in %s", tt, got, c.Namespace)
		}
	}
	for cluster, want := range map[string]string{"": `"b" names no server`, server + "certificate-authority-data: '?'": "base64"} {
		if _, err := FromFile(writeKubeconfig(t, dir, cluster, "")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", cluster, err, want)
		}
	}
}

func TestRenewedCertificate(t *testing.T) {
	dir, ca := t.TempDir(), weirtest.CA(t)
	cluster := "server: 'https://" + serveTLS(t, ca, echoUser) + "', certificate-authority: " + ca.File
	issue := func(name string) string {
		both := base64.StdEncoding.EncodeToString([]byte(read(t, ca.Client(name).BothFile)))
		return writeKubeconfig(t, dir, cluster, "client-certificate-data: "+both+", client-key-data: "+both)
	}
	config, err := FromFile(issue("expired"))
	if err != nil {
		t.Fatal(err)
	}
	c := New(config)
	if got := whoAmI(t, c); !strings.Contains(got, "401") {
		t.Errorf("before the renewal: %s", got)
	}
	issue("renewed")
	if got := whoAmI(t, c); got != "renewed" {
		t.Errorf("after the renewal: %s", got)
	}
}

func TestStalledConnection(t *testing.T) {
	t.Parallel()
	k, _ := server(t)
	ca, kind := weirtest.CA(t), widgets(false)
	relay := weirtest.NewFaultProxy(t, serveTLS(t, ca, k.ServeHTTP))
	defer relay.Flow()
	c := New(new(Config).Override("https://"+relay.Addr, "", ca.File))
	c.pingInterval = time.Second
	until := follow(t, c, kind)
	until("the list", shows(kind, ""))
	k.Apply(manifest("one", "red"))
	until("an event", shows(kind, "one=red"))
	relay.Stall()
	until("the stall", func(s *Snapshot) bool { return s.Err != nil && len(Objects[*widget](s, kind)) == 1 })
	k.Apply(manifest("one", "green"))
	relay.Flow()
	until("the recovery", shows(kind, "one=green"))
}
