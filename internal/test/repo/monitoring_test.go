package repo_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// alertRules returns the expressions of the alerts by their names.
func alertRules(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	rules := map[string]string{}
	for _, g := range file.Groups {
		for _, r := range g.Rules {
			rules[r.Alert] = r.Expr
		}
	}
	return rules
}

// dashboardQueries returns the queries of the dashboard, by their places in it.
func dashboardQueries(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("monitoring/grafana-dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var root any
	if err := json.Unmarshal(text, &root); err != nil {
		t.Fatal(err)
	}
	queries := map[string]string{}
	var visit func(at string, v any)
	visit = func(at string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for key, inner := range v {
				if text, ok := inner.(string); ok && (key == "expr" || (key == "query" && strings.Contains(text, "("))) {
					queries[at] = text
				}
				visit(at+"."+key, inner)
			}
		case []any:
			for i, inner := range v {
				visit(fmt.Sprintf("%s[%d]", at, i), inner)
			}
		}
	}
	visit("dashboard", root)
	return queries
}

var (
	metricInQuery   = regexp.MustCompile(`\b(?:weir|process|go)_[a-z0-9_]+`)
	selectorInQuery = regexp.MustCompile(`\b((?:weir|process|go)_[a-z0-9_]+)\{([^}]*)\}`)
	labelInSelector = regexp.MustCompile(`([a-z_]+) *(?:=~|!~|!=|=)`)
	groupingInQuery = regexp.MustCompile(`\b(?:by|on|without|ignoring) *\(([^)]*)\)`)
	labelValues     = regexp.MustCompile(`label_values\(.*, *([a-z_]+)\)`)
)

// ofTarget are labels that Prometheus adds.
var ofTarget = []string{"job", "instance"}

// wrongNames returns the metrics and labels of a query that series does not have. series has the labels of each metric.
func wrongNames(query string, series map[string]map[string]bool) []string {
	var wrong []string
	labels := map[string]bool{} // of all metrics in the query
	for _, name := range metricInQuery.FindAllString(query, -1) {
		if series[name] == nil {
			wrong = append(wrong, "no metric "+name)
		}
		maps.Copy(labels, series[name])
	}
	for _, m := range selectorInQuery.FindAllStringSubmatch(query, -1) {
		for _, l := range labelInSelector.FindAllStringSubmatch(m[2], -1) {
			if !series[m[1]][l[1]] && !slices.Contains(ofTarget, l[1]) {
				wrong = append(wrong, m[1]+" has no label "+l[1])
			}
		}
	}
	groups := append(groupingInQuery.FindAllStringSubmatch(query, -1), labelValues.FindAllStringSubmatch(query, -1)...)
	for _, m := range groups {
		for l := range strings.SplitSeq(m[1], ",") {
			if l = strings.TrimSpace(l); !labels[l] && !slices.Contains(ofTarget, l) {
				wrong = append(wrong, "no metric has the label "+l)
			}
		}
	}
	return wrong
}

// scrapedLabels returns the labels of each metric in the text format.
func scrapedLabels(text string) map[string]map[string]bool {
	series := map[string]map[string]bool{}
	label := regexp.MustCompile(`([a-z_]+)="`)
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		name := line[:strings.IndexAny(line, "{ ")]
		if series[name] == nil {
			series[name] = map[string]bool{}
		}
		for _, l := range label.FindAllStringSubmatch(line, -1) {
			series[name][l[1]] = true
		}
	}
	return series
}

