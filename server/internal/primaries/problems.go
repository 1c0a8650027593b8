package primaries

import (
	"sync/atomic"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/problem"
)

// writeStatus is the part that reports records which are not stored.
type writeStatus struct {
	control.Stateless
	last atomic.Pointer[writeResult] // nil before the first write
}

type writeResult struct {
	path string
	err  error
}

// Problems returns the part that reports the registry's problems.
func (r *Registry) Problems() control.Part { return &r.written }

// Diagnose implements problem.Source.
func (s *writeStatus) Diagnose(l *problem.List) {
	if last := s.last.Load(); last != nil && last.err != nil {
		l.Add(problem.PrimariesUnsaved, "file "+last.path,
			"cannot store the primaries, fences and active servers, so a restart would forget them: "+last.err.Error())
	}
}
