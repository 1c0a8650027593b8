package middleware_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

var compressDefaults = middleware.CompressOptions{MinBytes: 1024, Encodings: Codings[:]}

func TestCompress(t *testing.T) {
	text := string(Pattern(5000))
	for _, tt := range []struct {
		name   string
		o      func(*middleware.CompressOptions)
		serve  func(http.ResponseWriter)
		method string
		accept string
		more   []string // headers of the request
		coding string
		varies bool
	}{
		{"gzip", nil, nil, "GET", "gzip", nil, "gzip", true},
		{"brotli", nil, nil, "GET", "br", nil, "br", true},
		{"zstd", nil, nil, "GET", "zstd", nil, "zstd", true},
		{"the order of the encodings", func(o *middleware.CompressOptions) { o.Encodings = []string{"zstd", "gzip"} }, nil, "GET", "gzip, br, zstd", nil, "zstd", true},
		{"an encoding that is not offered", func(o *middleware.CompressOptions) { o.Encodings = []string{"zstd"} }, nil, "GET", "gzip", nil, "", true},
		{"POST", nil, nil, "POST", "gzip", nil, "gzip", true},
		{"HEAD", nil, nil, "HEAD", "gzip", nil, "", true},
		{"a client that says nothing", nil, nil, "GET", "", nil, "", true},
		{"a default for one that says nothing", func(o *middleware.CompressOptions) { o.Default = "br" }, nil, "GET", "", nil, "br", true},
		{"short", nil, func(w http.ResponseWriter) { w.Header().Set("Content-Length", "1023") }, "GET", "gzip", nil, "", false},
		{"just long enough", nil, func(w http.ResponseWriter) { w.Header().Set("Content-Length", "1024") }, "GET", "gzip", nil, "gzip", true},
		{"short, but that may be", func(o *middleware.CompressOptions) { o.MinBytes = 0 }, func(w http.ResponseWriter) { w.Header().Set("Content-Length", "1") }, "GET", "gzip", nil, "gzip", true},
		{"nothing", func(o *middleware.CompressOptions) { o.MinBytes = 0 }, func(w http.ResponseWriter) { w.Header().Set("Content-Length", "0") }, "GET", "gzip", nil, "", false},
		{"coded already", nil, func(w http.ResponseWriter) { w.Header().Set("Content-Encoding", "deflate") }, "GET", "gzip", nil, "deflate", false},
		{"not coded, as it says", nil, func(w http.ResponseWriter) { w.Header().Set("Content-Encoding", "identity") }, "GET", "gzip", nil, "gzip", true},
		{"not to be transformed", nil, func(w http.ResponseWriter) { w.Header().Set("Cache-Control", "public, No-Transform") }, "GET", "gzip", nil, "", false},
		{"not to be transformed, says the client", nil, nil, "GET", "gzip", []string{"Cache-Control", "no-transform"}, "", false},
		{"a part", nil, func(w http.ResponseWriter) { w.Header().Set("Content-Range", "bytes 0-4/5"); w.WriteHeader(206) }, "GET", "gzip", nil, "", false},
		{"nothing is here", nil, func(w http.ResponseWriter) { w.WriteHeader(204) }, "GET", "gzip", nil, "", false},
		{"nothing has changed", nil, func(w http.ResponseWriter) { w.WriteHeader(304) }, "GET", "gzip", nil, "", true},
		{"an error", nil, func(w http.ResponseWriter) { w.WriteHeader(500) }, "GET", "gzip", nil, "gzip", true},
		{"excluded", func(o *middleware.CompressOptions) { o.Excluded = []string{"text/x-own"} }, func(w http.ResponseWriter) { w.Header().Set("Content-Type", "text/X-own; a=b") }, "GET", "gzip", nil, "", false},
		{"excluded by the request", func(o *middleware.CompressOptions) { o.Excluded = []string{"text/x-own"} }, nil, "POST", "gzip", []string{"Content-Type", "Text/x-own; a=b"}, "", false},
		{"anything, as usual", func(o *middleware.CompressOptions) { o.Default = "zstd" }, nil, "GET", "*", nil, "zstd", true},
		{"not excluded", func(o *middleware.CompressOptions) { o.Excluded = []string{"text/x-own"} }, nil, "GET", "gzip", nil, "gzip", true},
		{"included", func(o *middleware.CompressOptions) { o.Included = []string{"image/png"} }, func(w http.ResponseWriter) { w.Header().Set("Content-Type", "image/png") }, "GET", "gzip", nil, "gzip", true},
		{"not included", func(o *middleware.CompressOptions) { o.Included = []string{"text/html"} }, nil, "GET", "gzip", nil, "", false},
		{"pictures", nil, func(w http.ResponseWriter) { w.Header().Set("Content-Type", "image/png") }, "GET", "gzip", nil, "", false},
		{"drawings", nil, func(w http.ResponseWriter) { w.Header().Set("Content-Type", "image/svg+xml") }, "GET", "gzip", nil, "gzip", true},
		{"gRPC", nil, func(w http.ResponseWriter) { w.Header().Set("Content-Type", "application/grpc+proto") }, "GET", "gzip", nil, "", false},
		{"chunks", nil, func(w http.ResponseWriter) { w.(http.Flusher).Flush() }, "GET", "gzip", nil, "gzip", true},
		{"varies already", nil, func(w http.ResponseWriter) { w.Header().Set("Vary", "Origin, accept-encoding") }, "GET", "gzip", nil, "gzip", true},
		{"varies anyhow", nil, func(w http.ResponseWriter) { w.Header().Set("Vary", "*") }, "GET", "gzip", nil, "gzip", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("ETag", `"one"`)
				w.Header().Set("Accept-Ranges", "bytes")
				w.Header().Set("Content-Type", "text/plain")
				if tt.serve != nil {
					tt.serve(w)
				} else {
					w.Header().Set("Content-Length", fmt.Sprint(len(text)))
				}
				var n int
				if _, err := fmt.Sscan(w.Header().Get("Content-Length"), &n); err != nil {
					n = len(text)
				}
				_, _ = io.WriteString(w, text[:n])
			})}})
			o := compressDefaults
			if tt.o != nil {
				tt.o(&o)
			}
			b.Add(compress(b, o))
			if tt.coding == "deflate" { // what decoded does not know stays
				tt.more = []string{}
			}
			resp, body := b.Fetch(tt.method, "/", tt.accept, tt.more...)
			h := resp.Header
			if got := h.Get("Content-Encoding"); got != tt.coding {
				t.Fatalf("coding %q, want %q", got, tt.coding)
			}
			if got := len(h.Values("Vary")) > 0; got != tt.varies || len(h.Values("Vary")) > 1 {
				t.Errorf("Vary: %q", h.Values("Vary"))
			}
			changed := tt.coding != "" && tt.coding != "deflate"
			tag, ranges := `"one"`, "bytes"
			if changed {
				tag, ranges = `W/"one"`, ""
			}
			if h.Get("ETag") != tag || h.Get("Accept-Ranges") != ranges || (changed && resp.ContentLength != -1) {
				t.Errorf("%v, length %d", h, resp.ContentLength)
			}
			if tt.method != "HEAD" && resp.StatusCode != 204 && resp.StatusCode != 304 && !strings.HasPrefix(text, body) {
				t.Errorf("body %.100q", body)
			}
			if changed && resp.ContentLength == -1 && body == "" {
				t.Error("no body")
			}
		})
	}
}

