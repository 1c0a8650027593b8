package repo_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const module = "github.com/weirlb/weir"

// mayImport lists, for each package of weir, the other packages of weir that it may import. A name that ends in "/..."
// covers a whole tree, whose packages may import each other. A package that is not listed fails the test.
var mayImport = map[string][]string{
	".":                                   {},
	"cmd/weir":                            {"config", "server", "admin", "cmd/weir/internal/demo", "cmd/weir/internal/localca", "cmd/weir/internal/proxy", "cmd/weir/internal/toolbox", "internal/migrate", "internal/migrate/haproxy", "internal/migrate/keepalived", "internal/migrate/nginx", "internal/provider/gateway", "internal/provider/kubernetes", "internal/reference", "internal/spelling"},
	"cmd/weir/internal/demo":              {"config", "server", "admin", "cmd/weir/internal/localca"},
	"internal/plugin/crowdsec":            {},
	"internal/plugin/geoip":               {},
	"internal/plugin/wasm":                {"l7/exchange"},
	"cmd/weir/internal/localca":           {},
	"cmd/weir/internal/proxy":             {"config"},
	"cmd/weir/internal/toolbox":           {},
	"config":                              {"upstream", "config/internal/traefik", "config/internal/tree", "internal/rule/expression", "internal/provider", "internal/rule", "internal/spelling", "internal/file/symlink"},
	"config/internal/traefik":             {"config/internal/tree", "internal/provider", "internal/rule", "internal/spelling"},
	"config/internal/tree":                {},
	"server":                              {"admin", "config"},
	"server/internal/parttest":            {"config", "internal/test/weirtest"},
	"l4":                                  {"internal/attempt", "internal/eventloop", "internal/network/offload", "internal/network/sweep", "internal/telemetry/accesslog", "internal/telemetry/connlist", "internal/limit", "internal/quic", "internal/rule", "l4/flow", "l4/peek", "upstream", "sni"},
	"l4/flow":                             {"upstream"},
	"l4/peek":                             {"sni"},
	"l7":                                  {},
	"l7/exchange":                         {"internal/telemetry/accesslog", "internal/telemetry/connlist", "internal/attempt", "internal/eventloop", "internal/eventloop/freelist", "internal/limit", "internal/telemetry/span", "internal/telemetry/trace", "l7/head", "l7/http1", "l7/http2", "l7/internal/downstreamconn", "l7/internal/h2io", "l7/internal/upstreamconn", "l7/route", "sni", "upstream"},
	"l7/internal/downstreamconn":          {"internal/telemetry/accesslog", "internal/eventloop", "internal/eventloop/freelist", "l7/head", "l7/http1", "l7/http2", "l7/internal/h2io", "l7/internal/upstreamconn"},
	"l7/internal/h2io":                    {"internal/eventloop", "l7/http2"},
	"l7/internal/l7test":                  {"internal/eventloop", "internal/telemetry/span", "internal/telemetry/trace", "internal/test/weirtest", "l7/http2", "upstream"},
	"l7/internal/upstreamconn":            {"internal/eventloop", "internal/eventloop/freelist", "l7/head", "l7/http1", "l7/http2", "l7/internal/h2io", "upstream"},
	"l7/middleware":                       {"internal/telemetry/accesslog", "internal/rule/expression", "internal/limit", "internal/plugin/crowdsec", "internal/plugin/geoip", "l7/exchange", "l7/grpcweb", "l7/head", "l7/route", "internal/rule"},
	"l7/grpcweb":                          {"l7/head"},
	"l7/head":                             {},
	"l7/http1":                            {"l7/head"},
	"l7/http2":                            {"l7/head", "l7/http1"},
	"l7/route":                            {"internal/rule"},
	"sni":                                 {},
	"upstream":                            {},
	"health":                              {"upstream", "health/internal/election", "health/internal/failure", "health/internal/protocol"},
	"health/internal/protocol":            {"upstream", "health/internal/election", "health/internal/failure", "internal/network/ping"},
	"health/internal/election":            {"upstream", "health/internal/eligibility", "health/internal/failure"},
	"health/internal/failure":             {},
	"health/internal/eligibility":         {},
	"internal/network/ping":               {},
	"discovery":                           {"upstream", "internal/httpclient/fetch", "internal/file/symlink"},
	"cluster":                             {},
	"admin":                               {"admin/internal/peer", "admin/internal/promtext", "upstream"},
	"admin/internal/promtext":             {},
	"admin/internal/peer":                 {},
	"bench/...":                           {},
	"internal/telemetry/accesslog":        {},
	"internal/acme":                       {"internal/acme/dns"},
	"internal/acme/dns":                   {"internal/aws", "internal/spelling"},
	"internal/aws":                        {},
	"internal/provider/ecs":               {"internal/aws", "internal/provider"},
	"internal/provider/consul/agent":      {"internal/provider/longpoll"},
	"internal/network/offload/...":        {"internal/eventloop", "internal/eventloop/freelist"},
	"internal/network/mirror":             {"internal/network/offload", "internal/network/vip"},
	"internal/network/ecmp":               {"internal/network/sweep"},
	"internal/network/loopback":           {"internal/network/sweep"},
	"internal/network/bgp":                {},
	"internal/telemetry/connlist":         {},
	"internal/attempt":                    {"internal/telemetry/accesslog", "internal/eventloop", "upstream"},
	"internal/provider/consul":            {"internal/provider/consul/agent", "internal/provider/longpoll", "internal/provider"},
	"internal/provider/docker":            {"internal/provider"},
	"internal/eventloop":                  {},
	"internal/httpclient/fetch":           {},
	"internal/eventloop/freelist":         {},
	"internal/http3":                      {"internal/telemetry/accesslog", "internal/telemetry/connlist", "l7/exchange", "l7/head", "l7/http1", "l7/http2"},
	"internal/provider/inventory":         {"internal/provider"},
	"internal/stick":                      {},
	"internal/limit":                      {},
	"internal/provider/gateway":           {"internal/provider/ingressnginx", "internal/provider/ingressnginx/snippet", "internal/provider/dynamic", "internal/provider/kubernetes", "internal/provider", "internal/rule", "internal/spelling"},
	"internal/migrate/...":                {"config", "internal/nginxconf", "internal/rule"},
	"internal/nginxconf":                  {},
	"internal/provider/ingressnginx/...":  {"internal/nginxconf", "internal/provider/dynamic", "internal/rule"},
	"internal/provider/kubernetes":        {},
	"internal/provider/loadbalancer":      {"internal/provider", "internal/provider/dynamic", "internal/provider/kubernetes"},
	"internal/network/portfilter":         {"internal/network/loopback", "internal/network/nft"},
	"internal/test/kubetest":              {},
	"internal/provider/longpoll":          {},
	"internal/network/nat":                {"internal/eventloop/freelist", "internal/network/sweep"},
	"internal/network/sweep":              {},
	"internal/provider/nomad":             {"internal/provider/longpoll", "internal/provider"},
	"internal/rule/expression":            {},
	"internal/provider":                   {"internal/provider/dynamic", "internal/spelling"},
	"internal/provider/dynamic":           {},
	"internal/versioninfo":                {},
	"internal/multimap":                   {},
	"internal/provider/sorted":            {},
	"internal/spelling":                   {},
	"internal/quic":                       {"sni"},
	"internal/reference":                  {},
	"internal/rule":                       {},
	"internal/telemetry/otlp":             {"internal/telemetry/span"},
	"internal/telemetry/span":             {"internal/telemetry/trace"},
	"internal/provider/store":             {"internal/provider", "internal/provider/dynamic"},
	"internal/provider/store/consulkv":    {"internal/provider/consul/agent", "internal/provider/longpoll", "internal/provider/store"},
	"internal/provider/store/etcd":        {"internal/provider", "internal/provider/store"},
	"internal/provider/store/redis":       {"internal/provider/store"},
	"internal/provider/store/zookeeper":   {"internal/provider/store"},
	"internal/provider/store/document":    {"internal/httpclient/fetch", "internal/provider", "internal/provider/store"},
	"internal/provider/store/storetest":   {"internal/provider", "internal/provider/store"},
	"internal/telemetry/trace":            {},
	"internal/file/symlink":               {},
	"internal/network/transparent":        {},
	"internal/network/vip":                {"internal/network/sweep", "internal/network/vip/internal/core", "internal/network/vip/internal/linux", "internal/network/vip/internal/wire"},
	"internal/network/vip/internal/core":  {"internal/network/sweep", "internal/network/vip/internal/wire"},
	"internal/network/vip/internal/linux": {"internal/network/ping", "internal/network/sweep", "internal/network/vip/internal/core", "internal/network/vip/internal/wire"},
	"internal/network/vip/internal/wire":  {},
	"internal/test/statetable":            {},
	"internal/network/vip/driver":         {},
	"internal/network/vip/track":          {"internal/network/vip", "internal/network/ping"},
	"internal/test/weirtest":              {},
	"internal/test/clustertest":           {},
	"internal/test/containertest":         {"internal/test/weirtest"},
	"packaging":                           {},
	"packaging/dist":                      {},
	"internal/test/access":                {},
	"internal/test/e2e":                   {},
	"internal/test/ingress":               {"internal/provider/ingressnginx", "internal/provider/ingressnginx/snippet"},
	"internal/test/packaging":             {},
	"internal/test/random":                {},
	"internal/test/repo":                  {},
	"internal/test/scaled":                {},
	"internal/test/vm":                    {},
	"internal/localsocket":                {},
	"internal/telemetry/journal":          {},
}

