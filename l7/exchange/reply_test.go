package exchange

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/upstream"
)

func TestReply(t *testing.T) {
	for _, tt := range []struct {
		name, request string
		reply         Reply
		has           []string
	}{
		{"status alone", "GET / HTTP/1.1\r\nHost: a\r\n\r\n", Reply{Status: 410}, []string{"HTTP/1.1 410 Gone\r\n", "Content-Type: text/plain; charset=utf-8\r\n", "\r\n\r\nGone\n"}},
		{"body", "GET / HTTP/1.1\r\nHost: a\r\n\r\n", Reply{Status: 503, ContentType: "text/html", Body: "<p>Back at 10"}, []string{"HTTP/1.1 503 ", "Content-Type: text/html\r\n", "Content-Length: 13\r\n", "\r\n\r\n<p>Back at 10"}},
		{"HEAD", "HEAD / HTTP/1.1\r\nHost: a\r\n\r\n", Reply{Status: 200, ContentType: "", Body: "body"}, []string{"HTTP/1.1 200 OK\r\n", "Content-Length: 4\r\n", "\r\n\r\nHTTP/1.1 "}},
		{"no content", "GET / HTTP/1.1\r\nHost: a\r\n\r\n", Reply{Status: 204, ContentType: "", Body: "body"}, []string{"HTTP/1.1 204 ", "\r\n\r\nHTTP/1.1 "}},
		{"upload", "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello", Reply{Status: 200}, []string{"HTTP/1.1 200 OK\r\n"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := NewTestServer(t, Setup{})
			b.Svc.Set(NewReply(tt.reply))
			got := b.Exchange(tt.request + "GET /end HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
			Has(t, got, tt.has...)
			if n := strings.Count(got, "HTTP/1.1 "); n != 2 {
				t.Errorf("%d responses: %q", n, got)
			}
			Has(t, strings.Join(b.Records(2), "\n"), `"ServiceName":"svc"`, `"EndedBy":"weir"`, `"Reason":"answered"`)
		})
	}
}

// A service without backends keeps its share, unlike one whose backends are all down.
func TestReplyKeepsItsShare(t *testing.T) {
	b := NewTestServer(t, Setup{})
	good, down := b.Service("good", named(t, "good", 200)), b.Service("down", named(t, "down", 200))
	broken := b.Server.NewService("broken", NewReply(Reply{Status: 500}))
	b.health(down, upstream.Down)
	b.Svc.Set(b.Server.NewWeighted([]Child{{good, 2}, {broken, 1}, {down, 1}}, nil))
	got := make(map[int]int)
	for range 12 {
		status, _ := b.Get("/")
		got[status]++
	}
	if got[500] != 3 || got[200] != 9 {
		t.Errorf("answers by status: %v, want 3 of 12 with 500", got)
	}
}

func TestReplyAndFailover(t *testing.T) {
	b := NewTestServer(t, Setup{})
	main, closed := b.Service("main", named(t, "main", 200)), b.Server.NewService("closed", NewReply(Reply{Status: 503, ContentType: "", Body: "closed"}))
	b.Svc.Set(&Failover{Main: main, Fallback: closed})
	if status, body := b.Get("/"); status != 200 || !strings.HasPrefix(body, "main") {
		t.Errorf("%d %q", status, body)
	}
	b.health(main, upstream.Down)
	if status, body := b.Get("/"); status != 503 || body != "closed" {
		t.Errorf("without a server: %d %q", status, body)
	}
	b.health(main, upstream.Up)
	e := &Errors{MaxBody: -1}
	e.Statuses.Add(503, 503)
	b.Svc.Set(&Failover{Main: closed, Fallback: main, Errors: e})
	if status, _ := b.Get("/"); status != 200 {
		t.Errorf("status %d although the fallback is usable", status)
	}
	b.Svc.Set(&Failover{Main: closed, Fallback: closed, Errors: e})
	if status, body := b.Get("/"); status != 503 || body != "closed" {
		t.Errorf("of itself: %d %q", status, body)
	}
}

func TestReplyGetsCopies(t *testing.T) {
	b := NewTestServer(t, Setup{})
	main, copies := b.Service("main", named(t, "main", 200)), b.Server.NewService("copies", NewReply(Reply{Status: 404}))
	b.Svc.Set(&Mirror{Main: main, Mirrors: []MirrorTarget{{copies, 100}}})
	if status, _ := b.Get("/"); status != 200 {
		t.Errorf("status %d", status)
	}
	weirtest.Eventually(t, Patience, func() bool { return copies.Stats().Requests[4] == 1 }, "the copy is counted")
}