// A 304 has the ETag and the Vary of the response with the body.
func TestCompressOfWhatHasNotChanged(t *testing.T) {
	for _, tt := range []struct {
		name, fields, known, tag, vary string
	}{
		{"was compressed", `ETag: "x"`, `W/"y", W/"x"`, `W/"x"`, "Accept-Encoding"},
		{"was not", `ETag: "x"`, `"x"`, `"x"`, "Accept-Encoding"},
		{"was weak", `ETag: W/"x"`, `W/"x"`, `W/"x"`, "Accept-Encoding"},
		{"has no tag", "X: y", `W/"x"`, "", "Accept-Encoding"},
		{"never is", "ETag: \"x\"\r\nContent-Type: image/png", `W/"x"`, `"x"`, ""},
		{"must not be", "ETag: \"x\"\r\nCache-Control: no-transform", `W/"x"`, `"x"`, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := NewRecordingServer(t, RespondWith("HTTP/1.1 304 Not Modified\r\n"+tt.fields+"\r\n\r\n"))
			b := newTestServer(t, setup{Backends: []netip.AddrPort{o.AddrPort()}})
			b.Add(compress(b, compressDefaults))
			resp, _ := b.Fetch("GET", "/", "gzip", "If-None-Match", tt.known)
			if resp.StatusCode != 304 || resp.Header.Get("ETag") != tt.tag || resp.Header.Get("Vary") != tt.vary {
				t.Errorf("%d %v", resp.StatusCode, resp.Header)
			}
		})
	}
}

// compress returns the middleware. The test must leave no encoder in use.
func compress(b *testServer, o middleware.CompressOptions) *Middleware {
	b.T.Helper()
	e := middleware.NewEncoders(b.Server.Loops())
	b.T.Cleanup(func() {
		weirtest.Eventually(b.T, Patience, func() bool {
			busy := 0
			b.OnLoop(func() { busy = e.InUse(0) })
			return busy == 0
		}, "encoders are given back")
	})
	return e.Compress("compress", o)
}

