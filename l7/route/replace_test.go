package route

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/test/random"
)

// TestReplace checks that a table that Replace has changed many times routes like a new one.
func TestReplace(t *testing.T) {
	rng, routes := random.New(t), make(map[string]*Route[int])
	hosts := []string{"Host(`a.test`)", "Host(`b.test`)", "Host(`*.test`)", "HostRegexp(`^a`)", "Host(`10.0.0.1`)", "Method(`GET`)",
		"HostRegexp(`t$`)", "Host(`**.test`)", "(Host(`a.test`) || Host(`b.test`))"}
	paths := []string{"PathPrefix(`/`)", "PathPrefix(`/a`)", "Path(`/a`)", "!Path(`/ab`)"}
	table, _ := NewTable[int](nil)
	want := table
	for step := range 3000 {
		old, oldWant := table, want
		names := slices.Compact([]string{fmt.Sprint(rng.IntN(12)), fmt.Sprint(rng.IntN(12))})
		var added []*Route[int]
		for _, name := range names {
			delete(routes, name)
			if rng.IntN(3) > 0 {
				e, _ := rule.Parse(hosts[rng.IntN(len(hosts))] + " && " + paths[rng.IntN(len(paths))])
				routes[name] = &Route[int]{Name: name, Rule: e, Priority: rng.IntN(3), Rank: rng.IntN(2), TLS: rng.IntN(2) == 0}
				added = append(added, routes[name])
			}
		}
		var err error
		want, err = NewTable(slices.Collect(maps.Values(routes)))
		if err == nil {
			table, err = table.Replace(names, added)
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, host := range []string{"a.test", "b.test", "10.0.0.1", ""} {
			for i := range 6 {
				req := Request{Host: []byte(host), Path: []byte("/ab"[:1+i/2]), Method: []byte("GET"), TLS: i%2 == 0}
				a, _ := want.Match(&req)
				if b, _ := table.Match(&req); a != b || want.HasTLSHost(req.Host) != table.HasTLSHost(req.Host) {
					t.Fatalf("step %d: %s%s gets %v, want %v", step, host, req.Path, b, a)
				}
				a, _ = oldWant.Match(&req)
				if b, _ := old.Match(&req); a != b {
					t.Fatalf("step %d has changed the previous table: %s%s gets %v, want %v", step, host, req.Path, b, a)
				}
			}
		}
	}
	if _, err := table.Replace(nil, []*Route[int]{{Name: "unlisted"}}); err == nil {
		t.Error("a route whose name is not replaced is accepted")
	}
}

// Routes that are always added at the same place use up the gap between two ranks.
func TestReplaceAtOnePlace(t *testing.T) {
	table, _ := NewTable[int](nil)
	for priority := range 200 {
		r := &Route[int]{Name: fmt.Sprint(priority), Priority: priority}
		table, _ = table.Replace([]string{r.Name}, []*Route[int]{r})
		if got, _ := table.Match(&Request{Path: []byte("/")}); got != r {
			t.Fatalf("got %v, want %v", got, r)
		}
	}
}
