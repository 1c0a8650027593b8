//go:build system

package packaging_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

const registriesConfig = `
entryPoints: { web: { address: "127.0.0.1:8080" } }
admin: { address: "127.0.0.1:9080" }
providers:
  consulCatalog: { watch: true, exposedByDefault: false }
  nomad: { watch: true, exposedByDefault: false }
`

// The checks are those of weir, since Nomad lists instances before they are ready.
const nomadJob = `
job "paper" {
  meta { version = "VERSION" }
  update {
    min_healthy_time = "1s"
    healthy_deadline = "5m"
  }
  group "paper" {
    count = 2
    network {
      port "http" {}
    }
    service {
      name     = "paper"
      port     = "http"
      provider = "nomad"
      tags = [
        "traefik.enable=true",
        "traefik.http.routers.paper.rule=PathPrefix(` + "`/paper`" + `)",
        "traefik.http.services.paper.loadbalancer.healthcheck.path=/paper/",
        "traefik.http.services.paper.loadbalancer.healthcheck.interval=1s",
      ]
      check {
        type     = "tcp"
        interval = "1s"
        timeout  = "1s"
      }
    }
    task "httpd" {
      driver = "raw_exec"
      config {
        command = "BUSYBOX"
        args    = ["httpd", "-f", "-p", "127.0.0.1:${NOMAD_PORT_http}", "-h", "PAGES"]
      }
      resources {
        cpu    = 20
        memory = 10
      }
    }
  }
}
`

// TestExampleConsulAndNomad registers services with the programs themselves, restarts one that loses its data, and updates a job.
func TestExampleConsulAndNomad(t *testing.T) {
	t.Parallel()
	h := containertest.Registries(t)
	weir, busybox, dir := weirtest.Binary(t), weirtest.Tool(t, "busybox"), t.TempDir()
	write := func(name, text string) string {
		t.Helper()
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return file
	}
	for _, page := range []string{"one/shop", "two/shop", "pages/paper"} {
		write(page+"/index.html", page)
	}
	log := filepath.Join(dir, "log")
	t.Cleanup(func() {
		if out, err := os.ReadFile(log); err == nil && t.Failed() {
			t.Logf("log of weir:\n%s", out)
		}
	})
	h.Run("sh", "-c", `"$0" httpd -p 127.0.0.1:8001 -h "$3/one"; "$0" httpd -p 127.0.0.1:8002 -h "$3/two"; "$1" run -c "$2" >"$3/log" 2>&1 &`,
		busybox, weir, write("weir.yaml", registriesConfig), dir)
	weirtest.WatchLogFile(t, filepath.Join(dir, "log"))
	get := func(path string) string {
		out, _ := h.TryRun("curl", "-s", "--max-time", "30", "-w", " %{http_code}", "http://127.0.0.1:8080"+path+"/")
		return out
	}
	becomes := func(path, want, what string) {
		t.Helper()
		weirtest.Eventually(t, soon, func() bool { return strings.HasSuffix(get(path), want) }, what)
	}
	register := func(port string) {
		h.Run("consul", "services", "register", "-name=shop", "-address=127.0.0.1", "-port="+port, "-tag=traefik.enable=true", "-tag=traefik.http.routers.shop.rule=PathPrefix(`/shop`)")
	}

	register("8001")
	becomes("/shop", "one/shop 200", "the service is served")
	register("8002")
	becomes("/shop", "two/shop 200", "it is reached at its new port")
	h.Run("consul", "maint", "-enable", "-service=shop")
	becomes("/shop", "503", "nothing reaches it during its maintenance")
	h.Run("consul", "maint", "-disable", "-service=shop")
	becomes("/shop", "two/shop 200", "it is served again")
	shows := func(text, what string) {
		t.Helper()
		weirtest.Eventually(t, soon, func() bool {
			if got := get("/shop"); got != "two/shop 200" {
				t.Fatalf("while Consul restarts, a request gets %q", got)
			}
			out, _ := h.TryRun(weir, "discovery", "--admin", "127.0.0.1:9080")
			return strings.Contains(out, text)
		}, what)
	}
	h.Run("pkill", "-x", "consul")
	shows("refused", "weir knows that Consul is away")
	h.Run("sh", "-c", `consul agent -dev -bind=127.0.0.1 -dns-port=-1 >/dev/null 2>&1 &`)
	shows("1 of 1 instances are missing", "Consul has lost the service")

	job := func(version string) string {
		return write("job.hcl", strings.NewReplacer("VERSION", version, "BUSYBOX", busybox, "PAGES", filepath.Join(dir, "pages")).Replace(nomadJob))
	}
	h.Run("nomad", "job", "run", job("1"))
	becomes("/paper", "pages/paper 200", "the job is served")
	updated := make(chan struct{})
	go func() {
		defer close(updated)
		if out, err := h.TryRun("nomad", "job", "run", job("2")); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	}()
	for updating := true; updating; {
		if got := get("/paper"); got != "pages/paper 200" {
			t.Errorf("during the update, a request gets %q", got)
		}
		select {
		case <-updated:
			updating = false
		case <-time.After(50 * time.Millisecond):
		}
	}
	h.Run("nomad", "job", "stop", "-purge", "paper")
	becomes("/paper", "404", "the stopped job is gone")
}
