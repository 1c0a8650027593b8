package admin

import (
	"net/http"
	"slices"
	"strings"
)

// keyChanges lists the values of KeyChange.Do.
var keyChanges = []string{"install", "use", "remove"}

func (s *Server) keys(w http.ResponseWriter, r *http.Request) {
	if s.clusterOf(w) == nil {
		return
	}
	if s.o.Keys == nil {
		replyError(w, http.StatusNotImplemented, "cluster keys are not available")
		return
	}
	k, err := s.o.Keys(r.Context())
	replyKeys(w, k, err)
}

// changeKeys does not repeat the request body in errors, because it may contain a key.
func (s *Server) changeKeys(w http.ResponseWriter, r *http.Request) {
	var want KeyChange
	if err := decodeStrict(r.Body, &want); err != nil {
		replyError(w, http.StatusBadRequest, `the body must be {"do": "install", "secret": ...} with the secret in base64, or {"do": "use"|"remove", "fingerprint": ...}`)
		return
	}
	install := want.Do == "install"
	wrong := ""
	switch {
	case !slices.Contains(keyChanges, want.Do):
		wrong = "do is none of " + strings.Join(keyChanges, ", ")
	case install && (len(want.Secret) == 0 || want.Fingerprint != ""):
		wrong = "install requires secret, and no fingerprint"
	case !install && (len(want.Secret) > 0 || want.Fingerprint == ""):
		wrong = want.Do + " requires fingerprint, and no secret"
	}
	if wrong != "" {
		replyError(w, http.StatusBadRequest, wrong)
		return
	}
	if s.clusterOf(w) == nil {
		return
	}
	if s.o.ChangeKeys == nil {
		replyError(w, http.StatusNotImplemented, "cluster keys are not available")
		return
	}
	k, err := s.o.ChangeKeys(r.Context(), want)
	replyKeys(w, k, err)
}

func replyKeys(w http.ResponseWriter, k Keys, err error) {
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	k.Fingerprints, k.Acked, k.Missing = notNil(k.Fingerprints), notNil(k.Acked), notNil(k.Missing)
	replyJSON(w, http.StatusOK, k)
}
