package server

import (
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// receivedTokens reports whether a client has an unused address token. Counting calls of Put would be wrong, because a
// retransmission delivers a token twice.
type receivedTokens struct {
	quic.TokenStore
	unused atomic.Bool
}

func (r *receivedTokens) Pop(key string) *quic.ClientToken {
	r.unused.Store(false)
	return r.TokenStore.Pop(key)
}

func (r *receivedTokens) Put(key string, token *quic.ClientToken) {
	r.TokenStore.Put(key, token)
	r.unused.Store(true)
}

// TestHTTP3EarlyData: requests that come before the end of the handshake are served if they change nothing, and if the client has a token of its
// address. The client of this test hears nothing until the server has its request, so that the handshake cannot have ended.
func TestHTTP3EarlyData(t *testing.T) {
	t.Parallel()
	asked := make(chan string, 10)
	site := newHTTP3Site(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		asked <- r.Method + r.URL.Path + " " + r.Header.Get("Early-Data")
	}))
	r, anna := start(t, strings.Replace(site.text, "http3: {", "http3: { earlyData: true,", 1)), site.people.Client("anna")
	to, err := net.ResolveUDPAddr("udp", r.addr("web"))
	if err != nil {
		t.Fatal(err)
	}
	secure := &tls.Config{RootCAs: site.ca.Pool(), ServerName: "a.example", NextProtos: []string{"h3"}, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	tokens := &receivedTokens{TokenStore: quic.NewLRUTokenStore(1, 1)}
	// ask sends a request as early as possible, and returns what the server has got before the client hears anything, with the status.
	ask := func(method, path string) (got string, status int) {
		t.Helper()
		socket := weirtest.NewDeafSocket(t)
		by := &quic.Transport{Conn: socket}
		defer by.Close()
		ticket, _ := secure.ClientSessionCache.Get("a.example")
		socket.Deaf.Store(ticket != nil)
		conn, err := by.DialEarly(t.Context(), to, secure, &quic.Config{TokenStore: tokens})
		if err != nil {
			t.Fatal(err)
		}
		stream, err := new(http3.Transport).NewClientConn(conn).OpenRequestStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		req, _ := http.NewRequest(method, "https://a.example"+path, nil)
		if err := stream.SendRequestHeader(req); err != nil {
			t.Fatal(err)
		}
		stream.Close()
		if socket.Deaf.Load() {
			if method == "GET" {
				got = <-asked
			} else {
				site.record(t, path)
			}
			socket.Deaf.Store(false)
		}
		res, err := stream.ReadResponse()
		if err != nil {
			t.Fatal(err)
		}
		r.eventually(tokens.unused.Load, "the client has a token")
		r.eventually(func() bool { ticket, _ := secure.ClientSessionCache.Get("a.example"); return ticket != nil }, "the client has a ticket")
		return got, res.StatusCode
	}
	if _, status := ask("GET", "/first"); status != 200 {
		t.Errorf("the first request gets %d", status)
	}
	<-asked
	if got, status := ask("GET", "/early"); got != "GET/early 1" || status != 200 {
		t.Errorf("the server gets %q early, the client %d", got, status)
	}
	if _, status := ask("POST", "/order"); status != 425 {
		t.Errorf("an early POST gets %d", status)
	}
	if len(asked) > 0 {
		t.Errorf("the server has got %s", <-asked)
	}

	// used tells whether the server takes early data of a client that comes back.
	used := func(server string, tokens *receivedTokens, forget bool) bool {
		t.Helper()
		secure := secure.Clone()
		secure.ServerName, secure.ClientSessionCache = server, tls.NewLRUClientSessionCache(1)
		secure.Certificates = []tls.Certificate{anna.TLS}
		used := false
		for i := range 2 {
			if i == 1 && forget {
				tokens.Pop(server)
			}
			conn, err := quic.DialAddrEarly(t.Context(), to.String(), secure, &quic.Config{TokenStore: tokens})
			if err != nil {
				t.Fatal(err)
			}
			<-conn.HandshakeComplete()
			r.eventually(tokens.unused.Load, "the client has a token")
			r.eventually(func() bool { ticket, _ := secure.ClientSessionCache.Get(server); return ticket != nil }, "the client has a ticket")
			if i == 1 && !conn.ConnectionState().TLS.DidResume {
				t.Errorf("%s: the session is not resumed", server)
			}
			used = conn.ConnectionState().Used0RTT
			_ = conn.CloseWithError(0, "")
		}
		return used
	}
	if !used("a.example", tokens, false) {
		t.Error("early data is refused")
	}
	if used("a.example", tokens, true) {
		t.Error("early data is taken from a client without a token")
	}
	if used("b.example", tokens, false) {
		t.Error("early data is taken where clients need certificates")
	}
}
