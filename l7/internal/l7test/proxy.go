package l7test

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// Patience limits the wait for what happens soon.
const Patience = time.Minute

// Timeouts for tests.
const (
	Short = 50 * time.Millisecond // expires in real time; nothing may have to happen before it
	Long  = 10 * time.Minute      // expires only by Elapse
	Never = 365 * 24 * time.Hour  // does not expire
)

// Proxy is a running weir as its clients and its operator see it.
type Proxy struct {
	T         testing.TB
	Addr      string
	AccessLog string      // path
	SpanQueue *span.Queue // that it fills
	Flush     func()      // writes what is left of the access log and the spans
	Loops     []*eventloop.Loop
}

// Elapse advances the timers of all loops by d. It does not affect time.Now.
func (b *Proxy) Elapse(d time.Duration) {
	b.T.Helper()
	for _, l := range b.Loops {
		if err := l.AdvanceTimers(d); err != nil {
			b.T.Fatal(err)
		}
	}
}

// ElapseUntil advances the timers in steps until cond is true. The loops handle events between the steps.
func (b *Proxy) ElapseUntil(step time.Duration, cond func() bool, msg string) {
	b.T.Helper()
	weirtest.Eventually(b.T, Patience, func() bool {
		if cond() {
			return true
		}
		b.Elapse(step)
		return cond()
	}, msg)
}

// TimeOut lets Long timeouts expire until the access log has n records.
func (b *Proxy) TimeOut(n int) {
	b.T.Helper()
	b.ElapseUntil(Long, func() bool { return len(b.Records(0)) >= n }, "a request times out")
}

// PauseTimers keeps timers from firing, other than by Elapse, until resume is called.
func (b *Proxy) PauseTimers() (resume func()) {
	var all []func()
	for _, l := range b.Loops {
		all = append(all, l.PauseTimers())
	}
	return func() {
		for _, resume := range all {
			resume()
		}
	}
}

// Dial opens a connection.
func (b *Proxy) Dial() net.Conn {
	b.T.Helper()
	c, err := net.DialTimeout("tcp", b.Addr, Patience)
	if err != nil {
		b.T.Fatal(err)
	}
	b.T.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(Patience))
	return c
}

// DialTLS opens a TLS connection for HTTP/1.1.
func (b *Proxy) DialTLS(ca *weirtest.Authority, name string) *tls.Conn {
	b.T.Helper()
	c := tls.Client(b.Dial(), &tls.Config{RootCAs: ca.Pool(), ServerName: name, NextProtos: []string{"http/1.1"}})
	if err := c.Handshake(); err != nil {
		b.T.Fatal(err)
	}
	return c
}

// DialH2C opens an HTTP/2 connection with prior knowledge, and sends the settings.
func (b *Proxy) DialH2C(settings ...xhttp2.Setting) *H2Client {
	b.T.Helper()
	return NewH2Client(b.T, b.Dial(), settings...)
}

// DialH2 opens an HTTP/2 connection over TLS.
func (b *Proxy) DialH2(ca *weirtest.Authority, name string) *H2Client {
	b.T.Helper()
	c := tls.Client(b.Dial(), &tls.Config{RootCAs: ca.Pool(), ServerName: name, NextProtos: []string{"h2"}})
	if err := c.Handshake(); err != nil {
		b.T.Fatal(err)
	}
	return NewH2Client(b.T, c)
}

// Exchange sends text on a new connection and returns what comes until its end.
func (b *Proxy) Exchange(text string) string {
	b.T.Helper()
	if OverHTTP2 {
		return b.exchangeHTTP2(text)
	}
	c := b.Dial()
	if _, err := io.WriteString(c, text); err != nil {
		b.T.Fatal(err)
	}
	all, err := io.ReadAll(c)
	if err != nil {
		all = fmt.Appendf(all, "[%v]", err)
	}
	return string(all)
}

