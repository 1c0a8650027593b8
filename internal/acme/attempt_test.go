package acme

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	lego "github.com/go-acme/lego/v5/acme"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestNextStep(t *testing.T) {
	saved := &Order{Key: "k", KeyType: "EC256", URL: "u"}
	tests := []struct {
		name   string
		order  *Order
		status string
		want   step
	}{
		{"nothing is saved", nil, "", stepGenerateKey},
		{"a key of a former type", &Order{Key: "k", KeyType: "RSA2048", URL: "u"}, lego.StatusReady, stepGenerateKey},
		{"only the key", &Order{Key: "k", KeyType: "EC256"}, "", stepPlaceOrder},
		{"an order from before", saved, "", stepRefreshOrder},
		{"names to prove", saved, lego.StatusPending, stepAuthorize},
		{"all proved", saved, lego.StatusReady, stepFinalize},
		{"the CA is at work", saved, lego.StatusProcessing, stepWait},
		{"issued", saved, lego.StatusValid, stepDownload},
		{"failed or expired", saved, lego.StatusInvalid, stepAbandon},
		{"a status that nobody knows", saved, "odd", stepAbandon},
	}
	for _, tt := range tests {
		if got := nextStep(tt.order, "EC256", tt.status); got != tt.want {
			t.Errorf("%s: step %d, want %d", tt.name, got, tt.want)
		}
	}
}

// saving keeps a record, as a directory does.
type saving struct {
	record *Record
	err    error
}

func (s *saving) save(r *Record) error {
	if s.err == nil {
		s.record = r
	}
	return s.err
}

func (s *saving) attempt(ca *fakeCA, kind *solver, replaces string) *attempt {
	return &attempt{orderAPI: ca, resolver: &Resolver{Name: "le", KeyType: "EC256"}, solvers: solvers{kind}, record: s.record, replaces: replaces, save: s.save}
}

func silent(kind string) *solver {
	return &solver{challengeType: kind, present: func(context.Context, string, string) (func(), error) { return func() {}, nil }, wait: delay(0)}
}

func newSaving(names ...string) *saving {
	return &saving{record: &Record{Format: recordFormat, CA: "ca", Names: names, Failures: 3, Error: "x"}}
}

// An attempt may end anywhere. The next one goes on with the same key, and the CA sees one order.
func TestAttemptResumes(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		for killed := 1; ; killed++ {
			ca, s := newFakeCA(t), newSaving("a.example", "b.example")
			ca.killAfter = killed
			err := s.attempt(ca, silent(http01), "").run(t.Context())
			if err == nil {
				if killed < 8 {
					t.Errorf("an order takes only %d calls", killed)
				}
				return
			}
			if !errors.Is(err, errKilled) {
				t.Fatalf("after %d calls: %v", killed, err)
			}
			key := s.record.Order.Key
			ca.killAfter = 0
			if err := s.attempt(ca, silent(http01), "").run(t.Context()); err != nil {
				t.Fatalf("killed after %v: %v", ca.calls[:killed], err)
			}
			if s.record.Key != key || s.record.Order != nil || s.record.leaf() == nil || s.record.Failures != 0 || s.record.Error != "" {
				t.Errorf("killed after %v: %+v", ca.calls[:killed], s.record)
			}
			if len(ca.orders) != 1 {
				t.Errorf("killed after %v: %d orders", ca.calls[:killed], len(ca.orders))
			}
		}
	})
}

func TestTheKeyIsSavedFirst(t *testing.T) {
	ca, s := newFakeCA(t), newSaving("a.example")
	s.err = errors.New("disk full")
	if err := s.attempt(ca, silent(http01), "").run(t.Context()); !errors.Is(err, s.err) || len(ca.calls) > 0 {
		t.Errorf("%v, after asking the CA for %v", err, ca.calls)
	}
}

func TestAttempt(t *testing.T) {
	tests := []struct {
		name     string
		prepare  func(*fakeCA)
		kind     string
		replaces string
		err      string // part of it; empty = a certificate
		refused  string // names that it is about
		check    func(*testing.T, *fakeCA, *saving)
	}{
		{name: "valid authorizations need no challenge", prepare: func(ca *fakeCA) { ca.reuse = true }, kind: http01,
			check: func(t *testing.T, ca *fakeCA, _ *saving) {
				if slices.Contains(ca.calls, "validate") {
					t.Errorf("calls: %v", ca.calls)
				}
			}},
		{name: "replaces is sent", kind: http01, replaces: "x.y",
			check: func(t *testing.T, ca *fakeCA, _ *saving) {
				if got := ca.orders["order-1"].Replaces; got != "x.y" {
					t.Errorf("replaces %q", got)
				}
			}},
		{name: "replaced already", prepare: func(ca *fakeCA) { ca.refuseReplaces = true }, kind: http01, replaces: "x.y"},
		{name: "a challenge that the CA does not offer", kind: "dns-account-01", err: "offers no challenge for a.example"},
		{name: "a name that is not served here", prepare: func(ca *fakeCA) { ca.wrong = map[string]string{"b.example": "connection refused"} }, kind: http01,
			err: "b.example: dns-01: connection refused", refused: "b.example",
			check: func(t *testing.T, _ *fakeCA, s *saving) {
				if s.record.Order == nil || s.record.Order.URL != "" {
					t.Errorf("the failed order is kept: %+v", s.record.Order)
				}
			}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			weirtest.Bubble(t, func(t *testing.T) {
				ca, s := newFakeCA(t), newSaving("a.example", "b.example")
				if tt.prepare != nil {
					tt.prepare(ca)
				}
				err := s.attempt(ca, silent(tt.kind), tt.replaces).run(t.Context())
				switch {
				case tt.err == "" && err != nil:
					t.Fatal(err)
				case tt.err != "" && (err == nil || !strings.Contains(err.Error(), tt.err)):
					t.Fatalf("%v, want %q", err, tt.err)
				}
				if got := strings.Join(failedNames(err), " "); got != tt.refused {
					t.Errorf("it is about %q", got)
				}
				if tt.check != nil {
					tt.check(t, ca, s)
				}
			})
		})
	}
}

