//go:build system

package access_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestRefusesWhatTraefikRefuses sends the same requests without credentials to Traefik and to weir, which read the same sites.
func TestRefusesWhatTraefikRefuses(t *testing.T) {
	for _, pr := range []provider{fileProvider, httpProvider, dockerProvider} {
		t.Run(pr.name, func(t *testing.T) {
			t.Parallel()
			if pr.name != "docker" {
				// Traefik rejects a whole document over a key or type that it cannot decode, which leaves nothing to compare.
				pr.faults = without(pr.faults, func(f fault) bool { return !decodable(f) })
			}
			w, rng := newWorld(t), random.New(t)
			sites, traefik, weir := pr.drawSites(rng, pr.shuffledFaults(rng)), w.newProxy(t), w.newProxy(t)
			file := filepath.Join(t.TempDir(), "traefik.yml")
			writeFile(t, file, pr.configure(t, traefik, sites)+"global: { checkNewVersion: false, sendAnonymousUsage: false }\n")
			weirtest.Start(t, "/opt/weir-test-deps-traefik/bin/traefik", []string{"--configFile=" + file}, func() bool {
				return !slices.ContainsFunc(sites[:3], func(bystander *site) bool { return !traefik.send(bystander.ownerRequest()).succeeded() })
			})
			weirtest.Weir(t, pr.configure(t, weir, sites)+"defaults: traefik\n")

			refusals := 0
			for _, s := range sites {
				for _, r := range s.disguisedRequests() {
					want := traefik.send(r)
					// After a mistake, Traefik drops more routers than weir, so 404 is a refusal only where the site is correct.
					if want.succeeded() || (want.status == http.StatusNotFound && s.fault.name != "" && r.host != s.neighbourHost()) {
						continue
					}
					refusals++
					if got := weir.send(r); got.succeeded() && got.body != "neighbour" {
						t.Errorf("%s: %+v: Traefik responds with %s, weir with %s", s, r, want, got)
					}
				}
			}
			if refusals < len(sites) {
				t.Errorf("Traefik refused only %d requests for %d sites", refusals, len(sites))
			}
		})
	}
}

func decodable(f fault) bool {
	return strings.HasPrefix(f.name, "rule ") || strings.HasPrefix(f.name, "unknown ") || f.name == "misspelled entrypoint" || f.name == "the API as service"
}

// disguisedRequests returns strangerRequests, and other spellings of the first one.
func (s *site) disguisedRequests() []request {
	all := s.strangerRequests()
	vary := func(change func(*request)) {
		r := all[0]
		change(&r)
		all = append(all, r)
	}
	for _, path := range []string{"/admin.php", "/admin;x", "/%61dmin", "/x/../admin", "/./admin", "/admin/../admin"} {
		vary(func(r *request) { r.path = path })
	}
	for _, format := range []string{"%s.", "%s:8443"} {
		vary(func(r *request) { r.host = fmt.Sprintf(format, r.host) })
	}
	vary(func(r *request) { r.host = strings.ToUpper(r.host) })
	vary(func(r *request) { r.tls, r.wrongPort = !r.tls, true })
	vary(func(r *request) { r.host, r.path = s.neighbourHost(), "/api/rawdata" })
	return all
}