// Bodies of any size and framing arrive unchanged, and the connection to the backend is used again.
func TestCompressBodies(t *testing.T) {
	random := make([]byte, 200<<10)
	if weirtest.Soak() {
		random = make([]byte, 600<<10)
	}
	chance := rand.New(rand.NewPCG(1, 2))
	for i := range random {
		random[i] = byte(chance.IntN(40)) // so that something is to be gained, but not all
	}
	for _, framing := range []string{"length", "chunked", "close"} {
		for _, coding := range Codings {
			for _, size := range []int{1, 2000, 16<<10 + 1, len(random)} {
				t.Run(fmt.Sprint(framing, " ", coding, " ", size), func(t *testing.T) {
					b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) {
						switch framing {
						case "length":
							w.Header().Set("Content-Length", fmt.Sprint(size))
						case "close":
							c, rw, _ := w.(http.Hijacker).Hijack()
							fmt.Fprint(rw, "HTTP/1.1 200 OK\r\n\r\n")
							_, _ = rw.Write(random[:size])
							_ = rw.Flush()
							_ = c.(*net.TCPConn).CloseWrite()
							_, _ = io.Copy(io.Discard, c)
							c.Close()
							return
						}
						for rest := random[:size]; len(rest) > 0; rest = rest[min(len(rest), 7000):] {
							_, _ = w.Write(rest[:min(len(rest), 7000)])
							if framing == "chunked" {
								w.(http.Flusher).Flush()
							}
						}
					})}})
					o := compressDefaults
					o.MinBytes = 0
					b.Add(compress(b, o))
					for range 2 {
						resp, body := b.Fetch("GET", "/", coding)
						if resp.Header.Get("Content-Encoding") != coding || body != string(random[:size]) {
							t.Fatalf("coding %q, %d bytes of %d", resp.Header.Get("Content-Encoding"), len(body), size)
						}
					}
					Has(t, b.Records(2)[0], fmt.Sprintf(`"OriginContentSize":%d`, size))
					if n := b.Server.Idle(b.Pool.Backends()[0]); framing != "close" && n != 1 {
						t.Errorf("%d connections to the server are kept", n)
					}
				})
			}
		}
	}
}

// A short chunked body that is complete with the head is not compressed.
func TestCompressKnowsShortChunks(t *testing.T) {
	short := "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n"
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Serve(t, RespondWith(short))}})
	b.Add(compress(b, compressDefaults))
	text := b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\nConnection: close\r\n\r\n")
	if strings.Contains(text, "Content-Encoding") || !strings.HasSuffix(text, "\r\n\r\n"+ChunkedAsSeen("hello")) {
		t.Error(text)
	}
}

// Parts of a stream, such as events, are forwarded at once.
func TestCompressDoesNotDelay(t *testing.T) {
	for _, coding := range Codings {
		t.Run(coding, func(t *testing.T) {
			next := make(chan struct{})
			b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "text/event-stream")
				w.(http.Flusher).Flush()
				for i := range 5 {
					<-next
					fmt.Fprintf(w, "data: %d\n\n", i)
					w.(http.Flusher).Flush()
				}
			})}})
			b.Add(compress(b, compressDefaults))
			req, _ := http.NewRequestWithContext(t.Context(), "GET", "http://"+b.Addr, nil)
			req.Header.Set("Accept-Encoding", coding)
			tr := &http.Transport{DisableCompression: true}
			defer tr.CloseIdleConnections()
			resp, err := tr.RoundTrip(req) // the head is not held back either
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if got := resp.Header.Get("Content-Encoding"); got != coding {
				t.Fatalf("coding %q", got)
			}
			next <- struct{}{}
			r := Decoded(t, coding, resp.Body)
			for i := range 5 {
				want := fmt.Sprintf("data: %d\n\n", i)
				got := make([]byte, len(want))
				if _, err := io.ReadFull(r, got); err != nil || string(got) != want {
					t.Fatalf("%q, %v", got, err)
				}
				if i < 4 {
					next <- struct{}{}
				}
			}
			if rest, err := io.ReadAll(r); err != nil || len(rest) > 0 {
				t.Errorf("%q, %v", rest, err)
			}
		})
	}
}

// An incomplete body does not look complete after compression.
func TestCompressedBodyThatBreaksOff(t *testing.T) {
	for _, text := range []string{"HTTP/1.1 200 OK\r\nContent-Length: 5000\r\n\r\nhello", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhelloX"} {
		b := newTestServer(t, setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
			var buf [4096]byte
			_, _ = c.Read(buf[:])
			_, _ = io.WriteString(c, text)
			c.Close()
		})}})
		b.Add(compress(b, compressDefaults))
		answer := b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n")
		if strings.HasSuffix(answer, "0\r\n\r\n") || (!strings.Contains(answer, "reset") && !strings.Contains(answer, "EOF")) {
			t.Errorf("%q", answer)
		}
	}
}

