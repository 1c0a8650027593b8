package exchange

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// echoing says hello, echoes, and ends when the client does.
func echoing(c *net.TCPConn, r *bufio.Reader, _ *http.Request) {
	_, _ = io.WriteString(c, "hello ")
	_, _ = io.Copy(c, r)
}

// A stream of WebSocket goes both ways, each side ends on its own, and it is one record in the log.
func TestWebSocketOverHTTP2(t *testing.T) {
	asked := make(chan *http.Request, 1)
	b := NewTestServer(t, Setup{
		Rule: "Method(`GET`) && Header(`Upgrade`, `websocket`) && Path(`/chat`)",
		Backends: []netip.AddrPort{ServeWebSocket(t, func(c *net.TCPConn, r *bufio.Reader, req *http.Request) {
			asked <- req
			echoing(c, r, req)
		})},
	})
	w := b.DialH2C()
	w.SendHead(1, false, WebSocketConnect("/chat", "sec-websocket-key", "the client's", "cookie", "a=b")...)
	_ = w.WriteData(1, false, []byte("early "))
	w.WantBody(1, "hello early ")
	req := <-asked
	if r := w.Responses[1]; r.Status != "200" || r.Ended || len(r.Interims) > 0 {
		t.Errorf("%+v", r)
	}
	for _, f := range w.Responses[1].Fields {
		if f.Name != "sec-websocket-protocol" && f.Name != "set-cookie" {
			t.Errorf("the client is told %s", f)
		}
	}
	if key := req.Header["Sec-Websocket-Key"]; len(key) != 1 || len(key[0]) != 24 || req.Method != "GET" || req.Header.Get("Connection") != "Upgrade" ||
		req.Header.Get("Sec-Websocket-Version") != "13" || req.Header.Get("Cookie") != "a=b" || req.ContentLength != 0 {
		t.Errorf("the server is asked %s %v", req.Method, req.Header)
	}
	_ = w.WriteData(1, false, []byte("late"))
	w.WantBody(1, "hello early late")
	_ = w.WriteData(1, true, nil)
	w.WantResponse(1, "200", "hello early late")
	if r := w.Responses[1]; r.Reset != nil {
		t.Errorf("it is reset: %v", *r.Reset)
	}
	e := b.Ended(1, 200, "client", "done")
	if e.OriginStatus != 101 || e.RequestContentSize != int64(len("early late")) || e.DownstreamContentSize != int64(len("hello early late")) || e.RequestMethod != "GET" {
		t.Errorf("%+v", e)
	}
	w.SendHead(3, true, RequestFields("GET", "/chat")...) // the connection lives on
	w.WantResponse(3, "404", "Not Found\n")
}

// A server that ends first is heard to end, and still hears the client.
func TestWebSocketHalfClosedByTheServer(t *testing.T) {
	heard := make(chan string, 1)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{ServeWebSocket(t, func(c *net.TCPConn, r *bufio.Reader, _ *http.Request) {
		_, _ = io.WriteString(c, "bye")
		_ = c.CloseWrite()
		all, _ := io.ReadAll(r)
		heard <- string(all)
	})}})
	w := b.DialH2C()
	w.SendHead(1, false, WebSocketConnect("/")...)
	w.WantResponse(1, "200", "bye")
	_ = w.WriteData(1, false, []byte("still "))
	_ = w.WriteData(1, true, []byte("here"))
	if got := <-heard; got != "still here" {
		t.Errorf("the server has heard %q", got)
	}
	if e := b.Ended(1, 200, "backend", "done"); e.RequestContentSize != 10 || e.DownstreamContentSize != 3 {
		t.Errorf("%+v", e)
	}
}

// Who asks for something else, or asks in another way, does not get it.
func TestWebSocketRefusals(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{ServeWebSocket(t, echoing)}})
	w := b.DialH2C()
	id := uint32(1)
	for n, tt := range []struct {
		status, word string
		fields       []string
	}{
		{"405", "connect", []string{":method", "CONNECT", ":authority", "a:1"}},
		{"501", "unknown-protocol", []string{":method", "CONNECT", ":protocol", "h2c", ":scheme", "http", ":authority", "a", ":path", "/"}},
		{"400", "bad-protocol", []string{":method", "GET", ":protocol", "websocket", ":scheme", "http", ":authority", "a", ":path", "/"}},
		{"400", "bad-pseudo", []string{":method", "CONNECT", ":protocol", "websocket", ":authority", "a", ":path", "/"}},
		{"400", "bad-protocol", WebSocketConnect("/", "content-length", "3")},
	} {
		w.SendHead(id, false, tt.fields...)
		if r := w.Response(id); r.Status != tt.status {
			t.Errorf("%s: status %s", tt.word, r.Status)
		}
		if e := b.Entries(n + 1)[n]; e.Detail != tt.word || e.Reason != "bad-request" {
			t.Errorf("%s: %+v", tt.word, e)
		}
		id += 2
	}
}

