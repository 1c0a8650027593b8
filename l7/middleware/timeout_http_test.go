package middleware_test

import (
	"io"
	"net/http"
	"net/netip"
	"testing"

	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

func TestTimeout(t *testing.T) {
	unanswered := make(chan struct{})
	silent := Backend(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			close(unanswered)
		}
		if r.URL.Path == "/half" {
			_, _ = io.WriteString(w, "half")
			_ = http.NewResponseController(w).Flush()
		}
		if r.URL.Path != "/soon" {
			<-r.Context().Done()
		}
	})
	b := newTestServer(t, setup{Backends: []netip.AddrPort{silent}, Middlewares: []*Middleware{
		middleware.Timeout("short", Long), middleware.Timeout("long", Never), // the shorter one counts
	}})
	if status, _ := b.Get("/soon"); status != 200 {
		t.Errorf("in time: status %d", status)
	}
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	<-unanswered
	b.Elapse(2 * Long)
	Has(t, ReadUntil(t, c, "\r\n\r\n"), "HTTP/1.1 504 ")
	resp, err := b.Client().Get("http://" + b.Addr + "/half")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	half := make([]byte, 4)
	if _, err := io.ReadFull(resp.Body, half); err != nil || string(half) != "half" {
		t.Fatalf("half a response: %q, %v", half, err)
	}
	b.Elapse(2 * Long)
	if rest, err := io.ReadAll(resp.Body); err == nil || len(rest) > 0 {
		t.Errorf("after half a response: %q, %v", rest, err)
	}
	Has(t, b.Records(3)[1], `"Reason":"response-timeout"`, `"EndedBy":"weir"`)
}
