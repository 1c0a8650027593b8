package topology

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/upstream"
)

// View is what other goroutines see of the topology. It is immutable and is replaced after each change, but the
// counters of its objects keep counting.
type View struct {
	Plan              *plan.Plan
	RouterEntrypoints *plan.RouterEntrypoints          // derived from Plan
	Expiries          func() []admin.CertificateExpiry // of all certificates; do not modify the result
	Config            ConfigState
	Limits            system.Limits
	Engine            *l4.Server
	AccessLog         *accesslog.Writer
	Spans             *span.Queue
	Entrypoints       map[string]*Entrypoint
	DrainingUDP       []netip.AddrPort // removed UDP entrypoints keep their sockets while they have flows
	Services          map[plan.ServiceKey]*l4.Service
	UDPServices       map[plan.ServiceKey]*l4.UDPService
	Pools             map[plan.ServiceKey]*PoolView
	Backends          []BackendView
	Sources           []*SourceView
	HTTP              HTTPView
	HTTP3             HTTP3View
}

// PoolView is a pool with its last hold command.
type PoolView struct {
	*upstream.Pool
	hold      *Hold
	failovers *failoverLog
}

// Primary returns the past of the pool's primary or active server.
func (p *PoolView) Primary() PrimaryHistory { return p.failovers.read() }

// PoolStats holds the counters of a pool, and its hold.
type PoolStats struct {
	upstream.PoolStats
	Hold *Hold // nil unless an operator holds the service now
}

// Stats returns the current state of the pool.
func (p *PoolView) Stats() PoolStats {
	stats := PoolStats{PoolStats: p.Pool.Stats()}
	if p.Held() && !p.hold.Until.IsZero() {
		stats.Hold = p.hold
	}
	return stats
}

// BackendView is a backend with its health check.
type BackendView struct {
	Service plan.ServiceKey
	Backend *upstream.Backend
	Checker *health.Checker // nil without a health check
	Removed bool            // it is no longer in its pool, but still has connections

	pool   *upstream.Pool // nil if Removed
	states *stateLog
	stale  *atomic.Bool
}

// History returns the past of the backend.
func (b BackendView) History() ServerHistory {
	h := b.states.read(b.Backend)
	if b.Removed { // no pool observes its state
		h.State, h.Since = "", time.Time{}
	}
	return h
}

// IsStandby reports whether the backend's service uses one server at a time, and that is another server.
func (b BackendView) IsStandby() bool { return b.pool != nil && b.pool.IsStandby(b.Backend) }

// IsBackup reports whether the backend's service prefers other servers, and whether it uses the backend's priority now.
func (b BackendView) IsBackup() (backup, inUse bool) {
	if b.pool == nil || !b.pool.IsBackup(b.Backend) {
		return false, false
	}
	return true, b.pool.Stats().Tier >= b.Backend.Endpoint().Priority
}

// Zone returns the backend's zone, or "" if it has none.
func (b BackendView) Zone() string {
	if b.pool == nil {
		return b.Backend.Endpoint().Zone
	}
	return b.pool.Options().Zones.Of(b.Backend.Endpoint())
}

// Check returns the status of the health check, which is zero without a check.
func (b BackendView) Check() health.Status {
	if b.Checker == nil {
		return health.Status{}
	}
	return b.Checker.Status()
}

// ConfigState describes the active configuration. It is part of the view so that readers see it together with the
// objects that were built from it.
type ConfigState struct {
	Generation uint64
	Hash       string
	Reloads    admin.Reloads
	Hidden     admin.ConfigView // the configuration without secrets; nil during startup
}

// view returns the source for the next view. An unchanged source keeps its SourceView.
func (s *source) view(pool plan.ServiceKey) *SourceView {
	found, last := s.endpoints(), s.shown
	same := last != nil && len(found) == len(last.Endpoints) && (len(found) == 0 || &found[0] == &last.Endpoints[0])
	if same && last.Status == s.status && last.Kept == len(s.kept) {
		return last
	}
	s.shown = &SourceView{
		Key: pool, Name: s.plan.Name(), Resolver: s.plan.Resolver, Status: s.status, Endpoints: found,
		Kept: len(s.kept), Provided: s.plan.Provided != nil, dnsQuery: s.plan.DNSQuery(),
	}
	if same {
		s.shown.Addrs = last.Addrs
	} else {
		s.shown.Addrs = sync.OnceValue(func() map[netip.AddrPort]bool { return plan.AddrSet(found) })
	}
	return s.shown
}

// SourceView is a discovery source in a view.
type SourceView struct {
	Key       plan.ServiceKey // identifies the pool
	Name      string
	Resolver  string
	Status    discovery.Status
	Endpoints []upstream.Endpoint            // must not be modified
	Kept      int                            // how many of Found the last result omits
	Provided  bool                           // the source is a provider
	Addrs     func() map[netip.AddrPort]bool // returns the addresses in Found
	dnsQuery  string                         // empty unless the source uses DNS
}

// ChildBackends returns the backends below a child of a service, or nil if the service no longer has that child.
func (v *View) ChildBackends(parent plan.ServiceKey, child string) (all []BackendView) {
	key := parent.Protocol.Key(child)
	if !slices.Contains(v.Plan.ChildKeys(parent), key) {
		return nil
	}
	below := v.Plan.Reachable(key)
	for _, b := range v.Backends {
		if v.Pools[b.Service] != nil && below[b.Service] {
			all = append(all, b)
		}
	}
	return all
}

// SyncCounters updates the byte counters of open connections.
func (v *View) SyncCounters() {
	v.Engine.Sync()
	for _, l := range v.HTTP3.Listeners {
		l.Sync()
	}
}

// HTTPView is the HTTP part of a view.
type HTTPView struct {
	Server      *exchange.Server
	Entrypoints map[string]*exchange.Entrypoint
	Routers     map[string]*exchange.Counters
	Services    map[string]*exchange.Service

	Compressions map[string]*exchange.Compression // by middleware
}
