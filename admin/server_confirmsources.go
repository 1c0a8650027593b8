package admin

import (
	"fmt"
	"net/http"
)

// confirmSources removes the servers that the latest discovery results omit.
func (s *Server) confirmSources(w http.ResponseWriter, r *http.Request) {
	var want ConfirmSources
	err := decodeStrict(r.Body, &want)
	switch {
	case err != nil:
	case want.Service == "":
		err = fmt.Errorf("service is missing")
	case !isOperatorName(want.By):
		err = fmt.Errorf("by is longer than %d bytes or not printable", MaxBy)
	}
	if err != nil {
		replyError(w, http.StatusBadRequest, err.Error())
		return
	}
	if s.o.ConfirmSources == nil {
		replyError(w, http.StatusNotImplemented, "confirming the results of discovery is not available")
		return
	}
	removed, err := s.o.ConfirmSources(want)
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	replyJSON(w, http.StatusOK, ConfirmedSources{removed})
}
