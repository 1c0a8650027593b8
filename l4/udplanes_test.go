package l4

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// startHTTP3Server responds with its name, and counts the handshakes for admin.example. With retry, it sends a Retry first.
func startHTTP3Server(t *testing.T, cert tls.Certificate, name string, retry bool, admin *atomic.Int64) string {
	t.Helper()
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	var resetKey quic.StatelessResetKey
	copy(resetKey[:], name)
	tr := &quic.Transport{Conn: socket, StatelessResetKey: &resetKey, VerifySourceAddress: func(net.Addr) bool { return retry }}
	ln, err := tr.ListenEarly(&tls.Config{
		NextProtos: []string{http3.NextProtoH3},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if hello.ServerName == "admin.example" {
				admin.Add(1)
			}
			return &cert, nil
		},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	server := &http3.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = io.WriteString(w, name)
	})}
	var running sync.WaitGroup
	running.Go(func() { _ = server.ServeListener(ln) })
	t.Cleanup(func() {
		tr.Close()
		server.Close()
		socket.Close()
		running.Wait()
	})
	return socket.LocalAddr().String()
}

// TestQUICNamesShareASocket: each connection of one client socket is routed and admitted by its own name.
func TestQUICNamesShareASocket(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("a.example", "b.example", "c.example", "admin.example").TLS
	b := newUDPTestServer(t, Options{})
	var admin atomic.Int64
	first, firstPool := b.service(upstream.Options{}, startHTTP3Server(t, cert, "first", false, &admin))
	second, secondPool := b.service(upstream.Options{}, startHTTP3Server(t, cert, "second", true, &admin))
	office := NewIPAllowList([]netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")})
	routes := func() *UDPRoute {
		var rules []UDPRule
		for _, r := range []*UDPRoute{
			{Name: "a", Service: first}, {Name: "b", Service: second}, {Name: "c", Service: first},
			{Name: "admin", Service: first, Middlewares: []Middleware{office}},
		} {
			rules = append(rules, UDPRule{Route: r, Rule: rule.Match{Name: "HostSNI", Args: []string{r.Name + ".example"}}})
		}
		route, err := NewUDPRouteByRule(rules)
		if err != nil {
			t.Fatal(err)
		}
		return route
	}
	e, addr := b.open("127.0.0.1:0", UDPOptions{}, routes())

	socket := new(roamingSocket)
	socket.move(t)
	way := &detour{PacketConn: socket, thought: net.UDPAddrFromAddrPort(addr)}
	way.to.Store(net.UDPAddrFromAddrPort(addr))
	shared := &quic.Transport{Conn: way}
	var dials atomic.Int64
	transport := &http3.Transport{
		TLSClientConfig: &tls.Config{RootCAs: ca.Pool()},
		Dial: func(ctx context.Context, _ string, tlsConfig *tls.Config, config *quic.Config) (*quic.Conn, error) {
			dials.Add(1)
			return shared.DialEarly(ctx, way.thought, tlsConfig, config)
		},
	}
	t.Cleanup(func() {
		transport.Close()
		shared.Close()
		socket.Close()
	})
	post := func(ctx context.Context, name string) (string, error) {
		request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+name+".example/", strings.NewReader(strings.Repeat("x", 20_000)))
		response, err := transport.RoundTrip(request)
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return string(body), err
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	expectServers := func(when string) {
		t.Helper()
		var requests sync.WaitGroup
		for name, want := range map[string]string{"a": "first", "b": "second", "c": "first"} {
			requests.Go(func() {
				if got, err := post(ctx, name); got != want {
					t.Errorf("%s, %s is served by %q: %v", when, name, got, err)
				}
			})
		}
		requests.Wait()
		if t.Failed() {
			t.FailNow()
		}
	}
	expectServers("at first")

	denied, giveUp := context.WithCancel(ctx)
	var request sync.WaitGroup
	request.Go(func() { _, _ = post(denied, "admin") })
	weirtest.Eventually(t, patience, func() bool { return e.Stats().Dropped[flow.Denied] > 0 }, "admin.example is denied")
	expectServers("next to a denied name")
	giveUp()
	request.Wait()

	e.Set(UDPOptions{IdleTimeout: time.Minute, MaxFlows: 1000}, routes())
	expectServers("after a reload")

	// The flows move to another entrypoint, as in an upgrade.
	flows := DetachFlows(e, func(PassedFlow) bool { return true })
	b.Hold()
	next := b.openOn(b.bind(addr), UDPOptions{}, routes())
	b.EndHold()
	if err := SteerFlows(next, flows); err != nil {
		t.Fatal(err)
	}
	continued := next.Continue(flows, func(key upstream.Key) (*upstream.Pool, *upstream.Backend) {
		if firstPool.Backends()[0].Key() == key {
			return firstPool, firstPool.Backends()[0]
		}
		return secondPool, secondPool.Backends()[0]
	})
	next.Resume()
	expectServers("after an upgrade")

	socket.move(t)
	expectServers("from another port")
	if continued != 3 || dials.Load() != 4 || admin.Load() != 0 {
		t.Errorf("%d flows have continued, after %d dials and %d handshakes for the denied name", continued, dials.Load(), admin.Load())
	}
}

func TestBursts(t *testing.T) {
	var all bursts
	for at := time.Second; at < 3*time.Second; at += burstGap {
		if a, b := all.add([]byte("a"), at), all.add([]byte("b"), at); a != time.Second || b != time.Second {
			t.Fatalf("at %v, the bursts have begun at %v and %v", at, a, b)
		}
	}
	if start := all.add([]byte("a"), 4*time.Second); start != 4*time.Second {
		t.Errorf("after a gap, the burst has begun at %v", start)
	}
}
