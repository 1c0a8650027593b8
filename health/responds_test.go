package health

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestRejectedLoginsAreSpaced(t *testing.T) {
	for _, rejection := range []error{errRoleUnknown, &mysqlServerError{code: 1129}} {
		weirtest.Bubble(t, func(t *testing.T) {
			l, sessions := &pipeLogin{fail: func(context.Context) error { return rejection }}, new(Sessions)
			s := sessions.use(serverAddr("a"), l, nil)
			defer sessions.leave(s, nil)
			for range 100 {
				if _, err := s.standing(t.Context(), time.Now()); !(Status{Err: err}).Responds() {
					t.Fatalf("got %v, want the rejection", err)
				}
				time.Sleep(50 * time.Millisecond)
			}
			if n := l.logins.Load(); n != 5 {
				t.Errorf("%d logins in 5 s, want 5", n)
			}
			l.fail = nil
			_, err := s.standing(t.Context(), time.Now())
			check(t, err, "")
		})
	}
}

func TestPatroniShutdownIsNoDemotion(t *testing.T) {
	p := newProber(t, "patroni", Params{Role: RoleCheck{Want: Primary}}).(patroniProber)
	for body, want := range map[string][2]bool{
		`{"state": "stopping", "role": "master"}`: {false, true},
		`{"state": "unknown"}`:                    {false, false},
		`{"state": "running", "role": "master"}`:  {true, false}, // it has lost the leader lock
		`{"state": "running", "role": "replica"}`: {true, false},
		``: {true, false},
	} {
		s := Status{Err: p.refusal(http.StatusServiceUnavailable, strings.NewReader(body))}
		if got := [2]bool{s.Demoted(), s.Responds()}; got != want {
			t.Errorf("%s: demoted and responds are %v, want %v", body, got, want)
		}
	}
}

func TestRedisUnderLoadRejectsNoLogin(t *testing.T) {
	for refusal, want := range map[redisRefusal]bool{
		"WRONGPASS invalid password": true, "BUSY running a script": false, "ERR max number of clients reached": false,
	} {
		l, sessions := &pipeLogin{fail: func(context.Context) error { return refusal.meaning() }}, new(Sessions)
		s := sessions.use(serverAddr("a"), l, nil)
		_, err := s.standing(t.Context(), time.Now())
		check(t, err, "its role is unknown")
		if got := s.rejection != ""; got != want {
			t.Errorf("%v is a rejected login: %t, want %t", refusal, got, want)
		}
	}
}

func TestReadOnlyPrimaryIsDemotedOnlyOnProof(t *testing.T) {
	for name, proof := range map[string]func(a, b *standing){
		"it replicates":     func(a, _ *standing) { a.replicates = true },
		"it commits writes": func(a, _ *standing) { a.transactions++ },
		"it is replaced":    func(_, b *standing) { b.role = Primary },
	} {
		a, b := writable(), readOnly()
		n := newTestService(t, a, b).start(PrimaryRecord{})
		n.expect("a")
		a.role = Replica
		a.readOnly = true
		n.expect("")
		if s := (Status{Err: n.results["a"]}); s.Demoted() || !s.Responds() {
			t.Errorf("the primary loses its sessions before %s", name)
		}
		proof(a, b)
		n.settle()
		if s := (Status{Err: n.results["a"]}); !s.Demoted() || s.Responds() {
			t.Errorf("the primary keeps its sessions although %s", name)
		}
	}
}
