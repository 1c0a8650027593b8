package exchange

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// A request that asks to switch protocols may have a body. The server gets it before anything of the other protocol, and may
// agree before it has it.
func TestUpgradeWithBody(t *testing.T) {
	const agreed = "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n"
	for _, early := range []bool{false, true} {
		for framing, body := range map[string][2]string{
			"Content-Length: 10":         {"hello", "world"},
			"Transfer-Encoding: chunked": {"5\r\nhello\r\n", "5\r\nworld\r\n0\r\n\r\n"},
		} {
			t.Run(fmt.Sprintf("%s, early %v", framing, early), func(t *testing.T) {
				o := weirtest.Serve(t, func(c net.Conn) {
					r, req := headOf(t, c)
					if req == nil {
						return
					}
					if early {
						_, _ = io.WriteString(c, agreed+"ahead ")
					}
					got, err := io.ReadAll(req.Body)
					if !early {
						_, _ = io.WriteString(c, agreed)
					}
					_, _ = fmt.Fprintf(c, "%s %s %v;", req.Header.Get("Upgrade"), got, err)
					_, _ = io.Copy(c, r)
				})
				b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}})
				c := b.Dial()
				Send(t, c, "POST / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"+framing+"\r\n\r\n"+body[0])
				weirtest.Eventually(t, Patience, func() bool { return o.Accepted() == 1 && b.inPhase(waiting) == 1 }, "the request is on its way")
				Send(t, c, body[1]+"and ")
				want := "tcp helloworld <nil>;and "
				if early {
					want = "ahead " + want
				}
				text := ReadUntil(t, c, "and ")
				if head, said, _ := strings.Cut(text, "\r\n\r\n"); said != want || !strings.HasPrefix(head, "HTTP/1.1 101 ") {
					t.Errorf("%q", text)
				}
				Send(t, c, "on")
				_ = c.(*net.TCPConn).CloseWrite()
				if more := Rest(t, c, false); more != "on" {
					t.Errorf("then %q", more)
				}
				if e := b.Ended(1, 101, "client", "done"); e.RequestContentSize < 10 {
					t.Errorf("%+v", e)
				}
			})
		}
	}
}

// Who is told that another protocol is required is told which.
func TestUpgradeRequired(t *testing.T) {
	for _, more := range []string{"", "Connection: close\r\n", "Connection: upgrade, X-Hop\r\nX-Hop: 1\r\n"} {
		answer := "HTTP/1.1 426 Upgrade Required\r\nUpgrade: websocket, foo/2\r\n" + more + "Content-Length: 2\r\n\r\nno"
		b := NewTestServer(t, Setup{Backends: []netip.AddrPort{Serve(t, RespondWith(answer, answer))}})
		text := b.Exchange("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
		Has(t, text, "HTTP/1.1 426 ", "Connection: Upgrade\r\nUpgrade: websocket, foo/2\r\n", "Connection: close\r\n", "\r\n\r\nno")
		if strings.Contains(text, "X-Hop") || strings.Count(text, "Upgrade:") != 1 {
			t.Errorf("%q", text)
		}
		w := b.DialH2C()
		if err := w.SendGet(1, "/"); err != nil {
			t.Fatal(err)
		}
		if r := w.Response(1); r.Status != "426" || FieldOf(r.Fields, "upgrade")+FieldOf(r.Fields, "connection") != "" {
			t.Errorf("over HTTP/2: %+v", r)
		}
	}
}
