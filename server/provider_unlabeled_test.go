package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Each provider has an object called private, whose only labels belong to other programs.
func TestUnlabeledObjectGetsNoRouter(t *testing.T) {
	t.Parallel()
	port := portOf(serveHTTP(t, "private").addr)
	docker, consul, nomad := startDocker(t), weirtest.StartConsul(t), weirtest.StartNomad(t)
	docker.change(func() {
		docker.containers = []map[string]any{{
			"Id": "1", "Names": []string{"/private"}, "State": "running", "HostConfig": map[string]string{"NetworkMode": "host"},
			"Labels": map[string]string{"maintainer": "ada"}, "Ports": []map[string]any{{"PrivatePort": port, "Type": "tcp"}},
		}}
	})
	consul.Set(weirtest.ConsulInstance{Node: "n", NodeAddress: "127.0.0.1", ID: "1", Service: "private", Port: port, Tags: []string{"traefik.enable=true"}})
	nomad.Set(weirtest.NomadService{ID: "1", Service: "private", Address: "127.0.0.1", Port: port, Tags: []string{"version=1"}})
	for key, keys := range map[string]string{
		"docker":        fmt.Sprintf(`endpoint: "unix://%s"`, docker.socket),
		"consulCatalog": fmt.Sprintf("prefix: public, endpoint: { address: %q }", consul.Address),
		"nomad":         fmt.Sprintf("endpoint: { address: %q }", nomad.Address),
	} {
		text := func(more string) string {
			return webOnly + withRules(`providers: { providersThrottleDuration: 0s, %s: { %s%s } }
http: { routers: { named: { rule: "Path('/named')", service: private@%s } } }
`, key, keys, more, strings.ToLower(key))
		}
		r := start(t, text(""))
		published := func() bool {
			req, _ := http.NewRequest("GET", "http://"+r.addr("web"), nil)
			req.Host = "private"
			res, err := httpClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			res.Body.Close()
			return res.StatusCode != 404
		}
		if got := r.get("/named"); got != "private" || published() {
			t.Errorf("%s: its service responds with %q, and published is %t", key, got, published())
		}
		hash := r.State().ConfigHash
		r.mustReload(text(", exposedByDefault: true"))
		r.eventually(published, key+": the written key publishes it")
		if r.State().ConfigHash == hash {
			t.Errorf("%s: the history cannot tell the two configurations apart", key)
		}
		r.mustReload(text(""))
		r.eventually(func() bool { return !published() }, key+": its router is removed")
	}
}
