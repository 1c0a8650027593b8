//go:build system

package packaging_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestExampleDockerHosts runs weir on two machines with a Docker each. Each serves the containers of both.
func TestExampleDockerHosts(t *testing.T) {
	t.Parallel()
	weir, dir := weirtest.Binary(t), t.TempDir()
	key := filepath.Join(dir, "key")
	if err := os.WriteFile(key, []byte("AAECAwQFBgcICQoLDA0ODw==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	hosts := []*containertest.Host{containertest.Docker(t), containertest.Docker(t)}
	containertest.Connect(hosts[0], hosts[1])
	run := func(i int) {
		t.Helper()
		conf, log := filepath.Join(dir, fmt.Sprint(i, ".yaml")), filepath.Join(dir, fmt.Sprint(i, ".log"))
		text := fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:8080" } }
admin: { address: "127.0.0.1:9080" }
providers: { docker: { endpoint: "%s" } }
cluster: { name: test, node: lb-%d, bind: "10.99.0.%d:7946", join: ["10.99.0.1", "10.99.0.2"], keyFile: "%s", stateFile: "%s" }
`, socketOf(hosts[i]), i+1, i+1, key, filepath.Join(dir, fmt.Sprint(i, ".json")))
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		hosts[i].Run("sh", "-c", `"$0" run -c "$1" >>"$2" 2>&1 & echo $! >"$3"`, weir, conf, weirtest.WatchLogFile(t, log),
			filepath.Join(dir, fmt.Sprint(i, ".pid")))
		t.Cleanup(func() {
			if out, err := os.ReadFile(log); err == nil && t.Failed() {
				t.Logf("log of node %d:\n%s", i, out)
			}
		})
	}
	page := func(i int, name string) string {
		out, _ := hosts[i].TryRun("curl", "-s", "--max-time", "30", "-H", "Host: "+name+".example", "http://127.0.0.1:8080/")
		return out
	}
	for i, h := range hosts {
		h.Run("docker", "load", "--input", h.Image("site:1", fmt.Sprint("hello from host ", i), "8080"))
		run(i)
	}
	for _, h := range hosts {
		weirtest.Eventually(t, soon, func() bool {
			out, _ := h.TryRun(weir, "cluster", "nodes", "--admin", "127.0.0.1:9080")
			return strings.Count(out, "alive") == 2
		}, "the nodes see each other")
	}
	for i, h := range hosts { // both have the address 172.17.0.2
		name := fmt.Sprint("site", i)
		began := time.Now()
		h.Run("docker", "run", "--detach", "--name", name, "--publish", "8080", "--label", "traefik.http.routers."+name+".rule=Host(`"+name+".example`)", "site:1")
		for j := range hosts {
			weirtest.Eventually(t, soon, func() bool { return page(j, name) == fmt.Sprint("hello from host ", i) }, fmt.Sprintf("host %d serves %s", j, name))
		}
		t.Logf("served by both hosts after %s, with the start of the container", time.Since(began))
	}

	// weir dies on one machine, and is started again. Its container runs on.
	hosts[0].Run("sh", "-c", `kill -KILL "$(cat "$0")"`, filepath.Join(dir, "0.pid"))
	sources := func() string {
		out, _ := hosts[1].TryRun(weir, "discovery", "--admin", "127.0.0.1:9080")
		return out
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(sources(), "has been silent") }, "the death is noticed")
	if got := page(1, "site0"); got != "hello from host 0" {
		t.Errorf("without weir at its host, the container answers %q", got)
	}
	run(0)
	weirtest.Eventually(t, soon, func() bool {
		return !strings.Contains(sources(), "has been silent") && page(0, "site1") == "hello from host 1"
	}, "all is well again")

	hosts[0].Run("docker", "kill", "site0")
	weirtest.Eventually(t, soon, func() bool { return !strings.Contains(page(1, "site0"), "hello") }, "the other host knows that the container has ended")
}
