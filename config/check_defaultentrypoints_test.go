package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestInterferingRouters(t *testing.T) {
	const text = `
entryPoints: { db: { address: ":3306" }, web: { address: ":80" } }
http:
  routers: { site: { entryPoints: [web], rule: "Path('/')", service: s } }
  services: { s: { reply: { status: 200 } } }
tcp:
  routers:
    db: { entryPoints: [db], rule: "HostSNI('*')", service: s }
    guest: { %s, service: s }
  services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ] } } }
`
	const secure = `rule: "HostSNI('a.test')", tls: { passthrough: true }`
	for guest, want := range map[string]string{
		secure:                              "db, where it delays the clients of tcp.routers.db",
		`rule: "HostSNI('*')"`:              "web, where it takes the plaintext connections of http.routers.site",
		secure + ", entryPoints: [db, web]": "",
	} {
		cfg, err := Parse("weir.yaml", []byte(strings.ReplaceAll(fmt.Sprintf(text, guest), "'", "`")))
		if err != nil {
			t.Fatal(err)
		}
		_, got, found := strings.Cut(fmt.Sprint(cfg.Warnings()), "also uses entrypoint ")
		if found != (want != "") || !strings.HasPrefix(got, want) {
			t.Errorf("%s: got the warning %q, want %q", guest, got, want)
		}
	}
}
