package exchange

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/http2"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// silent is a server that reads and never answers, but for /fine.
func silent(t testing.TB) netip.AddrPort {
	return Serve(t, func(c net.Conn) {
		defer c.Close()
		r := bufio.NewReader(c)
		for {
			req, err := http.ReadRequest(r)
			if err != nil {
				return
			}
			if req.URL.Path == "/fine" {
				_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nfine")
				continue
			}
			_, _ = io.Copy(io.Discard, r)
			return
		}
	})
}

// Each kind of flood is ended with a code and a word, is in the log, leaves nothing behind on servers, takes little memory,
// and is not noticed on other connections of the same loop.
func TestHTTP2Floods(t *testing.T) {
	const calm, protocol = xhttp2.ErrCodeEnhanceYourCalm, xhttp2.ErrCodeProtocol
	cookie := strings.Repeat("a", 3500)
	for _, tt := range []struct {
		name string
		do   func(w *H2Client, i uint32) error
		code xhttp2.ErrCode
		word string
	}{
		{"rapid reset", func(w *H2Client, i uint32) error {
			w.SendGet(3+2*i, "/")
			return w.WriteRSTStream(3+2*i, xhttp2.ErrCodeCancel)
		}, calm, "h2-resets"},
		{"rapid reset of WebSockets", func(w *H2Client, i uint32) error {
			w.SendHead(3+2*i, false, WebSocketConnect("/")...)
			return w.WriteRSTStream(3+2*i, xhttp2.ErrCodeCancel)
		}, calm, "h2-resets"},
		// Streams that weir is made to reset (CVE-2025-8671).
		{"windows of nothing", func(w *H2Client, i uint32) error {
			w.SendGet(3+2*i, "/")
			return w.WriteWindowUpdate(3+2*i, 0)
		}, calm, "h2-resets"},
		{"windows that overflow", func(w *H2Client, i uint32) error {
			w.SendGet(3+2*i, "/")
			return w.WriteWindowUpdate(3+2*i, 1<<31-1)
		}, calm, "h2-resets"},
		{"data after the end", func(w *H2Client, i uint32) error {
			w.SendGet(3+2*i, "/")
			return w.WriteData(3+2*i, false, []byte("x"))
		}, calm, "h2-resets"},
		{"heads after the end", func(w *H2Client, i uint32) error {
			w.SendGet(3+2*i, "/")
			return w.SendHead(3+2*i, true, "x-sum", "1")
		}, calm, "h2-resets"},
		{"more data than the length", func(w *H2Client, i uint32) error {
			w.SendHead(3+2*i, false, RequestFields("POST", "/", "content-length", "1")...)
			return w.WriteData(3+2*i, true, []byte("xx"))
		}, calm, "h2-resets"},
		{"malformed requests", func(w *H2Client, i uint32) error {
			return w.SendHead(3+2*i, true, RequestFields("GET", "/", "Bad", "1")...)
		}, calm, "h2-resets"},
		{"names without a letter", func(w *H2Client, i uint32) error { // they were free of charge where only bytes counted (CVE-2019-9516)
			block := append([]byte{0x82, 0x86, 0x84}, make([]byte, 3*90)...) // a literal, of no name and no value
			return w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 3 + 2*i, BlockFragment: block, EndHeaders: true, EndStream: true})
		}, calm, "h2-resets"},
		{"streams beyond the limit", func(w *H2Client, i uint32) error { return w.SendGet(3+2*i, "/") }, calm, "h2-resets"},
		{"ping", func(w *H2Client, _ uint32) error { return w.WritePing(false, [8]byte{}) }, calm, "h2-flood"},
		{"answers to pings that nobody has sent", func(w *H2Client, _ uint32) error { return w.WritePing(true, [8]byte{}) }, calm, "h2-flood"},
		{"settings", func(w *H2Client, _ uint32) error { return w.WriteSettings() }, calm, "h2-flood"},
		{"settings that are acknowledged again", func(w *H2Client, _ uint32) error { return w.WriteSettingsAck() }, calm, "h2-flood"},
		{"settings that change all windows", func(w *H2Client, i uint32) error {
			if i < 200 { // which are many by then
				w.SendGet(3+2*i, "/")
			}
			return w.WriteSettings(slices.Repeat([]xhttp2.Setting{{ID: xhttp2.SettingInitialWindowSize, Val: 1}, {ID: xhttp2.SettingInitialWindowSize, Val: i%2 + 5}}, 1300)...)
		}, calm, "h2-flood"},
		{"priority", func(w *H2Client, _ uint32) error { return w.WritePriority(1, xhttp2.PriorityParam{StreamDep: 1}) }, calm, "h2-flood"},
		{"priorities in a ring", func(w *H2Client, i uint32) error {
			return w.WritePriority(2*(i%50)+1, xhttp2.PriorityParam{StreamDep: 2*((i+1)%50) + 1, Exclusive: true})
		}, calm, "h2-flood"},
		{"frames that nobody knows", func(w *H2Client, _ uint32) error { return w.WriteRawFrame(99, 0, 1, make([]byte, 100)) }, calm, "h2-flood"},
		{"farewells", func(w *H2Client, _ uint32) error { return w.WriteGoAway(0, xhttp2.ErrCodeNo, nil) }, calm, "h2-flood"},
		{"resets of what is over", func(w *H2Client, i uint32) error {
			if i == 0 {
				w.SendGet(3, "/fine")
			}
			return w.WriteRSTStream(3, xhttp2.ErrCodeCancel)
		}, calm, "h2-flood"},
		{"data for what weir has reset", func(w *H2Client, i uint32) error {
			if i == 0 {
				w.SendGet(3, "/")
				_ = w.WriteWindowUpdate(3, 0)
			}
			return w.WriteData(3, false, []byte("x"))
		}, calm, "h2-flood"},
		{"empty data", func(w *H2Client, _ uint32) error { return w.WriteData(1, false, nil) }, calm, "h2-flood"},
		{"empty data with padding", func(w *H2Client, _ uint32) error { return w.WriteDataPadded(1, false, nil, make([]byte, 255)) }, calm, "h2-flood"},
		{"window updates", func(w *H2Client, _ uint32) error { return w.WriteWindowUpdate(0, 1) }, calm, "h2-flood"},
		{"continuations", func(w *H2Client, i uint32) error {
			if i == 0 {
				_ = w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 3, BlockFragment: []byte{0x82}})
			}
			return w.WriteContinuation(3, false, make([]byte, 1000))
		}, calm, "h2-long-block"},
		{"empty continuations", func(w *H2Client, i uint32) error {
			if i == 0 {
				_ = w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 3, BlockFragment: []byte{0x82}})
			}
			return w.WriteContinuation(3, false, nil)
		}, calm, "h2-long-block"},
		{"full continuations", func(w *H2Client, i uint32) error {
			if i == 0 {
				_ = w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 3, BlockFragment: []byte{0x82}})
			}
			return w.WriteContinuation(3, false, make([]byte, 16<<10))
		}, calm, "h2-long-block"},
		{"empty heads", func(w *H2Client, i uint32) error {
			return w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 3 + 2*i, EndHeaders: true, EndStream: true})
		}, calm, "h2-resets"},
		// Heads that are small as sent and large as read (CVE-2026-49975).
		{"HPACK bomb", func(w *H2Client, i uint32) error {
			if i == 0 {
				w.SendHead(3, true, RequestFields("GET", "/", "cookie", cookie)...)
			}
			bomb := append([]byte{0x82, 0x86, 0x84}, slices.Repeat([]byte{0x80 | 62}, 16000)...)
			return w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 5 + 2*i, BlockFragment: bomb, EndHeaders: true, EndStream: true})
		}, calm, "h2-fields"},
		{"HPACK bomb of 200 references", func(w *H2Client, i uint32) error { // not so many that one head ends it
			if i == 0 {
				w.SendHead(3, true, RequestFields("GET", "/", "x", cookie)...)
			}
			bomb := append([]byte{0x82, 0x86, 0x84}, slices.Repeat([]byte{0x80 | 62}, 200)...)
			return w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 5 + 2*i, BlockFragment: bomb, EndHeaders: true, EndStream: true})
		}, calm, "h2-resets"},
		{"crumbs of cookies", func(w *H2Client, i uint32) error { // each is a reference to one byte, and costs more than that
			if i == 0 {
				w.SendHead(3, true, RequestFields("GET", "/", "cookie", "")...)
			}
			bomb := append([]byte{0x82, 0x86, 0x84}, slices.Repeat([]byte{0x80 | 62}, 200)...)
			return w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 5 + 2*i, BlockFragment: bomb, EndHeaders: true, EndStream: true})
		}, calm, "h2-resets"},
		{"a table that changes its size all the time", func(w *H2Client, i uint32) error {
			return w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 3 + 2*i, BlockFragment: slices.Repeat([]byte{0x20, 0x3f, 0xe1, 0x1f}, 1000), EndHeaders: true, EndStream: true})
		}, calm, "h2-resets"},
		{"a table that is larger than allowed", func(w *H2Client, i uint32) error {
			return w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 3 + 2*i, BlockFragment: []byte{0x3f, 0xe2, 0x1f}, EndHeaders: true, EndStream: true})
		}, xhttp2.ErrCodeCompression, "h2-hpack"},
		{"texts that are long in Huffman's code", func(w *H2Client, i uint32) error {
			return w.SendHead(3+2*i, true, RequestFields("GET", "/", "x", strings.Repeat("0", 16_000))...)
		}, calm, "h2-resets"},
		{"window overflow", func(w *H2Client, _ uint32) error { return w.WriteWindowUpdate(0, 1<<31-1) }, xhttp2.ErrCodeFlowControl, "h2-window"},
		{"a stream that goes back", func(w *H2Client, i uint32) error { return w.SendGet(9-2*i, "/") }, xhttp2.ErrCodeStreamClosed, "h2-closed-stream"},
		{"a stream that is used again", func(w *H2Client, _ uint32) error { return w.SendGet(3, "/") }, calm, "h2-flood"},
		{"a stream of weir's", func(w *H2Client, _ uint32) error { return w.SendGet(2, "/") }, protocol, "h2-stream-id"},
		{"data for a stream to come", func(w *H2Client, _ uint32) error { return w.WriteData(99, false, []byte("x")) }, protocol, "h2-idle-stream"},
		{"no HTTP/2 after all", func(w *H2Client, _ uint32) error {
			_, err := io.WriteString(w.Conn, "GET / HTTP/1.1\r\n\r\n")
			return err
		},
			xhttp2.ErrCodeFrameSize, "h2-frame-size"},
		{"a push", func(w *H2Client, _ uint32) error {
			return w.WritePushPromise(xhttp2.PushPromiseParam{StreamID: 1, PromiseID: 2, EndHeaders: true})
		}, protocol, "h2-push"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{silent(t)}, Front: EntrypointOptions{ResetRate: 25}})
			honest := b.DialH2C()
			honest.SendGet(1, "/fine")
			honest.WantResponse(1, "200", "fine")
			w := b.DialH2C()
			w.SendHead(1, false, RequestFields("POST", "/")...)
			a := b.attack()
			w.NoAcks = true // what is written is the flood's
			sent := make(chan struct{})
			go func() {
				defer close(sent)
				for i := uint32(0); i < 20_000; i++ {
					if tt.do(w, i) != nil {
						return
					}
				}
			}()
			w.WantGoAway(tt.code, tt.word)
			_ = w.Conn.Close()
			<-sent
			if grown := a.over(w, ""); grown > 32<<20 {
				t.Errorf("the heap has grown by %d bytes", grown)
			}
			if n := b.Front.SessionStats().GoAways[tt.word]; n != 1 {
				t.Errorf("it is counted %d times", n)
			}
			for id := uint32(3); id < 13; id += 2 {
				honest.SendGet(id, "/fine")
				honest.WantResponse(id, "200", "fine")
			}
			_ = honest.Conn.Close()
			weirtest.Eventually(t, Patience, func() bool { return b.Pool.Backends()[0].Active() == 0 }, "requests end at the server")
			found := false
			weirtest.Eventually(t, Patience, func() bool {
				for _, line := range b.Records(1) {
					found = found || (strings.Contains(line, `"Detail":"`+tt.word+`"`) && strings.Contains(line, `"Reason":"bad-request"`))
				}
				return found
			}, "the log says why")
		})
	}
}

