package acme

import (
	"errors"
	"strings"
	"testing"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
)

func TestFailedNames(t *testing.T) {
	names := []string{"a.example", "b.example", "localhost"}
	for want, err := range map[string]error{
		"":                    errors.New("connection refused"),
		"localhost":           &lego.ProblemDetails{Detail: `Cannot issue for "localhost": Domain name needs at least one dot`},
		"a.example localhost": &lego.ProblemDetails{Detail: "2 identifiers", SubProblems: []lego.SubProblem{{Identifier: lego.Identifier{Value: "a.example"}}, {Identifier: lego.Identifier{Value: "localhost"}}}},
	} {
		if got := strings.Join(failedNames(withFailedNames(err, names)), " "); got != want {
			t.Errorf("%v is about %q, want %q", err, got, want)
		}
	}
}

// A name that leads elsewhere keeps the other names of its router from a certificate only for a while.
func TestANameThatFailsIsLeftOut(t *testing.T) {
	_, s := newTestScheduler(t, t.TempDir())
	r, now := &Resolver{Name: "le", CA: "https://ca.example/dir"}, time.Now()
	both := spec("le: a.example gone.example")
	p := Plan{Resolvers: []Resolver{*r}, Specs: []Spec{both}}
	m := &Manager{options: *s.options, schedulers: map[string]*scheduler{s.dir: s}}
	s.configure(map[string]*Resolver{"le": r}, p.Specs)
	ca := newFakeCA(t)
	fail := func(times int) {
		t.Helper()
		for range times {
			j := s.jobs(now)
			i := len(j) - 1
			for j[i].id != recordID(r.CA, both.Names) {
				i--
			}
			record := s.record(j[i].id)
			if record == nil {
				record = &Record{Format: recordFormat, CA: r.CA, Names: both.Names}
			}
			s.recordFailure(record, &j[i], &responseInfo{status: 200}, namesError{errors.New("no address"), []string{"gone.example"}})
		}
	}
	due := func() (names []string) {
		for _, j := range s.jobs(now) {
			if !j.orderAt.After(now) {
				names = append(names, strings.Join(j.Names, " "))
			}
		}
		return names
	}
	fail(2)
	if len(due()) != 0 {
		t.Errorf("ordered after two failures: %q", due())
	}
	for _, j := range s.jobs(now) {
		s.recordFailure(s.record(j.id), &j, &responseInfo{status: 429}, withFailedNames(&lego.ProblemDetails{HTTPStatus: 429, Detail: `too many orders for "a.example"`}, j.Names))
	}
	if len(due()) != 1 || due()[0] != "a.example" {
		t.Errorf("ordered after three failures: %q", due())
	}
	if err := s.save(ca.certificate(r.CA, now.Add(-time.Hour), now.Add(90*oneDay), "a.example")); err != nil {
		t.Fatal(err)
	}
	for _, j := range s.jobs(now) { // an outage does not change which name is to blame
		if j.id == recordID(r.CA, both.Names) {
			s.recordFailure(s.record(j.id), &j, &responseInfo{status: 200}, namesError{errors.New("no connection"), both.Names})
		}
	}
	if jobs := s.jobs(now); len(jobs) != 2 {
		t.Errorf("%d certificates are renewed, want 2", len(jobs))
	}
	if got := m.Certificates(p); len(got) != 1 || len(due()) != 0 {
		t.Errorf("%d certificates in use, ordered: %q", len(got), due())
	}

	// One that covers both is used as long as it lasts.
	for left, want := range map[time.Duration]int{80 * oneDay: 1, 10 * oneDay: 2} {
		full := ca.certificate(r.CA, now.Add(left-90*oneDay), now.Add(left), both.Names...)
		if err := s.save(full); err != nil {
			t.Fatal(err)
		}
		fail(fallbackAfterFailures)
		got := m.Certificates(p)
		if len(got) != want || len(got[0].Leaf.DNSNames) != 3-want {
			t.Errorf("%s before the end %d certificates are in use, the first for %v", left, len(got), got[0].Leaf.DNSNames)
		}
	}
}
