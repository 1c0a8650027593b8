package exchange

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

func TestRequestAndResponse(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, Echo)}})
	status, body := b.Get("/a/../b?c=d")
	if status != 200 {
		t.Fatalf("status %d", status)
	}
	Has(t, body, `GET /b?c=d host=`+b.Addr+` xff=127.0.0.1 proto=http`)
}

func TestKeepAliveAndPipelining(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, Echo)}})
	text := b.Exchange("GET /1 HTTP/1.1\r\nHost: a\r\n\r\n" +
		"POST /2 HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello" +
		"POST /3 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nworld\r\n0\r\n\r\n" +
		"GET /4 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	Has(t, text, "GET /1 ", `POST /2 host=a xff=127.0.0.1 proto=http te=[] body="hello"`, `POST /3 host=a xff=127.0.0.1 proto=http te=[chunked] body="world"`, "GET /4 ", "Connection: close")
	if i, j := strings.Index(text, "GET /1"), strings.Index(text, "GET /4"); i > j {
		t.Error("answers are out of order")
	}
	stats := b.Server.BackendStats(b.Pool.Backends()[0])
	if stats.Requests[2] != 4 {
		t.Errorf("requests %v", stats.Requests)
	}
	if n := b.Pool.Backends()[0].Stats().Connections; n != 4 {
		t.Errorf("%d picks", n)
	}
}

func TestBodiesOfManySizes(t *testing.T) {
	sum := func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).EnableFullDuplex()
		if r.URL.Query().Get("chunked") == "" {
			w.Header().Set("Content-Length", fmt.Sprint(r.ContentLength))
		}
		_, _ = io.Copy(w, r.Body)
	}
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, sum)}})
	client := &http.Client{Timeout: Patience}
	defer client.CloseIdleConnections()
	for _, size := range []int{0, 1, 4095, 4096, 65535, 65536, 65537, 1 << 20, 9<<20 + 7} {
		for _, mode := range []string{"", "?chunked=1"} {
			t.Run(fmt.Sprint(size, mode), func(t *testing.T) {
				want := Pattern(size)
				var body io.Reader = bytes.NewReader(want)
				if mode != "" {
					body = io.MultiReader(body) // of no known length
				}
				resp, err := client.Post("http://"+b.Addr+"/"+mode, "text/plain", body)
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				got, err := io.ReadAll(resp.Body)
				if err != nil {
					t.Fatal(err)
				}
				if !bytes.Equal(got, want) {
					t.Errorf("%d bytes came back of %d", len(got), len(want))
				}
			})
		}
	}
}

func TestNoRouteNoBackend(t *testing.T) {
	b := NewTestServer(t, Setup{Rule: "Host(`a.test`)"})
	Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: b.test\r\nConnection: close\r\n\r\n"), "HTTP/1.1 404 Not Found\r\n", "\r\n\r\nNot Found\n")
	Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n"), "HTTP/1.1 503 Service Unavailable\r\n")
	Has(t, b.Exchange("HEAD / HTTP/1.1\r\nHost: b.test\r\nConnection: close\r\n\r\n"), "Content-Length: 10\r\n")
	Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"), "HTTP/1.1 400 Bad Request\r\n", "Connection: close")
}

func TestRefusedGoesToAnother(t *testing.T) {
	dead := netip.MustParseAddrPort(weirtest.Refused(t))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{dead, Backend(t, Echo)}})
	for range 4 {
		if status, body := b.Get("/x"); status != 200 {
			t.Errorf("status %d: %s", status, body)
		}
	}
	Has(t, b.Exchange("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nConnection: close\r\n\r\nhi"), `body="hi"`)
}

func TestUpgrade(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
		defer c.Close()
		r := bufio.NewReader(c)
		req, err := http.ReadRequest(r)
		if err != nil || req.Header.Get("Upgrade") != "echo" {
			return
		}
		_, _ = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\nhello ")
		_, _ = io.Copy(c, r)
	})}})
	c := b.Dial()
	_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\nearly ")
	_, _ = io.WriteString(c, "late")
	r := bufio.NewReader(c)
	resp, err := http.ReadResponse(r, nil)
	if err != nil || resp.StatusCode != 101 || resp.Header.Get("Upgrade") != "echo" {
		t.Fatalf("%v, %v", resp, err)
	}
	want := "hello early late"
	got := make([]byte, len(want))
	if _, err := io.ReadFull(r, got); err != nil || string(got) != want {
		t.Fatalf("%q, %v", got, err)
	}
	_ = c.(*net.TCPConn).CloseWrite() // each side ends on its own
	if rest, err := io.ReadAll(r); err != nil || len(rest) != 0 {
		t.Fatalf("%q, %v", rest, err)
	}
	Has(t, b.Records(1)[0], `"DownstreamStatus":101`, `"Reason":"done"`)
}

func TestContinue(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, Echo)}})
	c := b.Dial()
	r := bufio.NewReader(c)
	_, _ = io.WriteString(c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\nExpect: 100-continue\r\n\r\n")
	line, err := r.ReadString('\n')
	if err != nil || line != "HTTP/1.1 100 Continue\r\n" {
		t.Fatalf("%q, %v", line, err)
	}
	_, _ = r.ReadString('\n')
	_, _ = io.WriteString(c, "body")
	resp, err := http.ReadResponse(r, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	Has(t, string(body), `body="body"`)
}

func TestStaleIdleConnectionIsReplayed(t *testing.T) {
	ok := "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
		defer c.Close()
		r := bufio.NewReader(c)
		if _, err := http.ReadRequest(r); err != nil {
			return
		}
		_, _ = io.WriteString(c, ok)
		// The next request meets a closed connection, and perhaps a reset.
		_, _ = http.ReadRequest(r)
	})}})
	for range 5 {
		if status, body := b.Get("/"); status != 200 || body != "ok" {
			t.Errorf("%d %q", status, body)
		}
	}
}

func TestCloseDelimited(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
		defer c.Close()
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\nall of it")
		}
	})}})
	Has(t, b.Exchange("GET / HTTP/1.1\r\nHost: a\r\n\r\n"), "Connection: close\r\n", "\r\n\r\nall of it")
}

// Old clients send an empty line behind a body; it belongs to no request.
func TestEmptyLinesBeforeRequests(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })}})
	const post = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc"
	const get = "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
	for _, pieces := range [][]string{{"\r\n" + post + "\r\n" + get}, {post, "\r\n", get}, {post, "\r", "\n" + get}, {post + "\r\n\r", "\n", get}} {
		c := b.Dial()
		text := ""
		for i, piece := range pieces {
			Send(t, c, piece)
			for i == 0 && len(pieces) > 1 && !strings.HasSuffix(text, "ok") {
				var buf [512]byte
				n, err := c.Read(buf[:])
				text += string(buf[:n])
				if err != nil {
					t.Fatal(text, err)
				}
			}
		}
		if text += Rest(t, c, false); strings.Count(text, "HTTP/1.1 200 OK") != 2 {
			t.Errorf("%q: %q", pieces, text)
		}
	}
	Has(t, b.Exchange("\r\n\n"+get), "HTTP/1.1 400 ")
}
