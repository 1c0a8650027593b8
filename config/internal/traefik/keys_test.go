package traefik_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/config/internal/traefik"
	"github.com/weirlb/weir/config/internal/tree"
)

func TestIgnoredKeysAreWarnings(t *testing.T) {
	for key, instead := range traefik.IgnoredKeys() {
		t.Run(key, func(t *testing.T) {
			shape, value, valued := strings.Cut(key, "=")
			var written any = map[string]any{"a": 1}
			if valued {
				written = value == "true"
			}
			document, at := documentWith(t, shape, written)
			root, problems := tree.Parse("x.json", document, func(*tree.Node) tree.Problems { return nil })
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			warnings := traefik.RemoveIgnored(root)
			if len(warnings) != 1 || warnings[0].Path != at || warnings[0].Line != 1 || warnings[0].Message != "has no effect: "+instead {
				t.Errorf("%s: %v", at, warnings)
			}
			if _, err := config.Parse("x.json", document); err != nil && strings.Contains(err.Error(), at+":") {
				t.Errorf("rejected: %v", err)
			}
		})
	}
}

func TestSimilarIgnoredKeysAreOneWarning(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
log: { filePath: /a.log, maxSize: 10, maxBackups: 3, maxAge: 7 }
metrics: { prometheus: { entryPoint: metrics } }
accessLog: { bufferingSize: 100 }
entryPoints: { web: { address: ":443", http: { tls: {} }, reusePort: true } }
`)
	var got []string
	for _, w := range cfg.Warnings() {
		got = append(got, w.Path+" "+strings.SplitN(w.Message, ":", 2)[0])
	}
	want := []string{
		"log.maxSize has no effect, like 2 similar keys",
		"metrics.prometheus.entryPoint has no effect",
		"entryPoints.web.reusePort has no effect",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("warnings (-want +got):\n%s", diff)
	}
	if cfg.Log.Path != "/a.log" || cfg.AccessLog == nil || cfg.EntryPoints["web"].HTTP.TLS == nil {
		t.Error("the objects around the keys were removed")
	}
}

func TestMetricsForOthersAreAWarning(t *testing.T) {
	got := mustParse(t, "x.yaml", "metrics: { prometheus: {}, datadog: {} }\n").Warnings()
	if len(got) != 1 || got[0].Path != "metrics.datadog" {
		t.Error(got)
	}
}