// exchangeHTTP2 is Exchange over HTTP/2.
func (b *Proxy) exchangeHTTP2(text string) string {
	b.T.Helper()
	UsedHTTP2++
	w := b.DialH2C()
	var out strings.Builder
	for id := uint32(1); text != ""; id += 2 {
		var s *parsedRequest
		s, text = parseRequest(b.T, text)
		w.sendRequest(id, s)
		out.WriteString(w.Response(id).text())
	}
	_ = w.Conn.Close()
	return out.String()
}

// Client returns a client that uses a new connection for each request, or HTTP/2.
func (b *Proxy) Client() *http.Client {
	if OverHTTP2 {
		UsedHTTP2++
		return NewHTTP2Client(b.T, nil)
	}
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}, Timeout: Patience}
}

// Get requests a path on a new connection.
func (b *Proxy) Get(path string) (status int, body string) {
	b.T.Helper()
	resp, err := b.Client().Get("http://" + b.Addr + path)
	if err != nil {
		b.T.Fatal(err)
	}
	defer resp.Body.Close()
	all, err := io.ReadAll(resp.Body)
	if err != nil {
		b.T.Fatal(err)
	}
	return resp.StatusCode, string(all)
}

// Fetch requests a path with an Accept-Encoding and further fields, and returns the decoded body.
func (b *Proxy) Fetch(method, path, accept string, more ...string) (resp *http.Response, body string) {
	b.T.Helper()
	req, err := http.NewRequestWithContext(b.T.Context(), method, "http://"+b.Addr+path, nil)
	if err != nil {
		b.T.Fatal(err)
	}
	if accept != "" {
		req.Header.Set("Accept-Encoding", accept)
	}
	for i := 0; i+1 < len(more); i += 2 {
		req.Header.Set(more[i], more[i+1])
	}
	if resp, err = b.Client().Do(req); err != nil {
		b.T.Fatal(err)
	}
	defer resp.Body.Close()
	r := io.Reader(resp.Body)
	if method != "HEAD" {
		r = Decoded(b.T, resp.Header.Get("Content-Encoding"), r)
	}
	all, err := io.ReadAll(r)
	if err != nil {
		b.T.Fatal(err)
	}
	return resp, string(all)
}

// Visit sends cookies, and returns the first word of the response and its Set-Cookie fields.
func (b *Proxy) Visit(cookies ...string) (who string, set []string) {
	b.T.Helper()
	req, err := http.NewRequest("GET", "http://"+b.Addr+"/", nil)
	if err != nil {
		b.T.Fatal(err)
	}
	for _, c := range cookies {
		req.Header.Add("Cookie", c)
	}
	resp, err := b.Client().Do(req)
	if err != nil {
		b.T.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != 200 {
		return fmt.Sprint(resp.StatusCode), resp.Header.Values("Set-Cookie")
	}
	return strings.Fields(string(text))[0], resp.Header.Values("Set-Cookie")
}

// Statuses sends a request n times on one connection and returns the statuses.
func (b *Proxy) Statuses(n int, request string) (all string) {
	b.T.Helper()
	text := b.Exchange(strings.Repeat(request+"\r\n", n) + "GET /end HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	for i, part := range strings.Split(text, "HTTP/1.1 ") {
		if i > 0 && i <= n {
			all += part[:3] + " "
		}
	}
	return strings.TrimSpace(all)
}

// RoundTrips sends request after request on one connection to a Kilobyte. further are fields of each.
func (p *Proxy) RoundTrips(b *testing.B, further string) {
	b.Helper()
	c := p.Dial()
	_ = c.SetDeadline(time.Time{})
	request := []byte("GET /some/path?with=query HTTP/1.1\r\nHost: example.test\r\nUser-Agent: tester\r\nAccept: */*\r\n" + further + "\r\n")
	buf := make([]byte, 4<<10)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := c.Write(request); err != nil {
			b.Fatal(err)
		}
		for n := 0; n < 1024 || bytes.Index(buf[:n], []byte("\r\n\r\n"))+4+1024 != n; {
			m, err := c.Read(buf[n:])
			if err != nil {
				b.Fatal(err)
			}
			n += m
		}
	}
}
