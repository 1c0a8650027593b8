package e2e_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// serve2 is serveHTTP for HTTP/2 with prior knowledge.
func serve2(t *testing.T, h http.HandlerFunc) *httptest.Server {
	t.Helper()
	s := httptest.NewUnstartedServer(h)
	s.Config.ErrorLog = quiet()
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return s
}

// plain2 returns a net/http client for HTTP/2 with prior knowledge.
func plain2(t *testing.T) *http.Client {
	t.Helper()
	tr := &http.Transport{DisableCompression: true, Protocols: new(http.Protocols)}
	tr.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(tr.CloseIdleConnections)
	return &http.Client{Transport: tr, Timeout: time.Minute}
}

// TestHTTP2ServerLeaves shuts one HTTP/2 server down with GOAWAY and kills another, under load. No repeatable request may
// fail.
func TestHTTP2ServerLeaves(t *testing.T) {
	t.Parallel()
	answer := func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(w, r.Body)
	}
	// A response that has begun cannot be repeated, so the server is killed when all clients wait for it.
	var hangs atomic.Bool
	var hanging atomic.Int32
	killed := func(w http.ResponseWriter, r *http.Request) {
		if !hangs.Load() {
			answer(w, r)
			return
		}
		hanging.Add(1)
		<-r.Context().Done()
	}
	const clients = 8
	servers := []*httptest.Server{serve2(t, answer), serve2(t, answer), serve2(t, killed)}
	config := func(n int) string {
		var list []string
		for _, s := range servers[:n] {
			list = append(list, s.Listener.Addr().String())
		}
		return strings.ReplaceAll(site("", ", slowStart: 0s", list...), "http://", "h2c://")
	}
	w := weirtest.Weir(t, config(3))
	url := "http://" + addressOf(t, w, "web") + "/"
	stop := make(chan struct{})
	var load sync.WaitGroup
	for i := range clients {
		c := browser(t)
		if i%2 == 0 {
			c = plain2(t)
		}
		load.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				want := strings.Repeat("x", n%3000)
				req, _ := http.NewRequest("PUT", url, bytes.NewReader([]byte(want)))
				resp, err := c.Do(req)
				if err != nil {
					t.Error(err)
					return
				}
				got, err := io.ReadAll(resp.Body)
				resp.Body.Close()
				if resp.StatusCode != 200 || string(got) != want || err != nil {
					t.Errorf("%d, %d bytes, %v, want %d bytes", resp.StatusCode, len(got), err, len(want))
					return
				}
			}
		})
	}
	served := func(n float64) {
		weirtest.Eventually(t, time.Minute, func() bool { return answered(t, w, "app", "2xx") > n }, "requests are not answered")
	}
	served(100)
	if err := servers[1].Config.Shutdown(t.Context()); err != nil { // sends GOAWAY
		t.Error(err)
	}
	served(answered(t, w, "app", "2xx") + 100)
	hangs.Store(true)
	weirtest.Eventually(t, time.Minute, func() bool { return hanging.Load() == clients }, "all clients wait for one server")
	hangs.Store(false)
	servers[2].CloseClientConnections() // without GOAWAY
	served(answered(t, w, "app", "2xx") + 100)
	w.Reload(config(1))
	served(answered(t, w, "app", "2xx") + 100)
	close(stop)
	load.Wait()
}
