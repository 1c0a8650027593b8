package admin

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

// ReloadOptions says how to reload.
type ReloadOptions struct {
	Confirmed bool // the new configuration may take away most of what runs
}

// Reloaded is the response to a successful reload.
type Reloaded struct {
	Generation uint64 `json:"generation"`
}

// reload responds when the new configuration is in effect. After an error the old one still is.
func (s *Server) reload(w http.ResponseWriter, r *http.Request) {
	if s.o.Reload == nil && s.o.ReloadBy == nil {
		replyError(w, http.StatusNotImplemented, "reload is not available")
		return
	}
	var o ReloadOptions
	if text := r.URL.Query().Get("confirm"); text != "" {
		var err error
		if o.Confirmed, err = strconv.ParseBool(text); err != nil {
			replyError(w, http.StatusBadRequest, "confirm must be true or false")
			return
		}
	}
	reload := s.o.ReloadBy
	if reload == nil {
		reload = func(ctx context.Context, _ ReloadOptions) error { return s.o.Reload(ctx) }
	}
	err := reload(r.Context(), o)
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout)) // a trial can take minutes
	if err != nil {
		replyError(w, http.StatusUnprocessableEntity, err.Error())
		return
	}
	replyJSON(w, http.StatusOK, Reloaded{s.state(0).Generation})
}

// Reload reloads the configuration and returns the current generation. If the new configuration is invalid, it returns
// an *APIError and the old one stays in effect.
func (c *Client) Reload(ctx context.Context) (uint64, error) {
	return c.ReloadBy(ctx, ReloadOptions{})
}

// ReloadBy is Reload with options.
func (c *Client) ReloadBy(ctx context.Context, o ReloadOptions) (uint64, error) {
	path := "/api/v1/reload"
	if o.Confirmed {
		path += "?confirm=true"
	}
	var got Reloaded
	err := c.do(ctx, http.MethodPost, path, nil, &got)
	return got.Generation, err
}
