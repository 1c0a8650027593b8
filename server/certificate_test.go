package server

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

// tlsConfig returns a configuration that terminates TLS for a.example.
func tlsConfig(backend, certFile, keyFile, options string) string {
	text := strings.Replace(tcpConfig("127.0.0.1:0", backend), "rule: \"HostSNI(`*`)\"", "rule: \"HostSNI(`a.example`)\", tls: {}", 1)
	certificates := ""
	if certFile != "" {
		certificates = fmt.Sprintf("certificates: [ { certFile: %q, keyFile: %q } ], ", certFile, keyFile)
	}
	return text + "tls: { " + certificates + "options: { default: { " + options + " } } }\n"
}

func handshake(t *testing.T, addr string, c *tls.Config) (*tls.Conn, error) {
	t.Helper()
	conn := dial(t, addr)
	secure := tls.Client(conn.Conn, c)
	return secure, secure.Handshake()
}

func TestCertificatesReloadWithoutTouchingRoutes(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	ca := weirtest.CA(t)
	first, second := ca.Server("a.example"), ca.Server("a.example")
	dir := t.TempDir()
	certFile, keyFile := dir+"/tls.crt", dir+"/tls.key"
	install := func(c *weirtest.Certificate) {
		parttest.Write(t, certFile, string(parttest.Read(t, c.CertFile)))
		parttest.Write(t, keyFile, string(parttest.Read(t, c.KeyFile)))
	}
	install(first)
	text := tlsConfig(a.Addr, certFile, keyFile, "")
	r := start(t, text)
	client := &tls.Config{ServerName: "a.example", RootCAs: ca.Pool(), ClientSessionCache: tls.NewLRUClientSessionCache(4)}
	secure, err := handshake(t, r.addr("web"), client)
	if err != nil {
		t.Fatal(err)
	}
	old := newLineClient(t, secure)
	if got := old.say("x"); got != "a" {
		t.Fatalf("answer %q", got)
	}
	if !secure.ConnectionState().PeerCertificates[0].Equal(parttest.Leaf(t, first)) {
		t.Error("the first certificate is not shown")
	}
	config, live := object(r.topology.TLS(), "tlsConfigs", "default"), object(r.topology.Entrypoint("web"), "routes", 0)
	install(second)
	r.mustReload(text)
	if object(r.topology.TLS(), "tlsConfigs", "default") != config || object(r.topology.Entrypoint("web"), "routes", 0) != live {
		t.Error("settings or routes are other objects after a change of certificates")
	}
	if got := old.say("y"); got != "a" {
		t.Errorf("the old connection answers %q", got)
	}
	fresh, err := handshake(t, r.addr("web"), &tls.Config{ServerName: "a.example", RootCAs: ca.Pool()})
	if err != nil {
		t.Fatal(err)
	}
	if !fresh.ConnectionState().PeerCertificates[0].Equal(parttest.Leaf(t, second)) {
		t.Error("the second certificate is not shown")
	}
	resumed, err := handshake(t, r.addr("web"), client)
	if err != nil || !resumed.ConnectionState().DidResume {
		t.Errorf("the session of before does not resume: %v", err)
	}

	parttest.Write(t, keyFile, "garbage")
	if err := r.tryReload(text); err == nil || !strings.Contains(err.Error(), certFile) {
		t.Errorf("reload with a broken key: %v", err)
	}
	if _, err := handshake(t, r.addr("web"), &tls.Config{ServerName: "a.example", RootCAs: ca.Pool()}); err != nil {
		t.Errorf("the certificate of before is not shown: %v", err)
	}
}

func TestSelfSignedCertificate(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, tlsConfig(a.Addr, "", "", ""))
	secure, err := handshake(t, r.addr("web"), &tls.Config{ServerName: "a.example", InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	if got := newLineClient(t, secure).say("x"); got != "a" {
		t.Errorf("answer %q", got)
	}
	if !strings.Contains(r.log.String(), "self-signed") {
		t.Error("the log does not mention the self-signed certificate")
	}
	shown := secure.ConnectionState().PeerCertificates[0]
	r.mustReload(tlsConfig(a.Addr, "", "", "minVersion: VersionTLS13"))
	secure, err = handshake(t, r.addr("web"), &tls.Config{ServerName: "a.example", InsecureSkipVerify: true})
	if err != nil || !secure.ConnectionState().PeerCertificates[0].Equal(shown) {
		t.Errorf("another self-signed certificate after a reload, or none: %v", err)
	}
}

func TestTLSOptionsHold(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	ca := weirtest.CA(t)
	cert := ca.Server("b.example")
	own := ca.Server("a.example")
	visitor := ca.Client("visitor")
	tests := []struct {
		name    string
		cert    *weirtest.Certificate
		options string
		client  *tls.Config
		want    string // part of the error; empty = the handshake succeeds
	}{
		{"strict refuses an unknown name", cert, "sniStrict: true", &tls.Config{}, "unrecognized name"},
		{"default shows another certificate", cert, "", &tls.Config{InsecureSkipVerify: true}, ""},
		{"version too low", own, "minVersion: VersionTLS13", &tls.Config{MaxVersion: tls.VersionTLS12}, "protocol version"},
		{"version limited", own, "maxVersion: VersionTLS12", &tls.Config{MinVersion: tls.VersionTLS13}, "protocol version"},
		{"no client certificate", own, "clientAuth: { caFiles: [ " + ca.File + " ] }", &tls.Config{MaxVersion: tls.VersionTLS12}, "handshake failure"},
		{"client certificate", own, "clientAuth: { caFiles: [ " + ca.File + " ] }", &tls.Config{Certificates: []tls.Certificate{visitor.TLS}}, ""},
		{"protocol agreed on", own, "alpnProtocols: [ redis ]", &tls.Config{NextProtos: []string{"x", "redis"}}, ""},
		{"no protocol in common", own, "alpnProtocols: [ redis ]", &tls.Config{NextProtos: []string{"x"}}, "application protocol"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := start(t, tlsConfig(a.Addr, tt.cert.CertFile, tt.cert.KeyFile, tt.options))
			c := tt.client
			c.ServerName, c.RootCAs = "a.example", ca.Pool()
			secure, err := handshake(t, r.addr("web"), c)
			switch {
			case tt.want == "" && err != nil:
				t.Fatal(err)
			case tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)):
				t.Fatalf("handshake: %v, want %q", err, tt.want)
			case err != nil:
				return
			}
			if got := newLineClient(t, secure).say("x"); got != "a" {
				t.Errorf("answer %q", got)
			}
			if c.NextProtos != nil && secure.ConnectionState().NegotiatedProtocol != "redis" {
				t.Errorf("agreed on %q", secure.ConnectionState().NegotiatedProtocol)
			}
		})
	}
}
