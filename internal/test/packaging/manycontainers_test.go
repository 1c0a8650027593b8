//go:build system && dist

package packaging_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestManyContainers starts, restarts and removes hundreds of containers, while requests to another one go on. A bridge of Linux takes no
// more than 1,024.
func TestManyContainers(t *testing.T) {
	const containers = 300
	h := containertest.Docker(t)
	h.Run("docker", "load", "--input", h.Image("site:1", "hello from a container", "8080"))
	dir, weir := t.TempDir(), weirtest.Binary(t)
	conf, codes, stop := filepath.Join(dir, "weir.yaml"), filepath.Join(dir, "codes"), filepath.Join(dir, "stop")
	text := `
entryPoints: { web: { address: "127.0.0.1:8080" } }
admin: { address: "127.0.0.1:9080" }
providers: { providersThrottleDuration: 2s, docker: { endpoint: "` + h.Run("printenv", "DOCKER_HOST") + `" } }
`
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	h.Run("sh", "-c", `"$0" run -c "$1" >"$2" 2>&1 &`, weir, conf, weirtest.WatchLogFile(t, filepath.Join(dir, "log")))
	status := func(host string) string {
		out, _ := h.TryRun("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "30", "-H", "Host: "+host, "http://127.0.0.1:8080/")
		return out
	}
	metric := func(name string) int {
		for line := range strings.Lines(h.Run("curl", "-s", "http://127.0.0.1:9080/metrics")) {
			if value, ok := strings.CutPrefix(line, name+" "); ok {
				n, err := strconv.Atoi(strings.TrimSpace(value))
				if err != nil {
					t.Fatal(err)
				}
				return n
			}
		}
		t.Fatalf("no metric %s", name)
		return 0
	}
	h.Run("docker", "run", "--detach", "--expose", "8080", "--label", "traefik.http.routers.steady.rule=Host(`steady.example`)", "site:1")
	weirtest.Eventually(t, soon, func() bool { return status("steady.example") == "200" }, "the first container is served")
	h.Run("sh", "-c", `(while [ ! -e "$1" ]; do
		curl -s -o /dev/null -w '%{http_code}\n' --max-time 10 -H 'Host: steady.example' http://127.0.0.1:8080/; sleep 0.05
	done; echo end) >"$0" 2>&1 &`, codes, stop)

	for _, step := range []struct{ name, script, status string }{
		{"started", `seq $0 | xargs -P 8 -I N docker run --detach --name cN --expose 8080 --label 'traefik.http.routers.cN.rule=Host(` + "`cN.example`" + `)' site:1`, "200"},
		{"restarted", `seq -f c%.0f $0 | xargs -P 8 -n 10 docker restart --time 0`, "200"},
		{"removed", `seq -f c%.0f $0 | xargs -P 8 -n 10 docker rm --force`, "404"},
	} {
		began, reloads, done := time.Now(), metric("weir_config_generation"), filepath.Join(dir, step.name)
		h.Run("sh", "-c", `(if { `+step.script+`; } >"$1.log" 2>&1; then echo well; else echo badly; fi >"$1.part"; mv "$1.part" "$1") >/dev/null 2>&1 &`, strconv.Itoa(containers), done)
		weirtest.Eventually(t, 30*time.Minute, func() bool { _, err := os.Stat(done); return err == nil }, "all containers are "+step.name)
		took := time.Since(began)
		if result, err := os.ReadFile(done); err != nil || string(result) != "well\n" {
			log, _ := os.ReadFile(done + ".log")
			t.Fatalf("Docker has failed: %s", log[max(0, len(log)-2000):])
		}
		weirtest.Eventually(t, soon, func() bool {
			for _, i := range []int{1, containers / 2, containers} {
				if status(fmt.Sprintf("c%d.example", i)) != step.status {
					return false
				}
			}
			return true
		}, "weir has heard that the containers are "+step.name)
		reloads = metric("weir_config_generation") - reloads
		t.Logf("%d containers %s in %s, %d reloads", containers, step.name, took.Round(time.Second), reloads)
		if most := int(time.Since(began)/(2*time.Second)) + 4; reloads > most { // the first four follow each other at once
			t.Errorf("%d reloads, more than one each two seconds", reloads)
		}
	}

	if err := os.WriteFile(stop, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var answers string
	weirtest.Eventually(t, soon, func() bool {
		text, err := os.ReadFile(codes)
		answers = string(text)
		return err == nil && strings.HasSuffix(answers, "end\n")
	}, "the requests end")
	total, good := strings.Count(answers, "\n")-1, strings.Count(answers, "200\n")
	t.Logf("%d of %d requests to another container answered", good, total)
	if good != total || total == 0 {
		t.Errorf("%d of %d requests failed", total-good, total)
	}
}
