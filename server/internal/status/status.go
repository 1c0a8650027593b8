// Package status turns the topology's counters into what the admin API shows.
package status

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/plan"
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
	control.Stateless // rates start again; the totals of replaced processes are reported separately
	loop              *control.Loop
	log               *slog.Logger
	topology          *topology.Topology
	kernel            *kernel.Forwarder
	reporters         []Reporter
	counters          counterRefresher
	traffic           *traffic
	clients           clients
	connectionList    connectionList
}

// New returns a reader that takes no samples until Start is called.
func New(loop *control.Loop, t *topology.Topology, k *kernel.Forwarder) *Reader {
	return &Reader{loop: loop, log: loop.Log, topology: t, kernel: k, traffic: newTraffic()}
}

// SetReporters sets the parts that add to the state, in order. Call it before Fill.
func (s *Reader) SetReporters(all []Reporter) { s.reporters = all }

// Start implements control.Starter.
func (s *Reader) Start() {
	s.loop.Every(limitCheckInterval, s.LimitLogger())
	s.loop.Go(func() { s.recordTraffic(s.loop.Context()) })
	s.watchFailures(s.loop.Context())
}

// Fill adds the requested parts of the state to out, whose Now and Ended must be set.
func (s *Reader) Fill(out *admin.State, parts admin.Part) {
	v, now := s.topology.View(), out.Now
	out.Generation, out.ConfigHash, out.Reloads = v.Config.Generation, v.Config.Hash, v.Config.Reloads
	if v.Engine == nil {
		return // still starting
	}
	s.counters.refresh(v.SyncCounters, now)
	out.Connections = admin.Connections{
		Active: v.Engine.Active(), Max: int64(v.Limits.Connections),
		HTTPBackend: v.HTTP.Server.UpstreamConns(), MaxHTTPBackend: int64(v.Limits.UpstreamConns),
	}
	out.Flows = admin.Flows{Active: v.Engine.Flows(), Max: int64(v.Limits.Flows)}
	out.Conntrack = admin.Conntrack{Active: int64(system.Sysctl("net.netfilter.nf_conntrack_count")), Max: int64(system.Sysctl("net.netfilter.nf_conntrack_max"))}
	stats := v.AccessLog.Stats()
	out.AccessLog = admin.AccessLog{Written: stats.Written, Dropped: stats.Dropped, Errors: stats.Errors}
	spans := v.Spans.Stats()
	out.Spans = admin.Spans{Exported: spans.Exported, Failed: spans.Failed, Dropped: spans.Dropped}
	out.Loops = make([]admin.Loop, v.Engine.Loops())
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
	out.TotalRouters = len(v.Plan.Routers) + len(v.Plan.UDPRouters) + len(v.Plan.HTTP.Routers)
	out.TotalServices = len(v.Services) + len(v.UDPServices) + len(v.HTTP.Services)
	if parts&admin.Routers != 0 {
		addRouters(v, out)
	}
	if parts&admin.Services != 0 {
		addServices(v, out)
	}
	out.Expiries = slices.Concat(v.Expiries, v.OrderedExpiries)
	for _, name := range control.SortedKeys(v.HTTP.Compressions) {
		out.Compressions = append(out.Compressions, compressionState(&v.HTTP, name))
	}
	if parts&admin.Sources != 0 {
		out.Sources = missingSources(v.Plan.Missing)
		for _, s := range v.Sources {
			if !s.Provided || s.Kept > 0 { // a provider is one source, whatever the number of its services
				out.Sources = append(out.Sources, sourceState(s))
			}
		}
	}
	if parts&admin.Backends != 0 {
		for _, b := range v.Backends {
			out.Backends = append(out.Backends, backendState(b, v, now))
		}
	}
	for _, r := range s.reporters {
		r.Report(out, v, parts)
	}
	hideInState(out)
}

func addRouters(v *topology.View, out *admin.State) {
	for _, name := range control.SortedKeys(v.Plan.Routers) {
		out.Routers = append(out.Routers, tcpRouterState(v, name))
	}
	for _, name := range control.SortedKeys(v.Plan.UDPRouters) {
		out.Routers = append(out.Routers, udpRouterState(v, name))
	}
	for _, name := range control.SortedKeys(v.Plan.HTTP.Routers) {
		out.Routers = append(out.Routers, httpRouterState(v, name))
	}
}

func addServices(v *topology.View, out *admin.State) {
	for _, key := range plan.SortedKeys(v.Services) {
		out.Services = append(out.Services, tcpServiceState(v, key))
	}
	for _, key := range plan.SortedKeys(v.UDPServices) {
		out.Services = append(out.Services, udpServiceState(v, key))
	}
	used := httpConnections(v)
	for _, name := range control.SortedKeys(v.HTTP.Services) {
		out.Services = append(out.Services, httpServiceState(v, name, used[name]))
	}
}

// counterRefresher collects the byte counters of the event loops before they are shown. It limits how often that is done, and how
// long a caller waits for a busy loop.
type counterRefresher struct {
	mu      sync.Mutex
	last    time.Time
	running chan struct{} // closed at the end of the refresh in progress; nil = none
}

const (
	countersTTL  = 50 * time.Millisecond  // how long counters count as current
	countersWait = 100 * time.Millisecond // how long a caller waits for a refresh
)

func (f *counterRefresher) refresh(sync func(), now time.Time) {
	f.mu.Lock()
	if f.running == nil {
		if now.Sub(f.last) < countersTTL {
			f.mu.Unlock()
			return
		}
		done := make(chan struct{})
		f.running = done
		go func() {
			sync()
			f.mu.Lock()
			f.last, f.running = time.Now(), nil
			f.mu.Unlock()
			close(done)
		}()
	}
	running := f.running
	f.mu.Unlock()
	timer := time.NewTimer(countersWait)
	defer timer.Stop()
	select {
	case <-running:
	case <-timer.C:
	}
}

// Secrets are removed where text leaves the server, not where it is made: any error can contain a URL, as those of net/http do.

// hideInState removes the secrets of rules and URLs from a state.
func hideInState(s *admin.State) {
	s.Reloads.Last.Error = config.HideURLs(s.Reloads.Last.Error)
	for i := range s.Routers {
		s.Routers[i].Rule = rule.Hide(s.Routers[i].Rule)
	}
	for i := range s.Sources {
		source := &s.Sources[i]
		source.Source, source.Error = config.HideURLs(source.Source), config.HideURLs(source.Error)
	}
}

// hideQuery removes the query from the target of a client's request.
func hideQuery(target string) string {
	if path, query, _ := strings.Cut(target, "?"); query != "" {
		return path + "?(hidden)"
	}
	return target
}

// recordSecret matches the query or the value of a header in an access-log record, and the text before it.
var recordSecret = regexp.MustCompile(`([,{]"RequestPath":"(?:\\.|[^"\\?])*\?|[,{]"(?:request|origin|downstream)_[^"]*":")(?:\\.|[^"\\])+`)

// hideInRecord returns a copy of an access-log record in JSON without the query and the values of headers.
func hideInRecord(record []byte) []byte {
	return recordSecret.ReplaceAll(record, []byte("${1}(hidden)"))
}
