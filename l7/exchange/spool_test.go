package exchange_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// largeBody does not repeat, so that a misplaced piece changes its checksum.
func largeBody() []byte {
	body := make([]byte, 2<<20+17)
	_, _ = rand.NewChaCha8([32]byte{}).Read(body)
	return body
}

func digest(length int64, body []byte) string {
	return fmt.Sprintf("length %d, sum %x", length, sha256.Sum256(body))
}

func respondWithDigest(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	fmt.Fprint(w, digest(r.ContentLength, body))
}

// spoolingServer returns a proxy that keeps 1000 bytes of a body in memory, and its files.
func spoolingServer(t testing.TB, h http.HandlerFunc, later ...*Middleware) (*TestServer, *memory.Spills) {
	o := middleware.BufferingOptions{MemRequest: 1000, RetryExpression: "ResponseCode() == 500"}
	b := NewTestServer(t, Setup{
		Backends: []netip.AddrPort{Backend(t, h)}, Middlewares: append([]*Middleware{buffering(t, o)}, later...),
	})
	files := &b.Loops[0].Memory().Spills
	files.SetDirs(t.TempDir())
	return b, files
}

// postBody sends a body, with its length if sized is set.
func postBody(t testing.TB, c *http.Client, b *TestServer, body []byte, sized bool) (status int, text string) {
	t.Helper()
	r, err := http.NewRequest("POST", "http://"+b.Addr, io.MultiReader(bytes.NewReader(body)))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Expect", "100-continue")
	if sized {
		r.ContentLength = int64(len(body))
	}
	res, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	all, _ := io.ReadAll(res.Body)
	return res.StatusCode, string(all)
}

func awaitNoFiles(t testing.TB, files *memory.Spills) {
	t.Helper()
	weirtest.Eventually(t, Patience, func() bool { return files.Bytes() == 0 }, "the file is deleted")
}

// The first attempt fails before the server has read the body, the second afterward.
func TestLargeBodyIsSentWithItsLengthAndResent(t *testing.T) {
	body := largeBody()
	Clients(t, func(t testing.TB, version string, c *http.Client) {
		var attempts atomic.Int32
		b, files := spoolingServer(t, func(w http.ResponseWriter, r *http.Request) {
			switch attempts.Add(1) % 3 {
			case 1:
				w.WriteHeader(500)
			case 2:
				_, _ = io.Copy(io.Discard, r.Body)
				w.WriteHeader(500)
			default:
				respondWithDigest(w, r)
			}
		})
		for _, sized := range []bool{false, true} {
			if _, got := postBody(t, c, b, body, sized); got != digest(int64(len(body)), body) {
				t.Errorf("%s: the server got %s", version, got)
			}
			awaitNoFiles(t, files)
		}
		c.CloseIdleConnections()
		awaitNothingCharged(b)
	})
}

func TestLargeBodyContinuesAfterAnEarlyResponse(t *testing.T) {
	body := largeBody()
	b, files := spoolingServer(t, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).EnableFullDuplex()
		w.(http.Flusher).Flush()
		_, _ = io.Copy(w, r.Body)
	})
	if _, got := postBody(t, b.Client(), b, body, false); got != string(body) {
		t.Errorf("%d bytes came back", len(got))
	}
	awaitNoFiles(t, files)
}

func TestMiddlewaresReadABodyFromItsFile(t *testing.T) {
	body := largeBody()
	reader := func(want int, read func(*Exchange) (Action, error)) *Middleware {
		return &Middleware{Name: "reader", Request: func(x *Exchange) Action {
			action, err := read(x)
			if err != nil || (action == Next && !bytes.Equal(x.Body(), body[:want])) {
				t.Errorf("read %d bytes, want %d: %v", len(x.Body()), want, err)
			}
			return action
		}}
	}
	prefix := reader(5000, func(x *Exchange) (Action, error) { return x.ReadBodyPrefix(5000) })
	whole := reader(len(body), func(x *Exchange) (Action, error) { return x.ReadBody(4 << 20) })
	handler := Wrap("handler", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(got, body) {
			t.Errorf("the handler read %d bytes: %v", len(got), err)
		}
		NextHandler().ServeHTTP(w, r)
	}))
	for i, later := range [][]*Middleware{{prefix}, {prefix, whole}, {handler}} {
		b, files := spoolingServer(t, respondWithDigest, later...)
		if _, got := postBody(t, b.Client(), b, body, false); got != digest(int64(len(body)), body) {
			t.Errorf("case %d: the server got %s", i, got)
		}
		awaitNoFiles(t, files)
	}
}

func TestBodyFileEndsWithAnAbortedRequest(t *testing.T) {
	b, files := spoolingServer(t, func(http.ResponseWriter, *http.Request) { t.Error("the server got the request") })
	c := b.Dial()
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"+Chunk(strings.Repeat("x", 100_000)))
	weirtest.Eventually(t, Patience, func() bool { return files.Bytes() > 0 }, "the body is on disk")
	c.Close()
	b.Ended(1, 499, "client", "client-abort")
	awaitNoFiles(t, files)
	awaitNothingCharged(b)
}

func TestLargeBodyWithoutAFile(t *testing.T) {
	body := largeBody()
	b, files := spoolingServer(t, respondWithDigest)
	files.SetDirs(t.TempDir() + "/missing")
	if _, got := postBody(t, b.Client(), b, body, true); got != digest(int64(len(body)), body) {
		t.Errorf("with a length, the server got %s", got)
	}
	c := b.Dial()
	Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"+Chunk(strings.Repeat("x", 2000)))
	Has(t, ReadUntil(t, c, "\r\n\r\n"), "HTTP/1.1 503 ")
	Has(t, b.Records(2)[1], "body-file", "/missing: no such file or directory")
}
