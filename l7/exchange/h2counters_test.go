package exchange

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"testing"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// counted waits until the numbers of HTTP/2 are these; endings and goAways are those that are not 0.
func (b *TestServer) counted(want SessionStats, endings, goAways map[string]int64) {
	b.T.Helper()
	weirtest.Await(b.T, Patience, func() string {
		got := b.Front.SessionStats()
		for _, m := range []map[string]int64{got.Endings, got.GoAways} {
			maps.DeleteFunc(m, func(_ string, n int64) bool { return n == 0 })
		}
		if got.Begun == want.Begun && got.Active == want.Active && got.Streams == want.Streams && got.ActiveStreams == want.ActiveStreams &&
			maps.Equal(got.Endings, endings) && maps.Equal(got.GoAways, goAways) {
			return ""
		}
		return fmt.Sprintf("%+v, want %+v %v %v", got, want, endings, goAways)
	})
}

// What becomes of streams and connections is counted, each in one place.
func TestSessionStats(t *testing.T) {
	b := NewTestServer(t, Setup{Front: EntrypointOptions{MaxStreams: 2}, Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/wait":
			<-r.Context().Done()
		case "/cut":
			w.Header().Set("Content-Length", "9")
			_, _ = io.WriteString(w, "half")
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}
	})}})
	w := b.DialH2C()
	w.SendGet(1, "/")
	w.WantResponse(1, "200", "")
	w.SendGet(3, "/wait")
	w.SendGet(5, "/wait")
	b.counted(SessionStats{Begun: 1, Active: 1, Streams: 3, ActiveStreams: 2}, nil, nil)
	w.SendGet(7, "/")
	if r := w.Response(7); r.Reset == nil || *r.Reset != xhttp2.ErrCodeRefusedStream {
		t.Errorf("one stream too many: %+v", r)
	}
	_ = w.WriteRSTStream(3, xhttp2.ErrCodeCancel)
	_ = w.WriteWindowUpdate(5, 0)
	b.counted(SessionStats{Begun: 1, Active: 1, Streams: 3}, map[string]int64{"limit": 1, "cancelled": 1, "broken": 1}, nil)
	w.SendHead(9, true, RequestFields("GET", "/", "Bad", "1")...)
	w.Response(9)
	w.SendGet(11, "/cut")
	w.Response(11)
	endings := map[string]int64{"limit": 1, "cancelled": 1, "broken": 1, "malformed": 1, "cut": 1}
	b.counted(SessionStats{Begun: 1, Active: 1, Streams: 5}, endings, nil)
	w.SendGet(13, "/wait")
	b.counted(SessionStats{Begun: 1, Active: 1, Streams: 6, ActiveStreams: 1}, endings, nil)
	_ = w.Conn.Close() // what ends with its connection is not counted as reset
	b.counted(SessionStats{Begun: 1, Streams: 6}, endings, nil)
}

// A connection that is silent, and one that has served its time, are told to end, each for its reason.
func TestSessionStatsOfGoAways(t *testing.T) {
	for word, front := range map[string]EntrypointOptions{"idle": {KeepAliveTimeout: Long}, "age": {KeepAliveRequests: 1}} {
		b := NewTestServer(t, Setup{Front: front, Backends: []netip.AddrPort{silent(t)}})
		w := b.DialH2C()
		w.SendGet(1, "/fine")
		w.WantResponse(1, "200", "fine")
		if word == "idle" {
			b.Elapse(2 * Long)
		}
		if err := w.ReadToEnd(); err != io.EOF {
			t.Error(err)
		}
		_ = w.Conn.Close()
		b.counted(SessionStats{Begun: 1, Streams: 1}, nil, map[string]int64{word: 1})
	}
}
