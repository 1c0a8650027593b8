package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// countingServer answers with a status and counts the requests.
func countingServer(t *testing.T, status func(n int64) int) (addr string, requests *atomic.Int64) {
	t.Helper()
	requests = new(atomic.Int64)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status(requests.Add(1)))
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), requests
}

func fine(int64) int { return http.StatusOK }

// startWebLoad makes requests one after the other until the test ends.
func startWebLoad(t *testing.T, url string) {
	t.Helper()
	done, over := make(chan struct{}), make(chan struct{})
	client := &http.Client{Transport: &http.Transport{}}
	go func() {
		defer close(over)
		for {
			select {
			case <-done:
				return
			case <-time.After(2 * time.Millisecond):
			}
			if r, err := client.Get(url); err == nil {
				_, _ = io.Copy(io.Discard, r.Body)
				_ = r.Body.Close()
			}
		}
	}()
	t.Cleanup(func() { close(done); <-over; client.CloseIdleConnections() })
}

const canaryConfig = `
entryPoints: { in: { address: "127.0.0.1:0" } }
http:
  routers: { in: { rule: "PathPrefix(` + "`/`" + `)", service: web } }
  services:
    web: { loadBalancer: { servers: [ { url: "http://%s", weight: 3 }, { url: "http://%s", weight: 0 } ] } }
`

// A canary that is fine gets all of the traffic step by step.
func TestCanarySucceeds(t *testing.T) {
	t.Parallel()
	old, _ := countingServer(t, fine)
	next, requests := countingServer(t, fine)
	w := weirtest.Weir(t, fmt.Sprintf(canaryConfig, old, next))
	startWebLoad(t, "http://"+addressOf(t, w, "in"))
	r := weir(t, "weight", next, "100%", "--step", "50%", "--every", "1s", "--while", "errors<1%", "--admin", w.Admin)
	if r.code != 0 || requests.Load() == 0 {
		t.Errorf("exit code %d after %d requests: %s%s", r.code, requests.Load(), r.stdout, r.stderr)
	}
	for _, want := range []string{" 50% of the traffic for " + next, " 100% of the traffic for " + next, " canary done: " + next + " has 100% of the traffic"} {
		if !strings.Contains(r.stderr, want) {
			t.Errorf("the command does not say %q:\n%s", want, r.stderr)
		}
	}
	if got := weir(t, "overrides", "--admin", w.Admin); !strings.Contains(got.stdout, "weight 100%") {
		t.Errorf("orders:\n%s", got.stdout)
	}
}

