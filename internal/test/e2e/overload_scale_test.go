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
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	overloadLimit   = 256 << 20
	overloadClients = 5000
	overloadStreams = 4 // of each HTTP/3 client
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

func stalls() []stall {
	const download = "GET /endless HTTP/1.1\r\nHost: a\r\n\r\n"
	overTLS := func(begin func(net.Conn)) func(net.Conn) {
		return func(c net.Conn) { begin(tls.Client(c, &tls.Config{InsecureSkipVerify: true})) }
	}
	return []stall{
		{"buffered uploads", "web", sends("POST /buffered HTTP/1.1\r\nHost: a\r\nContent-Length: 500000\r\n\r\n" + strings.Repeat("x", 400_000))},
		{"unfinished headers", "web", sends("GET / HTTP/1.1\r\nHost: a\r\n" + strings.Repeat("X: "+strings.Repeat("x", 7000)+"\r\n", 4))},
		{"slow readers", "web", sends(download)},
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
		{"unread HTTP/2 streams", "web", sendsFrames(func(f *http2.Framer) {
			const get = "\x82\x86\x01\x01a\x04\x08/endless" // in HPACK
			_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte(get), EndHeaders: true, EndStream: true})
		})},
	}
}

// writeOnly makes a TLS client give up after its ClientHello.
type writeOnly struct{ net.Conn }

func (writeOnly) Read([]byte) (int, error) { return 0, io.ErrNoProgress }

// TestOverloadAtScale measures how weir gets through 5,000 stalled clients with a limit of 256 MiB. It needs 20,000 file
// descriptors and a machine that does nothing else.
func TestOverloadAtScale(t *testing.T) {
	all := append(stalls(), http3Stalls()...)
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) { overload(t, []stall{s}) })
	}
	t.Run("all together", func(t *testing.T) { overload(t, all) })
}

func overload(t *testing.T, kinds []stall) {
	server := weirtest.Serve(t, func(c net.Conn) { serveSmallOrEndless(t.Context(), c) })
	certificate := weirtest.CA(t).Server("a")
	t.Setenv("GOMEMLIMIT", strconv.Itoa(overloadLimit))
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints:
  web: { address: "127.0.0.1:0" }
  secure: { address: "127.0.0.1:0" }
  tcp: { address: "127.0.0.1:0" }
  quic: { address: "127.0.0.1:0", http3: {} }
http:
  routers:
    plain: { entryPoints: [web], rule: "PathPrefix(%[1]s/%[1]s)", service: app }
    buffered: { entryPoints: [web], rule: "Path(%[1]s/buffered%[1]s)", service: app, middlewares: [buffer] }
    secure: { entryPoints: [secure, quic], rule: "PathPrefix(%[1]s/%[1]s)", service: app, tls: {} }
    zip: { entryPoints: [web], rule: "Host(%[1]szip%[1]s)", priority: 99, service: app, middlewares: [zip] }
    rewrite: { entryPoints: [web], rule: "Host(%[1]srewrite%[1]s)", priority: 99, service: app, middlewares: [rewrite] }
  middlewares:
    buffer: { buffering: {} }
    zip: { compress: {} }
    rewrite: { rewriteBody: { rewrites: [ { regex: a, replacement: b } ] } }
  services: { app: { loadBalancer: { servers: [ { url: "http://%[2]s" } ] } } }
tcp:
  routers: { tcp: { entryPoints: [tcp], rule: "HostSNI(%[1]s*%[1]s)", service: app, tls: {} } }
  services: { app: { loadBalancer: { servers: [ { address: %[2]q } ] } } }
tls: { stores: { default: { defaultCertificate: { certFile: %[3]q, keyFile: %[4]q } } } }
`, "`", server.Addr, certificate.CertFile, certificate.KeyFile))
	addrs := map[string]string{"web": addressOf(t, w, "web"), "secure": addressOf(t, w, "secure"), "tcp": addressOf(t, w, "tcp")}

	var requests, failures atomic.Int64
	var slowest time.Duration
	var stop atomic.Bool
	var bystander sync.WaitGroup
	bystander.Go(func() {
		for request := webClient(addrs["web"]); !stop.Load(); time.Sleep(5 * time.Millisecond) {
			began := time.Now()
			if err := request(); err != nil && failures.Add(1) == 1 {
				t.Errorf("the well-behaved client failed: %v", err)
			}
			requests.Add(1)
			slowest = max(slowest, time.Since(began))
		}
	})

	dialer := net.Dialer{Timeout: soon, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) })
	}}
	ends, quicAddr := make([]func(), overloadClients), addressOf(t, w, "quic")
	began := time.Now()
	var next, overQUIC atomic.Int64
	var dialers sync.WaitGroup
	for range 16 {
		dialers.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(ends); i = int(next.Add(1)) - 1 {
				kind := kinds[i%len(kinds)]
				if kind.entrypoint == "quic" {
					overQUIC.Add(1)
					ends[i] = stallHTTP3(t, quicAddr, kind, overloadStreams)
				} else if c, err := dialer.Dial("tcp", addrs[kind.entrypoint]); err == nil {
					ends[i] = func() { weirtest.Reset(c) }
					_ = c.SetDeadline(time.Now().Add(10 * time.Second))
					kind.begin(c)
				}
			}
		})
	}
	dialers.Wait()
	weirtest.Eventually(t, soon, func() bool {
		m, accepted := metrics(t, w), float64(overQUIC.Load()-requests.Load())
		for name := range addrs {
			accepted += m[`weir_entrypoint_connections_total{entrypoint="`+name+`"}`]
		}
		return accepted >= overloadClients
	}, "weir has accepted all stalled clients")
	took := time.Since(began)
	enough := requests.Load() + 400
	weirtest.Eventually(t, soon, func() bool { return requests.Load() >= enough }, "the well-behaved client continues")
	stop.Store(true)
	bystander.Wait()

	m, peak := metrics(t, w), peakMemory(t, w.PID())
	for _, end := range ends {
		if end != nil {
			end()
		}
	}
	ended := time.Now()
	weirtest.Eventually(t, soon, func() bool { return metrics(t, w)["weir_overload_level"] == 0 }, "the overload is over")
	t.Logf("back to normal in %s", time.Since(ended).Round(time.Millisecond))
	action := func(name string) float64 { return m[`weir_overload_actions_total{action="`+name+`"}`] }
	t.Logf("all accepted in %s; peak %d MiB; %v spilled, %v dropped, %v refused; %d of %d requests failed, the slowest took %s",
		took.Round(time.Millisecond), peak>>20,
		action("spill"), action("drop_stalled"), action("refuse"), failures.Load(), requests.Load(), slowest.Round(time.Millisecond))
	if peak > overloadLimit {
		t.Errorf("weir has used %d MiB", peak>>20)
	}
}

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
			_, err = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 1000000000000\r\n\r\n")
			for err == nil {
				_, err = c.Write(endlessPiece)
			}
			return
		}
		_, _ = io.Copy(io.Discard, req.Body)
		_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
	}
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

// peakMemory returns the largest resident size that a process has had.
func peakMemory(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	found := regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindSubmatch(status)
	if found == nil {
		t.Fatalf("no peak memory of weir: %v", err)
	}
	kb, _ := strconv.Atoi(string(found[1]))
	return kb << 10
}
