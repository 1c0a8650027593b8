package server

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

// inheritedState is what a new process knows from the start. What is missing starts blank.
type inheritedState struct {
	Backends  []backendState          `json:"backends,omitempty"`
	Sources   []sourceState           `json:"sources,omitempty"`
	Kept      []sourceState           `json:"kept,omitempty"` // servers that stay in use although their provider no longer lists them
	Primaries map[string]primaryEntry `json:"primaries"`      // nil = the process is of a release without them
	Orders    []cluster.OperatorOrder `json:"orders,omitempty"`
	Holds     []heldState             `json:"holds,omitempty"`
	CookieKey []byte                  `json:"cookieKey,omitempty"`
	Tickets   []ticketKey             `json:"tickets,omitempty"`
	ResetKey  []byte                  `json:"resetKey,omitempty"`
}

// backendState is the health of a backend.
type backendState struct {
	Key      upstream.Key    `json:"key"`
	Health   upstream.Health `json:"health"`
	Since    time.Time       `json:"since"`
	At       time.Time       `json:"at"`
	Duration time.Duration   `json:"duration"`
	Error    string          `json:"error,omitempty"`
	Streak   int             `json:"streak"`

	CheckedRole string           `json:"checkedRole,omitempty"` // checkPlan.role
	Role        health.Role      `json:"role,omitempty"`
	Lag         time.Duration    `json:"lag,omitempty"`
	Conflict    bool             `json:"conflict,omitempty"`
	Warning     string           `json:"warning,omitempty"`
	InService   time.Time        `json:"inService,omitzero"` // start of its slow start
	Decision    cluster.Decision `json:"decision,omitzero"`  // in a cluster
}

func (s *Server) inheritedState() inheritedState {
	state := inheritedState{
		Sources: s.sourceStates(), Orders: s.orders.All(), Holds: s.holdStates(),
		Kept: s.keptProvided(), Primaries: s.collectPrimaries(time.Now()),
		CookieKey: s.http.key, Tickets: s.ticketKeys, ResetKey: s.resetKey[:],
	}
	for _, name := range sortedKeys(s.pools) {
		for _, b := range s.pools[name].backends {
			known := b.status
			if b.checker != nil {
				known = b.checker.Status()
			}
			if b.live.Health() == upstream.Unknown {
				continue
			}
			one := backendState{
				Key: b.live.Key(), Health: b.live.Health(), Since: known.Since, At: known.At, Duration: known.Duration, Streak: known.Streak,
				CheckedRole: b.checkedRole(), Role: known.Role, Lag: known.Lag, Conflict: known.Conflict, Warning: known.Warning,
				InService: b.live.Status().Since, Decision: b.decision,
			}
			if known.Err != nil {
				one.Error = known.Err.Error()
			}
			state.Backends = append(state.Backends, one)
		}
	}
	return state
}

// inherit sets what the first plan of a new process is applied to.
func (t *topology) inherit(state inheritedState, now time.Time) {
	t.orders = cluster.NewOperatorOrders("", state.Orders) // a node of a cluster replaces them by those of the cluster
	t.heldBefore = state.Holds
	if len(state.CookieKey) == len(t.http.key) {
		t.http.key = state.CookieKey
	}
	if len(state.Tickets) > 0 {
		t.ticketKeys = state.Tickets
	}
	if len(state.ResetKey) == len(t.resetKey) {
		copy(t.resetKey[:], state.ResetKey)
	}
	for _, b := range state.Backends {
		status := health.Status{
			Health: b.Health, Since: b.Since, At: b.At, Duration: b.Duration, Streak: b.Streak,
			Role: b.Role, Lag: b.Lag, Conflict: b.Conflict, Warning: b.Warning,
		}
		if b.Error != "" {
			status.Err = errors.New(b.Error)
		}
		t.retained[b.Key] = retainedHealth{status: status, until: now.Add(retainedHealthTTL), inherited: &b}
	}
	if state.Primaries == nil {
		state.Primaries = primariesFromHealth(state.Backends, now)
	}
	t.primaries.restore(state.Primaries)
}

// primariesFromHealth derives the records for a process of a release that had none. They only matter where that process has rejected a
// server which claims to be the primary, and it shows that only by the text of the error.
func primariesFromHealth(backends []backendState, now time.Time) map[string]primaryEntry {
	entries := make(map[string]primaryEntry)
	for _, b := range backends {
		if !strings.HasPrefix(b.Error, "says that it is the primary, but so does") {
			continue
		}
		fence := health.Fence{Addr: b.Key.Addr, Kind: health.Rival, Version: now.UnixMilli()}
		if strings.HasSuffix(b.Error, "promoted later") {
			fence.Kind = health.Replaced
		}
		entries[b.Key.Service] = entries[b.Key.Service].merge(health.PrimaryRecord{Fences: []health.Fence{fence}})
	}
	for _, b := range backends {
		if e, ok := entries[b.Key.Service]; ok && b.Health == upstream.Up {
			entries[b.Key.Service] = e.merge(health.PrimaryRecord{Addr: b.Key.Addr, Since: b.Since.UnixMilli()})
		}
	}
	return entries
}

// keptProvided returns the servers that stay in use although the last result of their provider lacks them.
func (t *topology) keptProvided() (all []sourceState) {
	for _, key := range sortedKeys(t.pools) {
		for _, from := range t.pools[key].sources {
			if from.plan.provided != nil && len(from.kept) > 0 {
				all = append(all, sourceState{Pool: key, Source: from.plan.name(), Endpoints: from.kept})
			}
		}
	}
	return all
}

// inheritServers gives the pools the discovered and provided servers of the process that this one replaces.
func (s *Server) inheritServers(state inheritedState) {
	s.inheritSources(state.Sources)
	for _, kept := range state.Kept {
		p := s.pools[kept.Pool]
		if p == nil {
			continue
		}
		for _, from := range p.sources {
			if from.plan.provided != nil && from.plan.name() == kept.Source {
				from.former, from.kept = kept.Endpoints, kept.Endpoints
				s.refill(kept.Pool, p, from, time.Now())
			}
		}
	}
	s.scheduleReview()
}

// inheritOrders applies the operators' orders that have changed while this process started.
func (s *Server) inheritOrders(orders []cluster.OperatorOrder) {
	if s.cluster != nil || slices.Equal(orders, s.orders.All()) {
		return
	}
	s.orders = cluster.NewOperatorOrders("", orders)
	s.applyAllOrders()
}

// livePool returns a backend in use and its pool, nil if there is none.
func (s *Server) livePool(k upstream.Key) (*upstream.Pool, *upstream.Backend) {
	if p := s.pools[k.Service]; p != nil {
		if b := p.find(k.Addr); b != nil {
			return p.live, b.live
		}
	}
	return nil, nil
}