// TestMonitoringUsesExistingMetrics runs weir with one of everything and looks up every metric and label of the alerts and the
// dashboard in its /metrics.
func TestMonitoringUsesExistingMetrics(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("shop.example.com")
	db := weirtest.FreeAddr(t)
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints:
  db:  { address: %q }
  web: { address: "127.0.0.1:%d" }
  dns: { address: "127.0.0.1:%d/udp" }
http:
  routers: { shop: { entryPoints: [web], rule: "PathPrefix(%[4]s)", service: shop } }
  services: { shop: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" } ] } } }
tcp:
  routers: { db: { entryPoints: [db], rule: "HostSNI(%[5]s)", service: db, middlewares: [office] } }
  middlewares: { office: { ipAllowList: { sourceRange: [ "10.0.0.0/8" ] } } }
  services: { db: { loadBalancer: { discovery: { file: { path: %[6]q } } } } }
udp:
  routers: { dns: { entryPoints: [dns], service: dns } }
  services: { dns: { loadBalancer: { servers: [ { address: "127.0.0.1:1" } ] } } }
tls: { certificates: [ { certFile: %[7]q, keyFile: %[8]q } ] }
cluster: { name: test, node: one, bind: "127.0.0.1:%[9]d", stateFile: %[10]q }
`, db, weirtest.FreePort(t), weirtest.FreePort(t), "`/`", "`*`", writeServers(t), cert.CertFile, cert.KeyFile, weirtest.FreePort(t), t.TempDir()+"/state.json"))
	// It is rejected, sometimes before Dial returns: there is a series for each reason that has occurred.
	if conn, err := net.Dial("tcp", db); err == nil {
		defer conn.Close()
	} else if !errors.Is(err, syscall.ECONNRESET) {
		t.Fatal(err)
	}
	var series map[string]map[string]bool
	weirtest.Eventually(t, time.Minute, func() bool {
		_, text := w.Get("/metrics")
		series = scrapedLabels(text)
		return series["weir_entrypoint_rejected_total"] != nil
	}, "the rejected connection is counted")
	// These series need a fault, a database or a virtual IP.
	problems := func() admin.Findings { return admin.Findings{Problems: []admin.Finding{{Code: "a", Object: "b"}}} }
	endpoint := httptest.NewServer(admin.New(admin.Options{Weir: tierState{}, Live: admin.Live{Findings: problems}}).Handler())
	defer endpoint.Close()
	resp, err := endpoint.Client().Get(endpoint.URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // missing series fail the test below
	maps.Copy(series, scrapedLabels(string(text)))
	rules, queries := alertRules(t), dashboardQueries(t)
	if len(rules) < 10 || len(queries) < 20 {
		t.Errorf("only %d alerts and %d queries found", len(rules), len(queries))
	}
	maps.Copy(queries, rules)
	for _, at := range slices.Sorted(maps.Keys(queries)) {
		if wrong := wrongNames(queries[at], series); len(wrong) > 0 {
			t.Errorf("%s: %s\n\t%s", at, strings.Join(wrong, ", "), queries[at])
		}
	}
}

type tierState struct{}

func (tierState) State() *admin.State {
	return &admin.State{
		Backends:  []admin.Backend{{Service: "db", Protocol: "tcp", Address: "a", Role: "primary", WantedRole: "primary"}},
		Failovers: []admin.Failovers{{Service: "db", Protocol: "tcp"}},
		Cluster:   &admin.Cluster{VirtualAddresses: []admin.VirtualAddress{{Address: "192.0.2.1"}}},
	}
}

func TestManualListsProblemCodes(t *testing.T) {
	find := func(file, pattern string) (codes []string) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			codes = append(codes, m[1]+" "+strings.ToLower(m[2]))
		}
		return codes
	}
	got := find("docs/reference/problems.md", "`([a-z-]+)` . (critical|warning|notice) ")
	want := find("server/internal/problem/kinds.go", `Kind\{\s*"([a-z-]+)", (\w+)`)
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the manual has the codes\n%q, want\n%q", got, want)
	}
}

func writeServers(t *testing.T) string {
	t.Helper()
	path := t.TempDir() + "/servers.json"
	if err := os.WriteFile(path, []byte(`["127.0.0.1:1"]`), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// The check of names finds what it is for.
func TestWrongNames(t *testing.T) {
	series := scrapedLabels("weir_up{service=\"a\"} 1\nweir_ready 1\n")
	for query, want := range map[string]int{
		`weir_up{service="a"} and on (instance) weir_ready`: 0,
		`sum by (service) (weir_up)`:                        0,
		`label_values(weir_up, service)`:                    0,
		`weir_down`:                                         1,
		`weir_up{backend="a"}`:                              1,
		`weir_ready{service="a"}`:                           1,
		`sum by (backend) (weir_up)`:                        1,
		`label_values(weir_up, backend)`:                    1,
	} {
		if got := wrongNames(query, series); len(got) != want {
			t.Errorf("%s: %v, want %d", query, got, want)
		}
	}
}
