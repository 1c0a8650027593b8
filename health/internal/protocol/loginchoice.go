package protocol

import (
	"context"
	"errors"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// loginChoice remembers whether a server needs the alternative of a login, because servers log each rejection.
type loginChoice struct {
	usesAlternative bool
	held            bool // the server has not answered the last login, which was not the alternative

	plaintextUntil time.Time // see Request
}

// alternativeOf returns the login to try if a server rejects l, or nil.
func alternativeOf(l login) login {
	switch l := l.(type) {
	case postgresLogin:
		return l.alternative()
	case queryLogin:
		return alternativeOf(l.login)
	}
	return nil
}

// connect tries the login that has worked last, and after a rejection the other login. If the server rejects both, the
// error is the alternative's. An unanswered login makes the next call begin with the alternative, because PgBouncer holds
// the logins to a database that has recently rejected one.
func (c *loginChoice) connect(ctx context.Context, req Request, l login) (*conversation, error) {
	req.plaintextUntil = &c.plaintextUntil
	first, second := l, alternativeOf(l)
	swapped := second != nil && (c.usesAlternative || c.held)
	if swapped {
		first, second = second, first
	}
	conv, firstErr := first.connect(ctx, req)
	c.held = !swapped && failure.IsTimeout(firstErr) && failure.Classify(firstErr).Responds
	if second == nil || !isRejectedLogin(firstErr) {
		return conv, firstErr
	}
	if swapped && errors.Is(firstErr, failure.ErrFull) {
		return nil, firstErr
	}
	conv, err := second.connect(ctx, req)
	if err == nil {
		c.usesAlternative = !swapped
	}
	if swapped && isRejectedLogin(err) {
		return nil, firstErr
	}
	return conv, err
}

// isRejectedLogin reports whether a running server has refused a login. PgBouncer reports a database to which it cannot
// log in as an outage.
func isRejectedLogin(err error) bool {
	return errors.Is(err, failure.ErrRoleUnknown) || (failure.Classify(err).Responds && !failure.IsTimeout(err))
}
