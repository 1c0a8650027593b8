//go:build system

package packaging_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestExampleCompose(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-1*.tar")
	dir := t.TempDir()
	for _, name := range []string{"compose.yaml", "weir.yaml"} {
		text, err := os.ReadFile(filepath.Join("../../../examples/compose", name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	openToAll(t, dir)
	h := containertest.Docker(t)
	h.Run("docker", "load", "--input", image)
	h.Run("docker", "load", "--input", h.Image("nginx:stable", "hello from the site", "80"))
	compose := func(args ...string) string {
		t.Helper()
		return h.Run("docker-compose", append([]string{"--project-directory", dir}, args...)...)
	}
	compose("up", "--detach", "--wait")
	weirtest.Eventually(t, soon, func() bool { // weir is ready even if it has started before the site
		return strings.Count(compose("exec", "-T", "weir", "weir", "servers"), " up ") == 2
	}, "weir finds the containers")
	if got := h.Run("curl", "-sS", "http://localhost:8080/"); got != "hello from the site" {
		t.Errorf("weir answers %q", got)
	}
	compose("up", "--detach", "--wait", "--scale", "site=3")
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(compose("exec", "-T", "weir", "weir", "servers"), "\n") && strings.Count(compose("exec", "-T", "weir", "weir", "servers"), " up ") == 3
	}, "weir finds the new container")
	compose("down")
}

// TestExampleKubernetes also replaces all pods of weir and of its service, while clients go on. Then it tries the Gateway API in the same cluster.
func TestExampleKubernetes(t *testing.T) {
	t.Parallel()
	image := file(t, firstRelease(t), "weir-1*.tar")
	h := containertest.Kubernetes(t)
	importForCharts(h, image)
	h.Import(h.Image("site:1", "hello from a pod", "8080"))
	manifests, err := filepath.Abs("../../../examples/kubernetes/weir.yaml")
	if err != nil {
		t.Fatal(err)
	}
	site, err := filepath.Abs("testdata/site.yaml")
	if err != nil {
		t.Fatal(err)
	}
	h.Run("kubectl", "apply", "-f", site, "-f", manifests)
	h.Run("kubectl", "rollout", "status", "--timeout=5m", "deployment/weir", "deployment/site")
	url := "http://" + h.Run("kubectl", "get", "service", "weir", "-o", "jsonpath={.spec.clusterIP}") + "/"
	ask := func() {
		if got, err := h.TryRun("curl", "-sS", "--max-time", "30", url); got != "hello from a pod" {
			t.Errorf("weir answers %q, %v", got, err)
		}
	}
	// The name servers of a new cluster know no pods at first, and each pod of weir asks them on its own.
	urls := []string{url}
	for ip := range strings.FieldsSeq(h.Run("kubectl", "get", "pods", "-l", "app=weir", "-o", "jsonpath={.items[*].status.podIP}")) {
		urls = append(urls, "http://"+ip+":8080/")
	}
	for _, url := range urls {
		weirtest.Eventually(t, 2*soon, func() bool {
			got, _ := h.TryRun("curl", "-sS", "--max-time", "30", url)
			return got == "hello from a pod"
		}, "weir at "+url+" has found the pods of the site")
	}
	over := make(chan struct{})
	go func() {
		defer close(over)
		for _, deployment := range []string{"deployment/weir", "deployment/site"} {
			if out, err := h.TryRun("kubectl", "rollout", "restart", deployment); err != nil {
				t.Errorf("%v: %s", err, out)
			}
			if out, err := h.TryRun("kubectl", "rollout", "status", "--timeout=5m", deployment); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		}
	}()
	for {
		select {
		case <-over:
			ask()
			checkGatewayExample(t, h)
			checkChart(t, h)
			return
		default:
			ask()
		}
	}
}
