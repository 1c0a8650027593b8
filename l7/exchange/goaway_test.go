package exchange

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/sni"
)

// secureTable has a Security for each name.
func secureTable(t testing.TB, of map[string]*HostTLS) *sni.Table[*HostTLS] {
	t.Helper()
	b := sni.NewBuilder[*HostTLS]()
	for name, security := range of {
		if err := b.Add(sni.Exact, name, security); err != nil {
			t.Fatal(err)
		}
	}
	return b.Build()
}

// Speaking is a Security of HTTP/2 with a certificate.
func Speaking(name string, c *weirtest.Certificate) *HostTLS {
	s := secured(name, c)
	s.Config.NextProtos = []string{"h2", "http/1.1"}
	return s
}

// Whatever ends a connection from weir's side is announced, what is under way or on its way is answered, and then it ends.
func TestHTTP2Leaves(t *testing.T) {
	t.Parallel() // it waits
	ca := weirtest.CA(t)
	security := Speaking("default", ca.Server("a.test", "127.0.0.1"))
	for _, tt := range []struct {
		name  string
		host  string // what the client connects to; crypto/tls sends no server name for an address
		word  string
		leave func(b *TestServer)
	}{
		{"drain", "a.test", "shutdown", func(b *TestServer) { b.Server.Drain() }},
		{"the entrypoint's end", "a.test", "entrypoint", func(b *TestServer) { b.Front.Retire() }},
		{"another certificate", "a.test", "certificate", func(b *TestServer) { b.Front.Renew(func(name string) bool { return name == "a.test" }) }},
		{"another certificate for the address", "127.0.0.1", "certificate", func(b *TestServer) {
			b.Front.Renew(func(name string) bool { return name == "127.0.0.1" })
		}},
		{"other settings", "a.test", "certificate", func(b *TestServer) {
			set := b.Set
			set.Security = secureTable(b.T, map[string]*HostTLS{"a.test": Speaking("default", ca.Server("a.test"))})
			b.Front.Set(set)
			b.Front.Renew(func(string) bool { return false })
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			release := make(chan struct{})
			b := NewTestServer(t, Setup{Security: security, Backends: []netip.AddrPort{Backend(t, func(w http.ResponseWriter, r *http.Request) {
				<-release
				_, _ = io.WriteString(w, "done")
			})}})
			b.Set.Security = secureTable(t, map[string]*HostTLS{tt.host: security})
			b.Front.Set(b.Set)
			w := b.DialH2(ca, tt.host)
			w.SendGet(1, "/")
			weirtest.Eventually(t, Patience, func() bool { return b.inPhase(waiting) == 1 }, "the request is at the server")
			resume := b.PauseTimers() // the second GOAWAY must wait for the client
			tt.leave(b)
			w.WantGracefulGoAway(3)
			resume()
			w.SendGet(5, "/") // this one is too late: nobody looks at it
			close(release)
			w.WantResponse(1, "200", "done")
			w.WantResponse(3, "200", "done")
			if err := w.ReadToEnd(); err != io.EOF {
				t.Error(err)
			}
			if r := w.Responses[5]; r != nil {
				t.Errorf("a request behind the last one is answered: %+v", r)
			}
			b.counted(SessionStats{Begun: 1, Streams: 2}, map[string]int64{"late": 1}, map[string]int64{tt.word: 1})
		})
	}
}

// Who does not answer the first word is told the second one all the same.
func TestHTTP2LeavesTheDeaf(t *testing.T) {
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{silent(t)}})
	w := b.DialH2C()
	w.SendGet(1, "/fine")
	w.WantResponse(1, "200", "fine")
	w.NoAcks = true
	b.Front.Retire()
	b.Elapse(3 * time.Second) // the delay of the second GOAWAY
	if err := w.ReadToEnd(); err != io.EOF || w.GoAway == nil || w.GoAway.LastStreamID != 1 || w.GoAway.ErrCode != xhttp2.ErrCodeNo {
		t.Error(err, w.GoAway)
	}
}

