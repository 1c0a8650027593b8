package e2e_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// h2transport returns a net/http client for HTTP/2 to shop.test at addr.
func h2transport(t *testing.T, ca *weirtest.Authority, addr string) *http.Client {
	t.Helper()
	tr := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}, TLSClientConfig: &tls.Config{RootCAs: ca.Pool(), ServerName: "shop.test"}, Protocols: new(http.Protocols)}
	tr.Protocols.SetHTTP2(true)
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr, Timeout: soon}
}

// TestHTTP2Stop checks that requests in progress are served when weir stops, and that clients send further ones elsewhere.
func TestHTTP2Stop(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	begun, release := make(chan struct{}), make(chan struct{})
	app := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		close(begun)
		<-release
		_, _ = io.WriteString(w, "done")
	})
	w := weirtest.Weir(t, secureSite(ca.Server("shop.test"), "", app))
	addr := addressOf(t, w, "secure")
	client := h2transport(t, ca, addr)
	type result struct {
		body string
		err  error
	}
	got := make(chan result)
	go func() {
		resp, err := client.Get("https://shop.test/")
		if err != nil {
			got <- result{err: err}
			return
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		got <- result{string(body), err}
	}()
	<-begun
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		w.Stop()
	}()
	weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(w.Log(), "msg=stopping") }, "weir is stopping")
	close(release)
	if r := <-got; r.err != nil || r.body != "done" {
		t.Errorf("%+v", r)
	}
	<-stopped
}

// TestHTTP2CertificateIsReplacedOnDisk checks that connections with the replaced certificate are renewed without losing a
// request, and that those of another server name are not disturbed.
func TestHTTP2CertificateIsReplacedOnDisk(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	shop, other := ca.Server("shop.test"), ca.Server("other.test")
	begun, release := make(chan struct{}, 1), make(chan struct{})
	app := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			begun <- struct{}{}
			<-release
		}
		_, _ = io.WriteString(w, "done")
	})
	text := secureSite(shop, "", app)
	text = strings.Replace(text, "rule: \"Host(`shop.test`)\"", "rule: \"Host(`shop.test`) || Host(`other.test`)\"", 1)
	text = strings.Replace(text, "certificates: [ ", fmt.Sprintf("certificates: [ { certFile: %s, keyFile: %s }, ", other.CertFile, other.KeyFile), 1)
	w := weirtest.Weir(t, text)
	addr := addressOf(t, w, "secure")
	old, undisturbed := framesTo(t, ca, addr, "shop.test"), framesTo(t, ca, addr, "other.test")
	request := func(name, path string) []string {
		return []string{":method", "GET", ":scheme", "https", ":authority", name, ":path", path}
	}
	old.ask(1, true, request("shop.test", "/wait")...)
	<-begun
	undisturbed.ask(1, true, request("other.test", "/")...)
	if status, _ := undisturbed.answer(1); status != "200" {
		t.Errorf("status %s", status)
	}
	before := w.Generation()
	install(t, ca.Server("shop.test"), shop)
	weirtest.Eventually(t, soon, func() bool { return w.Generation() > before }, "the new certificate is in force")
	old.ask(3, true, request("shop.test", "/")...) // the first GOAWAY may have arrived, but not the one with the last stream ID
	close(release)
	status, last := old.answer(1)
	more, err := old.end()
	if last = append(last, more...); status != "200" || err != io.EOF || len(last) != 2 || last[0] != 1<<31-1 || (last[1] != 1 && last[1] != 3) {
		t.Errorf("status %s, GOAWAYs %d, %v", status, last, err)
	}
	undisturbed.ask(3, true, request("other.test", "/")...)
	if status, last := undisturbed.answer(3); status != "200" || len(last) > 0 {
		t.Errorf("the connection of another server name: status %s, GOAWAYs %d", status, last)
	}
}
