package server

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestNomadProvider(t *testing.T) {
	file, a := serveHTTP(t, "file"), serveHTTP(t, "a")
	nomad := weirtest.StartNomad(t)
	host, text, err := net.SplitHostPort(a.addr)
	if err != nil {
		t.Fatal(err)
	}
	port, _ := strconv.Atoi(text)
	nomad.SetToken("secret")
	t.Setenv("NOMAD_ADDR", "http://"+nomad.Address)
	t.Setenv("NOMAD_TOKEN", "secret")
	r := start(t, "providers: { nomad: { watch: true, namespaces: [ one, two ] } }\n"+httpConfig("", "", file.addr))
	nomad.Set(
		weirtest.NomadService{ID: "1", Service: "web", Address: host, Port: port, Namespace: "one", Tags: []string{"traefik.http.routers.a.rule=PathPrefix(`/one`)"}},
		weirtest.NomadService{ID: "2", Service: "web", Address: "localhost", Port: port, Namespace: "two", Tags: []string{"traefik.http.routers.a.rule=PathPrefix(`/two`)"}},
	)
	r.eventually(func() bool { return r.get("/one") == "a" && r.get("/two") == "a" }, "the services of both namespaces are served")
	nomad.SetToken("other")
	r.eventually(func() bool {
		s := r.sourceStatus("nomad-one")
		return len(s) == 1 && strings.Contains(s[0].Error, "read-job")
	}, "the missing right is named")
	if got := r.get("/one"); got != "a" {
		t.Errorf("without a valid token: %q", got)
	}
}
