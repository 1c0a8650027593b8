package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Configurations has the functions that list, apply and roll back configurations. They must be safe for concurrent use.
// If one is nil, the response has status 501.
type Configurations struct {
	// Records returns the recently active configurations, newest first.
	Records func() []ConfigRecord
	// Recorded returns the configuration with a number from Records. Errors are as in Commands.
	Recorded func(number int) (ConfigView, error)
	// PreviewReload returns what a reload would change. Errors are as in Commands.
	PreviewReload func() (*Applied, error)
	// Rollback activates an earlier configuration on all nodes. Errors are as in Commands.
	Rollback func(context.Context, Rollback) (*Applied, error)
	// Apply tries a configuration on this node, and activates it on the others if the trial succeeds. Errors are as in
	// Commands.
	Apply func(context.Context, Apply) (*Applied, error)
}

func (s *Server) configHistory(w http.ResponseWriter, _ *http.Request) {
	if s.o.Records == nil {
		replyError(w, http.StatusNotImplemented, "the history of configurations is not available")
		return
	}
	replyJSON(w, http.StatusOK, notNil(s.o.Records()))
}

func (s *Server) recordedConfig(w http.ResponseWriter, r *http.Request) {
	number, err := positive(r.URL.Query(), "number", 0)
	if err != nil || number == 0 {
		replyError(w, http.StatusBadRequest, "number must be the number of a configuration in the history")
		return
	}
	if s.o.Recorded == nil {
		replyError(w, http.StatusNotImplemented, "the history of configurations is not available")
		return
	}
	view, err := s.o.Recorded(number)
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = view.WriteJSON(w) // fails only if the client has disconnected
}

func (s *Server) rollback(w http.ResponseWriter, r *http.Request) {
	var want Rollback
	if err := decodeStrict(r.Body, &want); err != nil && !errors.Is(err, io.EOF) {
		replyError(w, http.StatusBadRequest, `the body must be {"number": 3} or empty: `+err.Error())
		return
	}
	if want.Number < 0 || !isOperatorName(want.By) {
		replyError(w, http.StatusBadRequest, fmt.Sprintf("number must not be negative, and by has at most %d printable bytes", MaxBy))
		return
	}
	if s.o.Rollback == nil {
		replyError(w, http.StatusNotImplemented, "rollback is not available")
		return
	}
	want.By = cmp.Or(want.By, operatorOf(r))
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(2 * writeTimeout)) // best effort
	done, err := s.o.Rollback(r.Context(), want)
	replyApplied(w, done, err)
}

func replyApplied(w http.ResponseWriter, done *Applied, err error) {
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	c := &done.Changes
	done.Nodes, c.Added, c.Changed, c.Removed, c.Rerouted = notNil(done.Nodes), notNil(c.Added), notNil(c.Changed), notNil(c.Removed), notNil(c.Rerouted)
	replyJSON(w, http.StatusOK, done)
}
