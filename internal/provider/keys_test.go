package provider

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// storeOf splits lines of the form KEY = VALUE.
func storeOf(text string) map[string]string {
	pairs := make(map[string]string)
	for line := range strings.Lines(text) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), " = "); ok {
			pairs[key] = value
		} else if key != "" {
			pairs[strings.TrimSuffix(key, " =")] = ""
		}
	}
	return pairs
}

// shown returns items and refusals, one a line.
func shown(items []Item, refused []Refusal) string {
	var lines []string
	var flat func(path string, value any)
	flat = func(path string, value any) {
		switch v := value.(type) {
		case map[string]any:
			for key, inner := range v {
				flat(path+"."+key, inner)
			}
			if len(v) == 0 {
				lines = append(lines, path+"={}")
			}
		case []any:
			for i, inner := range v {
				flat(fmt.Sprintf("%s[%d]", path, i), inner)
			}
			if len(v) == 0 {
				lines = append(lines, path+"=[]")
			}
		default:
			lines = append(lines, fmt.Sprintf("%s=%v", path, v))
		}
	}
	for _, i := range items {
		flat(i.Path, i.Value)
	}
	slices.Sort(lines)
	for _, r := range refused {
		lines = append(lines, fmt.Sprintf("refused %s of %s: %s", r.Path, r.From, r.Reason))
	}
	return strings.Join(lines, "\n")
}

