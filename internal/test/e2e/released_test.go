package e2e_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestReleasedMetrics checks that weir exports, before any traffic, all series that the releases exported.
func TestReleasedMetrics(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	cert := weirtest.CA(t).Server("127.0.0.1", "shop.example.com")
	variables := strings.NewReplacer(
		"$SERVER", server.Listener.Addr().String(), "$CERT", cert.CertFile, "$KEY", cert.KeyFile,
		"$WEB", weirtest.FreeAddr(t), "$DB", weirtest.FreeAddr(t), "$DNS", weirtest.FreeAddr(t),
		"$CLUSTER", weirtest.FreeAddr(t), "$STATE", filepath.Join(t.TempDir(), "cluster.json"),
	)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join("../../released/testdata/metrics", name))
		if err != nil {
			t.Fatal(err)
		}
		return variables.Replace(string(text))
	}
	pages := map[string]string{"/provided.json": read("provided.json"), "/servers.json": read("servers.json")}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, pages[r.URL.Path]) })

	config := read("weir.yaml")
	w := weirtest.Weir(t, config)
	check := func(when string) {
		t.Helper()
		_, scrape := w.Get("/metrics")
		var missing []string
		for line := range strings.Lines(read("series.txt")) {
			series := "\n" + strings.TrimSpace(line)
			if !strings.Contains(scrape, series+" ") && !strings.Contains(scrape, series+"\n") {
				missing = append(missing, line)
			}
		}
		if len(missing) > 0 {
			t.Errorf("%s, /metrics lacks these released lines:\n%s", when, strings.Join(missing, ""))
		}
	}
	check("after the start")

	w.Reload(config + "metrics: { idleSeries: false }")
	for series := range metrics(t, w) {
		if strings.HasPrefix(series, "weir_backend_active_") || strings.HasPrefix(series, "weir_router_") {
			t.Errorf("got %s with idleSeries: false, want it omitted", series)
		}
	}

	w.Reload(config + "metrics: { addInternals: true }")
	check("with a metrics section that does not set idleSeries")
	w.Kill() // a graceful stop would wait for the withdrawal of the BGP routes
}
