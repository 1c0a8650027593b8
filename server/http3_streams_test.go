package server

import (
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// startHTTP3Echo starts weir with transport settings, in front of a server that returns the body of each request.
func startHTTP3Echo(t *testing.T, transport string) (c *http.Client, conn func() *quic.Conn, awaitIdle func()) {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	t.Cleanup(backend.Close)
	ca := weirtest.CA(t)
	r := start(t, strings.Replace(http3Config(t, backend.URL, ca.Server("a.example"), ""), "http3:", "transport: "+transport+", http3:", 1))
	c, conn = newHTTP3ClientWith(t, r.addr("web"), &tls.Config{RootCAs: ca.Pool()})
	answerTo(t, c, "GET", "https://a.example/", nil)
	return c, conn, func() {
		r.eventually(func() bool { return r.entrypoint("web").HTTP3.ActiveStreams == 0 }, "no request is left")
	}
}

func openRawStream(t *testing.T, conn *quic.Conn, data string) *quic.Stream {
	t.Helper()
	s, err := conn.OpenStream()
	if err != nil {
		t.Fatal(err)
	}
	_ = s.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(s, data)
	return s
}

// Streams that stall, break the protocol or are canceled affect no other request of their connection.
func TestHTTP3StreamsAreIndependent(t *testing.T) {
	t.Parallel()
	const post = "\x01\x10\x00\x00\xd4\xd7\xc1\x50\x09a.example" // HEADERS for POST https://a.example/
	c, conn, awaitIdle := startHTTP3Echo(t, "{}")
	openRawStream(t, conn(), "")
	stalled, canceled := openRawStream(t, conn(), post[:5]), openRawStream(t, conn(), post+"\x00\x09half")
	_, err := io.ReadAll(openRawStream(t, conn(), "\x01\x03\x00\x00\xd4")) // only a method
	if reset, ok := errors.AsType[*quic.StreamError](err); !ok || http3.ErrCode(reset.ErrorCode) != http3.ErrCodeMessageError {
		t.Errorf("a malformed request ends with %v", err)
	}
	for _, size := range []int{1, 1300, 1400, 4096, 70_000} {
		want := strings.Repeat("x", size)
		if _, got := answerTo(t, c, "POST", "https://a.example/", strings.NewReader(want)); got != want {
			t.Errorf("%d of %d bytes came back", len(got), size)
		}
	}
	canceled.CancelWrite(0)
	_, _ = io.WriteString(stalled, post[5:]+"\x00\x04late")
	_ = stalled.Close()
	if got, err := io.ReadAll(stalled); err != nil || !strings.HasSuffix(string(got), "late") {
		t.Errorf("the stalled request gets %q, %v", got, err)
	}
	awaitIdle()
}

func TestHTTP3MaxRequests(t *testing.T) {
	t.Parallel()
	c, conn, _ := startHTTP3Echo(t, "{ keepAliveMaxRequests: 2 }")
	first := conn()
	if _, got := answerTo(t, c, "POST", "https://a.example/", strings.NewReader("last")); got != "last" || conn() != first {
		t.Errorf("the last request gets %q, on the same connection: %v", got, conn() == first)
	}
	waitClosed(t, first)
}

// Field sections that exceed the limit of the framing are logged like those that only the parser refuses.
func TestHTTP3LogsLargeFieldSections(t *testing.T) {
	t.Parallel()
	site := newHTTP3Site(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.ReadAll(r.Body) }))
	c := newHTTP3Client(t, site.ca, start(t, site.text).addr("web"))
	large := http.Header{"X-Long": {strings.Repeat("x", 100_000)}}
	inHeaders, _ := http.NewRequest("GET", "https://a.example/", nil)
	inTrailers, _ := http.NewRequest("POST", "https://a.example/", io.NopCloser(strings.NewReader("body")))
	inHeaders.Header, inTrailers.Trailer = large, large
	for want, req := range map[string]*http.Request{"maxHeaderBytes": inHeaders, "trailer": inTrailers} {
		res, err := c.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode/100 != 4 {
			t.Errorf("%s: status %s", want, res.Status)
		}
		weirtest.Eventually(t, time.Minute, func() bool {
			text, _ := os.ReadFile(site.log)
			return strings.Contains(string(text), want)
		}, "a record with "+want)
	}
}

// A stalled stream is charged to the budget, and is dropped without its connection.
func TestHTTP3DropsStalledStreams(t *testing.T) {
	t.Parallel()
	const large = "\x80\x01\x00\x00" // a frame length of 64 KiB
	for name, data := range map[string]string{
		"headers":  "\x01" + large + strings.Repeat("x", 60_000),
		"response": "\x01\x11\x00\x00\xd1\xd7\xc1\x50\x09a.example\xc4", // GET with Content-Length: 0
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				for err := error(nil); err == nil && r.URL.Path == "/"; {
					_, err = w.Write(make([]byte, 64<<10))
				}
			}))
			t.Cleanup(backend.Close)
			ca := weirtest.CA(t)
			r := start(t, http3Config(t, backend.URL, ca.Server("a.example"), ""))
			c, conn := newHTTP3ClientWith(t, r.addr("web"), &tls.Config{RootCAs: ca.Pool()})
			answerTo(t, c, "GET", "https://a.example/small", nil)
			budget := r.topology.Engine().EventLoops()[0].Memory().Budget
			s := openRawStream(t, conn(), data)
			r.eventually(func() bool {
				used, room := budget.Usage() // the measurements keep correcting this charge
				budget.Charge(int(room*3/4 - used))
				return budget.Counted(memory.DroppedStalled) > 0
			}, "the stream is dropped")
			if _, err := io.Copy(io.Discard, s); !errors.As(err, new(*quic.StreamError)) {
				t.Errorf("the stream ends with %v", err)
			}
		})
	}
}

// A client discards what it has not read when the connection is closed.
func TestHTTP3GoAwayWaitsForSlowReaders(t *testing.T) {
	t.Parallel()
	c, conn, awaitIdle := startHTTP3Echo(t, "{ keepAliveMaxRequests: 2 }")
	const size = 400_000 // fits into the client's window
	res, err := c.Post("https://a.example/", "text/plain", strings.NewReader(strings.Repeat("x", size)))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	awaitIdle()
	select {
	case <-conn().Context().Done():
	case <-time.After(300 * time.Millisecond): // the reader is slow
	}
	if n, err := io.Copy(io.Discard, res.Body); n != size || err != nil {
		t.Errorf("got %d bytes, %v; want %d", n, err, size)
	}
}
