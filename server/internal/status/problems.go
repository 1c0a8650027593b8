package status

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
)

// problems holds the last list of problems, for their start times.
type problems struct {
	sources []problem.Source
	mu      sync.Mutex
	last    problem.List
}

// Findings returns the current problems and notices of all parts.
func (r *Reader) Findings() admin.Findings { return r.findings(true) }

// findings implements Findings. Without refresh, it uses the states of services and servers from the last sample.
func (r *Reader) findings(refresh bool) admin.Findings {
	r.problems.mu.Lock()
	defer r.problems.mu.Unlock()
	var l problem.List
	v := r.topology.View()
	if v.Engine == nil {
		l.Add(problem.NotReady, "readiness", "starting")
		return l.Finish(&r.problems.last, time.Now())
	}
	for _, source := range r.problems.sources {
		source.Diagnose(&l)
	}
	diagnoseProcess(&l, v)
	if v.AccessLog != nil {
		failures := v.AccessLog.Failures()
		diagnoseRefusals(&l, failures, time.Now())
		diagnoseAudiences(&l, failures, time.Now())
	}
	r.traffic.mu.Lock()
	found := r.traffic.sampled
	if refresh || found == nil {
		found = r.traffic.build(v, time.Now(), false).symptoms
	}
	r.traffic.sampled = nil // it refers to a view
	r.traffic.mu.Unlock()
	found.diagnose(&l)
	out := l.Finish(&r.problems.last, time.Now())
	r.problems.last = l
	nameServers(out.Problems, v)
	nameServers(out.Notices, v)
	return out
}

// nameServers adds the names of servers to the subjects. Objects keep only the address, because they label a metric.
func nameServers(all []admin.Finding, v *topology.View) {
	if len(all) == 0 {
		return
	}
	names := topology.NamesOf(v)
	for i, f := range all {
		if addr, ok := strings.CutPrefix(f.Object, "server "); ok && names[addr] != "" {
			all[i].Subject = strings.Replace(f.Subject, addr, addr+" ("+names[addr]+")", 1)
		}
	}
}

func diagnoseProcess(l *problem.List, v *topology.View) {
	if last := v.Config.Reloads.Last; !last.OK && !last.At.IsZero() {
		l.Add(problem.ReloadFailed, "reload", "the previous configuration stays active: "+last.Error).Since = last.At
	}
	for _, m := range v.Plan.Missing {
		l.Add(problem.InvalidObject, m.File+": "+m.Path, m.Message)
	}
	nearLimit := func(object string, n, limit int64) {
		if limit > 0 && n*5 >= limit*4 {
			l.Add(problem.NearLimit, object, fmt.Sprintf("%d of at most %d are in use", n, limit))
		}
	}
	var s admin.State
	addTotals(&s, v)
	nearLimit("client connections", s.Connections.Active, s.Connections.Max)
	nearLimit("connections to HTTP servers", s.Connections.HTTPBackend, s.Connections.MaxHTTPBackend)
	nearLimit("UDP flows", s.Flows.Active, s.Flows.Max)
	nearLimit("conntrack entries", s.Conntrack.Active, s.Conntrack.Max)
}
