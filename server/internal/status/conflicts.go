package status

import (
	"errors"
	"fmt"
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// hasOtherData reports whether a server has failed its check because it lacks the data of its service.
func hasOtherData(check *health.Status) bool {
	return check.Outcome.OtherData()
}

// addConflict adds the problem of a server whose data or whose claim to be the primary is refused.
func addConflict(l *problem.List, b *serverSymptom, pool *topology.PoolView) *admin.Finding {
	server := upstream.Show(b.addr)
	command := primaryCommand(b)
	if role, ok := errors.AsType[*health.RoleError](b.check.Err); ok && role.Sharded {
		kind := problem.PrimaryConflict
		kind.Hint = "each shard has its own data, so keep all masters, and use tcp:// or a check without role"
		return l.Add(kind, serviceObject(b.service), b.name()+": "+b.check.Warning, affected(b.service))
	}
	if !hasOtherData(&b.check) {
		if primary := serversInUse(pool); primary != "" {
			kind := problem.PrimaryConflict
			kind.Hint = "if the fenced server is a former primary, back it up before it rejoins as a replica; if it is " +
				"a separate database, remove it from the service; only if it has the latest data, run " + command
			cause := "clients use " + primary + "; fenced " + b.name() + ": " + b.check.Warning
			return l.Add(kind, serviceObject(b.service), cause, affected(b.service))
		}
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

func primaryCommand(b *serverSymptom) string {
	return fmt.Sprintf(`"weir primary %s %s"`, b.service.Name, upstream.Show(b.addr))
}

// hintMovedName replaces the hint of a conflict if DNS lists the refused server instead of the one in use. The operator
// may have corrected the record, and then the usual advice would destroy the right data.
func hintMovedName(f *admin.Finding, b *serverSymptom, sources []*topology.SourceView) {
	for _, source := range sources {
		if source.Key == b.service && !source.Provided && source.Kept > 0 && b.check.Conflict {
			f.Hint = "DNS no longer lists the recorded primary; if you have pointed the name at this server, run " +
				primaryCommand(b) + "; otherwise correct the record"
		}
	}
}

// serversInUse names the addresses that get the new clients of a pool, or returns "". The pool may be nil.
func serversInUse(pool *topology.PoolView) string {
	if pool == nil {
		return ""
	}
	var names []string
	for _, b := range pool.InUse() {
		names = append(names, topology.ShowServer(b.Backend.Endpoint()))
	}
	return strings.Join(names, " and ")
}
