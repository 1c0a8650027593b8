package exchange

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// Streak checks the number of failures in a row of the first backend.
func (b *TestServer) Streak(want int) {
	b.T.Helper()
	weirtest.Eventually(b.T, Patience, func() bool { return b.inPhase(waiting)+b.inPhase(answering) == 0 }, "every exchange is over")
	if got := b.Pool.Backends()[0].Stats().FailureStreak; got != want {
		b.T.Errorf("%d failures in a row are counted, want %d", got, want)
	}
}

// The same over HTTP/2, whether the connection ends with the response or not, and for gRPC calls, which have failed without a status.
func TestBrokenAnswersAddUpOnHTTP2(t *testing.T) {
	const media = "application/grpc+proto"
	begin := func(f *H2Server, id uint32, fields ...string) {
		f.Respond(id, false, append([]string{":status", "200"}, fields...)...)
		_ = f.WriteData(id, false, []byte("\x00\x00\x00\x00\x00"))
	}
	for _, tt := range []struct {
		name, media string
		serve       func(f *H2Server, id uint32)
		want        int
	}{
		{"whole", "text/plain", func(f *H2Server, id uint32) { f.RespondOK(id, "ok") }, 0},
		{"reset", "text/plain", func(f *H2Server, id uint32) { begin(f, id); _ = f.WriteRSTStream(id, xhttp2.ErrCodeInternal) }, 3},
		{"short", "text/plain", func(f *H2Server, id uint32) { begin(f, id, "content-length", "9"); _ = f.WriteData(id, true, nil) }, 3},
		{"end of the connection", "text/plain", func(f *H2Server, id uint32) { begin(f, id); f.Conn.Close() }, 3},
		{"whole call", media, func(f *H2Server, id uint32) {
			begin(f, id, "content-type", media)
			f.Respond(id, true, "grpc-status", "5")
		}, 0},
		{"call that is reset", media, func(f *H2Server, id uint32) {
			begin(f, id, "content-type", media)
			_ = f.WriteRSTStream(id, xhttp2.ErrCodeInternal)
		}, 3},
		{"call without a status", media, func(f *H2Server, id uint32) { begin(f, id, "content-type", media); _ = f.WriteData(id, true, nil) }, 3},
		{"call to a server of pages", media, func(f *H2Server, id uint32) {
			begin(f, id, "content-type", "text/html")
			_ = f.WriteData(id, true, nil)
		}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			addr := ServeH2(t, func(_ int, f *H2Server) {
				for id := f.ReadRequest(); id != 0; id = f.ReadRequest() {
					tt.serve(f, id)
				}
			})
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2}, Pool: Passive})
			w := b.DialH2C()
			for id := uint32(1); id < 6; id += 2 {
				w.SendHead(id, true, ":method", "POST", ":scheme", "http", ":authority", "a", ":path", "/", "content-type", tt.media)
				w.Response(id)
			}
			b.Streak(tt.want)
		})
	}
}

// If the client closes during a response, it counts neither as a failure of the backend nor as a success.
func TestClientsThatLeaveDoNotJudge(t *testing.T) {
	b := NewTestServer(t, Setup{Pool: Passive, Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
		defer c.Close()
		r := bufio.NewReader(c)
		req, err := http.ReadRequest(r)
		if err != nil {
			return
		}
		_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nok")
		if req.URL.Path == "/endless" {
			_, _ = io.Copy(io.Discard, r)
		}
	})}})
	for i, path := range []string{"/short", "/endless", "/endless", "/short"} {
		c := b.Dial()
		Send(t, c, "GET "+path+" HTTP/1.1\r\nHost: a\r\n\r\n")
		if path == "/endless" {
			ReadUntil(t, c, "\r\n\r\nok")
			_ = c.Close()
		} else {
			Rest(t, c, true)
		}
		b.Entries(i + 1)
		b.Streak([]int{1, 1, 1, 2}[i])
	}
}