// A malformed request is answered, and reset; it is in the log, and the connection lives on.
func TestHTTP2MalformedRequests(t *testing.T) {
	o := NewRecordingServer(t, RespondWith(slices.Repeat([]string{OKResponse}, 30)...))
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
	w := b.DialH2C()
	a := b.attack()
	id, n := uint32(1), 0
	for _, tt := range []struct {
		word   string
		fields []string
	}{
		{"bad-field-value", RequestFields("GET", "/", "a", "1\r\nb: 2")},
		{"uppercase-field", RequestFields("GET", "/", "A", "1")},
		{"connection-field", RequestFields("GET", "/", "transfer-encoding", "chunked")},
		{"bad-pseudo", []string{":method", "GET", ":path", "/", ":authority", "a"}},
		{"host-mismatch", RequestFields("GET", "/", "host", "b")},
		{"bad-target", RequestFields("GET", "/ HTTP/1.1")},
		{"length-mismatch", RequestFields("POST", "/", "content-length", "3")},
		{"bad-path", RequestFields("GET", "/%00")},
	} {
		w.SendHead(id, true, tt.fields...)
		r := w.Response(id)
		if r.Status != "400" || r.Body.String() != "Bad Request\n" {
			t.Errorf("%s: %+v", tt.word, r)
		}
		w.SendGet(id+2, "/")
		w.WantResponse(id+2, "200", "ok")
		if tt.word != "bad-path" && (r.Reset == nil || *r.Reset != xhttp2.ErrCodeProtocol) { // that one is well-formed
			t.Errorf("%s: it is not reset: %v", tt.word, r.Reset)
		}
		n += 2
		if e := b.Entries(n)[n-2]; e.Detail != tt.word || e.Reason != "bad-request" || e.DownstreamStatus != 400 {
			t.Errorf("%s: %+v", tt.word, e)
		}
		id += 4
	}
	a.over(w, "goes on")
	if got := strings.Join(o.Received(), ""); strings.Count(got, "HTTP/1.1\r\n") != n/2 {
		t.Errorf("the server has heard %q", got)
	}
}

