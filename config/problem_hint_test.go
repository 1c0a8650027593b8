package config

import (
	"strings"
	"testing"
)

func TestHints(t *testing.T) {
	const (
		web     = "entryPoints: { web: { address: ':80' } }\n"
		servers = "servers: [ { url: 'http://10.0.0.1' } ]"
	)
	service := func(keys string) string { return "http: { services: { s: { " + keys + " } } }" }
	for document, want := range map[string]string{
		"entryPoints: { web: { address: 8080 } }":                                                             `write ":8080" to listen on that port`,
		"tcp: { services: { s: { loadBalancer: { servers: [ { address: 5432 } ] } } } }":                      `write it like "10.0.0.1:5432"`,
		web + "http: { routers: { r: { service: noop@internal } } }":                                          "write it like rule: Host(`shop.example.com`)",
		web + "http: { routers: { r: { rule: '', service: noop@internal } } }":                                "write it like rule: Host(`shop.example.com`)",
		web + "http: { routers: { r: { rule: 'Host(`a`)', service: noop@internal, entryPoints: [other] } } }": "there is only web",
		service("loadBalancer: { servers: [ { weight: 1 } ] }"):                                               "write it like url: http://10.0.0.9:8080",
		service("loadBalancer: { " + servers + " }, healthcheck: { path: / }"):                                "it belongs under loadBalancer: indent it further",
		service("loadBalancer: { " + servers + ", strategy: roundrobin }"):                                    `did you mean "wrr"?`,
		service("loadBalancer: { " + servers + ", strategy: ip_hash }"):                                       `did you mean "hrw"?`,
		service("loadBalancer: { " + servers + ", onUnhealthy: roundrobin }"):                                 "one of keep, close",
	} {
		_, err := Parse("x.yaml", []byte(document))
		if got := problemsOf(t, err); len(got) != 1 || got[0].Hint != want {
			t.Errorf("%s\ngives %v\nwant the hint %s", document, got, want)
		}
	}
}

func TestRelativeFileNamesTheWorkingDirectory(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for file, want := range map[string]bool{"site.pem": true, dir + "/site.pem": false} {
		err := mustParse(t, "x.yaml", "tls: { certificates: [ { certFile: "+file+", keyFile: "+file+" } ] }").CheckFiles()
		if err == nil || strings.Contains(err.Error(), "working directory, "+dir) != want {
			t.Errorf("%s: %v", file, err)
		}
	}
}
