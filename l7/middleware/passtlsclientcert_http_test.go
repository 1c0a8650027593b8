package middleware_test

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

func TestPassTLSClientCert(t *testing.T) {
	ca := weirtest.CA(t)
	ours := ca.Client("ada")
	security := &HostTLS{Name: "known", Config: &tls.Config{
		Certificates: []tls.Certificate{ca.Server("a.test").TLS}, NextProtos: []string{"h2", "http/1.1"},
		ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: ca.Pool(),
	}}
	m := []*Middleware{middleware.PassTLSClientCert("cert", middleware.ClientCertOptions{PEM: true, Info: true, Subject: middleware.NameParts{CommonName: true}})}
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, echoCert)}, Security: security, Middlewares: m})
	const lie = "X-Forwarded-Tls-Client-Cert: lie\r\nX-Forwarded-Tls-Client-Cert-Info: lie\r\n"
	for name, tt := range map[string]struct {
		shown []tls.Certificate
		want  string
	}{
		"one":  {[]tls.Certificate{ours.TLS}, base64.StdEncoding.EncodeToString(ours.TLS.Certificate[0]) + " " + url.QueryEscape(`Subject="CN=ada"`)},
		"none": {nil, " "},
	} {
		t.Run(name, func(t *testing.T) {
			k := b.StartRequestOn(tls.Client(b.Dial(), &tls.Config{RootCAs: ca.Pool(), ServerName: "a.test", Certificates: tt.shown, NextProtos: protocol()}))
			k.Send("GET / HTTP/1.1\r\nHost: a.test\r\n" + lie + "Connection: close\r\n\r\n")
			Has(t, k.Response(), "\r\n\r\n"+tt.want+"|")
		})
	}
	plain := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, echoCert)}, Middlewares: m})
	Has(t, plain.Exchange("GET / HTTP/1.1\r\nHost: a\r\n"+lie+"Connection: close\r\n\r\n"), "\r\n\r\n |")
}

// echoCert responds with the fields about the client certificate.
func echoCert(w http.ResponseWriter, r *http.Request) {
	fmt.Fprintf(w, "%s %s|", r.Header.Get("X-Forwarded-Tls-Client-Cert"), r.Header.Get("X-Forwarded-Tls-Client-Cert-Info"))
}

// protocol returns the ALPN protocols of a client.
func protocol() []string {
	if OverHTTP2 {
		return []string{"h2"}
	}
	return []string{"http/1.1"}
}
