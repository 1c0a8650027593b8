package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// zonesWithNodeIn returns a section zones that lists this host in a zone. Loopback servers are in west by default.
func zonesWithNodeIn(t *testing.T, zone string) string {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	const section = "zones: { east: { networks: [0.0.0.0/0] }, west: { networks: [127.0.0.0/8] } }\n"
	return strings.Replace(section, zone+": {", fmt.Sprintf("%s: { nodes: [%q],", zone, host), 1)
}

func TestPreferZone(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, s *backupService) {
		s.addServer(true)
		s.addServer(true)
		file := filepath.Join(t.TempDir(), "servers.yaml")
		if err := os.WriteFile(file, fmt.Appendf(nil, "[{address: %q, zone: east}]", s.addrs[1]), 0o600); err != nil {
			t.Fatal(err)
		}
		config := s.config(fmt.Sprintf("preferZone: true, discovery: { file: { path: %q } }", file), 0)
		w := weirtest.WeirToUpgrade(t, config+zonesWithNodeIn(t, "east"))
		s.expect(w.WeirProcess, 1)
		s.command(w.WeirProcess, "drain", 1)
		s.expect(w.WeirProcess, 0)
		s.command(w.WeirProcess, "undrain", 1)
		s.expect(w.WeirProcess, 1)
		w.Reload(config + zonesWithNodeIn(t, "west"))
		s.expect(w.WeirProcess, 0)
		upgradeWeir(t, w)
		s.expect(w.WeirProcess, 0)
	})
}

// TestPreferZoneFromProvider also has a zone whose only server refuses its clients.
func TestPreferZoneFromProvider(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, s *backupService) {
		for _, works := range []bool{true, false} {
			s.addrs = nil
			s.addServer(works)
			s.addServer(true)
			config := strings.Replace(s.config("preferZone: true", 0, 0), "priority: 0", "zone: east", 1)
			entryPoints, routing, _ := strings.Cut(strings.TrimSpace(config), "\n")
			site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				_, _ = io.WriteString(w, routing)
			}))
			t.Cleanup(site.Close)
			providers := fmt.Sprintf("\nproviders: { http: { endpoint: %q } }\n", site.URL)
			w := weirtest.Weir(t, entryPoints+providers+zonesWithNodeIn(t, "east"))
			awaitHealth(t, w, s.addrs[0], "unknown")
			s.expect(w, map[bool]int{true: 0, false: 1}[works])
		}
	})
}
