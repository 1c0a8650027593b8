package admin

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// lastResult returns one line about the last result of a source.
func (s *Source) lastResult(now time.Time) string {
	if s.Outcome == unasked {
		return s.title() + ": no lookup yet"
	}
	answered := "no valid result yet"
	if !s.Answered.IsZero() {
		answered = "last result " + since(s.Answered, now) + " ago"
	}
	found := amount(s.Endpoints, "endpoint")
	if s.Objects > 0 {
		found = s.found()
	}
	text := fmt.Sprintf("%s: %s, %s, %s", s.title(), s.Outcome, found, answered)
	if s.Error != "" {
		text += ": " + shorten(s.Error)
	}
	return printable(text)
}

// livez always responds with 200.
func (s *Server) livez(w http.ResponseWriter, _ *http.Request) { replyText(w, http.StatusOK, "ok\n") }

// readyz responds with 200 if weir is ready, else with 503.
func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	code, text := http.StatusOK, "ok\n"
	if len(s.notReady()) > 0 {
		code, text = http.StatusServiceUnavailable, notReadyText
	}
	if !isVerbose(r) {
		replyText(w, code, text)
		return
	}
	s.lists.pass(func(w http.ResponseWriter, _ *http.Request) {
		replyText(w, code, verbose(s.state(Services|Sources)))
	})(w, r)
}

func isVerbose(r *http.Request) bool { return r.URL.Query().Has("verbose") }

func verbose(s *State) string {
	var b strings.Builder
	state := "ready"
	if len(s.NotReady) > 0 {
		state = "not ready"
	}
	fmt.Fprintf(&b, "%s: generation %d\n", state, s.Generation)
	for _, reason := range s.NotReady {
		fmt.Fprintf(&b, "- %s\n", reason)
	}
	for _, e := range s.Entrypoints {
		fmt.Fprintf(&b, "+ entrypoint %s listens on %s (%s)\n", e.Name, e.Address, e.Protocol)
	}
	sources := make(map[[2]string][]*Source)
	for i := range s.Sources {
		key := [2]string{s.Sources[i].Protocol, s.Sources[i].Service}
		sources[key] = append(sources[key], &s.Sources[i])
	}
	for i := range s.Services {
		if v := &s.Services[i]; v.Kind == "loadBalancer" {
			verboseService(&b, v, sources[[2]string{v.Protocol, v.Name}], s.Now)
		}
	}
	return b.String()
}

// verboseService adds the line of a service. If it has no usable backend, the line starts with ! because weir is still
// ready, and the last results of its discovery sources follow.
func verboseService(b *strings.Builder, v *Service, sources []*Source, now time.Time) {
	if v.Held {
		fmt.Fprintf(b, "+ service %s (%s) is held\n", v.Name, v.Protocol)
		return
	}
	if v.InUse > 0 {
		fmt.Fprintf(b, "+ service %s (%s) uses %d of %d backends\n", v.Name, v.Protocol, v.InUse, v.Backends)
		return
	}
	fmt.Fprintf(b, "! service %s (%s) has no usable backend of %d\n", v.Name, v.Protocol, v.Backends)
	for _, source := range sources {
		fmt.Fprintf(b, "  %s\n", source.lastResult(now))
	}
}
