package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"time"
)

// UpgradeFunc replaces the process. It returns when the new process serves, or an error if the old one still does.
type UpgradeFunc func(ctx context.Context, timeout, probation time.Duration) (Upgraded, error)

// upgrade responds when the new process serves. After an error, this process keeps serving.
func (s *Server) upgrade(w http.ResponseWriter, r *http.Request) {
	if s.o.Upgrade == nil {
		replyError(w, http.StatusNotImplemented, "upgrades are not available")
		return
	}
	var want Upgrade
	if err := decodeStrict(r.Body, &want); err != nil && !errors.Is(err, io.EOF) {
		replyError(w, http.StatusBadRequest, `the body must be {"timeoutSeconds": NUMBER, "probationSeconds": NUMBER} or empty: `+err.Error())
		return
	}
	timeout, err := waitOf("timeoutSeconds", want.TimeoutSeconds, DefaultUpgradeTimeout)
	probation, err2 := waitOf("probationSeconds", want.ProbationSeconds, DefaultProbation)
	if err := errors.Join(err, err2); err != nil {
		replyError(w, http.StatusBadRequest, err.Error())
		return
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(timeout + writeTimeout)) // best effort
	done, err := s.o.Upgrade(r.Context(), timeout, probation)
	if err != nil {
		replyError(w, http.StatusUnprocessableEntity, err.Error())
		return
	}
	replyJSON(w, http.StatusOK, done)
}

func waitOf(name string, seconds *float64, otherwise time.Duration) (time.Duration, error) {
	if seconds == nil {
		return otherwise, nil
	}
	if math.IsNaN(*seconds) || *seconds < 0 || *seconds > maxUpgradeWait.Seconds() {
		return 0, fmt.Errorf("%s must be from 0 to %v", name, maxUpgradeWait.Seconds())
	}
	return time.Duration(*seconds * float64(time.Second)), nil
}
