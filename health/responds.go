package health

import (
	"crypto/tls"
	"errors"
)

// respondingError marks a failure of a server that responds, and so may still serve its sessions.
type respondingError struct{ error }

func (e respondingError) Unwrap() error { return e.error }

// hangError marks a login that has timed out although the server's host has accepted the connection.
type hangError struct{ error }

func (e hangError) Unwrap() error { return e.error }

// Hangs reports whether a database has not responded to the last probe, although its host is reachable and its port is
// open. Its sessions may continue later.
func (s Status) Hangs() bool { return errors.As(s.Err, new(hangError)) }

// stoppingError returns the error for a server which responds that it is shutting down or starting.
func stoppingError(reason string) *RoleError {
	return &RoleError{reason: reason, stopping: true, responds: true}
}

// Responds reports whether a database has failed the last probe only for a reason that does not concern its open
// sessions. For example, it is shutting down, is busy or read-only, lags, or rejects the check's login.
func (s Status) Responds() bool {
	if role, ok := errors.AsType[*RoleError](s.Err); ok {
		return role.Serves || role.responds
	}
	return errors.As(s.Err, new(respondingError)) || errors.Is(s.Err, errLoginUnanswered) || isRejection(s.Err) ||
		errors.Is(s.Err, errFull) || errors.As(s.Err, new(*tls.CertificateVerificationError))
}

// Demoted reports whether the last probe has shown that a database must not serve its open sessions.
func (s Status) Demoted() bool {
	role, ok := errors.AsType[*RoleError](s.Err)
	return ok && !role.Serves && !role.stopping && !role.responds
}

// Stopping reports whether a database has announced a shutdown, and is not ready again. It may no longer respond.
func (s Status) Stopping() bool {
	role, ok := errors.AsType[*RoleError](s.Err)
	return ok && role.stopping
}

// isRejection reports whether a working server has refused a login or a query.
func isRejection(err error) bool {
	return errors.Is(err, errRoleUnknown) || errors.As(err, new(*mysqlServerError))
}
