package health

import (
	"errors"
	"io"
	"syscall"
)

// hangUpError is a failed login after the server itself has closed the check's session.
type hangUpError struct{ error }

func (e hangUpError) Unwrap() error { return e.error }

// stoppedError is the failure of a server whose process has ended. It may return with other data before it has failed
// enough probes, so it gets no new clients until a probe has succeeded.
type stoppedError struct{ error }

func (e stoppedError) Unwrap() error { return e.error }

// markStopped returns a stoppedError if a server whose data can be identified has closed the check's session, and
// has then refused or reset a new connection.
func (s *peer) markStopped(err error) error {
	identified := s.identity != 0 || s.instance != 0 || s.transactions != 0
	stopped := errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOENT)
	closed := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF)
	if identified && errors.As(err, new(hangUpError)) && (stopped || closed) {
		return stoppedError{err}
	}
	return err
}

// Refused reports whether the server's host has refused the connection of the last probe.
func (s Status) Refused() bool {
	role, ok := errors.AsType[*RoleError](s.Err)
	return errors.Is(s.Err, syscall.ECONNREFUSED) || (ok && role.refused)
}