// Content that is not as long as was said never looks to a server like a request, or like two.
func TestHTTP2LengthIsKept(t *testing.T) {
	for _, tt := range []struct{ name, length, content string }{
		{"less", "10", "short"}, {"more", "3", "GET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := NewRecordingServer(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
			w := b.DialH2C()
			a := b.attack()
			w.SendHead(1, false, RequestFields("POST", "/", "content-length", tt.length)...)
			_ = w.WriteData(1, true, []byte(tt.content))
			if r := w.Response(1); r.Reset == nil || *r.Reset != xhttp2.ErrCodeProtocol {
				t.Errorf("%+v", r)
			}
			if e := b.Entries(1)[0]; e.Detail != "length-mismatch" || e.Reason != "bad-request" {
				t.Errorf("%+v", e)
			}
			if got := strings.Join(o.Received(), ""); strings.Contains(got, tt.content) {
				t.Errorf("the server has heard %q", got)
			}
			if n := b.Server.Idle(b.Pool.Backends()[0]); n != 0 {
				t.Errorf("%d connections to the server may be used again", n)
			}
			a.over(w, "goes on, without the stream")
		})
	}
}

// A client that gives no room for a response, or takes nothing at all, is not waited for; others on its connection are
// served meanwhile.
func TestHTTP2StalledWindows(t *testing.T) {
	large := Backend(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/large" {
			_, _ = w.Write(Pattern(8 << 20))
		}
	})
	t.Run("of a stream", func(t *testing.T) {
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{large}, Front: EntrypointOptions{ReadTimeout: Long}})
		w := b.DialH2C(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 0})
		a := b.attack()
		w.SendGet(1, "/large")
		w.SendGet(3, "/")
		w.WantResponse(3, "200", "")
		weirtest.Eventually(t, Patience, func() bool { return b.inPhase(answering) == 1 }, "the large response begins")
		b.TimeOut(2)
		if r := w.Response(1); r.Status != "200" || r.Reset == nil || *r.Reset != xhttp2.ErrCodeInternal {
			t.Errorf("%+v", r)
		}
		b.Ended(2, 200, "client", "request-timeout")
		w.SendGet(5, "/")
		w.WantResponse(5, "200", "")
		a.over(w, "goes on, without the stream")
	})
	t.Run("of all", func(t *testing.T) {
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{large}, Front: EntrypointOptions{ReadTimeout: Long}, SendBuffer: 4 << 10})
		w := b.DialH2C(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 1<<31 - 1})
		_ = w.WriteWindowUpdate(0, 1<<30)
		a := b.attack()
		w.SendGet(1, "/large")
		weirtest.Eventually(t, Patience, func() bool { return b.inPhase(answering) == 1 }, "the response begins")
		b.TimeOut(1)
		b.Ended(1, 200, "client", "request-timeout")
		a.over(w, "is reset")
	})
	// A client that takes a byte at a time is served: it costs no more than it sends.
	t.Run("by the byte", func(t *testing.T) {
		const size = 2000
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(Pattern(size)) })}})
		w := b.DialH2C(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 0})
		a := b.attack()
		w.SendGet(1, "/")
		for n := 1; n <= size; n++ {
			_ = w.WriteWindowUpdate(1, 1)
			for w.Responses[1] == nil || w.Responses[1].Body.Len() < n {
				if err := w.ReadEvent(false); err != nil {
					t.Fatalf("%v after %d bytes, %s", err, n, w.GoAwayDebug)
				}
			}
		}
		w.WantResponse(1, "200", string(Pattern(size)))
		a.over(w, "goes on")
	})
}

