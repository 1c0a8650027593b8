package l7test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Backend starts an HTTP server of the standard library.
func Backend(t testing.TB, h http.HandlerFunc) netip.AddrPort {
	t.Helper()
	s := httptest.NewUnstartedServer(h)
	s.Config.MaxHeaderValueCount = 2000 // above weir's limit
	if BehindHTTP2 {
		s.Config.Protocols = new(http.Protocols)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
	}
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().(*net.TCPAddr).AddrPort()
}

// Echo responds with what it has received.
func Echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "%s %s host=%s xff=%s proto=%s te=%v body=%q", r.Method, r.RequestURI, r.Host,
		r.Header.Get("X-Forwarded-For"), r.Header.Get("X-Forwarded-Proto"), r.TransferEncoding, body)
}

// Serve starts a TCP server.
func Serve(t testing.TB, serve func(net.Conn)) netip.AddrPort {
	t.Helper()
	return weirtest.Serve(t, serve).AddrPort()
}

// RespondWith responds to each request with the next text. After the last one it reads until the client closes.
func RespondWith(texts ...string) func(net.Conn) {
	return func(c net.Conn) {
		defer c.Close()
		r := bufio.NewReader(c)
		for _, text := range texts {
			req, err := http.ReadRequest(r)
			if err != nil {
				return
			}
			_, _ = io.Copy(io.Discard, req.Body)
			_, _ = io.WriteString(c, text)
		}
		_, _ = io.Copy(io.Discard, r)
	}
}

// Kilobyte responds to whatever it reads with 1 KB.
func Kilobyte(c net.Conn) {
	answer := fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nServer: x\r\nContent-Type: text/plain\r\nContent-Length: 1024\r\n\r\n%s", Pattern(1024))
	buf := make([]byte, 4<<10)
	for {
		if _, err := c.Read(buf); err != nil {
			return
		}
		if _, err := c.Write(answer); err != nil {
			return
		}
	}
}

// RecordingServer is a TCP server that keeps all bytes that it receives.
type RecordingServer struct {
	*weirtest.Backend
	mu       sync.Mutex
	received [][]byte
}

// NewRecordingServer starts one, which calls serve for each connection.
func NewRecordingServer(t testing.TB, serve func(net.Conn)) *RecordingServer {
	t.Helper()
	o := new(RecordingServer)
	o.Backend = weirtest.Serve(t, func(c net.Conn) {
		o.mu.Lock()
		o.received = append(o.received, nil)
		at := len(o.received) - 1
		o.mu.Unlock()
		serve(&recordingConn{Conn: c, o: o, at: at})
	})
	return o
}

// Received returns what has been received, by connection.
func (o *RecordingServer) Received() (texts []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.received {
		texts = append(texts, string(b))
	}
	return slices.Clip(texts)
}

// CountRequests returns the number of requests with a method.
func (o *RecordingServer) CountRequests(method string) (n int) {
	for _, text := range o.Received() {
		n += strings.Count(text, method+" /")
	}
	return n
}

type recordingConn struct {
	net.Conn
	o  *RecordingServer
	at int
}

func (c *recordingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.o.mu.Lock()
	c.o.received[c.at] = append(c.o.received[c.at], p[:n]...)
	c.o.mu.Unlock()
	return n, err
}