// Only a server that has understood what it was asked gets to speak WebSocket; what it says otherwise is for the client,
// as long as that does not take it for a yes.
func TestWebSocketAnswers(t *testing.T) {
	const yes = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s\r\n"
	html := func(status string) string {
		return "HTTP/1.1 " + status + "\r\nContent-Length: 4\r\nX-Why: because\r\n\r\ntext"
	}
	for _, tt := range []struct {
		name, text         string
		status, body, word string
	}{
		{"no", html("403 Forbidden"), "403", "text", ""},
		{"elsewhere", html("302 Found"), "302", "text", ""},
		{"a page", html("200 OK"), "502", "Bad Gateway\n", "not-switched"},
		{"nothing", "HTTP/1.1 204 No Content\r\n\r\n", "502", "Bad Gateway\n", "not-switched"},
		{"no accept", fmt.Sprintf(yes, "websocket", ""), "502", "Bad Gateway\n", "bad-websocket-accept"},
		{"another accept", fmt.Sprintf(yes, "websocket", "Sec-WebSocket-Accept: "+WebSocketAccept("x")+"\r\n"), "502", "Bad Gateway\n", "bad-websocket-accept"},
		{"another protocol", fmt.Sprintf(yes, "chat", "Sec-WebSocket-Accept: KEY\r\n"), "502", "Bad Gateway\n", "bad-websocket-accept"},
		{"no protocol", "HTTP/1.1 101 Switching Protocols\r\nSec-WebSocket-Accept: KEY\r\n\r\n", "502", "Bad Gateway\n", "unasked-101"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Serve(t, func(c net.Conn) {
				defer c.Close()
				r := bufio.NewReader(c)
				req, err := http.ReadRequest(r)
				if err != nil {
					return
				}
				_, _ = io.WriteString(c, strings.Replace(tt.text, "KEY", WebSocketAccept(req.Header.Get("Sec-WebSocket-Key")), 1))
				_, _ = io.Copy(io.Discard, r)
			})}})
			w := b.DialH2C()
			w.SendHead(1, false, WebSocketConnect("/")...)
			_ = w.WriteData(1, false, []byte("frames"))
			w.WantResponse(1, tt.status, tt.body)
			if e := b.Entries(1)[0]; e.Detail != tt.word {
				t.Errorf("%+v", e)
			}
		})
	}
}

// What weir itself answers is no yes either, whoever makes it one.
func TestWebSocketAnsweredByWeir(t *testing.T) {
	for name, m := range map[string]*Middleware{
		"instead of the server": {Name: "m", Request: func(x *Exchange) Action { x.Answer(200, nil, "cached"); return Answered }},
		"afterwards":            {Name: "m", Response: func(x *Exchange) { _ = x.response.head.SetStatus(200, "OK") }},
	} {
		b := NewTestServer(t, Setup{Middlewares: []*Middleware{m}, Backends: []netip.AddrPort{Serve(t, RespondWith("HTTP/1.1 403 No\r\nContent-Length: 6\r\n\r\ncached"))}})
		w := b.DialH2C()
		w.SendHead(1, false, WebSocketConnect("/")...)
		w.WantResponse(1, "502", "cached")
		if e := b.Entries(1)[0]; e.Detail != "not-switched" || e.DownstreamStatus != 502 {
			t.Errorf("%s: %+v", name, e)
		}
	}
}