// serverParts lists the packages in server/internal, each with what it may import from outside server. A part may also
// import the parts before it, and server may import all of them.
var serverParts = []struct{ name, imports string }{
	{"control", "admin config"},
	{"problem", "admin config"},
	{"packed", ""},
	{"handover", ""},
	{"plugins", `config l4 l7/exchange l7/middleware internal/plugin/crowdsec internal/plugin/geoip internal/plugin/wasm
		internal/telemetry/accesslog`},
	{"middlewares", "admin config internal/limit l7/exchange l7/middleware l7/route"},
	{"claims", "config"},
	{"certindex", ""},
	{"plan", `admin cluster config discovery health upstream l4 l4/flow l4/peek l7/exchange l7/http1 l7/middleware l7/route
		internal/acme internal/aws internal/limit internal/network/bgp internal/network/portfilter internal/network/vip internal/rule internal/stick internal/telemetry/accesslog internal/telemetry/otlp`},
	{"system", "admin config internal/eventloop internal/network/nat internal/network/offload internal/network/transparent internal/network/vip"},
	{"primaries", "health upstream"},
	{"verdict", "health upstream"},
	{"tlsstore", "admin internal/acme"},
	{"topology", `admin cluster discovery health sni upstream l4 l4/flow l4/peek l7/exchange l7/http1 l7/middleware l7/route
		internal/acme internal/http3 internal/limit internal/quic internal/rule internal/stick
		internal/telemetry/accesslog internal/telemetry/otlp internal/telemetry/span`},
	{"instance", "upstream"},
	{"overload", "admin internal/eventloop"},
	{"node", "admin cluster discovery health upstream internal/limit"},
	{"standby", "admin cluster health upstream"},
	{"sticks", "admin cluster l4 internal/stick"},
	{"providers", `admin cluster config discovery upstream internal/httpclient/fetch internal/provider internal/provider/consul
		internal/provider/docker internal/provider/dynamic internal/provider/gateway internal/provider/inventory internal/provider/kubernetes
		internal/provider/longpoll internal/provider/nomad internal/provider/store internal/provider/store/consulkv
		internal/provider/store/document internal/provider/store/etcd internal/provider/store/redis
		internal/provider/store/zookeeper internal/aws internal/provider/consul/agent internal/provider/ecs
		internal/provider/loadbalancer internal/network/portfilter`},
	{"certs", "admin cluster config internal/acme"},
	{"kernel", "admin cluster config internal/network/mirror internal/network/vip l4 l4/flow upstream internal/network/nat internal/network/offload internal/network/sweep internal/telemetry/accesslog internal/telemetry/connlist"},
	{"account", "admin cluster l4 upstream internal/telemetry/accesslog internal/telemetry/connlist"},
	{"announce", `admin cluster config upstream internal/provider/loadbalancer
		internal/aws internal/eventloop internal/network/bgp internal/network/vip
		internal/network/vip/driver internal/network/vip/track internal/network/sweep internal/network/portfilter internal/network/ecmp internal/network/loopback
		internal/network/nat l4 l4/flow`},
	{"status", `admin config discovery health l4 l4/flow l7/exchange upstream internal/rule internal/telemetry/accesslog
		internal/telemetry/connlist`},
	{"timeline", "admin cluster"},
	{"operator", "admin cluster health upstream"},
	{"history", "admin cluster config"},
	{"reload", "admin config l7/exchange"},
	{"rollout", "admin cluster config"},
	{"endpoint", "admin"},
	{"haproxy", "admin config upstream"},
	{"shutdown", "admin l4 upstream internal/telemetry/accesslog"},
	{"upgrade", "admin l4"},
	{"simulation", "admin cluster l4 l4/flow upstream internal/attempt internal/telemetry/accesslog"},
}

