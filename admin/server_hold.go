package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// Holds are the functions that hold the new clients of a service. They apply to all nodes, whichever node is asked. If
// one is nil, the response has status 501. Errors are as in Commands.
type Holds struct {
	// Hold holds a service or, if For is 0, releases it. It returns when all nodes have confirmed that, or after a
	// timeout.
	Hold func(context.Context, Hold) (Held, error)
	// Held returns the services that are held.
	Held func() []Held
}

func (s *Server) hold(w http.ResponseWriter, r *http.Request) {
	var want HoldRequest
	if err := decodeStrict(r.Body, &want); err != nil {
		replyError(w, http.StatusBadRequest, `the body must be {"service": ..., "protocol": ..., "for": "30s"}, protocol is optional: `+err.Error())
		return
	}
	d, err := time.ParseDuration(want.For)
	if err != nil || d <= 0 {
		replyError(w, http.StatusBadRequest, fmt.Sprintf("for is %q: write a duration such as 30s", want.For))
		return
	}
	s.setHold(w, r, want.ReleaseRequest, d)
}

func (s *Server) release(w http.ResponseWriter, r *http.Request) {
	var want ReleaseRequest
	if err := decodeStrict(r.Body, &want); err != nil {
		replyError(w, http.StatusBadRequest, `the body must be {"service": ..., "protocol": ...}, protocol is optional: `+err.Error())
		return
	}
	s.setHold(w, r, want, 0)
}

// setHold validates and executes a command.
func (s *Server) setHold(w http.ResponseWriter, r *http.Request, want ReleaseRequest, d time.Duration) {
	switch {
	case want.Service == "":
		replyError(w, http.StatusBadRequest, "no service")
	case want.Protocol != "" && !slices.Contains(protocols, want.Protocol):
		replyError(w, http.StatusBadRequest, unknownProtocol(want.Protocol))
	case !isOperatorName(want.By):
		replyError(w, http.StatusBadRequest, fmt.Sprintf("by is longer than %d bytes or not printable", MaxBy))
	case s.o.Hold == nil:
		replyError(w, http.StatusNotImplemented, "holding services is not available")
	default:
		done, err := s.o.Hold(r.Context(), Hold{Service: want.Service, Protocol: want.Protocol, For: d, By: cmp.Or(want.By, operatorOf(r))})
		if err != nil {
			replyError(w, statusOf(err), err.Error())
			return
		}
		replyJSON(w, http.StatusOK, done)
	}
}

func (s *Server) holds(w http.ResponseWriter, _ *http.Request) {
	if s.o.Held == nil {
		replyError(w, http.StatusNotImplemented, "holding services is not available")
		return
	}
	replyJSON(w, http.StatusOK, notNil(s.o.Held()))
}
