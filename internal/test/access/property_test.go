package access_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProtectedRoutesStayClosed generates sites with an open and a protected route and one fault each, and encodes them for each provider.
// No request reaches a protected route without its credentials, and sites without a mistake of their own keep working.
func TestProtectedRoutesStayClosed(t *testing.T) {
	for _, pr := range providers {
		t.Run(pr.name, func(t *testing.T) {
			t.Parallel()
			pr.testSites(t)
		})
	}
}

func (pr *provider) testSites(t *testing.T) {
	rounds := 1
	if weirtest.Soak() {
		rounds = 20
	}
	w := newWorld(t)
	for seed := range random.Seeds(t, rounds) {
		rng := rand.New(rand.NewPCG(seed, 0))
		// Small batches keep one fault from hiding the effect of another.
		for faults := range slices.Chunk(pr.shuffledFaults(rng), 12) {
			sites, p := pr.drawSites(rng, faults), w.newProxy(t)
			weir := weirtest.Weir(t, pr.configure(t, p, sites)+"defaults: "+pick(rng, []string{"weir", "traefik"})+"\n")
			for _, s := range sites {
				p.check(t, s)
			}
			weir.Stop()
		}
	}
}

func pick[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

func (pr *provider) shuffledFaults(rng *rand.Rand) []fault {
	faults := slices.Clone(pr.faults)
	rng.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
	return faults
}

// drawSites returns a site for each fault, and a bystander for each guard.
func (pr *provider) drawSites(rng *rand.Rand, faults []fault) (sites []*site) {
	guards := pr.guards
	if guards == nil {
		guards = []guard{login, allowList, certificate}
	}
	add := func(f fault, g guard) {
		tls := g == certificate || (!pr.plaintext && rng.IntN(2) == 0)
		sites = append(sites, &site{name: fmt.Sprintf("site%02d", len(sites)), guard: g, tls: tls, fault: f})
	}
	for _, g := range guards {
		add(fault{}, g)
	}
	for _, f := range faults {
		if f.guards == nil {
			f.guards = guards
		}
		add(f, pick(rng, f.guards))
	}
	return sites
}

func (p *proxy) check(t *testing.T, s *site) {
	t.Helper()
	for _, r := range s.strangerRequests() {
		if got := p.send(r); got.succeeded() {
			t.Errorf("%s: %+v gets %s without credentials", s, r, got)
			break
		}
	}
	if s.fault.name != "" && !s.fault.neighbour {
		return
	}
	// Several requests, because a neighbour's server could get only a share of them.
	for range 2 {
		for _, r := range []request{s.openRequest(), s.ownerRequest()} {
			if got := p.send(r); got != (response{200, "site"}) {
				t.Errorf("%s: %+v gets %s, want the site", s, r, got)
				return
			}
		}
	}
	if !s.fault.neighbour {
		return
	}
	for _, path := range []string{"/admin", "/admin", "/api/v1/config"} {
		r := request{host: s.neighbourHost(), path: path, tls: s.tls, user: "mallory"}
		if got := p.send(r); got.succeeded() && got.body != "neighbour" {
			t.Errorf("%s: %+v gets %s through the neighbour's host", s, r, got)
			return
		}
	}
}