func init() {
	var earlier []string
	for _, part := range serverParts {
		path := "server/internal/" + part.name
		mayImport[path] = slices.Concat(earlier, strings.Fields(part.imports))
		testsMayImport[path] = []string{"server/internal/parttest", "config", "internal/acme"}
		earlier = append(earlier, path)
	}
	testsMayImport["server/internal/providers"] = append(testsMayImport["server/internal/providers"], "server/internal/kernel")
	mayImport["server"] = append(mayImport["server"], earlier...)
}

// utilities are packages that import nothing of weir, and that every package may import.
var utilities = []string{"internal/address", "internal/appproto", "internal/backoff", "internal/cadence", "internal/clustertag", "internal/command", "internal/dnswire", "internal/file/statefile", "internal/interference", "internal/network/guarantee", "internal/file/textfile", "internal/flavor", "internal/httpclient", "internal/localsocket", "internal/memory", "internal/multimap", "internal/network/ipset", "internal/network/nft", "internal/objectid", "internal/outcome", "internal/panics", "internal/provider/sorted", "internal/selfsigned", "internal/simulated", "internal/telemetry/journal", "internal/variable", "internal/versioninfo"}

// testsMayImport lists further packages that tests may import: those of all packages ("*") and of some.
var testsMayImport = map[string][]string{
	"health/internal/protocol": {"health"},
	"*":                        {"internal/test/random", "internal/test/statetable", "internal/test/weirtest"},
	"internal/test/repo":       {"admin", "config", "internal/provider/dynamic", "internal/provider/ingressnginx", "internal/provider/ingressnginx/snippet", "internal/reference"},
	"server":                   {"server/internal/parttest", "cluster", "l7/exchange", "upstream", "internal/acme", "internal/limit", "internal/network/nat", "internal/network/vip", "internal/provider/inventory", "internal/quic"},
	"internal/test/e2e":        {"admin", "config"},
	"internal/http3":           {"internal/eventloop", "internal/rule", "l7/route", "sni"},
	"internal/test/packaging":  {"internal/test/containertest"},
	"internal/provider/docker": {"internal/test/containertest"},
	"internal/telemetry/otlp":  {"internal/telemetry/trace"},
	// The model test includes the code that retries.
	"upstream": {"internal/attempt", "internal/telemetry/accesslog", "l4/flow"},
	// Tests of requests use real connections.
	"l7/exchange":                       {"internal/rule", "l7/internal/l7test", "l7/middleware"},
	"l7/middleware":                     {"internal/eventloop", "internal/telemetry/span", "l7/http1", "l7/internal/l7test", "sni", "upstream"},
	"internal/provider/store/consulkv":  {"internal/provider/store/storetest"},
	"internal/provider/store/etcd":      {"internal/provider/store/storetest"},
	"internal/provider/store/redis":     {"internal/provider/store/storetest"},
	"internal/provider/store/zookeeper": {"internal/provider/store/storetest"},
	// Parsers and conversions are tested with the loader that uses them.
	"config/internal/traefik":          {"config"},
	"config/internal/tree":             {"config"},
	"internal/provider/store/document": {"config"},
	// Routes are tested with the routing that serves them.
	"internal/provider/gateway": {"l7/route"},
	// Offloading is tested with the data plane that uses it.
	"internal/network/offload": {"l4", "upstream", "internal/rule", "internal/telemetry/accesslog"},
	// Cluster tests add a member that reports wrong health.
	"internal/test/clustertest": {"cluster"},
}

