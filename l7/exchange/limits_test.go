package exchange

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/http1"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// A client that cancels too many requests keeps its connection. Its new requests wait, and those that it cancels in
// the meantime are not served.
func TestHTTP2CancellationsDelayNewRequests(t *testing.T) {
	var served atomic.Int32
	b := NewTestServer(t, Setup{
		Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(w, r.Body)
			if r.URL.Path == "/slow" {
				<-r.Context().Done()
			}
		})},
		Middlewares: []*Middleware{{Name: "count", Request: func(*Exchange) Action { served.Add(1); return Next }}},
		Front:       EntrypointOptions{ResetRate: 1, MaxStreams: 3},
	})
	defer b.Server.workers[0].Loop.PauseTimers()()
	w := b.DialH2C()
	w.SendHead(1, false, RequestFields("POST", "/")...)
	throttled := func() bool { return served.Load() < int32(len(b.Records(0)))+1 }
	id := uint32(3)
	for ; id == 3 || !throttled(); id += 2 {
		w.SendGet(id, "/slow")
		_ = w.WriteRSTStream(id, xhttp2.ErrCodeCancel)
		b.Records(int(id / 2))
	}
	before := served.Load()
	w.SendHead(id, false, RequestFields("POST", "/")...)
	_ = w.WriteData(id, true, []byte("postponed"))
	_ = w.WriteData(1, true, []byte("in flight"))
	w.WantResponse(1, "200", "in flight")
	if served.Load() != before {
		t.Error("a new request is served at once")
	}
	b.Elapse(time.Minute)
	w.WantResponse(id, "200", "postponed")
}

func TestLargeHeadsInBothDirections(t *testing.T) {
	limits := func(n int) http1.Limits { return http1.Limits{Line: n, Head: n, Fields: 1000} }
	long, huge := strings.Repeat("a", 25<<10), strings.Repeat("b", 200<<10)
	echo := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Policy", huge)
		w.Header()["X-Many"] = r.Header["X-Many"]
		_, _ = io.WriteString(w, r.URL.RawQuery+r.Header.Get("Cookie"))
	}
	h2, _ := server2(t, 0, echo)
	for version, addr := range map[HTTP2]netip.AddrPort{NoHTTP2: Backend(t, echo), OnlyHTTP2: h2} {
		b := NewTestServer(t, Setup{
			Backends: []netip.AddrPort{addr}, Front: EntrypointOptions{Limits: limits(64 << 10)},
			Transport: Transport{HTTP2: version, ResponseLimits: limits(256 << 10)},
		})
		Clients(t, func(t testing.TB, client string, c *http.Client) {
			req, _ := http.NewRequest("GET", "http://"+b.Addr+"/?"+long, nil)
			req.Header.Set("Cookie", long)
			for range 500 {
				req.Header.Add("X-Many", "1")
			}
			res, err := c.Do(req)
			if err != nil {
				t.Fatal(client, err)
			}
			defer res.Body.Close()
			body, _ := io.ReadAll(res.Body)
			if string(body) != long+long || res.Header.Get("X-Policy") != huge || len(res.Header["X-Many"]) != 500 {
				t.Errorf("%s, server %d: %s with %d bytes", client, version, res.Status, len(body))
			}
		})
	}
}

func TestInterimResponseLimit(t *testing.T) {
	addr := Backend(t, func(w http.ResponseWriter, _ *http.Request) {
		for range 3 {
			w.WriteHeader(http.StatusProcessing)
		}
		_, _ = io.WriteString(w, "done")
	})
	for limit, want := range map[int]string{2: "502", 3: "200"} {
		w := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: Transport{MaxInterim: limit}}).DialH2C()
		w.SendGet(1, "/")
		if r := w.Response(1); r.Status != want {
			t.Errorf("limit %d: status %s, want %s", limit, r.Status, want)
		}
	}
}

// gRPC servers put stack traces into their trailers.
func TestLargeResponseTrailers(t *testing.T) {
	details := strings.Repeat("a", 40<<10)
	addr, _ := server2(t, 0, func(w http.ResponseWriter, _ *http.Request) {
		_ = http.NewResponseController(w).Flush()
		w.Header().Set(http.TrailerPrefix+"Grpc-Message", details)
	})
	b := NewTestServer(t, Setup{
		Backends:  []netip.AddrPort{addr},
		Transport: Transport{HTTP2: OnlyHTTP2, ResponseLimits: http1.Limits{Line: 64 << 10, Head: 64 << 10}},
	})
	w := b.DialH2C()
	w.SendGet(1, "/")
	if r := w.Response(1); FieldOf(r.Trailers, "grpc-message") != details {
		t.Errorf("%s with %d trailers, reset %v", r.Status, len(r.Trailers), r.Reset)
	}
}

func TestSendTimeout(t *testing.T) {
	body := Pattern(8 << 20)
	b := NewTestServer(t, Setup{
		Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(body) })},
		Front:    EntrypointOptions{ReadTimeout: time.Minute, SendTimeout: Long},
	})
	w := b.DialH2C(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 0})
	w.SendGet(1, "/")
	weirtest.Eventually(t, Patience, func() bool { return b.inPhase(answering) == 1 }, "the response begins")
	b.Elapse(Long / 2)
	if b.inPhase(answering) != 1 {
		t.Fatal("readTimeout applies to a paused reader")
	}
	b.TimeOut(1)
	Has(t, b.Records(1)[0], "respondingTimeouts.sendTimeout")
}
