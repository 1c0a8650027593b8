package server

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/textproto"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// clientsOfBoth starts a weir before a server, and returns clients of it that speak HTTP/2 and HTTP/3.
func clientsOfBoth(t *testing.T, backend string) (second, third *http.Client) {
	t.Helper()
	ca := weirtest.CA(t)
	return clientsOf(t, ca, start(t, http3Config(t, backend, ca.Server("a.example"), "")).addr("web"))
}

// clientsOf returns clients of an entrypoint that speak HTTP/2 and HTTP/3.
func clientsOf(t *testing.T, ca *weirtest.Authority, addr string) (second, third *http.Client) {
	t.Helper()
	second = &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}, ForceAttemptHTTP2: true, DisableCompression: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		},
	}}
	t.Cleanup(second.CloseIdleConnections)
	return second, newHTTP3Client(t, ca, addr)
}

// TestEarlyResponses: a server that answers before it has read the request still gets all of it, and the client has the whole response before,
// which may come in parts and have trailers.
func TestEarlyResponses(t *testing.T) {
	t.Parallel()
	next, got := make(chan struct{}), make(chan int64)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		// The connection stays open: weir reuses it, and does not repeat a POST that meets a close.
		for ; err == nil; r, err = http.ReadRequest(rw.Reader) {
			parts := []string{"Content-Length: 2\r\n\r\no", "k"}
			if r.URL.Path == "/trailers" {
				parts = []string{"Trailer: X-Sum\r\nX-Sum: 0\r\nTransfer-Encoding: chunked\r\n\r\n1\r\no\r\n", "1\r\nk\r\n0\r\nX-Sum: 7\r\n\r\n"}
			}
			_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n"+parts[0])
			<-next
			_, _ = io.WriteString(conn, parts[1])
			<-next
			n, _ := io.CopyN(io.Discard, rw, r.ContentLength)
			got <- n
		}
	}))
	t.Cleanup(backend.Close)
	second, third := clientsOfBoth(t, backend.URL)
	large := strings.Repeat("x", 10<<20) // more than all buffers hold
	for _, c := range []*http.Client{second, third} {
		for path, sum := range map[string]string{"/length": "", "/trailers": "07"} {
			res, err := c.Post("https://a.example"+path, "text/plain", strings.NewReader(large))
			if err != nil {
				t.Fatal(err)
			}
			if res.StatusCode != http.StatusOK {
				t.Fatalf("%s %s: %s", res.Proto, path, res.Status)
			}
			text := make([]byte, 1, 10)
			_, _ = io.ReadFull(res.Body, text)
			next <- struct{}{}
			rest, err := io.ReadAll(res.Body)
			next <- struct{}{}
			text = append(text, rest...)
			if n := <-got; n != int64(len(large)) || string(text) != "ok" || err != nil || res.Header.Get("X-Sum")+res.Trailer.Get("X-Sum") != sum {
				t.Errorf("%s %s: the client gets %q, %v, %v, %v, and the server %d of %d bytes", res.Proto, path, text, res.Header, res.Trailer, err, n, len(large))
			}
			res.Body.Close()
		}
	}
}

// TestHostsOfTCPRouters: a browser uses its connection for other hosts in the certificate, too. If TLS connections to one go to a TCP router, it is
// told to open another one, and it gets none over QUIC.
func TestHostsOfTCPRouters(t *testing.T) {
	backend := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(backend.Close)
	ca := weirtest.CA(t)
	r := start(t, http3Config(t, backend.URL, ca.Server("*.example"), "tcp:\n"+
		"  routers: { mail: { rule: \"HostSNI(`mail.example`)\", tls: { passthrough: true }, service: mail }, old: { rule: \"HostSNI(`b.example`) && ALPN(`old`)\", tls: {}, service: mail } }\n"+
		"  services: { mail: { loadBalancer: { servers: [ { address: \"127.0.0.1:9\" } ] } } }\n"))
	second, third := clientsOf(t, ca, r.addr("web"))
	for _, c := range []*http.Client{second, third} {
		for host, want := range map[string]int{"a.example": 200, "mail.example": 421, "b.example": 404} {
			req, _ := http.NewRequest("GET", "https://a.example/", nil)
			req.Host = host
			res, err := c.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			res.Body.Close()
			if res.StatusCode != want {
				t.Errorf("%s, host %s: %s", res.Proto, host, res.Status)
			}
		}
	}
	if res, err := third.Get("https://mail.example/"); err == nil {
		t.Errorf("the host of a TCP router answers over QUIC: %s", res.Status)
	}
}