// However a tunnel ends, the other side learns of it in the way that HTTP/1 would tell it, and the log has who and why.
func TestWebSocketEnds(t *testing.T) {
	for _, tt := range []struct {
		name       string
		front      EntrypointOptions
		leave      func(b *TestServer, w *H2Client, server *net.TCPConn)
		by, reason string
		detail     string
		code       xhttp2.ErrCode // that the client is told; 0 = it is not
		reset      bool           // what the server sees
	}{
		{"the client resets", EntrypointOptions{}, func(_ *TestServer, w *H2Client, _ *net.TCPConn) { _ = w.WriteRSTStream(1, xhttp2.ErrCodeCancel) },
			"client", "client-abort", "", 0, true},
		{"the client leaves", EntrypointOptions{}, func(_ *TestServer, w *H2Client, _ *net.TCPConn) { _ = w.Conn.Close() }, "client", "client-abort", "", 0, true},
		{"the client breaks the rules of the stream", EntrypointOptions{}, func(_ *TestServer, w *H2Client, _ *net.TCPConn) { w.SendHead(1, true, "x-sum", "1") },
			"client", "bad-request", "bad-trailer-section", xhttp2.ErrCodeProtocol, true},
		{"the client breaks the rules of the connection", EntrypointOptions{}, func(_ *TestServer, w *H2Client, _ *net.TCPConn) { _ = w.WriteWindowUpdate(0, 0) },
			"client", "bad-request", "h2-window-zero", 0, true},
		{"the server resets", EntrypointOptions{}, func(_ *TestServer, _ *H2Client, c *net.TCPConn) { weirtest.Reset(c) }, "backend", "backend-abort", "", xhttp2.ErrCodeCancel, false},
		{"nobody says anything", EntrypointOptions{IdleTimeout: Long}, func(b *TestServer, _ *H2Client, _ *net.TCPConn) { b.TimeOut(1) }, "weir", "idle-timeout", "", xhttp2.ErrCodeCancel, false},
		{"the server is down", EntrypointOptions{}, func(b *TestServer, _ *H2Client, _ *net.TCPConn) {
			b.Server.CloseBackend(b.Pool.Backends()[0], accesslog.BackendDown)
		}, "weir", "backend-down", "", xhttp2.ErrCodeCancel, true},
		{"weir is closed", EntrypointOptions{}, func(b *TestServer, _ *H2Client, _ *net.TCPConn) {
			b.Server.each(func(w *worker) { w.clients.EachH2(func(s *downstreamconn.H2Conn) { s.Stream.ForceClose() }) })
		}, "weir", "shutdown", "", 0, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			joined, how := make(chan *net.TCPConn, 1), make(chan error, 1)
			b := NewTestServer(t, Setup{Front: tt.front, Backends: []netip.AddrPort{ServeWebSocket(t, func(c *net.TCPConn, r *bufio.Reader, _ *http.Request) {
				_, _ = io.ReadFull(r, make([]byte, 2))
				joined <- c
				_, err := io.Copy(io.Discard, r)
				how <- err
			})}})
			w := b.DialH2C()
			w.SendHead(1, false, WebSocketConnect("/")...)
			_ = w.WriteData(1, false, []byte("hi"))
			c := <-joined
			tt.leave(b, w, c)
			if err := <-how; tt.by != "backend" && tt.reset != (err != nil) {
				t.Errorf("the server sees %v", err)
			}
			if tt.code != 0 {
				if r := w.Response(1); r.Reset == nil || *r.Reset != tt.code {
					t.Errorf("the client is told %+v", r)
				}
			}
			var e Entry
			weirtest.Eventually(t, Patience, func() bool { // a broken connection has a line of its own
				for _, line := range b.Records(1) {
					if strings.Contains(line, `"RequestMethod":"GET"`) {
						return json.Unmarshal([]byte(line), &e) == nil
					}
				}
				return false
			}, "the WebSocket is in the log")
			if e.EndedBy != tt.by || e.Reason != tt.reason || e.Detail != tt.detail || e.RequestContentSize != 2 {
				t.Errorf("%+v", e)
			}
		})
	}
}

// A drain leaves tunnels alone; when the last of them ends, the connection does.
func TestWebSocketWhileDraining(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{ServeWebSocket(t, echoing)}})
	w := b.DialH2C()
	w.SendHead(1, false, WebSocketConnect("/")...)
	w.WantBody(1, "hello ")
	b.Server.Drain()
	for w.GoAway == nil || w.GoAway.LastStreamID != 1 {
		if err := w.ReadEvent(true); err != nil {
			t.Fatal(err)
		}
	}
	_ = w.WriteData(1, false, []byte("again"))
	w.WantBody(1, "hello again")
	_ = w.WriteData(1, true, nil)
	w.WantResponse(1, "200", "hello again")
	if err := w.ReadToEnd(); err != io.EOF {
		t.Error(err)
	}
}