// Heads that are small as sent and large as read, held by responses that the client gives no room: what they take is bounded
// by how many requests a client may have, and ends with its timeout.
func TestHTTP2BombIsHeld(t *testing.T) {
	body := Pattern(256 << 10)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(body) })},
		Front: EntrypointOptions{ReadTimeout: Long}})
	w := b.DialH2C(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 0})
	a := b.attack()
	w.SendHead(1, true, RequestFields("GET", "/", "x", strings.Repeat("a", 3500))...)
	block := append([]byte{0x82, 0x86, 0x84, 0x80 | 63}, slices.Repeat([]byte{0x80 | 62}, 8)...) // 28 KB of 12 bytes
	last := uint32(2*http2.DefaultStreams - 1)
	for id := uint32(3); id <= last; id += 2 {
		if err := w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: id, BlockFragment: block, EndHeaders: true, EndStream: true}); err != nil {
			t.Fatal(err)
		}
	}
	for answered := 0; answered < http2.DefaultStreams; {
		if err := w.ReadEvent(false); err != nil {
			t.Fatal(err)
		}
		answered = 0
		for _, r := range w.Responses {
			if r.Status == "200" {
				answered++
			}
		}
	}
	if grown := a.over(w, "holds 250 streams"); grown > 64<<20 {
		t.Errorf("the heap has grown by %d bytes", grown)
	}
	b.TimeOut(http2.DefaultStreams)
	for id := uint32(1); id <= last; id += 2 {
		if r := w.Response(id); r.Reset == nil {
			t.Errorf("stream %d is served: %d bytes", id, r.Body.Len())
		}
	}
	w.SendGet(last+2, "/")
	_ = w.WriteWindowUpdate(last+2, 1<<20)
	if r := w.Response(last + 2); r.Status != "200" || !bytes.Equal(r.Body.Bytes(), body) {
		t.Errorf("afterwards %s and %d bytes", r.Status, r.Body.Len())
	}
	a.over(w, "goes on, without them")
}

