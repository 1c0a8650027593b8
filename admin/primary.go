package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
)

// PrimarySetter is an optional interface of a StateSource. Without it, requests to set a primary get status 501.
type PrimarySetter interface {
	// SetPrimary makes a server the primary of a service on all nodes. Errors are as those of Commands.
	SetPrimary(context.Context, SetPrimary) (Ordered, error)
}

// SetPrimary is the request body to choose the primary or the active server of a service.
type SetPrimary struct {
	Service string `json:"service"`
	Backend string `json:"backend"`      // address
	By      string `json:"by,omitempty"` // name of the operator, up to 64 bytes

	Protocol string `json:"protocol,omitempty"` // default: tcp if there is such a service
}

func (s *Server) setPrimary(w http.ResponseWriter, r *http.Request) {
	var want SetPrimary
	err := decodeStrict(r.Body, &want)
	want.By = cmp.Or(want.By, operatorOf(r))
	setter, available := s.o.Weir.(PrimarySetter)
	switch {
	case err != nil:
		replyError(w, http.StatusBadRequest, `the body must be {"service": ..., "backend": ...}: `+err.Error())
	case want.Service == "" || want.Backend == "":
		replyError(w, http.StatusBadRequest, "service and backend are required")
	case !isOperatorName(want.By):
		replyError(w, http.StatusBadRequest, fmt.Sprintf("by is longer than %d bytes or not printable", MaxBy))
	case !available:
		replyError(w, http.StatusNotImplemented, "setting the primary is not available")
	default:
		done, err := setter.SetPrimary(r.Context(), want)
		if err != nil {
			replyError(w, statusOf(err), err.Error())
			return
		}
		done.Acked, done.Missing = notNil(done.Acked), notNil(done.Missing)
		replyJSON(w, http.StatusOK, done)
	}
}

// SetPrimary makes a server the primary of a service on all nodes. It returns an *APIError with status 404 if there is no such service or
// server, and 422 if the server does not accept writes.
func (c *Client) SetPrimary(ctx context.Context, want SetPrimary) (*Ordered, error) {
	var done Ordered
	if err := c.do(ctx, http.MethodPost, "/api/v1/primary", want, &done); err != nil {
		return nil, err
	}
	return &done, nil
}

// roleConflicts describes the servers that claim to be the primary and are not accepted.
func roleConflicts(backends []Backend) (all []string) {
	for i := range backends {
		if b := &backends[i]; b.RoleConflict {
			all = append(all, fmt.Sprintf("service %s, server %s: %s", b.Service, b.Address, b.LastCheckError))
		}
	}
	return all
}
