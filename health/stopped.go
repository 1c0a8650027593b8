package health

import (
	"errors"
	"syscall"
)

// closedPortError is the last message of a server that has since closed its port.
type closedPortError struct{ error }

func (e closedPortError) Unwrap() error { return e.error }

// afterShutdown returns a server's announcement of its shutdown, given the error of the next connection attempt.
func afterShutdown(announcement, attempt error) error {
	if errors.Is(attempt, syscall.ECONNREFUSED) {
		return closedPortError{announcement}
	}
	return announcement
}

// Refused reports whether the server's host has refused the connection of the last probe.
func (s Status) Refused() bool {
	return errors.Is(s.Err, syscall.ECONNREFUSED) || errors.As(s.Err, new(closedPortError))
}
