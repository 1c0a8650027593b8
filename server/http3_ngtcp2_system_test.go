//go:build system

package server

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestHTTP3Ngtcp2 loads 200 objects with a client of another library, from weir and through it to a server that speaks QUIC itself. In the
// middle, weir reloads, and the client changes its port: it takes another one by itself, or its NAT gives it one.
func TestHTTP3Ngtcp2(t *testing.T) {
	weirtest.Tool(t, "gtlsclient")
	const objects = 200
	content := func(i int) string { return strings.Repeat(fmt.Sprintf("%03d.", i), 1+i*i%2500) }
	var asked atomic.Int64
	middle, reloaded := make(chan struct{}), make(chan struct{})
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) == objects/2 {
			close(middle)
			<-reloaded
		}
		var i int
		_, _ = fmt.Sscanf(r.URL.Path, "/%d", &i)
		_, _ = fmt.Fprint(w, content(i))
	}))
	t.Cleanup(app.Close)
	own, secure := weirtest.CA(t).Server("localhost"), weirtest.FreeAddr(t)
	text := func(mark string) string {
		return fmt.Sprintf(`
entryPoints:
  web:  { address: %[2]q, http3: {} }
  quic: { address: "127.0.0.1:0/udp" }
http:
  routers: { web: { entryPoints: [web], rule: "Host(%[1]slocalhost%[1]s)", tls: {}, service: web, middlewares: [ mark ] } }
  middlewares: { mark: { headers: { customResponseHeaders: { X-Mark: %[3]q } } } }
  services: { web: { loadBalancer: { servers: [ { url: %[4]q } ] } } }
udp:
  routers: { quic: { rule: "HostSNI(%[1]slocalhost%[1]s)", service: quic } }
  services: { quic: { loadBalancer: { servers: [ { address: %[2]q } ] } } }
tls: { certificates: [ { certFile: %[5]q, keyFile: %[6]q } ] }
`, "`", secure, mark, app.URL, own.CertFile, own.KeyFile)
	}
	r := start(t, text("old"))
	load := func(addr string, flags ...string) {
		_, port, _ := net.SplitHostPort(addr)
		dir := t.TempDir()
		args := append([]string{"--quiet", "--exit-on-all-streams-close", "--change-local-addr=5ms", "--download=" + dir}, flags...)
		args = append(args, "127.0.0.1", port)
		for i := range objects {
			args = append(args, fmt.Sprintf("https://localhost:%s/%d", port, i))
		}
		if out, err := weirtest.TryRun(t, "gtlsclient", args...); err != nil {
			t.Errorf("gtlsclient %v: %v: %s", flags, err, out)
		}
		wrong := 0
		for i := range objects {
			if got, err := os.ReadFile(filepath.Join(dir, fmt.Sprint(i))); err != nil || string(got) != content(i) {
				wrong++
			}
		}
		if wrong > 0 {
			t.Errorf("through %s with %v, %d of %d objects are wrong or missing", addr, flags, wrong, objects)
		}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		load(secure)
	}()
	select {
	case <-middle:
		r.mustReload(text("new"))
		close(reloaded)
	case <-done:
		t.Fatal("the client has ended before the middle")
	}
	<-done
	load(r.addr("quic"))
	// Nobody but the client can say that it has another port then, so it asks only afterwards.
	load(r.addr("quic"), "--nat-rebinding", "--delay-stream=500ms")
	if flows := r.entrypoint("quic").Connections; flows < 4 {
		t.Errorf("%d flows: the client has not changed its port", flows)
	}
}
