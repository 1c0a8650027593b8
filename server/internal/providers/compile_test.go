package providers

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// TestCertificatesOfProviders checks that a provider's certificates are served beside those of the files, and that a broken one costs itself only.
func TestCertificatesOfProviders(t *testing.T) {
	ca := weirtest.CA(t)
	own, theirs := ca.Server("own.example"), ca.Server("theirs.example")
	cfg := parttest.Parse(t, fmt.Sprintf(`
entryPoints: { web: { address: ":443" } }
providers: { docker: {} }
tls: { certificates: [ { certFile: %q, keyFile: %q } ] }
`, own.CertFile, own.KeyFile))
	pair := func(cert, key string) map[string]any {
		return map[string]any{"certFile": string(parttest.Read(t, cert)), "keyFile": string(parttest.Read(t, key))}
	}
	compiled, rejected := mustCompile(t, cfg, &Results{objects: []*config.Provided{
		{Path: "tls.certificates.0@kv", From: "key 0", Value: pair(theirs.CertFile, own.KeyFile)},
		{Path: "tls.certificates.1@kv", From: "key 1", Value: pair(theirs.CertFile, theirs.KeyFile)},
	}})
	if len(rejected) != 1 || rejected[0].provider != "kv" || rejected[0].File != "key 0" {
		t.Errorf("left out: %v", rejected)
	}
	var served []*tls.Certificate
	for _, p := range compiled.Certificates {
		c, err := p.Load()
		if err != nil {
			t.Fatal(err)
		}
		served = append(served, c)
	}
	index := plan.NewCertificateIndex(served)
	for name, want := range map[string]*x509.Certificate{"own.example": parttest.Leaf(t, own), "theirs.example": parttest.Leaf(t, theirs), "else.example": parttest.Leaf(t, own)} {
		if got := index.ForName(name, false); len(got) != 1 || !got[0].Leaf.Equal(want) {
			t.Errorf("the certificate for %s is another one", name)
		}
	}
}

// newManager returns a manager that runs no provider.
func newManager(cfg *config.Config, stateDir string, log io.Writer) *Manager {
	loop := control.NewLoop(slog.New(slog.NewTextHandler(log, nil)), false)
	topo := topology.New(loop)
	return New(loop, topo, node.New(loop, topo, "test"), cfg, stateDir)
}

func compilePlan(cfg *config.Config) (*plan.Plan, error) {
	contents, err := plan.ReadFiles(cfg)
	if err != nil {
		return nil, err
	}
	return plan.Compile(noPlugins, cfg, contents)
}

var noPlugins = new(plan.CustomMiddlewares)

func mustCompile(t *testing.T, cfg *config.Config, results *Results) (*plan.Plan, []Rejection) {
	t.Helper()
	c, err := Compile(cfg, results.Objects(), compilePlan)
	if err != nil {
		t.Fatal(err)
	}
	return c.Plan, c.Rejected
}

// providedOf converts items for config.
func providedOf(items []provider.Item) (all []config.Provided) {
	for _, i := range items {
		all = append(all, config.Provided{Path: i.Path, From: i.From, Value: i.Value})
	}
	return all
}

// TestLabelsWithoutEffectLetNobodyIn has labels that demand a login, with a mistake that keeps them from it.
func TestLabelsWithoutEffectLetNobodyIn(t *testing.T) {
	cfg := parttest.Parse(t, `
entryPoints: { web: { address: ":80" } }
providers: { docker: {} }
http: { middlewares: { login: { ipAllowList: { sourceRange: 10.0.0.1 } } } }
`)
	for _, tt := range []struct {
		labels string // without traefik. before each
		open   bool
	}{
		{"http.routers.a.middlewares=login@file", true},
		{"http.routers.a.middlewares[0]=login@file", true},
		{"http.routers.a=x http.routers.a.middlewares=login@file", true},
		{"http.routers.a.middlewares[x]=login@file", false},
		{"http.routers.a.middlewares=login@file http.routers.a.middlewares[0]=login@file", false},
		{"http.routers.a[x].middlewares=login@file", false},
		{"http.routers.a.middleware=login@file", false},
		{"http.router.a.middlewares=login@file", false},
		{"http.router.a.middlewares=login@file http.routers.a.service=app http.services.app.loadbalancer.server.port=80", false},
		{"httpx.routers.a.middlewares=login@file", false},
		{"http.routers.a.tls=ja http.routers.a.tls.options=default", false},
		{"enabled=false", false},
		{"http.services.b.loadbalancer.server.port=80 http.services.c.loadbalancer.server.port=80 http.routers.a.middlewares=login@file", false},
	} {
		o := provider.Object{
			Name: "container app", Base: "app", Ready: true, Labels: make(map[string]string),
			Networks: []provider.Network{{Name: "n", Addr: netip.MustParseAddr("10.1.0.2")}}, Ports: []provider.Port{{Number: 80}},
		}
		for label := range strings.FieldsSeq(tt.labels) {
			name, value, _ := strings.Cut(label, "=")
			o.Labels["traefik."+name] = value
		}
		items, refused := provider.Join([]provider.Object{o}, dockerLabels(cfg.Providers.Docker))
		merged, more := cfg.With(providedOf(items))
		if mistakes := len(refused) + len(more); (mistakes == 0) != tt.open {
			t.Errorf("%s: %d mistakes: %v, %v", tt.labels, mistakes, refused, more)
		}
		if len(merged.HTTP.Routers) != 1 {
			t.Errorf("%s: routers %v", tt.labels, merged.HTTP.Routers)
		}
		for name, r := range merged.HTTP.Routers {
			if closed := r.Service == "unavailable@internal"; closed == tt.open || (tt.open && len(r.Middlewares) != 1) {
				t.Errorf("%s: router %s: %+v", tt.labels, name, r)
			}
		}
	}
	hidden := provider.Object{Name: "container app", Base: "app", Ready: true, Labels: map[string]string{"traefik.enable": "no"}}
	if items, refused := provider.Join([]provider.Object{hidden}, dockerLabels(cfg.Providers.Docker)); len(items) != 0 || len(refused) != 1 {
		t.Errorf("enable=no: %v, refused: %v", items, refused)
	}
}

