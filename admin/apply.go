package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// Bounds of an apply request.
const (
	DefaultTrial  = 10 * time.Second
	maxTrial      = 10 * time.Minute
	maxApplyBytes = 16 << 20
	applyPath     = "/api/v1/apply"
)

// Apply is the body of a request to apply a configuration.
type Apply struct {
	Texts        []ConfigText `json:"texts"`                  // its files
	DryRun       bool         `json:"dryRun,omitempty"`       // only say what would change
	Confirmed    bool         `json:"confirmed,omitempty"`    // it may take away most of what runs
	TrialSeconds *float64     `json:"trialSeconds,omitempty"` // how long one node tries it; default 10
	By           string       `json:"by,omitempty"`           // name to record, up to 64 bytes
}

// Trial returns how long one node tries the configuration.
func (a *Apply) Trial() time.Duration {
	if a.TrialSeconds == nil {
		return DefaultTrial
	}
	return time.Duration(*a.TrialSeconds * float64(time.Second))
}

// ConfigText is the content of a configuration file.
type ConfigText struct {
	File string `json:"file"` // the extension determines the format
	Data []byte `json:"data"` // in base64
}

func (a *Apply) check() error {
	switch {
	case len(a.Texts) == 0:
		return errors.New("no texts")
	case a.TrialSeconds != nil && !(*a.TrialSeconds >= 0 && *a.TrialSeconds <= maxTrial.Seconds()):
		return fmt.Errorf("trialSeconds must be from 0 to %v", maxTrial.Seconds())
	case !isOperatorName(a.By):
		return fmt.Errorf("by is longer than %d bytes or not printable", MaxBy)
	}
	return nil
}

// apply responds when all nodes have the configuration, or it was taken back.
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
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(want.Trial() + 2*writeTimeout)) // if it fails, a slow one gets no response
	done, err := s.o.Apply(r.Context(), want)
	replyApplied(w, done, err)
}

// Apply applies a configuration on all nodes, after one has tried it. After an *APIError, no node has it.
func (c *Client) Apply(ctx context.Context, a Apply) (*Applied, error) {
	var done Applied
	err := c.do(ctx, http.MethodPost, applyPath, a, &done)
	return &done, err
}
