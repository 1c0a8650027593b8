package server

import (
	"bytes"
	"context"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// http3Config has one host over HTTPS and HTTP/3, with the certificate of own. A port that the kernel picks for TCP may be taken for UDP.
func http3Config(t testing.TB, backend string, own *weirtest.Certificate, more string) string {
	t.Helper()
	return fmt.Sprintf("entryPoints: { web: { address: %q, http3: {} } }\n"+
		"tls: { certificates: [ { certFile: %q, keyFile: %q } ] }\n"+
		"http:\n  routers: { web: { rule: \"Host(`a.example`)\", tls: {}, service: web } }\n"+
		"  services: { web: { loadBalancer: { servers: [ { url: %q } ] } } }\n%s", weirtest.FreeAddr(t), own.CertFile, own.KeyFile, backend, more)
}

// newHTTP3Client returns a client whose requests all go to addr.
func newHTTP3Client(t testing.TB, ca *weirtest.Authority, addr string) *http.Client {
	t.Helper()
	client, _ := newHTTP3ClientWith(t, addr, &tls.Config{RootCAs: ca.Pool()})
	return client
}

// newHTTP3ClientWith is newHTTP3Client with other TLS settings. conn returns its last connection.
func newHTTP3ClientWith(t testing.TB, addr string, secure *tls.Config) (client *http.Client, conn func() *quic.Conn) {
	t.Helper()
	var last atomic.Pointer[quic.Conn]
	tr := &http3.Transport{
		TLSClientConfig: secure, DisableCompression: true,
		Dial: func(ctx context.Context, _ string, c *tls.Config, q *quic.Config) (*quic.Conn, error) {
			conn, err := quic.DialAddr(ctx, addr, c, q)
			last.Store(conn)
			return conn, err
		},
	}
	t.Cleanup(func() { tr.Close() })
	return &http.Client{Transport: tr, Timeout: time.Minute}, last.Load
}

// answerTo returns the status and the body of the answer to a request.
func answerTo(t testing.TB, c *http.Client, method, url string, body io.Reader) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequest(method, url, body)
	if err != nil {
		t.Fatal(err)
	}
	res, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res, string(text)
}

// TestHTTP3 sends requests of all kinds over HTTP/3. They are routed, checked and logged like others.
func TestHTTP3(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	large := strings.Repeat("0123456789abcdef", 100_000)
	gone := make(chan struct{})
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/who":
			w.Header().Set("Alt-Svc", `h3=":1"`) // of the server's own port
			fmt.Fprintf(w, "%s %s for %s, %v", r.Method, r.Host, r.Header.Get("X-Forwarded-Proto"), r.TransferEncoding)
		case "/echo":
			_ = http.NewResponseController(w).EnableFullDuplex()
			_, _ = io.Copy(w, r.Body)
		case "/large":
			_, _ = io.WriteString(w, large)
		case "/endless":
			for r.Context().Err() == nil {
				_, _ = io.WriteString(w, large)
			}
			close(gone)
		case "/trailer":
			w.Header().Set("Trailer", "X-Sum")
			_, _ = io.WriteString(w, "content")
			w.Header().Set("X-Sum", "7")
		case "/broken":
			w.Header().Set("Content-Length", "100")
			_, _ = io.WriteString(w, "half")
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}
	}))
	t.Cleanup(backend.Close)
	r := start(t, http3Config(t, backend.URL, ca.Server("a.example", "b.example"), ""))
	c := newHTTP3Client(t, ca, r.addr("web"))

	res, text := answerTo(t, c, "GET", "https://a.example/who", nil)
	if res.Proto != "HTTP/3.0" || text != "GET a.example for https, []" {
		t.Errorf("%s, %q", res.Proto, text)
	}
	if _, port, _ := strings.Cut(r.addr("web"), ":"); res.Header.Get("Alt-Svc") != `h3=":`+port+`"; ma=86400` {
		t.Errorf("Alt-Svc is %q", res.Header.Values("Alt-Svc"))
	}
	if res, text := answerTo(t, c, "HEAD", "https://a.example/large", nil); res.StatusCode != 200 || text != "" {
		t.Errorf("HEAD: %s, %d bytes", res.Status, len(text))
	}
	if res, _ := answerTo(t, c, "GET", "https://b.example/who", nil); res.StatusCode != 404 {
		t.Errorf("a host without a router: %s", res.Status)
	}
	if _, text := answerTo(t, c, "GET", "https://a.example/large", nil); text != large {
		t.Errorf("%d of %d bytes have come", len(text), len(large))
	}
	for name, body := range map[string]io.Reader{"known": strings.NewReader(large), "unknown": io.MultiReader(strings.NewReader(large))} {
		if _, text := answerTo(t, c, "POST", "https://a.example/echo", body); text != large {
			t.Errorf("a body of %s length: %d of %d bytes have come back", name, len(text), len(large))
		}
	}
	if res, text := answerTo(t, c, "GET", "https://a.example/trailer", nil); text != "content" || res.Trailer.Get("X-Sum") != "7" {
		t.Errorf("%q with trailers %v", text, res.Trailer)
	}
	if res, err := c.Get("https://a.example/broken"); err == nil {
		if _, err = io.ReadAll(res.Body); err == nil {
			t.Error("half a response looks complete")
		}
		res.Body.Close()
	}
	if res, err := c.Get("https://a.example/endless"); err != nil {
		t.Error(err)
	} else {
		_, _ = io.ReadFull(res.Body, make([]byte, 1000))
		res.Body.Close()
		select {
		case <-gone:
		case <-time.After(time.Minute):
			t.Error("the server still sends to a client that has left")
		}
	}
}

