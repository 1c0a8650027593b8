package exchange

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	. "github.com/weirlb/weir/l7/internal/l7test"
)

// Every final response says when it was made, in the words of its server where it has any.
func TestDate(t *testing.T) {
	for _, tt := range []struct{ name, request, answer, want string }{
		{"a server without a clock", GetRequest, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", ""},
		{"a server with one", GetRequest, "HTTP/1.1 200 OK\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\nContent-Length: 0\r\n\r\n", "Sun, 06 Nov 1994 08:49:37 GMT"},
		{"weir itself", "GET / HTTP/1.1\r\n\r\n", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{NewRecordingServer(t, RespondWith(tt.answer)).AddrPort()}})
			begin := time.Now().Truncate(time.Second)
			text := b.Exchange(tt.request)
			_, got, _ := strings.Cut(text, "\r\nDate: ")
			got, _, _ = strings.Cut(got, "\r\n")
			at, err := http.ParseTime(got)
			if strings.Count(text, "Date: ") != 1 || err != nil || (tt.want != "" && got != tt.want) || (tt.want == "" && (at.Before(begin) || at.After(time.Now()))) {
				t.Errorf("%v: %q", err, text)
			}
		})
	}
}

func TestAllowOfRefusedMethod(t *testing.T) {
	b := NewTestServer(t, Setup{})
	Has(t, b.Exchange("CONNECT a:443 HTTP/1.1\r\nHost: a\r\n\r\n"), "HTTP/1.1 405 ", "\r\nAllow: GET, HEAD, ")
}
