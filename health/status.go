package health

import (
	"strings"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/health/internal/protocol"
	"github.com/weirlb/weir/internal/outcome"
	"github.com/weirlb/weir/upstream"
)

// A database at its connection limit passes its check, but refuses new clients. Probes report that beside their result.

const limitWarning = "it has reached its connection limit, and refuses new clients"

// Status is an immutable snapshot, replaced after every probe. The zero value means that the backend was never probed.
// It is the whole state of a Checker, and an upgrade passes it on as JSON.
type Status struct {
	Health   upstream.Health `json:"health"`
	Since    time.Time       `json:"since"`            // time of the last change of Health; zero while Unknown
	At       time.Time       `json:"at"`               // start of the last probe; zero = none yet
	Duration time.Duration   `json:"duration"`         // of the last probe
	Err      error           `json:"-"`                // of the last probe; nil = success
	Outcome  outcome.Outcome `json:"outcome,omitzero"` // the meaning of Err
	Extra    bool            `json:"extra,omitempty"`  // the last probe was an extra probe whose failure does not count; see ProbeSoon
	Streak   int             `json:"streak"`           // consecutive probes with the result of the last, except failed extra probes
	Late     time.Duration   `json:"late,omitempty"`   // delay of the last probe after its scheduled time
	Probes   uint64          `json:"-"`                // in this process
	Failures uint64          `json:"-"`                // in this process

	// FailingSince is the start of the first failed probe since the backend last passed a probe and was up; zero = none.
	FailingSince time.Time `json:"failingSince,omitzero"`

	Role     Role          `json:"role,omitempty"`     // that the server has reported to a role check; empty = unknown
	Lag      time.Duration `json:"lag,omitempty"`      // of a replica
	Conflict bool          `json:"conflict,omitempty"` // the server claims to be the primary, but is not accepted as such; Err says why
	Warning  string        `json:"warning,omitempty"`  // a problem that an operator should fix; empty = none
	Standby  bool          `json:"standby,omitempty"`  // the server is healthy, and fails the check only because it has the other role
	Rejected bool          `json:"rejected,omitempty"` // the server has rejected the last login; Warning says why

	Replication Replication `json:"replication,omitzero"`  // of a replica
	HasResolved bool        `json:"hasResolved,omitempty"` // a name server has at some time resolved the query of a check without a name

	Agent AgentState `json:"agent,omitzero"` // as of the last poll, which is independent of the probes

	// Slow is the number of fast responses after which the server no longer needs Options.SlowTimeout.
	Slow int `json:"slow,omitempty"`
}

// Ended returns when the last probe ended; zero = none yet.
func (s Status) Ended() time.Time {
	if s.At.IsZero() {
		return time.Time{}
	}
	return s.At.Add(s.Duration)
}

// streak returns the part of the snapshot that decides the health state.
func (s Status) streak() streak { return streak{health: s.Health, ok: s.Err == nil, run: s.Streak} }

// Classify returns the outcome of a probe that has returned err.
func Classify(err error) outcome.Outcome { return failure.Classify(err) }

// classified returns Outcome, also for a status that a caller has built from an error.
func (s Status) classified() outcome.Outcome {
	if s.Outcome.Kind == "" && s.Err != nil {
		return failure.Classify(s.Err)
	}
	return s.Outcome
}

// Hangs reports whether a database has not responded to the last probe, although its host is reachable and its port is
// open. Its sessions may continue later.
func (s Status) Hangs() bool { return s.classified().Kind == outcome.Hung }

// Responds reports whether a database has failed the last probe only for a reason that does not concern its open
// sessions. For example, it is shutting down, is busy or read-only, lags, or rejects the check's login.
func (s Status) Responds() bool { return s.classified().Responds }

// Demoted reports whether the last probe has shown that a database must not serve its open sessions.
func (s Status) Demoted() bool { return s.classified().Demoted() }

// Stopping reports whether a database has announced a shutdown, and is not ready again. It may no longer respond.
func (s Status) Stopping() bool { return s.classified().Kind == outcome.Stopping }

// Refused reports whether the server's host has refused the connection of the last probe.
func (s Status) Refused() bool { return s.classified().PortClosed }

// AtConnectionLimit reports whether Warning says that the server refuses new clients.
func (s Status) AtConnectionLimit() bool { return s.Warning == limitWarning }

// MayRefuseWrites reports whether Warning is about a primary that passes the check, but may refuse all writes.
func (s Status) MayRefuseWrites() bool { return strings.HasPrefix(s.Warning, protocol.WritesAtRisk) }

// warningAfter returns the most important warning. excuse is the result of excuseOf, and full says that the server is at
// its connection limit.
func (s Status) warningAfter(excuse string, full bool) string {
	switch {
	case excuse != "":
		return excuse
	case full && !s.Conflict && !s.Rejected && !s.MayRefuseWrites():
		return limitWarning
	}
	return s.Warning
}
