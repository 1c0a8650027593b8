package middleware_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// The head of a response without content is not held back for long.
func TestContentTypeDoesNotWaitForLong(t *testing.T) {
	goOn := make(chan struct{})
	addr := Serve(t, func(c net.Conn) {
		defer c.Close()
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5")
			<-goOn
			_, _ = io.WriteString(c, "\r\nhello\r\n0\r\n\r\n")
		}
	})
	b := newTestServer(t, setup{Backends: []netip.AddrPort{addr}, Middlewares: []*Middleware{middleware.ContentType("type")}})
	c := b.Dial()
	Send(t, c, GetRequest)
	if top := readHead(b, c); strings.Contains(top, "Content-Type") || !strings.HasPrefix(top, "HTTP/1.1 200 ") {
		t.Errorf("%q", top)
	}
	close(goOn)
	Has(t, Rest(t, c, false), "hello")
	b.Ended(1, 200, "weir", "done")
}

// The type is then told from what has come.
func TestContentTypeOfWhatIsHere(t *testing.T) {
	goOn := make(chan struct{})
	addr := Serve(t, func(c net.Conn) {
		defer c.Close()
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n<!DOCTYPE html>")
			<-goOn
		}
	})
	b := newTestServer(t, setup{Backends: []netip.AddrPort{addr}, Middlewares: []*Middleware{middleware.ContentType("type")}})
	c := b.Dial()
	Send(t, c, GetRequest)
	Has(t, readHead(b, c), "Content-Type: text/html; charset=utf-8\r\n")
	close(goOn)
}

// readHead reads the head of a response that is held back for its content, and lets that wait expire.
func readHead(b *testServer, c net.Conn) (head string) {
	b.T.Helper()
	b.ElapseUntil(time.Second, func() bool {
		piece := make([]byte, 4096)
		_ = c.SetReadDeadline(time.Now().Add(time.Millisecond))
		n, _ := c.Read(piece)
		head += string(piece[:n])
		return strings.Contains(head, "\r\n\r\n")
	}, "the head is sent")
	_ = c.SetReadDeadline(time.Now().Add(Patience))
	return head
}
