package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
)

// PrimarySetter is an optional interface of a StateSource. Without it, requests to set a primary get status 501.
type PrimarySetter interface {
	// SetPrimary makes a server the primary of a service on all nodes. Errors are as in Commands.
	SetPrimary(context.Context, SetPrimary) (Ordered, error)
}

func (s *Server) setPrimary(w http.ResponseWriter, r *http.Request) {
	var want SetPrimary
	err := decodeStrict(r.Body, &want)
	want.By = cmp.Or(want.By, operatorOf(r))
	setter, available := s.o.Weir.(PrimarySetter)
	switch {
	case err != nil:
		replyError(w, http.StatusBadRequest, `the body must be {"service": ..., "backend": ...}: `+err.Error())
	case want.Service == "" || want.Backend == "":
		replyError(w, http.StatusBadRequest, "service and backend are required")
	case !isOperatorName(want.By):
		replyError(w, http.StatusBadRequest, fmt.Sprintf("by is longer than %d bytes or not printable", MaxBy))
	case !available:
		replyError(w, http.StatusNotImplemented, "setting the primary is not available")
	default:
		done, err := setter.SetPrimary(r.Context(), want)
		if err != nil {
			replyError(w, statusOf(err), err.Error())
			return
		}
		done.Acked, done.Missing = notNil(done.Acked), notNil(done.Missing)
		replyJSON(w, http.StatusOK, done)
	}
}