// usualLabels are those of Compose files for Traefik.
const usualLabels = `
traefik.enable=true
traefik.docker.network=proxy
traefik.http.routers.app.entrypoints=web
traefik.http.routers.app.rule=Host(` + "`app.example.com`" + `)
traefik.http.routers.app.middlewares=to-https
traefik.http.middlewares.to-https.redirectscheme.scheme=https
traefik.http.middlewares.to-https.redirectscheme.permanent=true
traefik.http.routers.app-secure.entrypoints=secure
traefik.http.routers.app-secure.rule=Host(` + "`app.example.com`" + `) && (PathPrefix(` + "`/api`) || PathPrefix(`/v2`" + `))
traefik.http.routers.app-secure.tls=true
traefik.http.routers.app-secure.tls.certresolver=letsencrypt
traefik.http.routers.app-secure.tls.domains[0].main=example.com
traefik.http.routers.app-secure.priority=42
traefik.http.routers.app-secure.service=app
traefik.http.routers.app-secure.middlewares=all, users
traefik.http.middlewares.all.chain.middlewares=strip,limit,secure-headers,zip
traefik.http.middlewares.strip.stripprefix.prefixes=/api,/v2
traefik.http.middlewares.limit.ratelimit.average=100
traefik.http.middlewares.limit.ratelimit.burst=50
traefik.http.middlewares.limit.ratelimit.period=1m
traefik.http.middlewares.secure-headers.headers.stsSeconds=31536000
traefik.http.middlewares.secure-headers.headers.stsIncludeSubdomains=true
traefik.http.middlewares.secure-headers.headers.customrequestheaders.X-Forwarded-Proto=https
traefik.http.middlewares.secure-headers.headers.customresponseheaders.Server=
traefik.http.middlewares.zip.compress=true
traefik.http.middlewares.users.basicauth.users=test:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/
traefik.http.middlewares.lan.ipallowlist.sourcerange=127.0.0.1/32, 192.168.1.7
traefik.http.services.app.loadbalancer.server.port=8080
traefik.http.services.app.loadbalancer.passhostheader=true
traefik.http.services.app.loadbalancer.sticky.cookie=true
traefik.http.services.app.loadbalancer.sticky.cookie.name=app
traefik.http.services.app.loadbalancer.healthcheck.path=/health
traefik.http.services.app.loadbalancer.healthcheck.interval=10s
traefik.tcp.routers.db.entrypoints=db
traefik.tcp.routers.db.rule=HostSNI(` + "`*`" + `)
traefik.tcp.services.db.loadbalancer.server.port=5432
traefik.udp.routers.dns.entrypoints=dns
traefik.udp.services.dns.loadbalancer.server.port=5353
`

// compileProvidedItems compiles a configuration together with what a provider has found. It returns the plan, the servers as text such as
// "app@docker 10.0.0.1:80", and what is left out.
func compileProvidedItems(t *testing.T, cfg *config.Config, name string, items []provider.Item, refused []provider.Refusal) (p *plan.Plan, servers []string, leftOut []Rejection) {
	t.Helper()
	var all Manager
	_, answer := all.record(providerPlan{name: name}, items, refused, nil)
	compiled, rejected := mustCompile(t, cfg, all.latest.Load())
	all.rejected.Store(&rejected)
	for key, pool := range plan.PoolsOf(compiled) {
		for _, s := range pool.Sources {
			if s.Provided != nil {
				for _, e := range all.Servers(*s.Provided) {
					servers = append(servers, key.Name+" "+upstream.Show(e.Addr))
				}
			}
		}
	}
	slices.Sort(servers)
	return compiled, servers, all.rejections(answer)
}

func TestUsualLabels(t *testing.T) {
	labels := make(map[string]string)
	for line := range strings.Lines(strings.TrimSpace(usualLabels)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		labels[name] = value
	}
	cfg := parttest.Parse(t, `
entryPoints: { web: { address: ":80" }, secure: { address: ":443" }, db: { address: ":5432" }, dns: { address: ":5353/udp" } }
providers: { docker: { exposedByDefault: false } }
`)
	items, wrong := provider.Join([]provider.Object{{
		Name: "container app", Base: "app", Ready: true, Labels: labels,
		Networks: []provider.Network{{Name: "db", Addr: netip.MustParseAddr("10.1.0.2")}, {Name: "proxy", Addr: netip.MustParseAddr("10.2.0.2")}},
	}}, dockerLabels(cfg.Providers.Docker))
	plan, servers, refused := compileProvidedItems(t, cfg, "docker", items, wrong)
	for _, p := range refused {
		t.Errorf("left out: %v", p)
	}
	if n := len(plan.HTTP.Routers) + len(plan.Routers) + len(plan.UDPRouters); n != 4 {
		t.Errorf("%d routers, want 4", n)
	}
	want := []string{"app@docker 10.2.0.2:8080", "db@docker 10.2.0.2:5432", "dns@docker 10.2.0.2:5353"}
	if diff := cmp.Diff(want, servers); diff != "" {
		t.Errorf("servers (-want +got):\n%s", diff)
	}
}
