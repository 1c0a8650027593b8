//go:build system

package repo_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestAlerts runs promtool on the rules and their tests. Every alert has a test.
func TestAlerts(t *testing.T) {
	weirtest.Run(t, "promtool", "check", "rules", "monitoring/alerts.yaml")
	weirtest.Run(t, "promtool", "test", "rules", "monitoring/alerts_test.yaml")
	tests, err := os.ReadFile("monitoring/alerts_test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for name := range alertRules(t) {
		_, test, found := strings.Cut(string(tests), "# "+name+"\n")
		test, _, _ = strings.Cut(test, "\n\n")
		for _, instance := range []string{"above", "below", "reset", "gone"} {
			if !found || !strings.Contains(test, `instance="`+instance+`"`) {
				t.Errorf("%s has no test of the instance %s", name, instance)
			}
		}
	}
}

// TestDashboardQueries has promtool parse the queries of the dashboard, as if they were recording rules.
func TestDashboardQueries(t *testing.T) {
	variables := strings.NewReplacer("$__rate_interval", "5m", "$__interval", "5m", "$instance", ".*", "$service", ".*")
	type rule struct {
		Record string `yaml:"record"`
		Expr   string `yaml:"expr"`
	}
	type group struct {
		Name  string `yaml:"name"`
		Rules []rule `yaml:"rules"`
	}
	queries, all := dashboardQueries(t), group{Name: "dashboard"}
	for i, at := range slices.Sorted(maps.Keys(queries)) {
		if !strings.HasPrefix(queries[at], "label_values(") { // Grafana's own
			all.Rules = append(all.Rules, rule{fmt.Sprint("query:", i), variables.Replace(queries[at])})
		}
	}
	text, err := yaml.Marshal(map[string][]group{"groups": {all}})
	if err != nil {
		t.Fatal(err)
	}
	path := t.TempDir() + "/queries.yaml"
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
	weirtest.Run(t, "promtool", "check", "rules", path)
}
