package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// Commands are the functions for overrides and cluster keys. They apply to all nodes, whichever node is asked. They may
// block and must be safe for concurrent use. If one is nil, the response has status 501. Errors may wrap ErrNoSuch or
// ErrInvalid; others result in status 500.
type Commands struct {
	// Order applies a command on this node and sends it to the others. It returns when all have confirmed it, or after
	// a timeout, and lists the nodes that have not.
	Order func(context.Context, Order) (Ordered, error)
	// Orders returns the active overrides in display order.
	Orders func() []StandingOrder

	// Keys returns the fingerprints of the keys that encrypt traffic between the nodes.
	Keys func(context.Context) (Keys, error)
	// ChangeKeys changes the keys on all nodes. It must not retain the secret or include it in errors.
	ChangeKeys func(context.Context, KeyChange) (Keys, error)

	// ForgetNode makes all nodes forget a node that has failed or left.
	ForgetNode func(context.Context, Forget) (Forgotten, error)
}

func (s *Server) drain(w http.ResponseWriter, r *http.Request)   { s.setDrained(w, r, true) }
func (s *Server) undrain(w http.ResponseWriter, r *http.Request) { s.setDrained(w, r, false) }

// maxOver is the longest drain period, in seconds: a week.
const maxOver = 7 * 24 * 3600

func (s *Server) setDrained(w http.ResponseWriter, r *http.Request, drained bool) {
	var want Drain
	if err := decodeStrict(r.Body, &want); err != nil {
		replyError(w, http.StatusBadRequest, `the body must be {"service": ..., "protocol": ..., "backend": ...}, protocol and backend are optional: `+err.Error())
		return
	}
	if want.Over < 0 || want.Over > maxOver || (!drained && want.Over != 0) {
		replyError(w, http.StatusBadRequest, fmt.Sprintf("over is %g seconds: it must be from 0 to %d, and only with a drain", want.Over, maxOver))
		return
	}
	over := time.Duration(want.Over * float64(time.Second))
	s.order(w, r, Order{Service: want.Service, Protocol: want.Protocol, Backend: want.Backend, Drain: &drained, Over: over, By: want.By})
}

func (s *Server) weight(w http.ResponseWriter, r *http.Request) {
	var want struct {
		Weight
		Value json.RawMessage `json:"weight"` // shadows Weight.Weight, to distinguish null from a missing key
	}
	err := decodeStrict(r.Body, &want)
	switch shared := want.Share != 0; {
	case err != nil:
	case shared && want.Value != nil && string(want.Value) != "null":
		err = errors.New("weight and share")
	case want.Value == nil && !shared:
		err = errors.New("no weight")
	case want.Value != nil:
		err = json.Unmarshal(want.Value, &want.Weight.Weight)
	}
	if err != nil {
		replyError(w, http.StatusBadRequest,
			`the body must be {"service": ..., "protocol": ..., "backend": ..., "weight": 5}, protocol and backend are optional, `+
				`and null for the configured weight; or "share": 5 for a percentage: `+err.Error())
		return
	}
	o := Order{Service: want.Service, Protocol: want.Protocol, Backend: want.Backend, Weight: want.Weight.Weight, By: want.By}
	o.Share, o.Steps = want.Share, want.Steps
	o.ResetWeight = o.Weight == nil && o.Share == 0
	s.order(w, r, o)
}

// order validates and executes a command.
func (s *Server) order(w http.ResponseWriter, r *http.Request, o Order) {
	wrong := ""
	switch {
	case o.Service == "":
		wrong = "no service"
	case o.Protocol != "" && !slices.Contains(protocols, o.Protocol):
		wrong = unknownProtocol(o.Protocol)
	case o.Weight != nil && *o.Weight < 0:
		wrong = fmt.Sprintf("weight %d is less than 0", *o.Weight)
	case o.Share < 0 || o.Share > 100 || (o.Share != 0 && o.Backend == ""):
		wrong = fmt.Sprintf("share %g: it must be a percentage up to 100, and needs a backend", o.Share)
	case o.Steps != nil && (o.Share == 0 || !(o.Steps.By > 0) || !(o.Steps.Every >= 1) || o.Steps.Every > maxOver):
		wrong = "steps need a share, by above 0, and every of at least a second"
	case !isOperatorName(o.By):
		wrong = fmt.Sprintf("by is longer than %d bytes or not printable", MaxBy)
	}
	if wrong != "" {
		replyError(w, http.StatusBadRequest, wrong)
		return
	}
	if s.o.Order == nil {
		replyError(w, http.StatusNotImplemented, "overrides are not available")
		return
	}
	o.By = cmp.Or(o.By, operatorOf(r))
	done, err := s.o.Order(r.Context(), o)
	if err != nil {
		replyError(w, statusOf(err), err.Error())
		return
	}
	done.Acked, done.Missing = notNil(done.Acked), notNil(done.Missing)
	replyJSON(w, http.StatusOK, done)
}

func (s *Server) orders(w http.ResponseWriter, _ *http.Request) {
	if s.o.Orders == nil {
		replyError(w, http.StatusNotImplemented, "overrides are not available")
		return
	}
	replyJSON(w, http.StatusOK, notNil(s.o.Orders()))
}
