package admin

import "net/http"

// certificates lists the certificates, sorted by expiry.
func (s *Server) certificates(w http.ResponseWriter, r *http.Request) {
	if s.o.Certificates == nil {
		replyError(w, http.StatusNotImplemented, "certificates are not available")
		return
	}
	replyList(w, r, s.o.Certificates())
}

func (s *Server) renewCertificates(w http.ResponseWriter, r *http.Request) {
	var want RenewCertificates
	switch err := decodeStrict(r.Body, &want); {
	case err != nil:
		replyError(w, http.StatusBadRequest, `the body must be {"names": [...]} or {"all": true}: `+err.Error())
	case want.All == (len(want.Names) > 0):
		replyError(w, http.StatusBadRequest, "set either names or all")
	case s.o.RenewCertificates == nil:
		replyError(w, http.StatusNotImplemented, "renewing certificates is not available")
	default:
		list, err := s.o.RenewCertificates(r.Context(), want)
		if err != nil {
			replyError(w, statusOf(err), err.Error())
			return
		}
		replyJSON(w, http.StatusOK, notNil(list))
	}
}