// A head that does not come to its end, and a connection on which nothing comes, are not waited for either.
func TestHTTP2Silence(t *testing.T) {
	for _, tt := range []struct {
		name  string
		front EntrypointOptions
		do    func(w *H2Client)
	}{
		{"in a head", EntrypointOptions{ReadTimeout: Long}, func(w *H2Client) {
			_ = w.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{0x82}})
		}},
		{"in a frame", EntrypointOptions{ReadTimeout: Long}, func(w *H2Client) { _, _ = io.WriteString(w.Conn, "\x00\x00\x08\x06") }},
		{"between requests", EntrypointOptions{KeepAliveTimeout: Long}, func(w *H2Client) { w.SendGet(1, "/fine"); w.WantResponse(1, "200", "fine") }},
		{"from the start", EntrypointOptions{KeepAliveTimeout: Long}, func(*H2Client) {}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{silent(t)}, Front: tt.front})
			w := b.DialH2C()
			for range 3 { // settings, window, acknowledgement: or it would be answered in the middle of what follows
				_ = w.ReadEvent(false)
			}
			a := b.attack()
			tt.do(w)
			b.ElapseUntil(Long, func() bool { return b.Front.SessionStats().GoAways["idle"] == 1 }, "the connection times out")
			w.WantGoAway(xhttp2.ErrCodeNo, "")
			a.over(w, "")
		})
	}
	t.Run("in the preface", func(t *testing.T) {
		b := NewTestServer(t, Setup{Front: EntrypointOptions{ReadTimeout: Short}})
		c := b.Dial()
		Send(t, c, http2.Preface[:17])
		text, _ := io.ReadAll(c)
		Has(t, string(text), "HTTP/1.1 408 ")
	})
}

