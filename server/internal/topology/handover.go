package topology

import (
	"encoding/json"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/primaries"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/tlsstore"
	"github.com/weirlb/weir/upstream"
)

// inheritedState is what a successor knows from the start. Any part may be missing.
type inheritedState struct {
	Backends  []backendState          `json:"backends,omitempty"`
	Sources   []sourceState           `json:"sources,omitempty"`
	Kept      []sourceState           `json:"kept,omitempty"` // kept servers of providers
	Unlisted  []sourceState           `json:"unlisted,omitempty"`
	Primaries primaries.Entries       `json:"primaries"` // nil in releases that have no records
	Overrides []cluster.OperatorOrder `json:"orders,omitempty"`
	Holds     []holdState             `json:"holds,omitempty"`
	CookieKey []byte                  `json:"cookieKey,omitempty"`
	Tickets   []tlsstore.TicketKey    `json:"tickets,omitempty"`
	ResetKey  []byte                  `json:"resetKey,omitempty"`

	Elections map[plan.ServiceKey]json.RawMessage `json:"elections,omitempty"` // see health.Peers.Export
}

// backendState is the health of a backend.
type backendState struct {
	Key upstream.Key `json:"key"`
	health.Status
	Error string `json:"error,omitempty"` // Status.Err

	CheckedRole string           `json:"checkedRole,omitempty"` // see Backend.checkedRole
	InService   time.Time        `json:"inService,omitzero"`    // when its slow start began
	Decision    cluster.Decision `json:"decision,omitzero"`     // only in a cluster
}

func (t *Topology) inheritedState() inheritedState {
	state := inheritedState{
		Overrides: t.overrides.All(), Holds: t.holdStates(), Primaries: t.primaries.Collect(time.Now()),
		CookieKey: t.http.cookieKey.bytes, Tickets: t.tls.TicketKeys(), ResetKey: t.http3.resetKey[:],
		Unlisted: exportUnlisted(&t.drains), Elections: exportElections(t),
	}
	for p, s := range t.sources {
		switch list := s.endpoints(); {
		case s.plan.Provided == nil && len(list) > 0:
			state.Sources = append(state.Sources, sourceState{p.service, s.plan.Name(), s.plan.Resolver, list})
		case s.plan.Provided != nil && len(s.kept) > 0:
			state.Kept = append(state.Kept, sourceState{Pool: p.service, Source: s.plan.Name(), Endpoints: s.kept})
		}
	}
	for _, key := range plan.SortedKeys(t.pools) {
		for _, b := range t.pools[key].backends {
			if b.live.Health() == upstream.Unknown {
				continue
			}
			s := b.lastStatus()
			saved := backendState{
				Key: b.live.Key(), Status: s, CheckedRole: b.checkedRole(), InService: b.live.Status().Since,
				Decision: b.Decision(),
			}
			saved.Health = b.live.Health()
			if s.Err != nil {
				saved.Error = s.Err.Error()
			}
			state.Backends = append(state.Backends, saved)
		}
	}
	return state
}

// inherit restores the predecessor's state before the first plan is applied.
func (t *Topology) inherit(state inheritedState, now time.Time) {
	t.overrides = cluster.NewOperatorOrders("", state.Overrides) // a cluster node replaces them when it joins
	t.inherited.holds = state.Holds
	if len(state.CookieKey) == cookieKeySize {
		t.http.cookieKey.bytes = state.CookieKey
	}
	if len(state.Tickets) > 0 {
		t.tls.InheritTicketKeys(state.Tickets)
	}
	if len(state.ResetKey) == len(t.http3.resetKey) {
		copy(t.http3.resetKey[:], state.ResetKey)
	}
	for _, b := range state.Backends {
		status := b.Status
		if b.Error != "" {
			status.Err = errors.New(b.Error)
		}
		t.retained[b.Key] = retainedHealth{status: status, until: now.Add(retainedHealthTTL), inherited: &b}
	}
	if state.Primaries == nil {
		state.Primaries = primariesFromHealth(state.Backends, now)
	}
	t.primaries.Restore(state.Primaries)
}

