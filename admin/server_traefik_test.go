package admin

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
)

// TestTraefiksAPI asks what programs for Traefik read.
func TestTraefiksAPI(t *testing.T) {
	const config = `{"entryPoints": {"web": {"address": ":80"}}, "log": {"level": "info"}, "accessLog": {}, "providers": {"docker": {}, "providersThrottleDuration": "2s"},
		"http": {
			"routers": {"till": {"rule": "Host(` + "`till.example`" + `)", "service": "till", "middlewares": ["short"]}, "shut": {"rule": "Path(` + "`/x`" + `)", "service": "unavailable@internal"}},
			"middlewares": {"short": {"stripPrefix": {"prefixes": ["/a"]}}},
			"services": {"till": {"loadBalancer": {"scheme": "http", "servers": [{"url": "http://10.0.0.1"}]}}}},
		"udp": {"routers": {"dns@docker": {"service": "dns@docker"}}}}`
	s := New(Options{
		Weir: &fixed{state: State{
			Version: "1.2.3",
			Routers: []Router{
				{Name: "till", Protocol: "http", Entrypoints: []string{"web"}, Priority: 20, Service: "till"}, {Name: "shut", Protocol: "http", Entrypoints: []string{"web"}}, {Name: "till", Protocol: "tcp"},
				{Name: "found@docker", Protocol: "http", Entrypoints: []string{"web"}, Rule: "Host(`found.example`)", Service: "found@docker", Middlewares: []string{"login@docker", "redirect-web@weir"}},
			},
			Services: []Service{{Name: "found@docker", Protocol: "http", Kind: "loadBalancer", Strategy: "wrr"}, {Name: "till", Protocol: "http", Kind: "loadBalancer"}, {Name: "named@http", Protocol: "http", Kind: "loadBalancer"}},
			Backends: []Backend{{Service: "till", Protocol: "http", Address: "10.0.0.1:80", Health: "up"}, {Service: "till", Protocol: "http", Address: "10.0.0.2:80", Health: "down"}, {Service: "found@docker", Protocol: "http", Address: "172.17.0.2:80"},
				{Service: "named@http", Protocol: "http", Address: "10.0.0.3:8080", Health: "down", Sources: []string{"server jam:8080"}}, {Service: "named@http", Protocol: "http", Address: "10.0.0.4:8080", Health: "up", Sources: []string{"server jam:8080"}}},
			Sources: []Source{{LeftOut: "http.routers.shut", Error: "no \"gone\""}, {LeftOut: "http.routers.lost", Error: "unknown matcher"}, {LeftOut: "tcp.services.db", Error: "no port"},
				{Service: "named@http", Protocol: "http", Source: "server jam:8080"}, {Service: "named@http", Protocol: "http", Source: "server unknown:80"}},
		}},
		Config: func(context.Context) ([]byte, error) { return []byte(config), nil },
	})
	for _, tt := range []struct {
		path  string
		code  int
		parts []string // of the response
	}{
		{"/api/version", 200, []string{`"Version":"1.2.3"`}},
		{"/api/overview", 200, []string{`"routers":{"total":4,"warnings":0,"errors":2}`, `"middlewares":{"total":2,`, `"providers":["docker"]`, `"accessLog":true`}},
		{"/api/rawdata", 200, []string{"Host(`till.example`)", `"till@file":{`, `"udpRouters":{"dns@docker":{`, `"usedBy":["till@file"]`}},
		{"/api/entrypoints", 200, []string{`"name":"web"`}},
		{"/api/http/routers/till@file", 200, []string{`"status":"enabled"`, `"using":["web"]`, `"priority":20`, `"provider":"file"`, `"middlewares":["short@file"]`}},
		{"/api/http/routers/shut@file", 200, []string{`"status":"disabled"`, `"error":["no \"gone\""]`}},
		{"/api/http/services/till@file", 200, []string{`"type":"loadbalancer"`, `"http://10.0.0.1:80":"UP"`, `"http://10.0.0.2:80":"DOWN"`}},
		{"/api/http/routers/lost@file", 200, []string{`"status":"disabled"`, `"error":["unknown matcher"]`, `"provider":"file"`}},
		{"/api/tcp/services/db@file", 200, []string{`"status":"disabled"`, `"error":["no port"]`}},
		{"/api/http/routers/found@docker", 200, []string{"Host(`found.example`)", `"provider":"docker"`, `"middlewares":["login@docker"]`}},
		{"/api/http/services/found@docker", 200, []string{`"servers":[{"url":"http://172.17.0.2:80"}]`, `"usedBy":["found@docker"]`, `"http://172.17.0.2:80":"UP"`}},
		{"/api/http/services/named@http", 200, []string{`"servers":[{"url":"http://jam:8080"},{"url":"http://unknown:80"}]`, `"serverStatus":{"http://jam:8080":"UP"}`}},
		{"/api/http/services/noop@internal", 200, []string{`"provider":"internal"`, `"status":"enabled"`}},
		{"/api/http/routers/gone@file", 404, []string{`"error"`}},
		{"/api/tcp/routers", 200, []string{"[]"}},
		{"/api/http/routers?status=disabled", 200, []string{`"shut@file"`}},
		{"/api/http/routers?per_page=x", 400, []string{"per_page"}},
	} {
		rec := call(t, s, "GET", tt.path, "")
		if rec.Code != tt.code {
			t.Errorf("%s: %d %s", tt.path, rec.Code, rec.Body)
		}
		for _, part := range tt.parts {
			if !strings.Contains(rec.Body.String(), part) {
				t.Errorf("%s: no %s in %s", tt.path, part, rec.Body)
			}
		}
	}
	var names []string
	for next := "1"; ; { // as Traefik's clients do
		rec := call(t, s, "GET", "/api/http/routers?per_page=1&page="+next, "")
		var page []struct{ Name string }
		if err := json.Unmarshal(rec.Body.Bytes(), &page); err != nil || len(page) != 1 {
			t.Fatalf("page %s: %v %s", next, err, rec.Body)
		}
		names = append(names, page[0].Name)
		if next = rec.Header().Get("X-Next-Page"); next == "1" {
			break
		}
	}
	if got := strings.Join(names, " "); got != "found@docker lost@file shut@file till@file" {
		t.Errorf("all pages: %s", got)
	}
}