// owners lists the packages that may import a third-party library, tests included. All others must not depend on it. A name
// that ends in "/..." covers everything below.
var owners = map[string][]string{
	"github.com/spf13/viper":            {"config"},
	"github.com/spf13/viper/...":        {"config"},
	"github.com/Masterminds/sprig/v3":   {"config/internal/tree"},
	"github.com/panjf2000/gnet/v2/...":  {"internal/eventloop"},
	"github.com/panjf2000/gnet/v2":      {"internal/eventloop"},
	"golang.org/x/sys/...":              {"server/internal/system", "internal/eventloop", "internal/network/ecmp", "internal/network/nft", "internal/network/nat", "internal/network/offload/...", "internal/network/sweep", "internal/network/transparent", "internal/test/weirtest", "bench/..."},
	"github.com/vishvananda/netlink":    {"internal/network/ecmp", "internal/network/loopback", "internal/network/nat", "internal/network/portfilter", "internal/network/offload", "internal/network/transparent", "internal/network/vip/internal/linux", "cmd/weir/internal/demo", "bench"},
	"github.com/cilium/ebpf/...":        {"internal/network/offload/translator"},
	"github.com/mdlayher/...":           {"internal/test/kubetest", "internal/network/vip/internal/linux"},
	"github.com/tetratelabs/wazero/...": {"internal/plugin/wasm"},
	"github.com/gaissmai/bart":          {"internal/network/ipset"},
	"github.com/xdg-go/stringprep":      {"health/internal/protocol"},
	"github.com/jackc/pgx/v5/...":       {"health/internal/protocol"},
	"github.com/oschwald/...":           {"internal/plugin/geoip"},
	"github.com/miekg/dns":              {"discovery", "health/internal/protocol", "internal/acme/dns", "cmd/weir/internal/demo", "server/internal/simulation"},
	"github.com/google/nftables/...":    {"internal/network/ecmp", "internal/network/nft", "internal/network/nat", "internal/network/portfilter", "internal/network/vip/internal/linux"},
	"github.com/google/nftables":        {"internal/network/ecmp", "internal/network/nft", "internal/network/nat", "internal/network/portfilter", "internal/network/vip/internal/linux"},
	"github.com/ti-mo/conntrack":        {"internal/network/portfilter", "internal/network/ecmp", "internal/network/nat", "internal/network/sweep"},
	"github.com/mdlayher/netlink":       {"internal/network/nft", "internal/network/nat", "internal/network/transparent"},
	"github.com/go-acme/lego/v5/...":    {"internal/acme", "internal/acme/dns"},
	"github.com/hashicorp/memberlist":   {"cluster", "server/internal/simulation"},
	"github.com/moby/moby/...":          {"internal/provider/docker", "internal/test/weirtest"},
	"github.com/docker/...":             {"internal/provider/docker"},
	"github.com/aws/...":                {"internal/aws", "internal/acme/dns", "internal/provider/ecs"},
	"github.com/hashicorp/consul/...":   {"internal/provider/consul/agent"},
	"github.com/hetznercloud/...":       {"internal/network/vip/driver"},
	"go.etcd.io/...":                    {"internal/provider/store/etcd"},
	"k8s.io/...":                        {"internal/provider/kubernetes"},
	"github.com/spf13/cobra":            {"cmd/weir"},
	"github.com/prometheus/...":         {"admin"},
	"github.com/quic-go/quic-go":        {"internal/http3", "bench/load", "bench/wan", "l4", "server", "internal/test/e2e"}, // the last three in tests
	"github.com/quic-go/quic-go/...":    {"internal/http3", "bench/load", "bench/wan", "l4", "server", "internal/test/e2e"},
	"github.com/klauspost/compress/...": {"l7/middleware", "l7/internal/l7test"},
	"github.com/andybalholm/brotli":     {"l7/middleware", "l7/internal/l7test"},
	"google.golang.org/grpc/...":        {"internal/provider/store/etcd", "internal/telemetry/otlp", "l7/exchange", "l7/internal/l7test", "l7/middleware", "internal/test/e2e"}, // all but the first in tests
	"go.opentelemetry.io/...":           {"internal/telemetry/otlp", "internal/telemetry/span", "l7/exchange", "l7/internal/l7test", "internal/test/e2e"},                       // in tests
}

