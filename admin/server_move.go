package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
)

// Addresses has the function that moves the cluster's virtual IPs. If it is nil, the response has status 501.
type Addresses struct {
	// MoveAddress moves an address to another node. It returns when that node owns it. Errors are as in Commands.
	MoveAddress func(context.Context, Move) error
}

func (s *Server) move(w http.ResponseWriter, r *http.Request) {
	var want Move
	err := decodeStrict(r.Body, &want)
	want.By = cmp.Or(want.By, operatorOf(r))
	switch {
	case err != nil:
		replyError(w, http.StatusBadRequest, `the body must be {"address": ..., "node": ...}: `+err.Error())
	case want.Address == "" || want.Node == "":
		replyError(w, http.StatusBadRequest, "an address and a node are needed")
	case !isOperatorName(want.By):
		replyError(w, http.StatusBadRequest, fmt.Sprintf("by is longer than %d bytes or not printable", MaxBy))
	case s.o.MoveAddress == nil:
		replyError(w, http.StatusNotImplemented, "moving virtual IPs is not available")
	default:
		if err := s.o.MoveAddress(r.Context(), want); err != nil {
			replyError(w, statusOf(err), err.Error())
			return
		}
		replyJSON(w, http.StatusOK, want)
	}
}
