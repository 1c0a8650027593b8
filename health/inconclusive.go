package health

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/upstream"
)

// errNoProbe marks a probe that this host or the server does not permit. Unlike a shortage, that may last forever.
var errNoProbe = errors.New("the server is not checked")

// isShortage reports whether err means that this process or host has run out of descriptors, memory or processes.
func isShortage(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	if start, ok := errors.AsType[*os.PathError](err); ok && start.Op == "fork/exec" && errno == syscall.EAGAIN {
		return true
	}
	return errno == syscall.EMFILE || errno == syscall.ENFILE || errno == syscall.ENOMEM || errno == syscall.ENOBUFS
}

// isInconclusive reports whether a failed probe says nothing about the server's health.
func isInconclusive(err error) bool {
	return isShortage(err) || errors.Is(err, errNoProbe) || errors.Is(err, errStarved) || errors.Is(err, panics.Err)
}

// excuseOf returns the warning with which a failed probe passes, or "" if it does not pass.
func excuseOf(err error, current upstream.Health) string {
	switch {
	case errors.Is(err, errQueryNotRun) && current != upstream.Down:
		return errQueryNotRun.Error()
	case errors.Is(err, errNoProbe) && current == upstream.Unknown: // clients wait for a first result
		return err.Error()
	}
	return ""
}

// noteInconclusive shows the cause of an inconclusive probe as the warning of the status, until the next result.
func (c *Checker) noteInconclusive(err error) {
	s := *c.status.Load()
	before := s.Warning
	switch {
	case s.Conflict || s.Rejected: // their warning is more important
	case isShortage(err):
		s.Warning = fmt.Sprintf("weir lacks the resources for the check, so the server keeps its state: %v", err)
	case errors.Is(err, errNoProbe):
		s.Warning = err.Error()
	}
	if s.Warning == before {
		return
	}
	c.status.Store(&s)
	if c.onWarn != nil {
		c.onWarn(s)
	}
}
