package admin

import (
	"time"
)

// Findings are the current problems of a node, worst first, and its notices.
type Findings struct {
	Problems []Finding `json:"problems"` // nil in the Status of earlier releases
	Notices  []Finding `json:"notices"`
	Omitted  int       `json:"omittedProblems,omitempty"` // problems beyond the limit of the list
}

// Finding is a problem, or a notice about an unusual state that needs no action.
type Finding struct {
	Code     string            `json:"code"`     // stable; the manual's troubleshooting page lists all codes
	Severity string            `json:"severity"` // critical, warning or notice
	State    string            `json:"state"`    // one word, such as down
	Object   string            `json:"object"`   // such as "server 10.0.0.1:80"; unique for each code
	Subject  string            `json:"subject"`  // Object for display, with the affected services
	Services []AffectedService `json:"services,omitempty"`
	Since    time.Time         `json:"since"`
	Reason   string            `json:"reason,omitempty"`
	Hint     string            `json:"hint,omitempty"` // the next step
}

// AffectedService is a service that a Finding affects.
type AffectedService struct {
	Service  string `json:"service"`
	Protocol string `json:"protocol"`
}

func (s *Server) findings() (f Findings) {
	if s.o.Findings != nil {
		f = s.o.Findings()
	}
	f.Problems, f.Notices = notNil(f.Problems), notNil(f.Notices)
	return f
}

func problemFamily() family {
	return family{"weir_problem", "Always 1; one series for each problem.", gauge, func(w *metricWriter, s *snapshot) {
		of := func(f *Finding) labels { return labelsOf("code", f.Code, "object", f.Object, "severity", f.Severity) }
		for _, p := range label(s.problems, of) {
			w.Sample(p.labels, 1)
		}
	}}
}
