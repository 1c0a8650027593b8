// Package panics contains the panics of background work, such as health checks, so that a bug there does not end the
// process and all of its connections.
package panics

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"
)

// Err is wrapped by the error that Call returns after a panic.
var Err = errors.New("internal error")

// logInterval is the minimum time between two log lines for one kind of work. Thousands of health checks can hit the
// same bug several times per second.
const logInterval = 10 * time.Second

// reporter logs panics. There is one per process, because most goroutines that need it have no logger.
var reporter struct {
	sync.Mutex
	log    *slog.Logger
	recent map[string]history // by kind of work
}

// history says when a panic was last logged, and how many have been omitted since.
type history struct {
	logged  time.Time
	omitted int
}

// SetLog sets the logger of the process for contained panics. nil, the default, means slog.Default.
func SetLog(log *slog.Logger) {
	reporter.Lock()
	defer reporter.Unlock()
	reporter.log, reporter.recent = log, nil
}

// Call returns the result of f. If f panics, Call logs the panic with its stack and returns an error that wraps Err.
// work is a constant such as "health check", and subject is what the work is done for.
func Call[T any](work string, subject T, f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			report(work, subject, cause, time.Now())
			err = fmt.Errorf("%w: the %s panicked; see weir's log", Err, work)
		}
	}()
	return f()
}

func report(work string, subject, cause any, now time.Time) {
	reporter.Lock()
	if reporter.recent == nil {
		reporter.recent = make(map[string]history)
	}
	log, last := cmp.Or(reporter.log, slog.Default()), reporter.recent[work]
	due := now.Sub(last.logged) >= logInterval
	if due {
		reporter.recent[work] = history{logged: now}
	} else {
		reporter.recent[work] = history{last.logged, last.omitted + 1}
	}
	reporter.Unlock()
	if due {
		log.Error("panic in a "+work+"; please report this bug", "subject", fmt.Sprint(subject),
			"panic", fmt.Sprint(cause), "omitted", last.omitted, "stack", string(debug.Stack()))
	}
}
