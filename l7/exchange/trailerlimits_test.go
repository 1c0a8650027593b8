package exchange

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/l7/http1"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

func TestTrailerLimitsFollowHeaderLimits(t *testing.T) {
	large := strings.Repeat("a", 100<<10)
	addr, _ := server2(t, 0, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_ = http.NewResponseController(w).Flush()
		w.Header().Set(http.TrailerPrefix+"Echo", r.Trailer.Get("Large"))
	})
	low, high := http1.Limits{Line: 256 << 10, Head: 256 << 10}, http1.Limits{Line: 512 << 10, Head: 512 << 10}
	for name, tt := range map[string]struct {
		request, response http1.Limits
		inResponse, inLog string
	}{
		"both raised":    {high, high, large, `"DownstreamStatus":200`},
		"request limit":  {low, high, " 431 ", "http.maxHeaderBytes"},
		"response limit": {high, low, "", "maxResponseHeaderBytes"},
	} {
		t.Run(name, func(t *testing.T) {
			b := NewTestServer(t, Setup{
				Backends: []netip.AddrPort{addr}, Front: EntrypointOptions{Limits: tt.request},
				Transport: Transport{HTTP2: OnlyHTTP2, ResponseLimits: tt.response},
			})
			conn := b.Dial()
			_, _ = io.WriteString(conn, "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nTE: trailers\r\n"+
				"Trailer: Large\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\nLarge: "+large+"\r\n\r\n")
			response, _ := io.ReadAll(conn) // a response that is cut off ends with a reset
			if !strings.Contains(string(response), tt.inResponse) {
				t.Errorf("unexpected response: %.300q", response)
			}
			Has(t, b.Records(1)[0], tt.inLog)
		})
	}
}
