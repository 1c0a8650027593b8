package docker

import (
	"net/http"
	"strings"
	"testing"
)

const goodContainer = `{"Id": "1", "Names": ["/good"], "State": "running", "HostConfig": {"NetworkMode": "host"}}`

var containerLists = []struct{ name, body, want string }{
	{"wrong type", `[{"Id": "2", "Labels": [], "Names": ["/bad"]}, ` + goodContainer + `]`, `container bad \(fault\), container good`},
	{"wrong health", `[{"Id": "2", "Health": 1, "Names": ["/bad"]}, ` + goodContainer + `]`, `container bad \(fault\), container good`},
	{"wrong names", `[{"Id": "2", "Names": 1}, ` + goodContainer + `]`, `container 2 \(fault\), container good`},
	{"no object", `[7, ` + goodContainer + `]`, `container good, container unnamed \(fault\)`},
	{"null entry", `[null]`, `container unnamed \(fault\)`},
	{"no name", `[{"Id": "0123456789abcdef", "State": "running", "HostConfig": {"NetworkMode": "host"}}]`, "container 0123456789ab"},
	{"health as a string", `[` + strings.Replace(goodContainer, "{", `{"Health": "none", `, 1) + `]`, "container good"},
	{"invalid unused fields", `[` + strings.Replace(goodContainer, "{",
		`{"Mounts": 1, "NetworkSettings": {"Networks": {"a": {"MacAddress": "?", "IPv6Gateway": "fd00::1/64"}}}, `, 1) + `]`, "container good"},
	{"null", `null`, "error: cannot decode the response to GET .*/containers/json: it is not a list.*"},
	{"web page", `<html>`, "error: cannot decode .*"},
	{"empty", ``, "error: cannot decode .*"},
	{"cut after an entry", `[` + goodContainer, "error: cannot decode .*"},
	{"cut in an entry", `[{"Id": `, "error: cannot decode .*"},
	{"too many faults", `[` + strings.Repeat("1,", maxFaults) + `1]`, "error: .*more than 1000 entries are invalid.*"},
}

func TestDecodeContainers(t *testing.T) {
	t.Parallel()
	for _, tt := range containerLists {
		t.Run(tt.name, func(t *testing.T) {
			d := startDaemon(t)
			override(d, "/containers/json", respond(http.StatusOK, tt.body))
			watch(t, Options{Endpoint: d.Endpoint}).expect(t, tt.want)
		})
	}
}

func TestUndecodableEvent(t *testing.T) {
	t.Parallel()
	for _, event := range []string{`{"Actor": 7}`, "<html>"} {
		d := startDaemon(t)
		d.Update(func(s *state) { s.Manager = true })
		override(d, "/events", respond(http.StatusOK, event))
		for _, r := range []results{watch(t, Options{Endpoint: d.Endpoint}), followSwarm(t, Options{Endpoint: d.Endpoint})} {
			if got := r.until(t, func(r result) bool { return r.err != nil }); !strings.Contains(got.String(), "cannot decode") {
				t.Errorf("%s: got %s", event, got)
			}
		}
	}
}

// FuzzDecodeList checks that no response causes a panic, and that every container results in an object.
func FuzzDecodeList(f *testing.F) {
	for _, tt := range containerLists {
		f.Add(tt.body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		var c cluster
		c.containers, _ = decodeList[container](strings.NewReader(body))
		if got, _ := objects(c.containers, new(identity)); len(got) != len(c.containers) {
			t.Errorf("%d containers became %d objects", len(c.containers), len(got))
		}
		c.services, _ = decodeList[service](strings.NewReader(body))
		c.tasks, _ = decodeList[task](strings.NewReader(body))
		c.nodes, _ = decodeList[node](strings.NewReader(body))
		c.networks, _ = decodeList[network](strings.NewReader(body))
		c.own = c.networksOf(new(identity))
		if got := len(c.objects()) + len(c.faults()); got < len(c.services) {
			t.Errorf("%d services became %d objects", len(c.services), got)
		}
	})
}
