package acme

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func newTestScheduler(t *testing.T, dir string) (*strings.Builder, *scheduler) {
	t.Helper()
	log := new(strings.Builder)
	m := New(Options{Log: slog.New(slog.NewTextHandler(log, nil)), Network: Network{Dial: weirtest.DialLocalCA}, OnChange: func() {}, OnAttemptDone: func([]string, error) {}})
	s := newScheduler(dir, m)
	s.load()
	return log, s
}

// A failure, and what the CA has asked for, hold after a restart.
func TestFailuresSurviveARestart(t *testing.T) {
	dir := t.TempDir()
	r := &Resolver{Name: "le", CA: "https://ca.example/dir"}
	_, s := newTestScheduler(t, dir)
	if err := s.saveAccount(&account{Format: 1, CA: r.CA, Key: mustKey(t), URL: "u"}); err != nil {
		t.Fatal(err)
	}
	set := func(s *scheduler, r *Resolver) {
		s.configure(map[string]*Resolver{"le": r}, []Spec{spec("le: limited.example"), spec("le: refused.example"), spec("le: fine.example")})
	}
	set(s, r)
	for _, j := range s.jobs(time.Now()) {
		record := &Record{Format: 1, CA: r.CA, Names: j.Names}
		switch j.Names[0] {
		case "limited.example":
			s.recordFailure(record, &j, &responseInfo{status: 429, retryAfter: 3 * time.Hour}, errors.New("too many certificates"))
		case "refused.example":
			s.recordFailure(record, &j, &responseInfo{status: 200, retryAfter: time.Hour}, errors.New("connection refused"))
		}
	}
	check := func(s *scheduler, want map[string]time.Duration) {
		t.Helper()
		for _, j := range s.jobs(time.Now()) {
			if got := max(time.Until(j.orderAt), 0).Round(time.Minute); got != want[j.Names[0]] {
				t.Errorf("%s is ordered in %s, want %s", j.Names[0], got, want[j.Names[0]])
			}
		}
	}
	_, s = newTestScheduler(t, dir)
	set(s, r)
	check(s, map[string]time.Duration{"limited.example": 3 * time.Hour, "refused.example": time.Minute})
	m := &Manager{options: *s.options, schedulers: map[string]*scheduler{s.dir: s}}
	m.Retry()
	check(s, map[string]time.Duration{"limited.example": 3 * time.Hour})
	_, s = newTestScheduler(t, dir)
	set(s, &Resolver{Name: "le", CA: r.CA, TLSALPN: &Challenge{}}) // what the operator has mended is tried at once
	check(s, map[string]time.Duration{"limited.example": 3 * time.Hour})
}

// Who takes weir in the place of another program may have a directory in which it cannot write. The log says so at once, not when a certificate
// has expired.
func TestDirectoryThatCannotBeWritten(t *testing.T) {
	file := filepath.Join(t.TempDir(), "acme")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	log, s := newTestScheduler(t, filepath.Join(file, "le"))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	s.run(ended)
	if !strings.Contains(log.String(), "none is ordered or renewed") {
		t.Errorf("the log has only %q", log)
	}
}

// Some programs reload weir whenever anything changes. That must not use up what the CA allows.
func TestManyReloadsCauseFewOrders(t *testing.T) {
	_, s := newTestScheduler(t, t.TempDir())
	r := &Resolver{Name: "le", CA: "https://ca.example/dir"}
	s.configure(map[string]*Resolver{"le": r}, []Spec{spec("le: refused.example")})
	m := &Manager{options: *s.options, schedulers: map[string]*scheduler{s.dir: s}}
	record, orders := &Record{Format: 1, CA: r.CA, Names: []string{"refused.example"}}, 0
	for range 20 {
		m.Retry()
		j := s.jobs(time.Now())[0]
		if j.orderAt.After(time.Now()) {
			continue
		}
		orders++
		s.recordFailure(record, &j, &responseInfo{status: 200}, errors.New("no address"))
		record = s.record(j.id)
	}
	if left := time.Until(s.jobs(time.Now())[0].orderAt).Round(time.Minute); orders != 5 || left != 12*time.Minute {
		t.Errorf("%d orders, the next one in %s; want 5, and 12m", orders, left)
	}
}

