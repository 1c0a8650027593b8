package attempt

import (
	"errors"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// NoteSilence records whether the last backend has failed without any response.
func (a *Attempt) NoteSilence(reason accesslog.Reason, err error) {
	a.silent = IsSilence(reason, err)
}

// IsSilence reports whether a connection has failed without any response from the backend.
func IsSilence(reason accesslog.Reason, err error) bool {
	return reason == accesslog.ConnectTimeout || errors.Is(err, syscall.EHOSTUNREACH) ||
		errors.Is(err, syscall.ENETUNREACH)
}

// PauseAfterSilence is called when no other backend may be tried. It reports whether an unused retry may go to a
// backend that was tried before. If so, the caller waits for the returned time and calls ResumeAfterSilence. These
// retries are slower than a client's own retransmissions would be, so they need no budget.
func (a *Attempt) PauseAfterSilence(reason accesslog.Reason) (time.Duration, bool) {
	if !a.silent {
		return 0, false
	}
	a.silent = false
	o := a.Pool.Options().Connect
	a.repeats = o.AwaitSilent && o.SameServer == 0 && len(a.Tried)-int(a.refusals) <= o.Retries
	if reason == accesslog.ConnectTimeout {
		return time.Millisecond, a.repeats
	}
	return min(time.Second, o.Timeout), a.repeats
}

// ResumeAfterSilence ends the wait of PauseAfterSilence, and reports whether there was one.
func (a *Attempt) ResumeAfterSilence() bool {
	repeats := a.repeats
	a.repeats = false
	return repeats
}
