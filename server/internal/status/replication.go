package status

import (
	"fmt"
	"net/netip"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// diagnoseReplicas lists the replicas whose replication has been broken for longer than a switchover takes. It omits a
// lost connection while there is no primary to connect to.
func (s *symptoms) diagnoseReplicas(l *problem.List, found causes) {
	orphans := make(map[netip.AddrPort]bool)
	for _, v := range s.services {
		if v.state == "down" && wantedRole(s.view, v.service) == "primary" {
			for _, b := range s.view.Pools[v.service].Backends() {
				orphans[b.Addr()] = true
			}
		}
	}
	for _, b := range s.servers {
		r := b.check.Replication
		if !s.staysBroken(&b) || (r.Disconnected && orphans[b.addr]) {
			continue
		}
		cause := "replication is broken: " + r.Fault
		f := b.countStale(l.Add(problem.ReplicationBroken, "server "+upstream.Show(b.addr), cause, affected(b.service)))
		f.Since = r.Since
		if b.state == "down" {
			found[b.service] = f
		}
	}
}

// countStale adds the sessions that still read old data from a server to its problem.
func (b *serverSymptom) countStale(f *admin.Finding) *admin.Finding {
	if b.staleSessions > 0 {
		f.Reason += fmt.Sprintf("; busy sessions of %s that still read from it: %d", b.service.Name, b.staleSessions)
	}
	return f
}

// staysBroken reports whether a replica works, but has not replicated for longer than a switchover explains.
func (s *symptoms) staysBroken(b *serverSymptom) bool {
	works := b.state != "down" || b.check.Outcome.Readable // as with maxLag
	r := &b.check.Replication
	return r.Fault != "" && works && s.at.Sub(r.Since) > switchoverTime && s.at.After(s.switchovers[b.service])
}

// diagnoseSentinels lists the failed Sentinels. It returns a problem for each service that has no working Sentinel.
func diagnoseSentinels(l *problem.List, v *topology.View) causes {
	found := make(causes)
	var last plan.ServiceKey
	for _, b := range v.Backends {
		if b.Checker == nil || b.Removed || b.Service == last {
			continue
		}
		last = b.Service
		failed := b.Checker.FailedSentinels()
		for addr, err := range failed {
			f := l.Add(problem.SentinelDown, "Sentinel "+addr, "it names no master: "+err.Error(), affected(b.Service))
			if check := v.Plan.Pool(b.Service).Check; check != nil && len(failed) == len(check.Params.Role.Sentinel.Servers) {
				f.Severity = problem.Critical
				f.Hint = "restore a Sentinel; until then, weir follows no failover, and has no master after a restart"
				found[b.Service] = f
			}
		}
	}
	return found
}