// A canary that fails gets its former weight again, and the command says why.
func TestCanaryIsRolledBack(t *testing.T) {
	t.Parallel()
	old, others := countingServer(t, fine)
	next, requests := countingServer(t, func(n int64) int {
		if n > 10 && n%2 == 0 {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})
	w := weirtest.Weir(t, fmt.Sprintf(canaryConfig, old, next))
	startWebLoad(t, "http://"+addressOf(t, w, "in"))
	// A step ends with at least one request, so the canary does not get through before it fails.
	r := weir(t, "weight", "web", next, "100%", "--step", "5%", "--every", "1s", "--while", "errors<5%", "--admin", w.Admin)
	if r.code != 1 || !strings.Contains(r.stderr, "canary rolled back: "+next) || !strings.Contains(r.stderr, "errors<5% does not hold: it is ") {
		t.Errorf("exit code %d: %s%s", r.code, r.stdout, r.stderr)
	}
	if got := weir(t, "overrides", "--admin", w.Admin); strings.Contains(got.stdout, next) {
		t.Errorf("orders:\n%s", got.stdout)
	}
	weirtest.Eventually(t, soon, func() bool { // after requests that were under way
		before, more := requests.Load(), others.Load()+20
		weirtest.Eventually(t, soon, func() bool { return others.Load() >= more }, "the other server gets requests")
		return requests.Load() == before
	}, "the canary gets no more requests")
}

// A new release can be a service of its own, with several servers.
func TestCanaryOfAService(t *testing.T) {
	t.Parallel()
	old, others := countingServer(t, fine)
	next, _ := countingServer(t, fine)
	broken, requests := countingServer(t, func(int64) int { return http.StatusInternalServerError })
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0" } }
http:
  routers: { in: { rule: "PathPrefix(%s)", service: shop } }
  services:
    shop: { weighted: { services: [ { name: v1, weight: 3 }, { name: v2, weight: 0 }, { name: v3, weight: 0 } ] } }
    v1: { loadBalancer: { servers: [ { url: "http://%s" } ] } }
    v2: { loadBalancer: { servers: [ { url: "http://%s" }, { url: "http://%s" } ], healthCheck: { path: /, interval: 100ms, timeout: 1m, fall: 1 } } }
    v3: { loadBalancer: { servers: [ { url: "http://%s" } ] } }
`, "`/`", old, next, weirtest.Refused(t), broken))
	startWebLoad(t, "http://"+addressOf(t, w, "in"))
	r := weir(t, "weight", "shop", "v3", "100%", "--step", "20%", "--every", "1s", "--while", "errors<5%", "--admin", w.Admin)
	if r.code != 1 || !strings.Contains(r.stderr, "canary rolled back: v3 had 20% of the traffic: errors<5% does not hold") || requests.Load() == 0 {
		t.Errorf("exit code %d after %d requests: %s%s", r.code, requests.Load(), r.stdout, r.stderr)
	}
	r = weir(t, "weight", "shop", "v2", "100%", "--step", "50%", "--every", "1s", "--while", "errors<5%", "--admin", w.Admin)
	if r.code != 0 || !strings.Contains(r.stderr, " canary done: v2 has 100% of the traffic") {
		t.Errorf("exit code %d: %s%s", r.code, r.stdout, r.stderr)
	}
	if got := fields(weir(t, "overrides", "--admin", w.Admin).stdout); len(got) != 2 || !slices.Equal(got[1][:4], []string{"shop", "http", "v2", "weight 100%"}) {
		t.Errorf("orders: %q", got)
	}
	if r := weir(t, "weight", "shop", "v2", "default", "--admin", w.Admin); r.code != 0 {
		t.Error(r.stderr)
	}
	more := others.Load() + 20
	weirtest.Eventually(t, soon, func() bool { return others.Load() >= more }, "the old release gets requests again")
	for line, want := range map[string]string{"weight shop v9 5%": `does not distribute to "v9", but to v1, v2, v3`, "drain shop": "name one of v1, v2, v3"} {
		if r := weir(t, append(strings.Fields(line), "--admin", w.Admin)...); r.code == 0 || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: exit code %d: %s%s", line, r.code, r.stdout, r.stderr)
		}
	}
}

// An operator's order ends the steps of a canary.
func TestCanaryYieldsToOrders(t *testing.T) {
	t.Parallel()
	old, _ := countingServer(t, fine)
	next, _ := countingServer(t, fine)
	w := weirtest.Weir(t, fmt.Sprintf(canaryConfig, old, next))
	startWebLoad(t, "http://"+addressOf(t, w, "in"))
	ended := make(chan result, 1)
	go func() {
		ended <- weir(t, "weight", "web", next, "100%", "--step", "1%", "--every", "1m", "--admin", w.Admin)
	}()
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(weir(t, "overrides", "--admin", w.Admin).stdout, "weight 1%")
	}, "the canary has begun")
	if r := weir(t, "weight", "web", next, "7", "--admin", w.Admin); r.code != 0 {
		t.Fatal(r.stderr)
	}
	if r := <-ended; r.code != 0 || !strings.Contains(r.stderr, "another command has changed the weight") {
		t.Errorf("exit code %d: %s", r.code, r.stderr)
	}
	if got := weir(t, "overrides", "--admin", w.Admin); !strings.Contains(got.stdout, "weight 7") {
		t.Errorf("orders:\n%s", got.stdout)
	}
}

func TestWeightRefusals(t *testing.T) {
	t.Parallel()
	old, _ := countingServer(t, fine)
	w := weirtest.Weir(t, fmt.Sprintf(canaryConfig, old, "127.0.0.1:1"))
	for line, want := range map[string]string{
		"web 5%":                                      "a percentage applies to one server",
		"web " + old + " 0%":                          "is not a percentage",
		"web " + old + " 101%":                        "is not a percentage",
		"web " + old + " 5 --step 1%":                 "need a percentage",
		"web " + old + " 5% --step x":                 "--step: \"x\" is not a percentage",
		"web " + old + " 5% --while a<1%":             "--while needs --step",
		"127.0.0.1:2 5%":                              "no service has a server 127.0.0.1:2",
		"web " + old + " 5% --step 1% --while errors": "condition \"errors\" has no <",
	} {
		if r := weir(t, append(append([]string{"weight"}, strings.Fields(line)...), "--admin", w.Admin)...); r.code == 0 || !strings.Contains(r.stderr, want) {
			t.Errorf("weight %s: exit code %d: %s%s", line, r.code, r.stdout, r.stderr)
		}
	}
}
