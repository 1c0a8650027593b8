package e2e_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestUpgradeOverHTTP3: at an upgrade, requests in progress end, and clients resume their TLS session with the new process. One that could not be
// told that its connection ends learns it as soon as it sends something.
func TestUpgradeOverHTTP3(t *testing.T) {
	t.Parallel()
	asked, release := make(chan struct{}), make(chan struct{})
	app := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			asked <- struct{}{}
			<-release
		}
		_, _ = io.WriteString(w, "hello")
	})
	ca := weirtest.CA(t)
	site := strings.Replace(secureSite(ca.Server("shop.test"), "", app), `"127.0.0.1:0" }`, `"`+weirtest.FreeAddr(t)+`", http3: {} }`, 1)
	w := weirtest.WeirToUpgrade(t, site)
	to, err := net.ResolveUDPAddr("udp", addressOf(t, w.WeirProcess, "secure"))
	if err != nil {
		t.Fatal(err)
	}
	remembers := tls.NewLRUClientSessionCache(1)
	// client returns a client with one socket. conn returns its last connection.
	client := func() (c *http.Client, socket *weirtest.DeafSocket, conn func() *quic.Conn) {
		socket = weirtest.NewDeafSocket(t)
		var last atomic.Pointer[quic.Conn]
		by := &quic.Transport{Conn: socket}
		tr := &http3.Transport{
			TLSClientConfig: &tls.Config{RootCAs: ca.Pool(), ClientSessionCache: remembers}, QUICConfig: &quic.Config{MaxIdleTimeout: 5 * time.Minute},
			Dial: func(ctx context.Context, _ string, c *tls.Config, q *quic.Config) (*quic.Conn, error) {
				conn, err := by.Dial(ctx, to, c, q)
				last.Store(conn)
				return conn, err
			},
		}
		t.Cleanup(func() {
			tr.Close()
			by.Close()
		})
		return &http.Client{Transport: tr, Timeout: soon}, socket, last.Load
	}
	get := func(c *http.Client, path string) error {
		res, err := c.Get("https://shop.test" + path)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		if body, err := io.ReadAll(res.Body); err != nil || string(body) != "hello" {
			return errors.Join(err, errors.New(res.Status+": "+string(body)))
		}
		return nil
	}

	lost, socket, before := client()
	weirtest.Eventually(t, soon, func() bool { return get(lost, "/") == nil }, "weir serves HTTP/3")
	socket.Deaf.Store(true)
	told, _, leaving := client()
	slow := make(chan error, 1)
	go func() { slow <- get(told, "/slow") }()
	<-asked
	upgradeWeir(t, w, "--probation", "0s")
	release <- struct{}{}
	if err := <-slow; err != nil {
		t.Errorf("the request in progress: %v", err)
	}
	select {
	case <-leaving().Context().Done():
	case <-time.After(soon):
		t.Fatal("the old process does not leave")
	}
	next, _, after := client()
	weirtest.Eventually(t, soon, func() bool { return get(next, "/") == nil }, "the new process serves HTTP/3")
	if !after().ConnectionState().TLS.DidResume {
		t.Error("the session is not resumed")
	}

	socket.Deaf.Store(false)
	stream, err := before().OpenStream()
	if err != nil {
		t.Fatalf("the client knows already that its connection has ended: %v", err)
	}
	if _, err := stream.Write(make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-before().Context().Done():
	case <-time.After(soon):
		t.Fatal("the client does not learn that its connection has ended")
	}
	var reset *quic.StatelessResetError
	if err := context.Cause(before().Context()); !errors.As(err, &reset) {
		t.Errorf("the old connection ends with %v", err)
	}
}