// A server that says more than the client takes is made to wait, and so is a client; nothing of it is lost.
func TestWebSocketBackPressure(t *testing.T) {
	const size = 24 << 20
	load := Pattern(size)
	read := make(chan struct{})
	heard := make(chan []byte, 1)
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{ServeWebSocket(t, func(c *net.TCPConn, r *bufio.Reader, _ *http.Request) {
		<-read
		all := make([]byte, size)
		_, _ = io.ReadFull(r, all)
		heard <- all
		_, _ = c.Write(load)
		_ = c.CloseWrite()
		_, _ = io.Copy(io.Discard, r)
	})}})
	w := b.DialH2C(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 1000})
	w.SendHead(1, false, WebSocketConnect("/")...)
	room, all, sent, waited := 65535, 65535, 0, false
	for sent < size {
		if n := min(room, all, 16<<10, size-sent); n > 0 {
			if err := w.WriteData(1, false, load[sent:sent+n]); err != nil {
				t.Fatal(err)
			}
			sent, room, all = sent+n, room-n, all-n
			continue
		}
		if !waited { // whatever was on its way to give room has come when this is answered
			_ = w.WritePing(false, [8]byte{1})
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
			if f.IsAck() && min(room, all) == 0 && !waited {
				waited = true
				close(read)
			}
		}
	}
	if !waited {
		t.Fatalf("%d bytes were taken that nobody has read", sent)
	}
	if got := <-heard; !bytes.Equal(got, load) {
		t.Error("the server has heard something else")
	}
	// The other way: room for 1000 bytes, then for a little more each time.
	given := 0
	for got := 0; got < size; got = w.Responses[1].Body.Len() {
		if n := b.unsent(); n > 128<<10 {
			t.Fatalf("%d bytes wait for the client", n)
		}
		if given < size { // with small frames, an update for each would overflow the windows
			const give = 1 << 20
			_ = w.WriteWindowUpdate(0, give)
			_ = w.WriteWindowUpdate(1, give)
			given += give
		}
		for until := min(got+1000, size); w.Responses[1] == nil || w.Responses[1].Body.Len() < until; {
			if err := w.ReadEvent(false); err != nil {
				t.Fatal(err)
			}
		}
	}
	if !bytes.Equal(w.Responses[1].Body.Bytes(), load) {
		t.Error("the client has got something else")
	}
	w.Response(1) // the server ends first
	_ = w.WriteData(1, true, nil)
	b.Ended(1, 200, "backend", "done")
}

// Where servers are spoken to in HTTP/2, one is asked to switch on a connection of HTTP/1.1, with TLS and without.
func TestWebSocketToServersOfHTTP2(t *testing.T) {
	h := func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "websocket" || r.ProtoMajor != 1 {
			_, _ = io.WriteString(w, r.Proto)
			return
		}
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", "websocket")
		w.Header().Set("Sec-WebSocket-Accept", WebSocketAccept(r.Header.Get("Sec-WebSocket-Key")))
		w.WriteHeader(101)
		c, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		_, _ = io.Copy(c, rw)
	}
	secure, plain := httptest.NewUnstartedServer(http.HandlerFunc(h)), httptest.NewUnstartedServer(http.HandlerFunc(h))
	secure.EnableHTTP2 = true
	secure.StartTLS()
	t.Cleanup(secure.Close)
	plain.Config.Protocols = new(http.Protocols)
	plain.Config.Protocols.SetHTTP1(true)
	plain.Config.Protocols.SetUnencryptedHTTP2(true)
	plain.Start()
	t.Cleanup(plain.Close)
	for s, transport := range map[*httptest.Server]upstreamconn.Transport{
		secure: {HTTP2: upstreamconn.OfferHTTP2, TLS: &tls.Config{InsecureSkipVerify: true}},
		plain:  {HTTP2: upstreamconn.OnlyHTTP2},
	} {
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{s.Listener.Addr().(*net.TCPAddr).AddrPort()}, Transport: transport})
		w := b.DialH2C()
		w.SendGet(1, "/")
		w.WantResponse(1, "200", "HTTP/2.0")
		w.SendHead(3, false, WebSocketConnect("/")...)
		_ = w.WriteData(3, true, []byte("echo"))
		w.WantResponse(3, "200", "echo")
	}
}

// A client may end its side of a WebSocket with the request. The tunnel then ends with the server, and holds nothing.
func TestWebSocketEndedByItsRequest(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{ServeWebSocket(t, func(c *net.TCPConn, _ *bufio.Reader, _ *http.Request) {
		_, _ = io.WriteString(c, "hello")
	})}})
	w := b.DialH2C()
	if err := w.SendHead(1, true, WebSocketConnect("/")...); err != nil {
		t.Fatal(err)
	}
	w.WantResponse(1, "200", "hello")
	weirtest.Eventually(t, Patience, func() bool { return b.Pool.Backends()[0].Active() == 0 }, "the slot is released")
	b.Ended(1, 200, "client", "done")
}