// TestHTTP3SurvivesReload: connections go on while nothing about them changes, and TLS sessions are resumed. If the certificate changes, or
// HTTP/3 is switched off, connections end after their requests.
func TestHTTP3SurvivesReload(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	own, renewed := ca.Server("a.example"), ca.Server("a.example")
	release, asked := make(chan struct{}), make(chan struct{}, 1)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			asked <- struct{}{}
			<-release
		}
		_, _ = io.WriteString(w, r.RemoteAddr)
	}))
	t.Cleanup(backend.Close)
	text := http3Config(t, backend.URL, own, "")
	r := start(t, text)
	addr := r.addr("web")
	c, conn := newHTTP3ClientWith(t, addr, &tls.Config{RootCAs: ca.Pool()})
	answerTo(t, c, "GET", "https://a.example/", nil)
	first := conn()
	remembers := &tls.Config{RootCAs: ca.Pool(), ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	before, _ := newHTTP3ClientWith(t, addr, remembers)
	answerTo(t, before, "GET", "https://a.example/", nil)

	text = strings.Replace(text, "service: web }", "service: web, middlewares: [ mark ] }", 1) +
		"  middlewares: { mark: { headers: { customResponseHeaders: { X-Mark: \"1\" } } } }\n"
	r.mustReload(text)
	if res, _ := answerTo(t, c, "GET", "https://a.example/", nil); res.Header.Get("X-Mark") != "1" || conn() != first {
		t.Error("the reload does not hold for an open connection, or ends it")
	}
	after, resumed := newHTTP3ClientWith(t, addr, remembers)
	answerTo(t, after, "GET", "https://a.example/", nil)
	if !resumed().ConnectionState().TLS.DidResume {
		t.Error("the session is not resumed")
	}

	slow := make(chan string, 1)
	ask := func() {
		res, err := c.Get("https://a.example/slow")
		if err != nil {
			slow <- err.Error()
			return
		}
		defer res.Body.Close()
		_, _ = io.Copy(io.Discard, res.Body)
		slow <- res.Status
	}
	go ask()
	<-asked
	text = strings.NewReplacer(own.CertFile, renewed.CertFile, own.KeyFile, renewed.KeyFile).Replace(text)
	r.mustReload(text)
	r.eventually(func() bool {
		answerTo(t, c, "GET", "https://a.example/", nil)
		return conn() != first
	}, "the client connects anew")
	if got := conn().ConnectionState().TLS.PeerCertificates[0].Raw; !bytes.Equal(got, renewed.TLS.Certificate[0]) {
		t.Error("the new connection has the old certificate")
	}
	release <- struct{}{}
	if got := <-slow; got != "200 OK" {
		t.Errorf("the request in progress ends with %s", got)
	}
	waitClosed(t, first)

	go ask()
	<-asked
	r.mustReload(strings.Replace(text, ", http3: {}", "", 1))
	https := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool(), ServerName: "a.example"}}}
	req, _ := http.NewRequest("GET", "https://"+addr+"/", bytes.NewReader(nil))
	req.Host = "a.example"
	res, err := https.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	https.CloseIdleConnections()
	if got := res.Header.Get("Alt-Svc"); got != "" {
		t.Errorf("HTTP/3 is still announced: %s", got)
	}
	release <- struct{}{}
	if got := <-slow; got != "200 OK" {
		t.Errorf("the request in progress ends with %s", got)
	}

	r.mustReload(strings.Replace(text, "http3: {}", "http3: {}, transport: { respondingTimeouts: { idleTimeout: 1s } }", 1))
	r.eventually(func() bool { return conn().Context().Err() != nil }, "the old connection ends")
	// QUIC has the same idle timeout and would end the connection silently if its timer fired first.
	c, conn = newHTTP3ClientWith(t, addr, &tls.Config{RootCAs: ca.Pool()})
	c.Transport.(*http3.Transport).QUICConfig = &quic.Config{KeepAlivePeriod: 50 * time.Millisecond}
	answerTo(t, c, "GET", "https://a.example/", nil)
	waitClosed(t, conn())
}

