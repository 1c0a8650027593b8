package admin

import (
	"cmp"
	"fmt"
	"net/http"
)

func (s *Server) forget(w http.ResponseWriter, r *http.Request) {
	var want Forget
	err := decodeStrict(r.Body, &want)
	want.By = cmp.Or(want.By, operatorOf(r))
	switch {
	case err != nil:
		replyError(w, http.StatusBadRequest, `the body must be {"node": ...}: `+err.Error())
	case want.Node == "":
		replyError(w, http.StatusBadRequest, "a node is needed")
	case !isOperatorName(want.By):
		replyError(w, http.StatusBadRequest, fmt.Sprintf("by is longer than %d bytes or not printable", MaxBy))
	case s.o.ForgetNode == nil:
		replyError(w, http.StatusNotImplemented, "forgetting nodes is not available")
	default:
		done, err := s.o.ForgetNode(r.Context(), want)
		if err != nil {
			replyError(w, statusOf(err), err.Error())
			return
		}
		replyJSON(w, http.StatusOK, Forgotten{done.Node, notNil(done.Acked), notNil(done.Missing)})
	}
}