// What the CA sends takes the place of the former certificate only if it fits the key.
func TestOnlyACheckedCertificateReplacesTheFormerOne(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		ca := newFakeCA(t)
		s := &saving{record: ca.certificate("ca", time.Now().Add(-60*oneDay), time.Now().Add(30*oneDay), "a.example")}
		before := *s.record
		ca.foreign = true
		if err := s.attempt(ca, silent(http01), "").run(t.Context()); err == nil || s.record.Chain != before.Chain || s.record.Key != before.Key || s.record.leaf() == nil {
			t.Errorf("%v: key or certificate were replaced", err)
		}
		ca.foreign = false
		if err := s.attempt(ca, silent(http01), "").run(t.Context()); err != nil || s.record.Chain == before.Chain || s.record.Key == before.Key {
			t.Errorf("the next attempt: %v", err)
		}
	})
}

// An order that has expired while weir was away is no failure.
func TestExpiredOrderIsPlacedAgain(t *testing.T) {
	for _, forgotten := range []bool{false, true} {
		ca, s := newFakeCA(t), newSaving("a.example")
		ca.killAfter = 1
		if err := s.attempt(ca, silent(http01), "").run(t.Context()); !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
		s.record = s.record.with(func(r *Record) { o := *r.Order; o.URL = "order-1"; r.Order = &o })
		ca.killAfter = 0
		if forgotten {
			clear(ca.orders)
		} else {
			ca.orders["order-1"].Status = lego.StatusInvalid
		}
		weirtest.Bubble(t, func(t *testing.T) {
			if err := s.attempt(ca, silent(http01), "").run(t.Context()); err != nil || s.record.leaf() == nil {
				t.Errorf("forgotten %v: %v", forgotten, err)
			}
		})
	}
}

// Answers are there before the CA is told to look, and are removed afterwards.
func TestChallengesArePresented(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		ca, s := newFakeCA(t), newSaving("a.example", "b.example")
		present := make(map[string]string)
		settled := 0
		kind := &solver{challengeType: http01, present: func(_ context.Context, name, answer string) (func(), error) {
			present[name] = answer
			return func() { delete(present, name) }, nil
		}, wait: func(context.Context) error {
			settled++
			if len(present) != 2 || slices.Contains(ca.calls, "validate") {
				t.Errorf("settled with %v after %v", present, ca.calls)
			}
			return nil
		}}
		a := s.attempt(ca, kind, "")
		a.thumbprint = "print"
		if err := a.run(t.Context()); err != nil {
			t.Fatal(err)
		}
		if len(present) > 0 || settled != 1 {
			t.Errorf("left: %v, settled %d times", present, settled)
		}
	})
}

func TestPollingFollowsRetryAfter(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		ctx, h := withResponseInfo(t.Context())
		a := new(attempt)
		var got []time.Duration
		for _, after := range []time.Duration{0, 0, 3 * time.Second, time.Hour} {
			h.retryAfter = after
			began := time.Now()
			if err := a.waitBeforePoll(ctx); err != nil {
				t.Fatal(err)
			}
			got = append(got, time.Since(began))
		}
		if want := []time.Duration{500 * time.Millisecond, time.Second, 3 * time.Second, time.Minute}; !slices.Equal(got, want) {
			t.Errorf("pauses %v, want %v", got, want)
		}
	})
}

func TestSequentialChallenges(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		ca, s, began := newFakeCA(t), newSaving("a.example", "b.example"), time.Now()
		kind := &solver{challengeType: dns01, wait: delay(0), sequential: true, pause: time.Minute}
		kind.present = func(context.Context, string, string) (func(), error) {
			ca.calls = append(ca.calls, "present")
			return func() { ca.calls = append(ca.calls, "clean") }, nil
		}
		if err := s.attempt(ca, kind, "").run(t.Context()); err != nil {
			t.Fatal(err)
		}
		const one = "authorization present validate authorization clean "
		if calls := strings.Join(ca.calls, " "); !strings.Contains(calls, one+one) || time.Since(began).Round(time.Minute) != time.Minute {
			t.Errorf("after %s: %s", time.Since(began), calls)
		}
	})
}