// waitClosed waits for the end of a connection, which must not be an error.
func waitClosed(t testing.TB, conn *quic.Conn) {
	t.Helper()
	select {
	case <-conn.Context().Done():
	case <-time.After(time.Minute):
		t.Fatal("the connection stays open")
	}
	var end *quic.ApplicationError
	if err := context.Cause(conn.Context()); !errors.As(err, &end) || end.ErrorCode != quic.ApplicationErrorCode(http3.ErrCodeNoError) {
		t.Errorf("the connection ends with %v", err)
	}
}

// TestHTTP3WebSocket opens a WebSocket by an extended CONNECT (RFC 9220) to a server of HTTP/1.1.
func TestHTTP3WebSocket(t *testing.T) {
	ca := weirtest.CA(t)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		sum := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
		fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n",
			base64.StdEncoding.EncodeToString(sum[:]))
		_, _ = io.Copy(conn, rw)
	}))
	t.Cleanup(backend.Close)
	r := start(t, http3Config(t, backend.URL, ca.Server("a.example"), ""))
	c := newHTTP3Client(t, ca, r.addr("web"))
	fromClient, toServer := io.Pipe()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodConnect, "https://a.example/chat", fromClient)
	if err != nil {
		t.Fatal(err)
	}
	req.Proto = "websocket"
	req.Header.Set("Sec-WebSocket-Version", "13")
	res, err := c.Transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != 200 {
		t.Fatalf("the server answers %s", res.Status)
	}
	for _, message := range []string{"one", "two"} {
		if _, err := io.WriteString(toServer, message); err != nil {
			t.Fatal(err)
		}
		echo := make([]byte, len(message))
		if _, err := io.ReadFull(res.Body, echo); err != nil || string(echo) != message {
			t.Fatalf("%q comes back as %q, %v", message, echo, err)
		}
	}
	toServer.Close()
	if rest, err := io.ReadAll(res.Body); err != nil || len(rest) > 0 {
		t.Errorf("after the end: %q, %v", rest, err)
	}
}
