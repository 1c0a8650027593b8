package admin

import (
	"cmp"
	"net/http"
	"time"
)

// apply responds when all nodes have activated the configuration, or after a rollback.
func (s *Server) apply(w http.ResponseWriter, r *http.Request) {
	var want Apply
	err := decodeStrict(r.Body, &want)
	if err == nil {
		err = want.check()
	}
	if err != nil {
		replyError(w, http.StatusBadRequest, `the body must be {"texts": [{"file": "weir.yaml", "data": BASE64}]}, see openapi.yaml: `+err.Error())
		return
	}
	if s.o.Apply == nil {
		replyError(w, http.StatusNotImplemented, "apply is not available")
		return
	}
	want.By = cmp.Or(want.By, operatorOf(r))
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(want.Trial() + 2*writeTimeout)) // best effort
	done, err := s.o.Apply(r.Context(), want)
	replyApplied(w, done, err)
}
