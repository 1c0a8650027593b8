// Package status turns the topology's counters into what the admin API shows.
package status

import (
	"log/slog"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

// Reporter is a part that adds its own section to the state.
type Reporter interface {
	// Report is called on any goroutine, after the topology's sections have been filled in from v.
	Report(out *admin.State, v *topology.View, parts admin.Part)
}

// Reader turns the topology's counters into what the admin API shows. Its methods are safe on any goroutine.
type Reader struct {
	control.Stateless // rates start from zero; the totals of replaced processes are reported separately
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	reporters         []Reporter
	counters          counterSyncer
	traffic           traffic
	clients           clients
	problems          problems
	reloadedAt        atomic.Pointer[time.Time] // the last successful load that a scrape has seen
}

// New returns a reader that takes no samples until Start is called.
func New(loop *control.Loop, t *topology.Topology) *Reader {
	return &Reader{loop: loop, log: loop.Log, topology: t, traffic: traffic{series: make(map[any]*series)}}
}

// SetParts sets the parts that add to the state and to the problems, in order. Call it before Start and Fill.
func (r *Reader) SetParts(all []control.Part) {
	r.reporters = control.Select[Reporter](all)
	r.problems.sources = control.Select[problem.Source](all)
}

// Start implements control.Starter.
func (r *Reader) Start() {
	r.loop.Go(func() { r.sample(false) })
	r.loop.Every(sampleInterval, func(time.Time) {
		r.sample(false)
		r.findings(false) // records when problems begin
	})
	r.loop.Every(limitCheckInterval, r.LimitLogger())
	r.loop.Go(r.watchFailures)
}

// Fill adds the requested parts of the state to out, whose Now and Ended must be set. It omits most objects that the
// filter does not select.
func (r *Reader) Fill(out *admin.State, parts admin.Part, f admin.Filter) {
	v := r.topology.View()
	out.Generation, out.ConfigHash, out.Reloads = v.Config.Generation, v.Config.Hash, v.Config.Reloads
	if v.Engine == nil {
		return // still starting
	}
	if !f.NoCounters {
		r.counters.sync(v)
	}
	addTotals(out, v)
	v = narrow(v, f)
	for _, name := range control.SortedKeys(v.Entrypoints) {
		if v.Entrypoints[name].UDP() != nil {
			out.Entrypoints = append(out.Entrypoints, udpEntrypointState(v, name))
			continue
		}
		out.Entrypoints = append(out.Entrypoints, tcpEntrypointState(v, name, out.Ended))
		for i, n := range v.Entrypoints[name].TCP().ActiveByLoop() {
			out.Loops[i].Active += n
		}
	}
	if parts&admin.Routers != 0 {
		out.Routers = routerStates(v, f)
	}
	if parts&admin.Services != 0 {
		out.Services = appendStates(out.Services, v, plan.SortedKeys(v.Services), tcpServiceState)
		out.Services = appendStates(out.Services, v, plan.SortedKeys(v.UDPServices), udpServiceState)
		out.Services = append(out.Services, httpServiceStates(v)...)
		r.traffic.addPeaks(out.Services, v)
	}
	if !isFiltered(f) {
		out.Expiries = slices.Clone(v.Expiries())
		out.Compressions = appendStates(nil, v, control.SortedKeys(v.HTTP.Compressions), compressionState)
	}
	if parts&admin.Sources != 0 {
		out.Sources = sourceStates(v)
	}
	if parts&admin.Backends != 0 {
		out.Backends = slices.Grow(out.Backends, len(v.Backends))
		for _, b := range v.Backends {
			state := backendState(v, b, out.Now)
			if b.Service.Protocol == plan.HTTP && !f.NoCounters {
				state.HTTP = httpStats(v.HTTP.Server.BackendStats(b.Backend))
			}
			out.Backends = append(out.Backends, state)
		}
	}
	if parts&(admin.Services|admin.Backends) != 0 {
		out.Failovers = failoverStates(v)
	}
	if parts&admin.TraefikPart != 0 {
		out.Traefik = r.traefikMetrics(v, out.Started)
	}
	for _, reporter := range r.reporters {
		reporter.Report(out, v, parts)
	}
	redactState(out)
}

// addTotals adds the figures of the whole process.
func addTotals(out *admin.State, v *topology.View) {
	out.Connections = admin.Connections{
		Active: v.Engine.Active(), Max: int64(v.Limits.Connections),
		HTTPBackend: v.HTTP.Server.UpstreamConns(), MaxHTTPBackend: int64(v.Limits.UpstreamConns),
	}
	out.Flows = admin.Flows{Active: v.Engine.Flows(), Max: int64(v.Limits.Flows)}
	out.Conntrack.Active = int64(system.Sysctl("net.netfilter.nf_conntrack_count"))
	out.Conntrack.Max = int64(system.Sysctl("net.netfilter.nf_conntrack_max"))
	log, spans := v.AccessLog.Stats(), v.Spans.Stats()
	out.AccessLog = admin.AccessLog{Written: log.Written, Dropped: log.Dropped, Errors: log.Errors}
	out.Spans = admin.Spans{Exported: spans.Exported, Failed: spans.Failed, Dropped: spans.Dropped}
	out.Loops = make([]admin.Loop, v.Engine.Loops())
	out.TotalRouters = len(v.Plan.Routers) + len(v.Plan.UDPRouters) + len(v.Plan.HTTP.Routers)
	out.TotalServices = len(v.Services) + len(v.UDPServices) + len(v.HTTP.Services)
}

func appendStates[K, S any](states []S, v *topology.View, keys []K, state func(*topology.View, K) S) []S {
	states = slices.Grow(states, len(keys))
	for _, key := range keys {
		states = append(states, state(v, key))
	}
	return states
}

// counterSyncer collects the byte counters from the event loops before they are read. It limits how often that happens,
// and how long a caller waits for a busy event loop.
type counterSyncer struct {
	mu      sync.Mutex
	last    time.Time
	running chan struct{} // closed when the collection in progress ends; nil if there is none
}

const (
	countersTTL     = 50 * time.Millisecond // how long collected counters are considered current
	countersTimeout = 100 * time.Millisecond
)

func (c *counterSyncer) sync(v *topology.View) {
	c.mu.Lock()
	if c.running == nil && time.Since(c.last) >= countersTTL {
		c.running = make(chan struct{})
		go func() {
			v.SyncCounters()
			c.mu.Lock()
			defer c.mu.Unlock()
			close(c.running)
			c.last, c.running = time.Now(), nil
		}()
	}
	running := c.running
	c.mu.Unlock()
	if running != nil {
		select {
		case <-running:
		case <-time.After(countersTimeout):
		}
	}
}

// redactState hides the secrets in rules and URLs. This happens where text leaves the server rather than where it is
// created, because any error can contain a URL, as the errors of net/http do.
func redactState(s *admin.State) {
	s.Reloads.Last.Error = config.HideURLs(s.Reloads.Last.Error)
	for i := range s.Routers {
		s.Routers[i].Rule = rule.Hide(s.Routers[i].Rule)
	}
	for i, source := range s.Sources {
		s.Sources[i].Source, s.Sources[i].Error = config.HideURLs(source.Source), config.HideURLs(source.Error)
	}
}

// recordSecret matches the query or a header's value in an access log record. Its group is the text before the secret.
var recordSecret = regexp.MustCompile(
	`([,{]"RequestPath":"(?:\\.|[^"\\?])*\?|[,{]"(?:request|origin|downstream)_[^"]*":")(?:\\.|[^"\\])+`)

// redactRecord returns a copy of a JSON access log record without the query and the values of headers.
func redactRecord(record []byte) []byte {
	return recordSecret.ReplaceAll(record, []byte("${1}(hidden)"))
}
