package health

import (
	"errors"
	"testing"
	"time"

	"github.com/weirlb/weir/health/internal/protocol"
	"github.com/weirlb/weir/upstream"
)

func TestMostImportantWarning(t *testing.T) {
	for _, tt := range []struct {
		status Status
		excuse string
		full   bool
		want   string
	}{
		{Status{Warning: "grant"}, "", false, "grant"},
		{Status{Warning: "grant"}, "", true, limitWarning},
		{Status{Warning: "grant"}, "excuse", true, "excuse"},
		{Status{Warning: "conflict", Conflict: true}, "", true, "conflict"},
		{Status{Warning: "login", Rejected: true}, "", true, "login"},
		{Status{Warning: protocol.WritesAtRisk}, "", true, protocol.WritesAtRisk},
	} {
		if got := tt.status.warningAfter(tt.excuse, tt.full); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestReportsOfAnotherCause(t *testing.T) {
	c, reported := NewChecker(backend(), Options{Prober: script("-")}, nil), false
	c.OnCause(func(_, _ Status) { reported = true })
	old := &Status{Health: upstream.Up, At: time.Now()}
	for i, step := range []struct {
		after         time.Duration
		cause         string
		standby, want bool
	}{
		{0, "refused after 1 ms", false, false}, // the transition reports it
		{time.Hour, "refused after 2 ms", false, false},
		{time.Second, "timeout", false, true},
		{time.Second, "reset", false, false},
		{time.Minute, "reset", false, true},
		{time.Second, "replica", true, true},
		{time.Hour, "replica of another server", true, false},
		{time.Second, "refused", false, true},
	} {
		s := &Status{Health: upstream.Down, At: old.At.Add(step.after), Err: errors.New(step.cause), Standby: step.standby}
		reported = false
		c.noteCause(s, old)
		if reported != step.want {
			t.Errorf("step %d, %q: reported: %t, want %t", i, step.cause, reported, step.want)
		}
		old = s
	}
}

func TestResumedCheckerReportsOnlyTheFailureOfAStandby(t *testing.T) {
	for _, standby := range []bool{true, false} {
		c, reported := NewChecker(backend(), Options{Prober: script("-")}, nil), false
		c.OnCause(func(_, _ Status) { reported = true })
		old := &Status{Health: upstream.Down, Standby: standby}
		c.noteCause(&Status{Health: upstream.Down, At: time.Now(), Err: errors.New("refused")}, old)
		if reported != standby {
			t.Errorf("standby: %t: reported: %t", standby, reported)
		}
	}
}
