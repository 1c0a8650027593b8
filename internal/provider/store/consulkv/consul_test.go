package consulkv

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/provider/store"
	"github.com/weirlb/weir/internal/provider/store/storetest"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func open(t *testing.T, endpoint, token string) store.System {
	t.Helper()
	s, err := Open(endpoint, Options{Root: "traefik", Token: token})
	return storetest.Opened(t, s, err)
}

func TestRead(t *testing.T) {
	agent := weirtest.Consul(t, "secret")
	s := open(t, agent.URL, "secret")
	if c := storetest.Read(t, s); len(c.Keys) != 0 {
		t.Errorf("without keys: %+v", c)
	}
	c := storetest.Notices(t, s, "keys are restored", func() {
		agent.Restore(11, map[string]string{"traefik/": "", "traefik/http/routers/a/rule": "x", "traefik/http/routers/b/rule": "", "traefikx/a": "y"})
	})
	if diff := cmp.Diff(map[string]string{"": "", "http/routers/a/rule": "x", "http/routers/b/rule": ""}, c.Keys); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if again := storetest.Read(t, s); !cmp.Equal(again.Keys, c.Keys) { // without waiting for a change
		t.Errorf("read again: %+v", again)
	}
	// The servers restore an older state: the index falls, and later changes have numbers below the last one.
	for index, value := range []string{"", "", "", "old", "new"} {
		if value == "" {
			continue
		}
		if c = storetest.Notices(t, s, "an older state", func() { agent.Restore(uint64(index), map[string]string{"traefik/a": value}) }); c.Keys["a"] != value {
			t.Errorf("with index %d: %+v", index, c)
		}
	}
	if c = storetest.Notices(t, s, "keys are deleted", func() { agent.Restore(5, nil) }); len(c.Keys) != 0 {
		t.Errorf("after the deletion: %+v", c)
	}
}

func TestFailures(t *testing.T) {
	agent := weirtest.Consul(t, "secret")
	agent.Set("traefik/a", "x")
	if _, err := open(t, agent.URL, "").Read(t.Context()); err == nil || !strings.Contains(err.Error(), "policy read") {
		t.Errorf("without a token, the error is %v", err)
	}
	for _, fault := range []string{"no leader", "half a body", "no rights", "no rights, before Consul 1.11"} {
		s := open(t, agent.URL, "secret")
		storetest.Read(t, s)
		agent.Fail(fault)
		if err := s.Wait(t.Context()); err == nil {
			t.Errorf("%s: no error, but %+v", fault, storetest.Read(t, s))
		}
		if c, err := s.Read(t.Context()); err == nil {
			t.Errorf("%s: no error, but %+v", fault, c)
		}
		agent.Fail("")
		if c := storetest.Read(t, open(t, agent.URL, "secret")); c.Keys["a"] != "x" {
			t.Errorf("after %s: %+v", fault, c)
		}
	}
}

// The limit allows a few requests and then one per hour, so the waits end only if changes are exempt.
func TestChangesAreNotRateLimited(t *testing.T) {
	agent := weirtest.Consul(t, "")
	s, err := Open(agent.URL, Options{Root: "traefik", pace: time.Hour})
	storetest.Read(t, storetest.Opened(t, s, err))
	for i := range 10 {
		value := fmt.Sprint(i)
		c := storetest.Notices(t, s, "change "+value, func() { agent.Set("traefik/a", value) })
		if c.Keys["a"] != value {
			t.Fatalf("after change %d: %v", i, c.Keys)
		}
	}
}

// Read returns every completed write, although it decodes only the changed keys.
func TestReadAfterChanges(t *testing.T) {
	agent, r, want := weirtest.Consul(t, ""), random.New(t), make(map[string]string)
	s := open(t, agent.URL, "")
	for step := range 200 {
		for range r.IntN(3) {
			key := fmt.Sprint(`",`, r.IntN(12))
			if r.IntN(3) == 0 {
				agent.Delete("traefik/" + key)
				delete(want, key)
			} else {
				want[key] = fmt.Sprint(r.IntN(3))
				agent.Set("traefik/"+key, want[key])
			}
		}
		if got := storetest.Read(t, s).Keys; !maps.Equal(got, want) {
			t.Fatalf("step %d: got %v, want %v", step, got, want)
		}
	}
}