func TestKeys(t *testing.T) {
	tests := []struct{ name, keys, want string }{
		{"a router with its service", `
			http/routers/Web/rule = Host(` + "`a`" + `)
			http/routers/Web/entryPoints/0 = web
			http/routers/Web/entryPoints/1 = other
			http/routers/Web/middlewares = auth, strip@file
			http/routers/Web/service = app
			http/services/app/loadBalancer/servers/0/url = http://10.0.0.1:80`, `
			http.routers.Web@etcd.entryPoints[0]=web
			http.routers.Web@etcd.entryPoints[1]=other
			http.routers.Web@etcd.middlewares=auth@etcd,strip@file
			http.routers.Web@etcd.rule=Host(` + "`a`" + `)
			http.routers.Web@etcd.service=app@etcd
			http.services.app@etcd.loadBalancer.servers[0].url=http://10.0.0.1:80`},
		{"fields in any letter case", `
			HTTP/Routers/a/SERVICE = b
			http/routers/a/Rule = x`, `
			http.routers.a@etcd.Rule=x
			http.routers.a@etcd.SERVICE=b@etcd`},
		{"entries in the order of their numbers, with gaps", `
			http/middlewares/m/chain/middlewares/10 = c
			http/middlewares/m/chain/middlewares/2 = b
			http/middlewares/m/chain/middlewares/0 = a`, `
			http.middlewares.m@etcd.chain.middlewares[0]=a@etcd
			http.middlewares.m@etcd.chain.middlewares[1]=b@etcd
			http.middlewares.m@etcd.chain.middlewares[2]=c@etcd`},
		{"names with dots and of digits", `
			http/routers/my.app/rule = x
			http/routers/7/rule = y`, `
			http.routers.7@etcd.rule=y
			http.routers.my.app@etcd.rule=x`},
		{"every kind of reference", `
			http/middlewares/e/errors/service = s
			http/routers/r/tls/options = o
			http/routers/q/tls/options = default
			http/services/b/loadBalancer/serversTransport = t
			http/services/b/loadBalancer/servers/0/url = http://a
			http/services/f/failover/service = a
			http/services/f/failover/fallback = b@docker
			http/services/h/highestRandomWeight/services/0/name = a
			http/services/m/mirroring/service = a
			http/services/m/mirroring/mirrors/0/name = b
			http/services/w/weighted/services/0/name = a
			http/services/w/weighted/services/0/weight = 3
			tcp/services/w/weighted/services/0/name = a`, `
			http.middlewares.e@etcd.errors.service=s@etcd
			http.routers.q@etcd.tls.options=default
			http.routers.r@etcd.tls.options=o@etcd
			http.services.b@etcd.loadBalancer.serversTransport=t@etcd
			http.services.b@etcd.loadBalancer.servers[0].url=http://a
			http.services.f@etcd.failover.fallback=b@docker
			http.services.f@etcd.failover.service=a@etcd
			http.services.h@etcd.highestRandomWeight.services[0].name=a@etcd
			http.services.m@etcd.mirroring.mirrors[0].name=b@etcd
			http.services.m@etcd.mirroring.service=a@etcd
			http.services.w@etcd.weighted.services[0].name=a@etcd
			http.services.w@etcd.weighted.services[0].weight=3
			tcp.services.w@etcd.weighted.services[0].name=a@etcd`},
		{"a service without servers answers 503", `
			http/services/a/loadBalancer/passHostHeader = false
			http/services/b/loadBalancer/servers =`, `
			http.services.a@etcd.loadBalancer.passHostHeader=false
			http.services.a@etcd.loadBalancer.servers=[]
			http.services.b@etcd.loadBalancer.servers=[]`},
		{"a server that is there twice", `
			tcp/services/a/loadBalancer/servers/0/address = 10.0.0.1:1
			tcp/services/a/loadBalancer/servers/1/address = 10.0.0.1:1
			tcp/services/a/loadBalancer/servers/5/address = 10.0.0.2:1`, `
			tcp.services.a@etcd.loadBalancer.servers[0].address=10.0.0.1:1
			tcp.services.a@etcd.loadBalancer.servers[1].address=10.0.0.2:1`},
		{"switches", `
			http/middlewares/zip/compress =
			tcp/routers/a/tls = true
			tcp/routers/b/tls = false
			tcp/routers/b/tls/options = x`, `
			http.middlewares.zip@etcd.compress=true
			tcp.routers.a@etcd.tls=true
			tcp.routers.b@etcd={}`},
		{"numbers as keys of a map", `
			http/middlewares/e/errors/statusRewrites/404 = 503
			http/middlewares/h/headers/customRequestHeaders/1 = x`, `
			http.middlewares.e@etcd.errors.statusRewrites.404=503
			http.middlewares.h@etcd.headers.customRequestHeaders.1=x`},
		{"directories, doubled slashes, values of directories", `
			http/ =
			http/routers/ = x
			http/routers/a = directory
			http//routers/a/rule = y
			enable = true`, `
			http.routers.a@etcd.rule=y`},
		{"what is wrong costs its object only", `
			http/routers/a@b/rule = x
			http/routers/good/rule = x
			http/things/a/rule = x
			backends/a/servers/b/url = http://a`, `
			http.routers.good@etcd.rule=x
			refused backends of key traefik/backends: unknown section: http, tcp, udp and tls are known
			refused http.routers.a@b@etcd of key traefik/http/routers/a@b: the name has an @, which separates names from providers
			refused http.things of key traefik/http/things: unknown key: routers, services, middlewares, serversTransports are known`},
		{"TLS", `
			tls/certificates/0/certFile = PEM
			tls/options/modern/minVersion = VersionTLS13`, `
			tls.certificates.0@etcd.certFile=PEM
			tls.options.modern@etcd.minVersion=VersionTLS13`},
		{"nothing", ``, ``},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			want := strings.ReplaceAll(strings.TrimSpace(tt.want), "\t", "")
			if diff := cmp.Diff(want, shown(Keys("etcd", "traefik", storeOf(tt.keys)))); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestDocumentIsNotChanged checks that the same document gives the same again.
func TestDocumentIsNotChanged(t *testing.T) {
	document := map[string]any{"http": map[string]any{
		"Routers":  map[string]any{"a": map[string]any{"service": "b", "middlewares": []any{"c", "d@file"}}},
		"services": map[string]any{"b": map[string]any{"loadBalancer": map[string]any{"servers": []any{map[string]any{"url": "http://a"}}}}},
	}}
	before := fmt.Sprint(document)
	from := func(path ...string) string { return strings.Join(path, " ") }
	first := shown(Document("http", document, from))
	if after := fmt.Sprint(document); after != before {
		t.Errorf("the document was %s and is %s", before, after)
	}
	if !strings.Contains(first, "middlewares[0]=c@http\nhttp.routers.a@http.middlewares[1]=d@file") {
		t.Errorf("got %s", first)
	}
}

func TestConfigures(t *testing.T) {
	nothing := map[string]any{}
	for _, tt := range []struct {
		document map[string]any
		want     bool
	}{
		{nil, false},
		{map[string]any{"http": nothing}, false},
		{map[string]any{"http": ""}, false},
		{map[string]any{"status": "ok", "http": map[string]any{"code": "5"}}, false},
		{map[string]any{"HTTP": map[string]any{"Routers": nothing}}, true},
		{map[string]any{"tls": map[string]any{"certificates": []any{}}}, true},
	} {
		if got := Configures(tt.document); got != tt.want {
			t.Errorf("%v: %v", tt.document, got)
		}
	}
}

func FuzzKeys(f *testing.F) {
	f.Add("http/routers/a/rule", "x", "http/routers/a", "y")
	f.Add("http/services/a/loadBalancer/servers/0/url", "unix:", "HTTP/services/a/loadbalancer/servers/x", "")
	f.Add("tls/certificates/99999999999999999999/a", "", "tls/certificates/[0]/a", "")
	f.Fuzz(func(t *testing.T, a, x, b, y string) {
		pairs := map[string]string{a: x, b: y}
		first := shown(Keys("p", "r", pairs))
		if again := shown(Keys("p", "r", pairs)); again != first {
			t.Errorf("first %s\nthen %s", first, again)
		}
	})
}