// exportElections returns the state of each pool's role checks.
func exportElections(t *Topology) map[plan.ServiceKey]json.RawMessage {
	all := make(map[plan.ServiceKey]json.RawMessage)
	for key, p := range t.pools {
		if p.peers == nil || t.plan.Pool(key).Check.Role() == "" {
			continue
		}
		state, err := p.peers.Export()
		if err != nil {
			t.log.Error("cannot pass on the findings of the role checks", "service", key.Name, "error", err)
			continue
		}
		all[key] = state
	}
	return all
}

// inheritedPeers returns role checks that continue the predecessor's, or nil. Without them, the record of the primary
// still applies.
func inheritedPeers(t *Topology, service plan.ServiceKey) *health.Peers {
	state, ok := t.inherited.state.Elections[service]
	if !ok {
		return nil
	}
	peers := newPeers(t.primaries)
	if err := peers.Import(state); err != nil {
		t.log.Warn("ignoring the previous process's findings about roles", "service", service.Name, "error", err)
	}
	return peers
}

// sourceState is what a successor knows of a source before its first result.
type sourceState struct {
	Pool      plan.ServiceKey     `json:"pool"`
	Source    string              `json:"source"`
	Resolver  string              `json:"resolver,omitempty"`
	Endpoints []upstream.Endpoint `json:"endpoints"`
}

// inheritServers gives the sources the servers that they had in the predecessor, until they have their own result.
func (t *Topology) inheritServers(state inheritedState) {
	for _, saved := range state.Sources {
		for _, s := range t.sourcesLike(saved) {
			if len(s.result) == 0 && s.plan.Resolver == saved.Resolver {
				s.result, s.inherited = s.plan.WithOptions(saved.Endpoints), true
				s.heldUntil = time.Now().Add(discovery.DefaultHold)
				t.refill(t.pools[saved.Pool], s, time.Now())
			}
		}
	}
	for _, saved := range state.Kept {
		for _, s := range t.sourcesLike(saved) {
			if s.plan.Provided != nil {
				s.previous, s.kept = saved.Endpoints, saved.Endpoints
				t.refill(t.pools[saved.Pool], s, time.Now())
			}
		}
	}
	for _, saved := range state.Unlisted {
		inheritUnlisted(t, saved, time.Now())
	}
	t.discovery.scheduleReview()
}

// sourcesLike returns the sources that have the pool and the name of a saved source.
func (t *Topology) sourcesLike(saved sourceState) (matches []*source) {
	if p := t.pools[saved.Pool]; p != nil {
		matches = slices.DeleteFunc(slices.Clone(p.sources), func(s *source) bool {
			return s.plan.Name() != saved.Source
		})
	}
	return matches
}

// LiveBackend returns a backend and its pool, or nil if no pool has the backend.
func (t *Topology) LiveBackend(k upstream.Key) (*upstream.Pool, *upstream.Backend) {
	if p := t.pools[plan.ParseServiceKey(k.Service)]; p != nil {
		if b := p.find(k.Addr); b != nil {
			return p.live, b.live
		}
	}
	return nil, nil
}

// holdState is a held service, as it is passed on in an upgrade.
type holdState struct {
	Hold  cluster.Hold `json:"hold"`
	Until time.Time    `json:"until"`
}

func (t *Topology) holdStates() (held []holdState) {
	for _, key := range plan.SortedKeys(t.pools) {
		if h := t.pools[key].lastHold; !h.Until.IsZero() {
			held = append(held, holdState{h.Hold, h.Until})
		}
	}
	return held
}

// inheritHolds stores the predecessor's holds under the current names of their services.
func (t *Topology) inheritHolds(holds []holdState) {
	for i, h := range holds {
		holds[i].Hold.Service = t.CurrentName(h.Hold.Service)
	}
	t.inherited.holds = holds
}