// A CA that is overloaded gets no further orders for other names either.
func TestABusyCAIsLeftAlone(t *testing.T) {
	r := &Resolver{Name: "le", CA: "https://ca.example/dir"}
	_, s := newTestScheduler(t, t.TempDir())
	if err := s.saveAccount(&account{Format: 1, CA: r.CA, Key: mustKey(t), URL: "u"}); err != nil {
		t.Fatal(err)
	}
	s.configure(map[string]*Resolver{"le": r}, []Spec{spec("le: a.example"), spec("le: b.example")})
	j := s.jobs(time.Now())[0]
	s.recordFailure(&Record{Format: 1, CA: r.CA, Names: j.Names}, &j, &responseInfo{status: 503, retryAfter: time.Hour}, errors.New("busy"))
	for _, j := range s.jobs(time.Now()) {
		if left := time.Until(j.orderAt); left < 59*time.Minute {
			t.Errorf("%v is ordered in %s", j.Names, left)
		}
	}
}

// A CA that does not answer is asked again every ten minutes; only refusals make the pauses longer.
func TestACAThatIsDownIsAskedAgain(t *testing.T) {
	_, s := newTestScheduler(t, t.TempDir())
	r := &Resolver{Name: "le", CA: "https://ca.example/dir"}
	s.configure(map[string]*Resolver{"le": r}, []Spec{spec("le: a.example")})
	record := &Record{Format: 1, CA: r.CA, Names: []string{"a.example"}}
	for range 5 {
		j := s.jobs(time.Now())[0]
		s.recordFailure(record, &j, new(responseInfo), io.ErrUnexpectedEOF)
		record = s.record(j.id)
	}
	if got := record.retryAt(record.SettingsHash).Sub(record.FailedAt); got != 10*time.Minute {
		t.Errorf("asked again after %s", got)
	}
}

// An order may wait for its turn during a reload. It still asks the CA that it was meant for, and later ones the new CA.
func TestOrdersAskTheirOwnCA(t *testing.T) {
	_, s := newTestScheduler(t, t.TempDir())
	s.clients = make(map[string]*client)
	before, now := &Resolver{Name: "le", CA: "https://staging.example/dir"}, &Resolver{Name: "le", CA: "https://ca.example/dir"}
	s.configure(map[string]*Resolver{"le": before}, nil)
	s.configure(map[string]*Resolver{"le": now}, nil)
	for _, r := range []*Resolver{before, now} {
		if got := s.client(r).(*client).resolver.CA; got != r.CA {
			t.Errorf("an order for %s asks %s", r.CA, got)
		}
	}
	s.configure(map[string]*Resolver{"le": now}, nil)
	if len(s.clients) != 1 {
		t.Errorf("%d clients for one resolver", len(s.clients))
	}
}

func mustKey(t *testing.T) string {
	t.Helper()
	key, err := newKey("EC256")
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func TestRateLimitsDoNotIncreaseTheBackoff(t *testing.T) {
	_, s := newTestScheduler(t, t.TempDir())
	r := &Resolver{Name: "le", CA: "https://ca.example/dir"}
	s.configure(map[string]*Resolver{"le": r}, []Spec{spec("le: a.example")})
	j := s.jobs(time.Now())[0]
	record := &Record{Format: 1, CA: r.CA, Names: j.Names}
	for range 5 {
		s.recordFailure(record, &j, &responseInfo{status: 429, retryAfter: 5 * time.Second}, errors.New("too many new orders"))
		record = s.record(j.id)
		if wait := s.jobs(time.Now())[0].orderAt.Sub(record.FailedAt); wait != 5*time.Second {
			t.Errorf("the next order is %s after the failure", wait)
		}
	}
}
