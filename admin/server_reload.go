package admin

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

// reload responds when the new configuration is in effect. After an error the old configuration stays active.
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
	done := Reloaded{Generation: s.state(0).Generation}
	for _, p := range s.findings().Problems { // the client may lack access to the status
		if p.Code == "restart-needed" {
			done.RestartNeeded = p.Reason + ": " + p.Hint
		}
	}
	replyJSON(w, http.StatusOK, done)
}

// previewReload has its own path, because an earlier release would ignore a parameter and reload.
func (s *Server) previewReload(w http.ResponseWriter, _ *http.Request) {
	if s.o.PreviewReload == nil {
		replyError(w, http.StatusNotImplemented, "reload is not available")
		return
	}
	preview, err := s.o.PreviewReload()
	replyApplied(w, preview, err)
}
