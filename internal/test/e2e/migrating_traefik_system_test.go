//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestMigratingFromTraefik sends the same requests through Traefik, through weir with Traefik's own files, and through weir with the example of
// the manual.
func TestMigratingFromTraefik(t *testing.T) {
	t.Parallel()
	servers, client, dir := startExampleServers(t), browser(t), t.TempDir()
	install := func(addr string) string {
		return fmt.Sprintf("global: { checkNewVersion: false, sendAnonymousUsage: false }\nentryPoints: { web: { address: %q } }\nproviders: { file: { directory: %q } }\nping: { entryPoint: web }\n",
			addr, filepath.Join(dir, "dynamic"))
	}
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	for _, example := range translations(t) {
		if example.program != "traefik" {
			continue
		}
		theirs, _ := servers.at(t, example.theirs)
		write("dynamic/site.yml", theirs)
		original, same := weirtest.FreeAddr(t), weirtest.FreeAddr(t)
		file := write("traefik.yml", install(original))
		weirtest.Start(t, "/opt/weir-test-deps-traefik/bin/traefik", []string{"--configFile=" + file}, func() bool {
			conn, err := net.DialTimeout("tcp", original, time.Second)
			if err != nil {
				return false
			}
			conn.Close()
			return answerTo(t, client, original, "a.test/alive") == "200  OK"
		})
		weirtest.Weir(t, install(same))
		ours, own := servers.at(t, example.ours)
		weirtest.Weir(t, ours)
		for _, request := range []string{"shop.example.com/", "shop.example.com/app/x", "a.test/alive", "a.test/none"} {
			want := answerTo(t, client, original, request)
			for name, addr := range map[string]string{"its own files": same, "the example": own} {
				if got := answerTo(t, client, addr, request); got != want {
					t.Errorf("%s with %s: weir answers %q, Traefik %q", request, name, got, want)
				}
			}
		}
		return
	}
	t.Error("the manual has no example for Traefik")
}
