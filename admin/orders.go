package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

var (
	// ErrNoSuch means that an order names an unknown object, such as a service. The response has status 404.
	ErrNoSuch = errors.New("not found")
	// ErrInvalid means that an order is not possible. The response has status 422.
	ErrInvalid = errors.New("not possible")
)

// Commands are the functions for operator orders and cluster keys. They apply to all nodes, whichever node is asked.
// They may block and must be safe for concurrent use. If one is nil, the response has status 501. Errors may wrap
// ErrNoSuch or ErrInvalid; others result in status 500.
type Commands struct {
	// Order applies an order on this node and sends it to the others. It returns when all have confirmed it, or after a
	// timeout with the missing ones.
	Order func(context.Context, Order) (Ordered, error)
	// Orders returns the active orders in display order.
	Orders func() []StandingOrder

	// Keys returns the fingerprints of the keys that encrypt traffic between the nodes.
	Keys func(context.Context) (Keys, error)
	// ChangeKeys changes the keys on all nodes. It must not retain the secret or include it in errors.
	ChangeKeys func(context.Context, KeyChange) (Keys, error)
}

// Order is an operator order for a backend or a service. Exactly one of Drain, Weight and ResetWeight is set.
type Order struct {
	Service     string
	Protocol    string        // tcp, udp or http; may be empty if the service name is unique
	Backend     string        // address of the backend; empty = all backends of the service, including future ones. For a weight within a weighted service: the name of one of its services
	Drain       *bool         // true = no new connections; false = undo that
	Over        time.Duration // with Drain: end the open connections evenly over this time; 0 = they continue
	Weight      *int          // replaces the configured weight; 0 or more
	ResetWeight bool          // use the configured weight again
	Share       float64       // in place of a weight: percent of the service's traffic that a backend gets
	Steps       *Steps        // with Share: raise it step by step
	By          string        // name given by the client, up to MaxBy bytes of printable UTF-8; may be empty
}

// Steps say how the share of a backend is raised. When the condition fails, the backend gets the weight again that it had before.
type Steps struct {
	By    float64 `json:"by"`              // percent of the traffic that each step adds
	Every float64 `json:"every"`           // seconds from one step to the next
	While string  `json:"while,omitempty"` // condition such as errors<1%; several are separated by commas
}

// The prefixes of the event that ends a canary. Commands of other releases match them, so they must not change.
const (
	StepsDone   = "canary done: "
	StepsFailed = "canary taken back: "
)

// MaxBy is the maximum length of Order.By in bytes.
const MaxBy = 64

// isOperatorName reports whether a name may be recorded for an order.
func isOperatorName(by string) bool {
	return len(by) <= MaxBy && !strings.ContainsFunc(by, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) })
}

// Ordered is the result of an order.
type Ordered struct {
	Acked    []string `json:"acked"`            // names of the nodes that have saved the order
	Missing  []string `json:"missing"`          // names of members that have not confirmed it yet; they will get it
	Failed   []string `json:"failed,omitempty"` // names of nodes that stopped responding; they will get it when they are back
	Backends int      `json:"backends"`         // number of affected backends of this node
}

// StandingOrder is an active order.
type StandingOrder struct {
	Service  string    `json:"service"`
	Protocol string    `json:"protocol"`
	Backend  string    `json:"backend,omitempty"` // empty = the whole service
	Drained  bool      `json:"drained"`           // true for a drain, false for a weight
	Weight   int       `json:"weight"`            // weight that replaces the configured one; 0 for a drain
	Share    float64   `json:"share,omitempty"`   // percent of the service's traffic, in place of the weight
	By       string    `json:"by,omitempty"`      // name given by the client
	Node     string    `json:"node"`              // node that received the order
	Since    time.Time `json:"since"`
}

// Drain is the request body for drain and undrain.
type Drain struct {
	Service  string  `json:"service"`
	Protocol string  `json:"protocol,omitempty"` // tcp, udp or http; may be empty if the service name is unique
	Backend  string  `json:"backend,omitempty"`  // address of the backend; empty = all backends of the service, including future ones
	By       string  `json:"by,omitempty"`       // name to record for the order, up to 64 bytes
	Over     float64 `json:"over,omitempty"`     // drain only: seconds over which the open connections end; 0 = they continue
}

// Weight is the request body to set a weight, or to reset it to the configured one.
type Weight struct {
	Service  string `json:"service"`
	Protocol string `json:"protocol,omitempty"` // as in Drain
	Backend  string `json:"backend,omitempty"`  // as in Drain; for a weighted service, the name of one of its services
	Weight   *int   `json:"weight"`             // 0 or more; nil = the configured weight
	By       string `json:"by,omitempty"`       // as in Drain

	Share float64 `json:"share,omitempty"` // in place of weight: percent of the service's traffic that a backend gets
	Steps *Steps  `json:"steps,omitempty"` // with share: raise it step by step
}

func (s *Server) drain(w http.ResponseWriter, r *http.Request)   { s.setDrained(w, r, true) }
func (s *Server) undrain(w http.ResponseWriter, r *http.Request) { s.setDrained(w, r, false) }

// maxOver is the longest time over which connections can be made to end, in seconds: a week.
const maxOver = 7 * 24 * 3600

func (s *Server) setDrained(w http.ResponseWriter, r *http.Request, drained bool) {
	var want Drain
	if err := decodeStrict(r.Body, &want); err != nil {
		replyError(w, http.StatusBadRequest, `the body must be {"service": ..., "protocol": ..., "backend": ...}, protocol and backend are optional: `+err.Error())
		return
	}
	if want.Over < 0 || want.Over > maxOver || !drained && want.Over != 0 {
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

// order validates and executes an order.
func (s *Server) order(w http.ResponseWriter, r *http.Request, o Order) {
	wrong := ""
	switch {
	case o.Service == "":
		wrong = "no service"
	case o.Protocol != "" && !slices.Contains(protocols, o.Protocol):
		wrong = unknownProtocol(o.Protocol)
	case o.Weight != nil && *o.Weight < 0:
		wrong = fmt.Sprintf("weight %d is less than 0", *o.Weight)
	case o.Share < 0 || o.Share > 100 || o.Share != 0 && o.Backend == "":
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

// statusOf returns the HTTP status for the error of a command.
func statusOf(err error) int {
	switch {
	case errors.Is(err, ErrNoSuch):
		return http.StatusNotFound
	case errors.Is(err, ErrInvalid):
		return http.StatusUnprocessableEntity
	}
	return http.StatusInternalServerError
}

// orderHeading has the column names for orderRow.
const orderHeading = "SERVICE\tPROTOCOL\tBACKEND\tORDER\tBY\tNODE\tSINCE"

func orderRow(o *StandingOrder, now time.Time) []string {
	backend, what := o.Backend, "drained"
	if backend == "" {
		backend = "all"
	}
	switch {
	case o.Share > 0:
		what = fmt.Sprintf("weight %g%%", o.Share)
	case !o.Drained:
		what = fmt.Sprintf("weight %d", o.Weight)
	}
	return []string{o.Service, o.Protocol, backend, what, orDash(shorten(o.By)), o.Node, since(o.Since, now)}
}