// inheritedHold returns the predecessor's hold on a service, or &noHold.
func (t *Topology) inheritedHold(pool plan.ServiceKey) *Hold {
	for _, h := range t.inherited.holds {
		if h.Hold.Service == pool.String() {
			return &Hold{Hold: h.Hold, Until: h.Until}
		}
	}
	return &noHold
}

// inheritCommands applies the overrides and holds that changed while this process was starting. A cluster node gets
// them from the cluster instead.
func (t *Topology) inheritCommands(overrides []cluster.OperatorOrder, holds []holdState) {
	t.inheritHolds(holds)
	if t.health.cluster != nil {
		return
	}
	latest := cluster.NewOperatorOrders("", overrides)
	if len(overrides) > 0 && t.inherited.change != nil {
		latest = t.inherited.change().overridesAfter(latest, t.plan, time.Now())
	}
	t.ForgetFormerNames()
	if !slices.Equal(latest.All(), t.overrides.All()) {
		t.overrides = latest
		t.ApplyAllOverrides()
	}
	for key, p := range t.pools {
		if h := t.inheritedHold(key); h.Hold != p.lastHold.Hold {
			o := p.Options()
			p.lastHold, o.HeldUntil = h, h.Until
			p.invalidateView()
			p.setOptions(o, time.Now())
		}
	}
}

// inheritedAddrs are the addresses of the predecessor's sockets, by entrypoint.
type inheritedAddrs map[string][]netip.AddrPort

// of replaces port 0 by the port that the entrypoint had in the predecessor, so that its address stays the same.
func (p inheritedAddrs) of(entrypoint string, configured []netip.AddrPort) []netip.AddrPort {
	if len(configured) != 1 || configured[0].Port() != 0 {
		return configured
	}
	for _, a := range p[entrypoint] {
		if ip := configured[0].Addr(); !ip.IsValid() || ip == a.Addr() {
			return []netip.AddrPort{netip.AddrPortFrom(ip, a.Port())}
		}
	}
	return configured
}

// inheritance is what a topology keeps of its predecessor's state until it needs it.
type inheritance struct {
	state inheritedState // cleared by Start
	holds []holdState
	addrs inheritedAddrs // nil after the takeover, or if there is no predecessor

	change func() startChange // see ApplyFirst; nil after ForgetFormerNames

	sockets system.Sockets // from systemd; kept for reloads
}

// Export implements control.Part.
func (t *Topology) Export(p *control.Parcel) {
	switch p.Stage {
	case control.Offer:
		p.Put("state", t.inheritedState())
	case control.Transfer:
		p.Put("orders", t.overrides.All())
		p.Put("holds", t.holdStates())
		p.Put("serverHistories", exportHistories(t))
	}
}

// Import implements control.Part.
func (t *Topology) Import(p *control.Parcel) {
	switch p.Stage {
	case control.Offer:
		p.Get("state", &t.inherited.state)
		t.inherit(t.inherited.state, time.Now())
	case control.Transfer:
		var overrides []cluster.OperatorOrder
		var holds []holdState
		var histories []poolHistory
		p.Get("serverHistories", &histories)
		p.Get("orders", &overrides)
		p.Get("holds", &holds)
		if p.Err() == nil {
			t.inheritCommands(overrides, holds)
			importHistories(t, histories, time.Now())
		}
	}
}

// InheritSockets gives the predecessor's listening sockets to the entrypoints that the first plan opens. entrypoints
// has the predecessor's name for each socket. No connection is accepted until EndStandby.
func (t *Topology) InheritSockets(sockets []l4.PassedSocket, entrypoints []string) error {
	t.engine.Hold()
	addrs, err := t.engine.Inherit(sockets)
	if err != nil {
		return err
	}
	t.inherited.addrs = make(inheritedAddrs)
	for i, name := range entrypoints {
		t.inherited.addrs[name] = append(t.inherited.addrs[name], addrs[i])
	}
	return nil
}

// EndStandby makes entrypoints that are opened from now on accept at once. The open ones need Entrypoint.Resume.
func (t *Topology) EndStandby() {
	t.engine.EndHold()
	t.inherited.addrs = nil
}