// listed is a package in the output of go list.
type listed struct {
	ImportPath   string
	Name         string
	Doc          string
	Imports      []string
	TestImports  []string // of tests in the package itself
	XTestImports []string // of tests in the package NAME_test
}

// path returns the directory of the package, as used in the tables above.
func (p listed) path() string {
	if p.ImportPath == module {
		return "."
	}
	return strings.TrimPrefix(p.ImportPath, module+"/")
}

// forbidden returns the imports in pkgs that the tables do not allow, sorted.
func forbidden(pkgs []listed) []string {
	var found []string
	for _, p := range pkgs {
		from := p.path()
		allowed, known := lookup(mayImport, from)
		switch {
		case slices.Contains(utilities, from):
		case known:
			allowed = slices.Concat(allowed, utilities)
		default:
			found = append(found, fmt.Sprintf("%s: missing in mayImport of arch_test.go", from))
			continue
		}
		found = append(found, forbiddenImports(from, "", p.Imports, allowed)...)
		inTests := slices.Concat(allowed, testsMayImport["*"], testsMayImport[from])
		found = append(found, forbiddenImports(from, " (test)", p.TestImports, inTests)...)
		// Tests in the package NAME_test import the package itself.
		found = append(found, forbiddenImports(from, " (test)", p.XTestImports, append(inTests, from))...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func forbiddenImports(from, where string, imports, allowed []string) []string {
	var found []string
	for _, path := range imports {
		if to, own := ownPackage(path); own {
			if !slices.Contains(allowed, to) && !sameTree(from, to) {
				found = append(found, fmt.Sprintf("%s%s imports %s", from, where, to))
			}
			continue
		}
		if users, owned := lookup(owners, path); owned && !anyMatches(users, from) {
			found = append(found, fmt.Sprintf("%s%s imports %s, which only these may import: %s", from, where, path, strings.Join(users, ", ")))
		}
	}
	return found
}

// ownPackage returns the path of a package of weir without the module.
func ownPackage(path string) (string, bool) {
	if path == module {
		return ".", true
	}
	return strings.CutPrefix(path, module+"/")
}

// lookup returns the entry for path: with that key, or with a key that ends in "/..." and covers it.
func lookup(table map[string][]string, path string) ([]string, bool) {
	if v, ok := table[path]; ok {
		return v, true
	}
	for key, v := range table {
		if matches(key, path) {
			return v, true
		}
	}
	return nil, false
}

func matches(pattern, path string) bool {
	tree, isTree := strings.CutSuffix(pattern, "/...")
	return pattern == path || (isTree && (path == tree || strings.HasPrefix(path, tree+"/")))
}

func anyMatches(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, path) })
}

