//go:build scale

package e2e_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/http2"
)

// A stall is a client that makes weir hold memory. It ignores errors, because weir is expected to reset it.
type stall struct {
	name, entrypoint string
	begin            func(net.Conn)
}

func sends(text string) func(net.Conn) {
	b := []byte(text)
	return func(c net.Conn) { _, _ = c.Write(b) }
}

func sendsFrames(write func(*http2.Framer)) func(net.Conn) {
	return func(c net.Conn) {
		_, _ = io.WriteString(c, http2.ClientPreface)
		f := http2.NewFramer(c, nil)
		_ = f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		write(f)
	}
}

const upgradeFields = "Connection: Upgrade\r\nUpgrade: websocket\r\n"

func stalls() []stall {
	const download = "GET /endless HTTP/1.1\r\nHost: a\r\n\r\n"
	overTLS := func(begin func(net.Conn)) func(net.Conn) {
		return func(c net.Conn) { begin(tls.Client(c, &tls.Config{InsecureSkipVerify: true})) }
	}
	unfinishedHead := sends("GET / HTTP/1.1\r\nHost: a\r\n" + strings.Repeat("X: "+strings.Repeat("x", 7000)+"\r\n", 4))
	requestStream := func(f *http2.Framer) {
		const get = "\x82\x86\x01\x01a\x04\x08/endless" // in HPACK
		_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte(get), EndHeaders: true, EndStream: true})
	}
	return []stall{
		{"blocked uploads", "web", sends("POST /ignored HTTP/1.1\r\nHost: a\r\nContent-Length: 500000\r\n\r\n" + strings.Repeat("x", 200_000))},
		{"buffered uploads", "web", sends("POST / HTTP/1.1\r\nHost: buffer\r\nContent-Length: 500000\r\n\r\n" + strings.Repeat("x", 400_000))},
		{"unfinished headers", "web", unfinishedHead},
		{"trickled headers", "web", func(c net.Conn) { unfinishedHead(c); go trickle(c) }},
		{"slow readers", "web", sends(download)},
		{"slow readers of an h2c server", "web", sends("GET /endless HTTP/1.1\r\nHost: h2c\r\n\r\n")},
		{"slow WebSocket readers", "web", sends("GET /endless HTTP/1.1\r\nHost: a\r\n" + upgradeFields + "\r\n")},
		{"compressed responses", "web", sends("GET /endless HTTP/1.1\r\nHost: zip\r\nAccept-Encoding: zstd\r\n\r\n")},
		{"rewritten responses", "web", sends("GET /unfinished HTTP/1.1\r\nHost: rewrite\r\n\r\n")},
		{"slow TLS readers", "secure", overTLS(sends(download))},
		{"slow TCP readers", "tcp", overTLS(sends(download))},
		{"unfinished handshakes", "secure", func(c net.Conn) { overTLS(sends("x"))(writeOnly{c}) }},
		{"unfinished HTTP/2 headers", "web", sendsFrames(func(f *http2.Framer) {
			piece := make([]byte, 16000)
			_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: piece})
			_ = f.WriteContinuation(1, false, piece)
			_ = f.WriteContinuation(1, false, piece)
		})},
		{"unread HTTP/2 streams", "web", sendsFrames(requestStream)},
		{"slow HTTP/2 readers", "web", sendsFrames(func(f *http2.Framer) {
			requestStream(f)
			_ = f.WriteWindowUpdate(0, 1<<30)
			_ = f.WriteWindowUpdate(1, 1<<30)
		})},
	}
}

// trickle sends single bytes until the connection fails.
func trickle(c net.Conn) {
	for range time.Tick(200 * time.Millisecond) {
		if _, err := io.WriteString(c, "x"); err != nil {
			return
		}
	}
}

// A lateStall begins in the middle of a request.
type lateStall struct {
	stall
	prepare func(net.Conn)
}

func lateStalls() []lateStall {
	post := func(host string, length int) string {
		return fmt.Sprintf("POST /ignored HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n", host, length)
	}
	body, piece := strings.Repeat("x", 200_000), make([]byte, 16000)
	postStream := sendsFrames(func(f *http2.Framer) {
		const post = "\x83\x86\x01\x01a\x04\x08/ignored" // in HPACK
		_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte(post), EndHeaders: true})
	})
	return []lateStall{
		{stall{"late blocked bodies", "web", sends(body)}, sends(post("a", 500_000))},
		{stall{"late buffered bodies", "web", sends(body)}, sends(post("buffer", 500_000))},
		{stall{"late ends of buffered bodies", "web", sends("x")}, sends(post("buffer", len(body)+1) + body)},
		{stall{"late h2c bodies", "web", func(c net.Conn) {
			for f, n := http2.NewFramer(c, nil), 0; n < 12; n++ {
				_ = f.WriteData(1, false, piece)
			}
		}}, postStream},
		{stall{"late h2c headers", "web", func(c net.Conn) {
			f := http2.NewFramer(c, nil)
			_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, BlockFragment: piece})
			_ = f.WriteContinuation(3, false, piece)
			_ = f.WriteContinuation(3, false, piece)
		}}, postStream},
	}
}

// writeOnly makes a TLS client give up after its ClientHello.
type writeOnly struct{ net.Conn }

func (writeOnly) Read([]byte) (int, error) { return 0, io.ErrNoProgress }

// serveSmallOrEndless is an HTTP server whose sockets take little of the kernel's memory.
func serveSmallOrEndless(ctx context.Context, c net.Conn) {
	_ = c.(*net.TCPConn).SetWriteBuffer(32 << 10)
	for r := bufio.NewReader(c); ; {
		req, err := http.ReadRequest(r)
		if err != nil {
			return
		}
		switch req.URL.Path {
		case "/ignored":
			_ = c.(*net.TCPConn).SetReadBuffer(32 << 10)
			awaitReset(ctx, c.(*net.TCPConn))
			return
		case "/unfinished":
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 500000\r\n\r\n")
			_, _ = c.Write(endlessPiece[:200_000])
			continue
		case "/endless":
			head := "HTTP/1.1 200 OK\r\nContent-Length: 1000000000000\r\n"
			if req.Header.Get("Upgrade") != "" {
				head = "HTTP/1.1 101 Switching Protocols\r\n" + upgradeFields
			}
			_, err = io.WriteString(c, head+"\r\n")
			for err == nil {
				_, err = c.Write(endlessPiece)
			}
			return
		}
		n, _ := io.Copy(io.Discard, req.Body)
		_, _ = fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", n, endlessPiece[:n])
	}
}

// serveEndlessH2C starts an HTTP/2 server whose responses never end, and returns its address.
func serveEndlessH2C(t *testing.T) net.Addr {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = w.Write(endlessPiece)
		}
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr()
}

// awaitReset waits without reading until the peer resets the connection, or ctx ends.
func awaitReset(ctx context.Context, c *net.TCPConn) {
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool {
			code, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_ERROR)
			return code != 0 || err != nil
		})
	}
}

// endlessPiece cannot be compressed.
var endlessPiece, _ = io.ReadAll(io.LimitReader(rand.Reader, 1<<20))