// A client that cancels its request frees the server; a server that breaks off ends the request only.
func TestHTTP2Cuts(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
		defer c.Close()
		req, err := http.ReadRequest(bufio.NewReader(c))
		if err != nil {
			return
		}
		if req.URL.Path == "/half" {
			_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf")
			return
		}
		_, _ = io.Copy(io.Discard, c)
	})}})
	w := b.DialH2C()
	w.SendGet(1, "/half")
	if r := w.Response(1); r.Status != "200" || r.Body.String() != "half" || r.Reset == nil || *r.Reset != xhttp2.ErrCodeInternal {
		t.Errorf("%+v", r)
	}
	b.Ended(1, 200, "backend", "backend-abort")
	w.SendGet(3, "/wait")
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == 1 }, "the request is at the server")
	_ = w.WriteRSTStream(3, xhttp2.ErrCodeCancel)
	b.Ended(2, 499, "client", "client-abort")
	w.SendGet(5, "/wait")
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == 1 }, "the request is at the server")
	_ = w.Conn.Close()
	b.Ended(3, 499, "client", "client-abort")
	b.idle(0)
}

// A connection that has served what it may says so.
func TestHTTP2WearsOut(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{silent(t)}, Front: EntrypointOptions{KeepAliveRequests: 2}})
	w := b.DialH2C()
	w.SendGet(1, "/fine")
	w.WantResponse(1, "200", "fine")
	w.SendGet(3, "/fine")
	w.WantResponse(3, "200", "fine")
	if err := w.ReadToEnd(); err != io.EOF || w.GoAway == nil || w.GoAway.LastStreamID != 3 {
		t.Error(err, w.GoAway)
	}
}

// Streams that all have much to say get the same share of what the client lets them.
func TestHTTP2SharesAreFair(t *testing.T) {
	body := Pattern(12 << 20)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(body) })}})
	w := b.DialH2C(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 1 << 30})
	ids := []uint32{1, 3, 5, 7}
	for _, id := range ids {
		w.SendGet(id, "/")
	}
	total := func() (n int) {
		for _, id := range ids {
			if r := w.Responses[id]; r != nil {
				n += r.Body.Len()
			}
		}
		return n
	}
	// ready reports whether every stream has bytes that wait for the window. A stream whose backend is late loses its turn.
	ready := func() bool {
		n := 0
		b.Server.each(func(w *worker) {
			w.eachExchange(func(x *Exchange) {
				if x.phase == answering && !x.client.Stream.HasRoom() {
					n++
				}
			})
		})
		return n == len(ids)
	}
	room := 65535
	take := func() {
		for total() < room || slices.ContainsFunc(ids, func(id uint32) bool { return w.Responses[id] == nil }) {
			if err := w.ReadEvent(false); err != nil {
				t.Fatal(err)
			}
		}
		weirtest.Eventually(t, Patience, ready, "all streams wait for the window")
	}
	take()
	var before []int
	for _, id := range ids {
		before = append(before, w.Responses[id].Body.Len())
	}
	since := total()
	for room < 4<<20 {
		_ = w.WriteWindowUpdate(0, 65536)
		room += 65536
		take()
	}
	for i, id := range ids {
		if n, fair := w.Responses[id].Body.Len()-before[i], (total()-since)/len(ids); n < fair/2 {
			t.Errorf("stream %d has got %d bytes of %d", id, n, total()-since)
		}
	}
}