// TestHTTP3IsLikeHTTP2: what a server gets and what it answers does not depend on the version of HTTP that the client speaks.
func TestHTTP3IsLikeHTTP2(t *testing.T) {
	t.Parallel()
	hinted := make(chan struct{}, 1)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Seen", fmt.Sprintf("%s %s %s, length %d, %v, %q", r.Method, r.Host, r.RequestURI, r.ContentLength, r.TransferEncoding, r.Header["Cookie"]))
		switch r.URL.Path {
		case "/refuse": // without reading the body
			w.WriteHeader(401)
		case "/nothing":
			w.WriteHeader(204)
		case "/unchanged":
			w.Header().Set("ETag", `"1"`)
			w.WriteHeader(304)
		case "/empty":
			w.Header().Set("Content-Length", "0")
			w.WriteHeader(404)
		case "/hints":
			w.Header().Set("Link", "</style.css>; rel=preload")
			w.WriteHeader(103)
			select {
			case <-hinted: // the client has the hints before there is more
			case <-r.Context().Done():
				return
			}
			w.WriteHeader(203)
			_, _ = io.WriteString(w, "page")
		default:
			n, _ := io.Copy(io.Discard, r.Body)
			fmt.Fprintf(w, "%d bytes", n)
		}
	}))
	t.Cleanup(backend.Close)
	second, third := clientsOfBoth(t, backend.URL)
	large := strings.Repeat("x", 300_000)
	traced := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got1xxResponse: func(int, textproto.MIMEHeader) error {
		hinted <- struct{}{}
		return nil
	}})
	for _, tt := range []struct {
		method, path string
		body         func() io.Reader
	}{
		{"GET", "/", nil}, {"DELETE", "/", nil}, {"OPTIONS", "/", nil}, {"POST", "/", nil}, {"PUT", "/", nil}, {"PATCH", "/", nil},
		{"HEAD", "/", nil}, {"HEAD", "/empty", nil}, {"GET", "/nothing", nil}, {"GET", "/unchanged", nil}, {"GET", "/empty", nil}, {"GET", "/hints", nil},
		{"GET", "/a%2Fb/../c?x=%20&y", nil}, {"GET", "//double//", nil},
		{"POST", "/", func() io.Reader { return strings.NewReader(large) }}, {"DELETE", "/", func() io.Reader { return strings.NewReader("why") }},
		{"POST", "/", func() io.Reader { return io.MultiReader(strings.NewReader(large)) }}, {"GET", "/", func() io.Reader { return io.MultiReader(strings.NewReader("odd")) }},
		{"POST", "/refuse", func() io.Reader { return strings.NewReader(large) }}, {"GET", "/after", nil},
	} {
		answer := func(c *http.Client) string {
			var body io.Reader
			if tt.body != nil {
				body = tt.body()
			}
			req, err := http.NewRequestWithContext(traced, tt.method, "https://a.example"+tt.path, body)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Cookie", "a=1; b=2")
			res, err := c.Do(req)
			if err != nil {
				return err.Error()
			}
			defer res.Body.Close()
			text, err := io.ReadAll(res.Body)
			return fmt.Sprintf("%d %q %v, length %q, seen %q", res.StatusCode, text, err, res.Header["Content-Length"], res.Header.Get("X-Seen"))
		}
		if over2, over3 := answer(second), answer(third); over2 != over3 {
			t.Errorf("%s %s\nover HTTP/2: %s\nover HTTP/3: %s", tt.method, tt.path, over2, over3)
		}
	}
}
