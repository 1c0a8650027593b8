package acme

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// newDemandManager returns a manager that decides about names but orders nothing.
func newDemandManager(t *testing.T, r *Resolver) (demandManager, *scheduler) {
	t.Helper()
	_, s := newTestScheduler(t, t.TempDir())
	m := &Manager{options: *s.options, schedulers: map[string]*scheduler{s.dir: s}, requested: make(chan string)}
	m.hasOnDemand.Store(true)
	s.configure(map[string]*Resolver{r.Name: r}, nil)
	go m.runOnDemand(t.Context())
	return demandManager{m}, s
}

type demandManager struct{ *Manager }

// ask asks for names, and returns when all are decided.
func (m demandManager) ask(names ...string) {
	for _, name := range append(names, "") { // the last one is taken when the others are decided
		m.requested <- name
	}
}

// A name on demand may have been a router's before, and may become one.
func TestNamesMoveBetweenRoutersAndClients(t *testing.T) {
	r, now := &Resolver{Name: "le", CA: "https://ca.example/dir", OnDemand: &OnDemand{Names: []string{"*.example"}}}, time.Now()
	m, s := newDemandManager(t, r)
	if err := s.save(newFakeCA(t).certificate(r.CA, now.Add(-time.Hour), now.Add(80*oneDay), "shop.example")); err != nil {
		t.Fatal(err)
	}
	p := Plan{Resolvers: []Resolver{*r}}
	if got := len(m.Certificates(p)); got != 0 {
		t.Errorf("%d certificates before a client asks", got)
	}
	m.ask("shop.example")
	if jobs := s.jobs(now); len(m.Certificates(p)) != 1 || len(jobs) != 1 || !jobs[0].onDemand || jobs[0].orderAt.Before(now.Add(30*oneDay)) {
		t.Errorf("%d certificates, orders %+v", len(m.Certificates(p)), jobs)
	}
	s.configure(map[string]*Resolver{"le": r}, []Spec{spec("le: shop.example"), spec("le: new.example")})
	m.ask("new.example")
	if jobs := s.jobs(now); len(jobs) != 2 || jobs[0].onDemand || jobs[1].onDemand {
		t.Errorf("with routers: %+v", jobs)
	}
}

// A name that can have no certificate is tried four times, and again a day later if a client still asks for it.
func TestOnDemandNamesAreAbandoned(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		r := &Resolver{Name: "le", CA: "https://ca.example/dir", OnDemand: &OnDemand{Names: []string{"*.example"}}}
		m, s := newDemandManager(t, r)
		for range 2 {
			tries := 0
			m.ask("x.example")
			for jobs := s.jobs(time.Now()); len(jobs) > 0; jobs = s.jobs(time.Now()) {
				time.Sleep(time.Until(jobs[0].orderAt))
				tries++
				s.recordFailure(s.record(jobs[0].id), &jobs[0], &responseInfo{status: 200}, errors.New("no address"))
				m.ask("x.example")
			}
			if tries != 4 {
				t.Errorf("%d attempts", tries)
			}
			time.Sleep(25 * time.Hour)
		}
		s.prune()
		if len(s.all()) > 0 {
			t.Error("the name is kept although no client asks")
		}
	})
}

// After a change of the CA, names on demand get certificates of the new one, and keep the former ones until then.
func TestNamesOnDemandFollowTheCA(t *testing.T) {
	r, now, ca := &Resolver{Name: "le", CA: "https://ca.example/dir", OnDemand: &OnDemand{Names: []string{"*.example"}}}, time.Now(), newFakeCA(t)
	_, s := newTestScheduler(t, t.TempDir())
	m := &Manager{options: *s.options, schedulers: map[string]*scheduler{s.dir: s}}
	s.configure(map[string]*Resolver{"le": r}, nil)
	for _, url := range []string{"https://staging.example/dir", r.CA} {
		record := ca.certificate(url, now.Add(-time.Hour), now.Add(80*oneDay), "shop.example")
		record.OnDemand = true
		if err := s.save(record); err != nil {
			t.Fatal(err)
		}
		if got := m.Certificates(Plan{Resolvers: []Resolver{*r}}); len(got) != 1 || !got[0].Leaf.Equal(record.leaf()) {
			t.Errorf("%d certificates, not only that of %s", len(got), url)
		}
		if jobs := s.jobs(now); len(jobs) != 1 || jobs[0].id != recordID(r.CA, record.Names) || jobs[0].orderAt.After(now) != (url == r.CA) {
			t.Errorf("with a certificate of %s: %+v", url, jobs)
		}
	}
}

// A reload may rename a resolver while it is decided what to order next.
func TestReloadsWithCertificatesOnDemand(t *testing.T) {
	_, s := newTestScheduler(t, t.TempDir())
	const ca = "https://ca.example/dir"
	if err := s.save(&Record{Format: 1, CA: ca, Names: []string{"a.example"}, OnDemand: true}); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range 5000 {
			name := fmt.Sprint("le", i)
			s.configure(map[string]*Resolver{name: {Name: name, CA: ca, OnDemand: new(OnDemand)}}, nil)
		}
	}()
	for {
		select {
		case <-done:
			return
		default:
			s.jobs(time.Now())
		}
	}
}

// Names that a list or a server allows are ordered. A flood of others costs neither orders nor files, and few questions.
func TestOnDemand(t *testing.T) {
	var asked atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		switch r.URL.Query().Get("domain") {
		case "shop.customer.example":
		case "login.example":
			http.Redirect(w, r, "/?domain=shop.customer.example", http.StatusFound)
		default:
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
	r := &Resolver{Name: "le", CA: "https://ca.example/dir", OnDemand: &OnDemand{Names: []string{"*.weir.example", "own.example"}, URL: server.URL}}
	m, s := newDemandManager(t, r)
	for range 10 {
		m.ask("A.weir.example", "own.example.", "shop.customer.example", "a.b.weir.example", "other.example", "login.example", "192.0.2.1", "localhost", "x y.example", "../a.example", "")
	}
	want := []string{"a.weir.example", "own.example", "shop.customer.example"}
	jobs := s.jobs(time.Now())
	if len(jobs) != len(want) {
		t.Fatalf("%d names are ordered, not %d", len(jobs), len(want))
	}
	for i, j := range jobs {
		if j.Resolver != "le" || strings.Join(j.Names, " ") != want[i] {
			t.Errorf("ordered: %v by %q", j.Names, j.Resolver)
		}
	}
	if got := asked.Load(); got != 4 {
		t.Errorf("the server was asked %d times about 4 names", got)
	}
	for i := range 2000 {
		m.RequestOnDemand(fmt.Sprintf("%d.flood", i)) // does not block
	}
	m.ask("other.example")
	if files, err := os.ReadDir(s.dir); err != nil || len(files) != len(want) {
		t.Errorf("%d files, %v", len(files), err)
	}
}
