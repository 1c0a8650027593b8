package status

import (
	"errors"
	"fmt"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/upstream"
)

// hasOtherData reports whether a server has failed its check because it lacks the data of its service.
func hasOtherData(check *health.Status) bool {
	refusal, ok := errors.AsType[*health.RoleError](check.Err)
	return ok && refusal.OtherData
}

// addConflict adds the problem of a server whose data or whose claim to be the primary is refused.
func addConflict(l *problem.List, b *serverSymptom) *admin.Finding {
	server := upstream.Show(b.addr)
	command := fmt.Sprintf(`"weir primary %s %s"`, b.service.Name, server)
	if !hasOtherData(&b.check) {
		f := l.Add(problem.PrimaryConflict, serviceObject(b.service), b.name()+": "+b.check.Warning, affected(b.service))
		if f.Hint == problem.PrimaryConflict.Hint { // the reason is about the first server too
			f.Hint += "; if it is this server, run " + command
		}
		return f
	}
	f := l.Add(problem.OtherData, "server "+server, b.check.Err.Error(), affected(b.service))
	if b.check.Conflict {
		f.Hint = problem.OtherData.Hint + "; if its data is right, as after an upgrade, run " + command
	}
	return f
}
