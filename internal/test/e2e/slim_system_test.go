//go:build system

package e2e_test

import (
	"debug/buildinfo"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const slimHint = "use the default build"

func TestSlimBuild(t *testing.T) {
	t.Parallel()
	slim := filepath.Join(t.TempDir(), "weir")
	build := exec.Command("go", "build", "-tags", "slim", "-ldflags", "-s -w", "-o", slim, "github.com/weirlb/weir/cmd/weir")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	for binary, want := range map[string]string{slim: "slim build", weirtest.Binary(t): "default build"} {
		if got := weirtest.Run(t, binary, "version"); !strings.Contains(got, want) {
			t.Errorf("version = %q, want %q", got, want)
		}
	}
	t.Run("modules", func(t *testing.T) { testSlimModules(t, slim) })
	t.Run("refusals", func(t *testing.T) { testSlimRefusals(t, slim) })
	t.Run("protected routes", func(t *testing.T) { testSlimProtectedRoutes(t, slim) })
}

func testSlimModules(t *testing.T, slim string) {
	links := func(binary, prefix string) bool {
		info, err := buildinfo.ReadFile(binary)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(info.String(), "dep\t"+prefix)
	}
	for _, prefix := range []string{
		"cloud.google.com/", "github.com/Azure/", "github.com/aws/", "github.com/hetznercloud/", "github.com/nrdcg/",
		"github.com/tetratelabs/", "go.etcd.io/", "google.golang.org/grpc", "k8s.io/",
	} {
		if inSlim, inDefault := links(slim, prefix), links(weirtest.Binary(t), prefix); inSlim || !inDefault {
			t.Errorf("%s: in the slim build %t, in the default build %t; want false, true", prefix, inSlim, inDefault)
		}
	}
}

func testSlimRefusals(t *testing.T, slim string) {
	const (
		discovery = "%s: { services: { s: { loadBalancer: { discovery: { ec2: { port: 80, tags: { a: b } } } } } } }"
		driver    = "cluster: { name: c, bind: '127.0.0.1:7946', addresses: [ { address: 192.0.2.1, driver: { %s } } ] }"
	)
	token := pluginFile(t, t.TempDir()+"/token", []byte("secret"))
	for _, section := range []string{
		"providers: { ecs: {} }",
		"providers: { etcd: {} }",
		"providers: { kubernetesCRD: {} }",
		"providers: { kubernetesGateway: {} }",
		"providers: { kubernetesIngress: {} }",
		"bgp: { as: 1, peers: [ { address: 127.0.0.1, as: 2 } ] }\n" +
			"providers: { kubernetesService: { pools: { a: { protocol: bgp, addresses: [ 192.0.2.1 ] } } } }",
		"providers: { kubernetesIngressNGINX: {} }",
		fmt.Sprintf(discovery, "http"),
		fmt.Sprintf(discovery, "tcp"),
		fmt.Sprintf(discovery, "udp"),
		fmt.Sprintf(driver, "aws: { type: secondaryIP }"),
		fmt.Sprintf(driver, "hetzner: { tokenFile: "+token+" }"),
		"certificatesResolvers: { le: { acme: { dnsChallenge: { provider: cloudflare } } } }",
		"experimental: { plugins: " + denyingPlugin(t) + " }\nhttp: { middlewares: { m: { plugin: { deny: {} } } } }",
	} {
		for _, defaults := range []string{"weir", "traefik"} {
			config := "entryPoints: { web: { address: ':8080' } }\ndefaults: " + defaults + "\n" + section + "\n"
			file := writeConfig(t, config)
			if r := weir(t, "check", file); r.code != 0 {
				t.Errorf("the default build refuses\n%s%s", config, r.stderr)
			}
			if r := resultOf(t, exec.Command(slim, "check", file)); r.code != 1 || !strings.Contains(r.stderr, slimHint) {
				t.Errorf("%sexit code %d and %q, want 1 and %q", config, r.code, r.stderr, slimHint)
			}
		}
	}
}

// denyingPlugin declares the WebAssembly plugin deny, which responds with 401.
func denyingPlugin(t *testing.T) string {
	guest := assembleGuest(hostCall("set_status_code", 401)+wasmStop, wasmTrap)
	return "{ deny: { wasmFile: " + pluginFile(t, t.TempDir()+"/deny.wasm", guest) + ", settings: { timeout: 1m } } }"
}

// Routes behind a WebAssembly plugin stay closed after an upgrade to the slim build, although a catch-all router exists.
func testSlimProtectedRoutes(t *testing.T, slim string) {
	provider := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `http:
  middlewares: { login: { plugin: { deny: {} } } }
  routers:
    provided: { rule: Host("provided"), service: app@file, middlewares: [ login ] }
    mixed: { rule: Host("mixed"), service: app@file, middlewares: [ file@file ] }
`)
	})
	config := pluginConfig(t, denyingPlugin(t), map[string]string{"file": "plugin: { deny: {} }"}) +
		"providers: { http: { endpoint: 'http://" + provider + "' } }\n"
	w := weirtest.WeirToUpgrade(t, config)
	check := func(status string) {
		t.Helper()
		checkPluginCases(t, addressOf(t, w.WeirProcess, "web"), []pluginCase{
			{"file", "", "", status}, {"provided", "", "", status}, {"mixed", "", "", status}, {"other", "", "", " 200 "},
		})
	}
	check(" 401 ")

	w.Install(t, slim)
	w.Write(strings.Replace(config, "onError: skip", "onError: refuse", 1))
	if r := weir(t, "upgrade", "--admin", w.Admin); r.code != 1 || !strings.Contains(r.stderr, slimHint) {
		t.Errorf("upgrade: exit code %d and %q, want 1 and %q", r.code, r.stderr, slimHint)
	}
	check(" 401 ")

	w.Write(config)
	upgradeCompletely(t, w)
	check(" 503 ")
}
