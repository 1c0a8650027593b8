package e2e_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// askUntilRefused sends requests until connections are refused. Each response must be complete.
func askUntilRefused(t *testing.T, c *http.Client, url string, served *atomic.Int64) {
	for {
		// If weir closes the connection between two requests, the client opens a new one, which is refused.
		resp, err := c.Get(url)
		if errors.Is(err, syscall.ECONNREFUSED) {
			return
		}
		if err != nil {
			t.Errorf("a request fails: %v", err)
			return
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != 200 || string(body) != "served" {
			t.Errorf("status %d, %q, %v", resp.StatusCode, body, err)
			return
		}
		served.Add(1)
	}
}

// TestStopUnderLoad stops weir under load. Every request that reached it is answered, and it exits with 0.
func TestStopUnderLoad(t *testing.T) {
	t.Parallel()
	arrived, answer := make(chan struct{}, 1), make(chan struct{})
	app := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			arrived <- struct{}{}
			<-answer
		}
		_, _ = io.WriteString(w, "served")
	})
	addr := weirtest.FreeAddr(t) // stays reserved while it must refuse connections
	w := weirtest.Weir(t, strings.Replace(site("", "", app), "127.0.0.1:0", addr, 1))

	var load sync.WaitGroup
	var served atomic.Int64
	for range 8 {
		c := browser(t)
		load.Go(func() { askUntilRefused(t, c, "http://"+addr+"/", &served) })
	}
	type outcome struct {
		resp *http.Response
		body string
		err  error
	}
	slow := make(chan outcome, 1)
	load.Go(func() {
		resp, err := browser(t).Get("http://" + addr + "/slow")
		if err != nil {
			slow <- outcome{err: err}
			return
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		slow <- outcome{resp, string(body), err}
	})
	within(t, arrived, "the slow request reaches its server")
	idle := dial(t, addr)
	send(t, idle, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	if statuses, _ := responses(t, idle, "GET"); statuses[0] != 200 {
		t.Fatalf("status %d", statuses[0])
	}
	weirtest.Eventually(t, soon, func() bool { return served.Load() > 100 }, "clients are served")

	w.Signal(syscall.SIGTERM)
	if rest, err := io.ReadAll(idle); err != nil || len(rest) > 0 {
		t.Errorf("a connection between requests ends with %q, %v", rest, err)
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "listeners closed") }, "weir accepts no more")
	if !refused(addr) {
		t.Error("weir accepts a connection while it stops")
	}
	close(answer)
	if got := within(t, slow, "the slow request is answered"); got.err != nil || got.body != "served" || !got.resp.Close {
		t.Errorf("the slow request: %+v, it must be answered with Connection: close", got)
	}
	load.Wait()
	if code := w.ExitCode(soon); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// TestHTTPCertificateIsReplacedOnDisk checks that a replaced certificate is served without a reload command, and that
// existing connections stay open.
func TestHTTPCertificateIsReplacedOnDisk(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	cert, renewed := ca.Server("shop.test"), ca.Server("shop.test")
	w := weirtest.Weir(t, secureSite(cert, "", goApp(t)))
	url := "https://" + addressOf(t, w, "secure") + "/said"
	clientOf := func() *http.Client {
		c := browser(t)
		c.Transport.(*http.Transport).TLSClientConfig = trusting(ca, "shop.test")
		return c
	}
	ask := func(c *http.Client) string {
		req, err := http.NewRequestWithContext(t.Context(), "GET", url, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = "shop.test"
		resp, _ := do(t, c, req)
		if resp.StatusCode != 200 {
			t.Errorf("status %d", resp.StatusCode)
		}
		return resp.TLS.PeerCertificates[0].SerialNumber.String()
	}
	old := clientOf()
	before := ask(old)
	install(t, renewed, cert)
	weirtest.Eventually(t, soon, func() bool { return ask(clientOf()) != before }, "the new certificate is served")
	if ask(old) != before {
		t.Error("the old connection was not kept")
	}
}