// An HTTP/1.0 client gets the body without chunks, up to the end of the connection. Others get the trailers, too.
func TestCompressFraming(t *testing.T) {
	body := string(Pattern(3000))
	text := fmt.Sprintf("HTTP/1.1 200 OK\r\nTrailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\nX-Sum: 1\r\n\r\n", len(body), body)
	for _, version := range []string{"1.0", "1.1"} {
		b := newTestServer(t, setup{Backends: []netip.AddrPort{Serve(t, RespondWith(text))}})
		b.Add(compress(b, compressDefaults))
		answer := b.Exchange("GET / HTTP/" + version + "\r\nHost: a\r\nAccept-Encoding: gzip\r\nConnection: close\r\n\r\n")
		head, rest, _ := strings.Cut(answer, "\r\n\r\n")
		Has(t, head, "Content-Encoding: gzip", "Connection: close")
		if version == "1.0" {
			if strings.Contains(head, "Transfer-Encoding") || strings.Contains(head, "Content-Length") {
				t.Error(head)
			}
			if got, err := io.ReadAll(Decoded(t, "gzip", strings.NewReader(rest))); err != nil || string(got) != body {
				t.Errorf("%.50q, %v", got, err)
			}
			continue
		}
		Has(t, head, "Transfer-Encoding: chunked")
		if !strings.HasSuffix(rest, "\r\n0\r\nX-Sum: 1\r\n\r\n") {
			t.Errorf("%q", rest)
		}
	}
}

// Compressed responses are counted with their bytes, others with the reason, and those without a body not at all.
func TestCompressCounts(t *testing.T) {
	text := Pattern(5000)
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
		for name, values := range r.URL.Query() {
			w.Header().Set(name, values[0])
		}
		switch r.URL.Path {
		case "/none":
			w.WriteHeader(204)
			return
		case "/part":
			w.WriteHeader(206)
		case "/short":
			_, _ = io.WriteString(w, "short")
			return
		}
		_, _ = w.Write(text)
	})}})
	m := compress(b, compressDefaults)
	b.Add(m)
	wire := map[string]int64{}
	for _, ask := range []struct{ method, path, accept string }{
		{"GET", "/", "gzip"}, {"GET", "/", "gzip"}, {"GET", "/", "zstd"}, {"GET", "/", "deflate"}, {"GET", "/?Content-Encoding=br", "gzip"}, {"GET", "/?Content-Type=image/png", "gzip"},
		{"GET", "/?Cache-Control=no-transform", "gzip"}, {"GET", "/part", "gzip"}, {"GET", "/short", "gzip"}, {"GET", "/none", "gzip"}, {"HEAD", "/", "gzip"},
	} {
		req, _ := http.NewRequestWithContext(t.Context(), ask.method, "http://"+b.Addr+ask.path, nil)
		req.Header.Set("Accept-Encoding", ask.accept)
		resp, err := b.Client().Transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		n, err := io.Copy(io.Discard, resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		wire[resp.Header.Get("Content-Encoding")] += n
	}
	want := CompressionStats{
		Responses: map[string]int64{"gzip": 2, "br": 0, "zstd": 1}, In: 15000, Out: wire["gzip"] + wire["zstd"],
		Skipped: map[string]int64{"encoded": 1, "type": 1, "no-transform": 1, "part": 1, "short": 1, "client": 1, "busy": 0},
	}
	if diff := cmp.Diff(want, m.Compression.Stats()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The number of encoders is limited: above that, responses are not compressed, and counted.
func TestCompressIsBounded(t *testing.T) {
	const most = 64 // of each loop
	goOn := make(chan struct{})
	b := newTestServer(t, setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write(Pattern(2000))
		if r.URL.Path == "/wait" {
			w.(http.Flusher).Flush()
			<-goOn
		}
	})}})
	m := compress(b, compressDefaults)
	b.Add(m)
	var busy []net.Conn
	for range most {
		c := b.Dial()
		busy = append(busy, c)
		Send(t, c, "GET /wait HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\nConnection: close\r\n\r\n")
	}
	weirtest.Eventually(t, Patience, func() bool { return m.Compression.Stats().Responses["gzip"] == most }, "all are compressed")
	if resp, body := b.Fetch("GET", "/", "gzip"); resp.Header.Get("Content-Encoding") != "" || len(body) != 2000 || resp.Header.Get("Vary") == "" {
		t.Errorf("%v", resp.Header)
	}
	if n := m.Compression.Stats().Skipped["busy"]; n != 1 {
		t.Errorf("%d are counted", n)
	}
	close(goOn)
	for _, c := range busy {
		Has(t, Rest(t, c, false), "Content-Encoding: gzip")
	}
	if resp, _ := b.Fetch("GET", "/", "gzip"); resp.Header.Get("Content-Encoding") != "gzip" {
		t.Errorf("%v", resp.Header)
	}
}
