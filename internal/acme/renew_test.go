package acme

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Any node takes the command, and every node writes the result to its own acme.json.
func TestRenewInACluster(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		c := newSimCluster(t)
		defer c.end()
		files := make(map[string]string)
		for _, name := range []string{"a", "b"} {
			r := simResolver
			r.Storage = filepath.Join(t.TempDir(), "acme")
			r.TraefikFile, files[name] = r.Storage+".json", r.Storage+".json"
			c.start(name, r.Storage).Apply(Plan{Resolvers: []Resolver{r}, Specs: []Spec{spec("le: x.example"), spec("le: y.example")}})
		}
		c.wait(time.Minute)
		follower := c.nodes[map[string]string{"a": "b", "b": "a"}[c.ordering()]]
		if _, err := follower.Renew(t.Context(), []string{"x.example", "z.example"}); !errors.Is(err, ErrUnknownName) {
			t.Errorf("an unknown name: %v", err)
		}
		before, err := follower.Renew(t.Context(), []string{"X.example"})
		if err != nil || len(before) != 1 {
			t.Fatalf("%v, %v", before, err)
		}
		c.wait(time.Hour)
		id := recordID(simResolver.CA, before[0].Names)
		for name, file := range files {
			_, fresh := newTestScheduler(t, t.TempDir())
			fresh.importTraefik(&Resolver{Name: "le", CA: simResolver.CA, TraefikFile: file})
			if r := fresh.record(id); r == nil || r.leaf().Equal(before[0].Leaf) || len(fresh.all()) != 2 {
				t.Errorf("the file of %s lacks a certificate\n%s", name, c.nodes[name].log.String())
			}
		}
		if c.placed() != 3 {
			t.Errorf("%d orders, want 3", c.placed())
		}
	})
}

func TestRequestedRenewalIsRetriedWithBackoff(t *testing.T) {
	site := newTraefikSite(t)
	_, s := site.start(t.TempDir(), spec("le: *.example.com"))
	if err := s.save(site.issued(1, "*.example.com")); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	due := func() time.Duration { return s.jobs(now)[0].orderAt.Sub(now) }
	fail := func(resp responseInfo) {
		j := s.jobs(now)[0]
		s.recordFailure(s.record(j.id), &j, &resp, errors.New("refused"))
	}
	request := func() {
		if err := s.requestRenewal([]string{"www.example.com"}); err != nil {
			t.Fatal(err)
		}
	}
	request()
	if due() > 0 {
		t.Errorf("due in %s after the request", due())
	}
	fail(responseInfo{status: 403})
	if due() < time.Minute || due() > time.Hour {
		t.Errorf("due in %s after a failure", due())
	}
	request()
	if due() > 0 {
		t.Errorf("due in %s after the second request", due())
	}
	fail(responseInfo{status: 429, retryAfter: oneDay})
	request()
	if due() < oneDay {
		t.Errorf("due in %s despite Retry-After", due())
	}
}
