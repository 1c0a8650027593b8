package accesslog

import "strings"

const seeProblems = `see "weir check" and "weir discovery"`

var (
	errBlocked     = &Cause{"the router is blocked because of an error in its configuration", seeProblems}
	errPlaceholder = &Cause{"the service is invalid or undefined", seeProblems}
)

type serviceID struct{ protocol, name string }

// SetMissing sets the objects of the configuration that are invalid or undefined, as paths such as http.services.shop.
// A placeholder without servers replaces each such service, and its failures must not be blamed on servers.
func (w *Writer) SetMissing(paths []string) {
	services := make(map[serviceID]bool)
	for _, path := range paths {
		if protocol, name, ok := strings.Cut(path, ".services."); ok {
			services[serviceID{protocol, name}] = true
		}
	}
	w.placeholders.Store(&services)
}

// explain is like Record.explain, but recognizes the failures that an error in the configuration causes.
func (w *Writer) explain(r *Record) {
	if c := w.configurationCause(r); c != nil {
		r.Cause, r.Hint = c.Text, c.Hint
	} else {
		r.explain()
	}
}

// configurationCause returns nil unless a placeholder has refused the client. Package config defines the built-in ones.
func (w *Writer) configurationCause(r *Record) *Cause {
	switch services := w.placeholders.Load(); {
	case r.Reason != NoBackend && r.Reason != Answered:
		return nil
	case r.Service == "unavailable@internal":
		return errBlocked
	case r.Service == "unreachable@internal", services != nil && (*services)[serviceID{r.Protocol.String(), r.Service}]:
		return errPlaceholder
	}
	return nil
}
