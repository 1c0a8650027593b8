//go:build system && vm

package vm

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestARM64 sends TCP, UDP and HTTP traffic through an emulated arm64 binary. The slim build has the same data path.
func TestARM64(t *testing.T) {
	dir := t.TempDir()
	build(t, "env", "GOARCH=arm64", "go", "build", "-tags", "slim", "-ldflags=-s -w", "-o", dir, "./cmd/weir")
	web := httptest.NewServer(weirtest.Always(http.StatusOK, "hello"))
	defer web.Close()
	admin, echo, site := weirtest.FreeAddr(t), weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	config := fmt.Appendf(nil, `
admin: {address: %[1]q}
listen: {tcp: {address: %[2]q, servers: [%[4]q]}, udp: {address: "%[2]s/udp", servers: [%[5]q]}}
entryPoints: {web: {address: %[3]q}}
http:
  routers: {web: {rule: 'Path("/")', service: web}}
  services: {web: {loadBalancer: {servers: [{url: %[6]q}]}}}
`, admin, echo, site, weirtest.Serve(t, weirtest.Echo).Addr, weirtest.EchoUDP(t).Addr, web.URL)
	if err := os.WriteFile(dir+"/weir.yaml", config, 0o600); err != nil {
		t.Fatal(err)
	}
	get := func(url string) string {
		out, _ := weirtest.TryRun(t, "curl", "-sf", "--noproxy", "*", url) // empty after an error
		return strings.TrimSpace(out)
	}
	t.Setenv("STATE_DIRECTORY", dir)
	ready := func() bool { return get(admin+"/readyz") != "" }
	weirtest.Start(t, "qemu-aarch64", []string{dir + "/weir", "run", dir + "/weir.yaml"}, ready)

	if got := get(site); got != "hello" {
		t.Errorf("HTTP: got %q, want hello", got)
	}
	for network, size := range map[string]int{"tcp": 1 << 20, "udp": 1200} {
		conn, err := net.Dial(network, echo)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(requestTimeout))
		for i := range 20 {
			sent, got := make([]byte, size), make([]byte, size)
			rand.Read(sent)
			go conn.Write(sent)
			if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, sent) {
				t.Fatalf("%s: echo %d differs from the data sent (%v)", network, i, err)
			}
		}
	}
}