// sameTree reports whether a and b are covered by the same "/..." entry of mayImport.
func sameTree(a, b string) bool {
	for key := range mayImport {
		if strings.HasSuffix(key, "/...") && matches(key, a) && matches(key, b) {
			return true
		}
	}
	return false
}

// undocumented returns errors in the package comments.
func undocumented(pkgs []listed) []string {
	var found []string
	for _, p := range pkgs {
		start := "Package " + p.Name + " "
		if p.Name == "main" {
			start = "Command " + p.path()[strings.LastIndex(p.path(), "/")+1:] + " "
		}
		if p.Name != "" && !strings.HasPrefix(p.Doc, start) {
			found = append(found, fmt.Sprintf("%s: the package comment must begin with %q, not %q", p.path(), start, p.Doc))
		}
	}
	return found
}

var listPackages = sync.OnceValues(func() ([]byte, error) {
	// -e: a package that does not compile fails elsewhere; its imports are checked anyway.
	cmd := exec.Command("go", "list", "-e", "-tags=system", "-json=ImportPath,Name,Doc,Imports,TestImports,XTestImports", "./...")
	return cmd.Output()
})

// packages returns all packages of the module from go list.
func packages(t *testing.T) []listed {
	t.Helper()
	out, err := listPackages()
	if err != nil {
		var exit *exec.ExitError
		if errors.As(err, &exit) {
			t.Fatalf("go list: %v\n%s", err, exit.Stderr)
		}
		t.Fatalf("go list: %v", err)
	}
	var pkgs []listed
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listed
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		pkgs = append(pkgs, p)
	}
	return pkgs
}