// What nobody takes is not taken from the client beyond its window, and it is given room when somebody does.
func TestHTTP2Upload(t *testing.T) {
	read := make(chan struct{})
	b := NewTestServer(t, Setup{
		Middlewares: []*Middleware{{Name: "wait", Request: func(x *Exchange) Action {
			_ = x.Go(func() { <-read }, x.Continue)
			return Wait
		}}},
		Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
			n, err := io.Copy(io.Discard, r.Body)
			fmt.Fprintf(w, "%d %v %v", n, err, r.Trailer)
		})},
	})
	w := b.DialH2C()
	w.SendHead(1, false, RequestFields("POST", "/", "trailer", "x-sum")...)
	const size = 16 << 20
	sent, room, all := 0, 65535, 65535
	piece := make([]byte, 16<<10)
	for sent < size {
		n := min(room, all, len(piece), size-sent)
		if n > 0 {
			if err := w.WriteData(1, false, piece[:n]); err != nil {
				t.Fatal(err)
			}
			sent, room, all = sent+n, room-n, all-n
			if sent == 65535 {
				_ = w.WritePing(false, [8]byte{1})
			}
			continue
		}
		f, err := w.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		switch f := f.(type) {
		case *xhttp2.WindowUpdateFrame:
			if f.StreamID == 0 {
				all += int(f.Increment)
			} else {
				room += int(f.Increment)
			}
		case *xhttp2.PingFrame:
			if room > 0 {
				t.Errorf("room for %d more is given, and nobody has taken anything", room)
			}
			close(read)
		}
	}
	w.SendHead(1, true, "x-sum", "1")
	w.WantResponse(1, "200", fmt.Sprintf("%d <nil> map[X-Sum:[1]]", size))
}

// Responses of all kinds come to the client as HTTP/2 has them.
func TestHTTP2Responses(t *testing.T) {
	for _, tt := range []struct {
		name, method, text string
		status, body       string
		interims, trailers string
	}{
		{"length", "GET", OKResponse, "200", "ok", "", ""},
		{"nothing", "GET", "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", "200", "", "", ""},
		{"head", "HEAD", "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n", "200", "", "", ""},
		{"no content", "GET", "HTTP/1.1 204 No Content\r\n\r\n", "204", "", "", ""},
		{"not modified", "GET", "HTTP/1.1 304 Not Modified\r\nContent-Length: 10\r\n\r\n", "304", "", "", ""},
		{"chunks", "GET", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3;a=b\r\nabc\r\n1\r\nd\r\n0\r\n\r\n", "200", "abcd", "", ""},
		{"trailers", "GET", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nX-Sum: 1\r\nGrpc-Status: 0\r\n\r\n", "200", "a", "", "[x-sum=1 grpc-status=0]"},
		{"trailers alone", "GET", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX-Sum: 1\r\n\r\n", "200", "", "", "[x-sum=1]"},
		{"to the end", "GET", "HTTP/1.1 200 OK\r\n\r\nto the end", "200", "to the end", "", ""},
		{"interim", "GET", "HTTP/1.1 103 Early Hints\r\nLink: </x>\r\n\r\n" + OKResponse, "200", "ok", "[103]", ""},
		{"upgrade", "GET", "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n", "502", "Bad Gateway\n", "", ""},
		{"nonsense", "GET", "nonsense\r\n\r\n", "502", "Bad Gateway\n", "", ""},
		{"hop by hop", "GET", "HTTP/1.1 200 OK\r\nConnection: close, X-Hop\r\nX-Hop: 1\r\nKeep-Alive: 1\r\nContent-Length: 2\r\n\r\nok", "200", "ok", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
				defer c.Close()
				if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
					_, _ = io.WriteString(c, tt.text)
				}
			})}})
			w := b.DialH2C()
			w.SendHead(1, true, RequestFields(tt.method, "/")...)
			w.WantResponse(1, tt.status, tt.body)
			r := w.Responses[1]
			var trailers []string
			for _, f := range r.Trailers {
				trailers = append(trailers, f.Name+"="+f.Value)
			}
			if r.Reset != nil || (len(r.Interims) > 0 && fmt.Sprint(r.Interims) != tt.interims) || (tt.trailers != "" && fmt.Sprint(trailers) != tt.trailers) {
				t.Errorf("%+v", r)
			}
			for _, f := range r.Fields {
				if f.Name == "connection" || f.Name == "x-hop" || f.Name == "keep-alive" || f.Name == "transfer-encoding" {
					t.Errorf("%s is passed on", f)
				}
			}
		})
	}
}
