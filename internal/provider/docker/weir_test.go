package docker

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	mobyswarm "github.com/moby/moby/api/types/swarm"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// shopLabels starts an HTTP server on 127.0.0.1 that responds with name, and returns the labels that route NAME.test to it.
func shopLabels(t *testing.T, name string) map[string]string {
	server := httptest.NewServer(respond(http.StatusOK, name))
	t.Cleanup(server.Close)
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	return map[string]string{
		"traefik.http.routers." + name + ".rule":                      "Host(`" + name + ".test`)",
		"traefik.http.services." + name + ".loadbalancer.server.port": port,
	}
}

// awaitPage waits until weir at addr responds with name to a request for NAME.test.
func awaitPage(t *testing.T, addr, name string) {
	t.Helper()
	weirtest.Await(t, time.Minute, func() string {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = name + ".test"
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); string(body) != name {
			return fmt.Sprintf("%s responds with %s: %s", req.Host, resp.Status, body)
		}
		return ""
	})
}

// TestWeirServesDocker29 runs the whole program with both providers against API 1.52.
func TestWeirServesDocker29(t *testing.T) {
	t.Parallel()
	d := startManager(t, mobyswarm.TaskStateRunning)
	d.Update(func(s *state) {
		s.MaxVersion = "1.52"
		s.Services[0].Spec.Labels = shopLabels(t, "web")
		s.Tasks[0].NetworksAttachments[0].Addresses[0] = netip.MustParsePrefix("127.0.0.1/8")
	})
	d.Run(weirtest.DockerContainer("shop", "127.0.0.1", shopLabels(t, "shop")))
	addr := weirtest.FreeAddr(t)
	config := fmt.Sprintf("entryPoints: { web: { address: %q } }\nproviders: { docker: { endpoint: %q }, swarm: { endpoint: %[2]q } }\n", addr, d.Endpoint)
	w := weirtest.Weir(t, config)
	awaitPage(t, addr, "shop")
	awaitPage(t, addr, "web")

	w.Reload(strings.Replace(config, "docker: {", "docker: { httpClientTimeout: 1m,", 1))
	d.Run(weirtest.DockerContainer("blog", "127.0.0.1", shopLabels(t, "blog")))
	awaitPage(t, addr, "blog")

	override(d, "/containers/json", respond(http.StatusOK, `[{"Id": "1", "Names": ["/broken"], "Labels": []}]`))
	d.Send(containerEvent("start", "broken"))
	weirtest.Await(t, time.Minute, func() string {
		if _, sources := w.Get("/api/v1/sources"); !strings.Contains(sources, "container broken") || !strings.Contains(sources, "cannot decode") {
			return "the broken container is not reported: " + sources
		}
		return ""
	})
	awaitPage(t, addr, "shop")
}