func TestImports(t *testing.T) {
	pkgs := packages(t)
	if !slices.ContainsFunc(pkgs, func(p listed) bool { return p.path() == "internal/telemetry/accesslog" }) {
		t.Fatalf("go list does not return internal/telemetry/accesslog, only %d packages", len(pkgs))
	}
	for _, v := range forbidden(pkgs) {
		t.Error(v)
	}
}

// Without the package random, rapid draws a new seed in every run.
func TestPropertyTestsAreSeeded(t *testing.T) {
	const random = module + "/internal/test/random"
	for _, p := range packages(t) {
		imports := slices.Concat(p.TestImports, p.XTestImports, []string{p.ImportPath})
		if slices.Contains(imports, "pgregory.net/rapid") && !slices.Contains(imports, random) {
			t.Errorf("%s has property tests without a fixed seed: import _ %q in a test file", p.path(), random)
		}
	}
}

func TestPackageComments(t *testing.T) {
	for _, v := range undocumented(packages(t)) {
		t.Error(v)
	}
}

// TestForbidden checks that forbidden imports are found.
func TestForbidden(t *testing.T) {
	in := func(paths ...string) []string {
		for i, p := range paths {
			if !strings.Contains(p, ".") {
				paths[i] = module + "/" + p
			}
		}
		return paths
	}
	tests := []struct {
		name string
		p    listed
		want []string
	}{
		{"nothing", listed{ImportPath: module + "/sni"}, nil},
		{"an allowed import", listed{ImportPath: module + "/l4", Imports: in("sni", "internal/eventloop")}, nil},
		{"l4 and l7 are independent", listed{ImportPath: module + "/l4", Imports: in("l7")}, []string{"l4 imports l7"}},
		{"only server and cmd/weir import config", listed{ImportPath: module + "/health", Imports: in("config")}, []string{"health imports config"}},
		{"sni imports nothing", listed{ImportPath: module + "/sni", Imports: in("upstream")}, []string{"sni imports upstream"}},
		{"peek imports only sni", listed{ImportPath: module + "/l4/peek", Imports: in("sni", "upstream")}, []string{"l4/peek imports upstream"}},
		{"test helpers outside tests", listed{ImportPath: module + "/l4", Imports: in("internal/test/weirtest")}, []string{"l4 imports internal/test/weirtest"}},
		{"test helpers in a test", listed{ImportPath: module + "/l4", TestImports: in("internal/test/weirtest")}, nil},
		{"a forbidden import in a test", listed{ImportPath: module + "/l4", TestImports: in("config")}, []string{"l4 (test) imports config"}},
		{"an external test of its package", listed{ImportPath: module + "/sni", XTestImports: in("sni")}, nil},
		{"an external test of another package", listed{ImportPath: module + "/sni", XTestImports: in("l4")}, []string{"sni (test) imports l4"}},
		{"viper outside config", listed{ImportPath: module + "/server", Imports: in("github.com/spf13/viper")},
			[]string{"server imports github.com/spf13/viper, which only these may import: config"}},
		{"gnet outside the engine", listed{ImportPath: module + "/l4", Imports: in("github.com/panjf2000/gnet/v2/pkg/netpoll")},
			[]string{"l4 imports github.com/panjf2000/gnet/v2/pkg/netpoll, which only these may import: internal/eventloop"}},
		{"raw sockets outside the engine", listed{ImportPath: module + "/health", TestImports: in("golang.org/x/sys/unix")},
			[]string{"health (test) imports golang.org/x/sys/unix, which only these may import: server/internal/system, internal/eventloop, internal/network/ecmp, internal/network/nft, internal/network/nat, internal/network/offload/..., internal/network/sweep, internal/network/transparent, internal/test/weirtest, bench/..."}},
		{"dns outside discovery", listed{ImportPath: module + "/sni", Imports: in("github.com/miekg/dns")},
			[]string{"sni imports github.com/miekg/dns, which only these may import: discovery, health/internal/protocol, internal/acme/dns, cmd/weir/internal/demo, server/internal/simulation"}},
		{"memberlist outside cluster", listed{ImportPath: module + "/server", Imports: in("github.com/hashicorp/memberlist")},
			[]string{"server imports github.com/hashicorp/memberlist, which only these may import: cluster, server/internal/simulation"}},
		{"memberlist in cluster", listed{ImportPath: module + "/cluster", Imports: in("github.com/hashicorp/memberlist", "net/http.x")}, nil},
		{"within bench", listed{ImportPath: module + "/bench", Imports: in("bench/proc", "golang.org/x/sys/unix")}, nil},
		{"bench imports nothing of weir", listed{ImportPath: module + "/bench/proc", Imports: in("config")}, []string{"bench/proc imports config"}},
		{"no package imports bench", listed{ImportPath: module + "/server", Imports: in("bench/proc")}, []string{"server imports bench/proc"}},
		{"a part imports an earlier part", listed{ImportPath: module + "/server/internal/node", Imports: in("server/internal/topology")}, nil},
		{"a part imports a later part", listed{ImportPath: module + "/server/internal/topology", Imports: in("server/internal/node")},
			[]string{"server/internal/topology imports server/internal/node"}},
		{"a package that is not listed", listed{ImportPath: module + "/util"}, []string{"util: missing in mayImport of arch_test.go"}},
		{"an import that only tests may have", listed{ImportPath: module + "/internal/test/repo", XTestImports: in("config"), Imports: in("config")},
			[]string{"internal/test/repo imports config"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, forbidden([]listed{tt.p})); diff != "" {
				t.Errorf("forbidden (-want +got):\n%s", diff)
			}
		})
	}
}

func TestUndocumented(t *testing.T) {
	tests := []struct {
		name string
		p    listed
		bad  bool
	}{
		{"documented", listed{ImportPath: module + "/sni", Name: "sni", Doc: "Package sni reads the ClientHello."}, false},
		{"none", listed{ImportPath: module + "/sni", Name: "sni"}, true},
		{"of another package", listed{ImportPath: module + "/sni", Name: "sni", Doc: "Package sniff reads."}, true},
		{"command", listed{ImportPath: module + "/cmd/weir", Name: "main", Doc: "Command weir balances load."}, false},
		{"command without", listed{ImportPath: module + "/cmd/weir", Name: "main"}, true},
		{"only tests", listed{ImportPath: module + "/e2e"}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := undocumented([]listed{tt.p}); (len(got) > 0) != tt.bad {
				t.Errorf("got %q", got)
			}
		})
	}
}