// A connection whose certificate and settings are those in force goes on, and so does one without TLS. One of HTTP/1 that has others
// ends with its next request.
func TestHTTP2RenewLeavesOthersAlone(t *testing.T) {
	ca := weirtest.CA(t)
	security := Speaking("default", ca.Server("a.test", "b.test"))
	b := NewTestServer(t, Setup{Security: security, Backends: []netip.AddrPort{silent(t)}})
	b.Set.Security = secureTable(t, map[string]*HostTLS{"a.test": security, "b.test": security})
	b.Front.Set(b.Set)
	kept, ended := b.DialH2(ca, "b.test"), b.DialH2(ca, "a.test")
	old, older := b.DialTLS(ca, "b.test"), b.DialTLS(ca, "a.test")
	for _, w := range []*H2Client{kept, ended} {
		w.SendGet(1, "/fine")
		w.WantResponse(1, "200", "fine")
	}
	ask := func(c net.Conn, host string) string {
		t.Helper()
		Send(t, c, "GET /fine HTTP/1.1\r\nHost: "+host+"\r\n\r\n")
		return ReadUntil(t, c, "\r\n\r\nfine")
	}
	fine := func() {
		t.Helper()
		if text := ask(old, "b.test"); strings.Contains(text, "Connection: close\r\n") {
			t.Errorf("it is ended: %q", text)
		}
	}
	fine()
	ask(older, "a.test")
	b.Front.Renew(func(name string) bool { return name == "a.test" })
	weirtest.Eventually(t, Patience, func() bool { // its turn comes behind that of the session
		due := false
		b.Server.each(func(w *worker) {
			w.clients.Each(func(c *downstreamconn.Conn) { due = due || c.RenewalDue(time.Now()) })
		})
		return due
	}, "its time has come")
	Has(t, ask(older, "a.test"), "Connection: close\r\n")
	Rest(t, older, false)
	if err := ended.ReadToEnd(); err != io.EOF {
		t.Error(err)
	}
	kept.SendGet(3, "/fine")
	kept.WantResponse(3, "200", "fine")
	fine()

	// One that is no longer for anybody is not one for which something else is in force.
	b.Set.Security = secureTable(t, nil)
	b.Front.Set(b.Set)
	b.Front.Renew(func(string) bool { return false })
	kept.SendGet(5, "/fine")
	kept.WantResponse(5, "200", "fine")
	if kept.GoAway != nil {
		t.Errorf("it is sent away: %v", kept.GoAway)
	}
}

// A handshake that is under way may have been shown the old certificate: the session that comes of it ends too.
func TestHTTP2RenewInHandshake(t *testing.T) {
	ca := weirtest.CA(t)
	shown, goOn := make(chan struct{}), make(chan struct{})
	security := Speaking("default", ca.Server("a.test"))
	certificate := security.Config.Certificates[0]
	security.Config.Certificates = nil
	security.Config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		close(shown)
		<-goOn
		return &certificate, nil
	}
	b := NewTestServer(t, Setup{Security: security, Backends: []netip.AddrPort{silent(t)}})
	c := tls.Client(b.Dial(), &tls.Config{RootCAs: ca.Pool(), ServerName: "a.test", NextProtos: []string{"h2"}})
	secure := make(chan error, 1)
	go func() { secure <- c.Handshake() }()
	<-shown
	b.Front.Renew(func(string) bool { return false })
	close(goOn)
	if err := <-secure; err != nil {
		t.Fatal(err)
	}
	w := NewH2Client(t, c)
	w.SendGet(1, "/fine")
	w.WantResponse(1, "200", "fine")
	if err := w.ReadToEnd(); err != io.EOF || w.GoAway == nil || w.GoAway.LastStreamID != 1 {
		t.Error(err, w.GoAway)
	}
}

// Many clients are led to another certificate one after the other, each without losing a request.
func TestRenewalIsSpread(t *testing.T) {
	const n = 20
	ca := weirtest.CA(t)
	security := Speaking("default", ca.Server("a.test"))
	b := NewTestServer(t, Setup{Security: security, Backends: []netip.AddrPort{silent(t)}})
	b.Set.Security = secureTable(t, map[string]*HostTLS{"a.test": security})
	b.Front.Set(b.Set)
	var clients []*H2Client
	for range n {
		w := b.DialH2(ca, "a.test")
		w.SendGet(1, "/fine")
		w.WantResponse(1, "200", "fine")
		clients = append(clients, w)
	}
	began := time.Now()
	b.Front.Renew(func(string) bool { return true })
	for _, w := range clients {
		if err := w.ReadToEnd(); err != io.EOF || w.GoAway == nil || w.GoAway.ErrCode != xhttp2.ErrCodeNo {
			t.Error(err, w.GoAway)
		}
	}
	if took := time.Since(began); took < (n-1)*downstreamconn.RenewalStep {
		t.Errorf("all have left within %v", took)
	}
}
