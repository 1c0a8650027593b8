// Package acme obtains and renews certificates with the ACME protocol (RFC 8555).
//
// Each certificate has a [Record] in its own file, with everything needed to resume an order after a restart. The
// private key is saved before the order is placed, and the order's URL right after, so any process can resume it.
//
// Several processes may share a storage directory. The one that holds its lock orders; the others read the results.
package acme

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	legolog "github.com/go-acme/lego/v5/log"
)

// Options are the dependencies of a Manager. All exported fields must be set.
type Options struct {
	Log           *slog.Logger
	Network       Network
	OnChange      func()                          // called when certificates may have changed
	OnAttemptDone func(names []string, err error) // called when an attempt to obtain a certificate succeeds or fails

	issuer func(*Resolver) issuer // replaces the ACME client in tests
}

// Manager obtains and renews the certificates of a Plan. Its methods are safe for concurrent use.
type Manager struct {
	responder
	options Options
	cluster *clusterNode // nil without a cluster

	requested   chan string // server names for which clients need an on-demand certificate
	hasOnDemand atomic.Bool // whether any resolver obtains certificates on demand

	accountsMu sync.Mutex
	accounts   map[string]string // the responder's thumbprints, by resolver; nil if the responder is outdated

	runMu      sync.Mutex // held by Run
	mu         sync.Mutex
	schedulers map[string]*scheduler // by storage directory
	start      func(*scheduler)      // starts a scheduler; nil unless Run is running
}

// New returns a Manager without certificates.
func New(o Options) *Manager {
	legolog.SetDefault(o.Log) // otherwise lego writes to standard output
	return &Manager{options: o, schedulers: make(map[string]*scheduler), requested: make(chan string, maxQueuedNames)}
}

// Join shares certificates with the nodes of a cluster. It must be called before any other method.
func (m *Manager) Join(p Peers) {
	if m.cluster == nil {
		m.cluster = newClusterNode(m, p)
	}
}

// PeersChanged notifies the Manager that nodes have joined or left.
func (m *Manager) PeersChanged() {
	if m.cluster != nil {
		m.cluster.wake.signal()
	}
}

// HandleRequest returns the response to a request from another node.
func (m *Manager) HandleRequest(from string, request []byte) []byte {
	response := message{Error: "it shares no certificates"}
	if m.cluster != nil {
		response = m.cluster.handle(from, request)
	}
	response.Format = messageFormat
	data, _ := json.Marshal(response) // all fields can be encoded
	return data
}

// Synced reports whether the initial sync of certificates from other nodes has finished or timed out.
func (m *Manager) Synced() bool {
	return m.cluster == nil || len(m.allSchedulers()) == 0 || m.cluster.isSynced()
}

// Run orders and renews certificates until the context ends. It may be called again afterwards.
func (m *Manager) Run(ctx context.Context) {
	m.runMu.Lock()
	defer m.runMu.Unlock()
	var running sync.WaitGroup
	m.mu.Lock()
	m.start = func(s *scheduler) { running.Go(func() { s.run(ctx) }) }
	for _, s := range m.schedulers {
		m.start(s)
	}
	m.mu.Unlock()
	if m.cluster != nil {
		running.Go(func() { m.cluster.run(ctx) })
	}
	running.Go(func() { m.runOnDemand(ctx) })
	<-ctx.Done()
	m.mu.Lock()
	m.start = nil
	m.mu.Unlock()
	running.Wait()
}

// Load reads a plan's storage directories, so that their certificates are available before weir listens.
func (m *Manager) Load(p Plan) {
	for _, r := range p.Resolvers {
		m.mu.Lock()
		s := m.schedulers[r.Storage]
		if s == nil {
			s = newScheduler(r.Storage, m)
			s.load()
			m.schedulers[r.Storage] = s
			if m.start != nil {
				m.start(s)
			}
		}
		m.mu.Unlock()
		s.importTraefik(&r)
	}
}

// Apply activates a plan.
func (m *Manager) Apply(p Plan) {
	m.Load(p)
	resolvers := make(map[string]map[string]*Resolver) // by directory and name
	for _, r := range p.Resolvers {
		if resolvers[r.Storage] == nil {
			resolvers[r.Storage] = make(map[string]*Resolver)
		}
		resolvers[r.Storage][r.Name] = &r
	}
	for dir, s := range m.allSchedulers() {
		own, specs := resolvers[dir], p.Specs
		if len(own) < len(p.Resolvers) {
			specs = slices.DeleteFunc(slices.Clone(specs), func(spec Spec) bool { return own[spec.Resolver] == nil })
		}
		s.configure(own, specs)
	}
	m.hasOnDemand.Store(slices.ContainsFunc(p.Resolvers, func(r Resolver) bool { return r.OnDemand != nil }))
	m.accountsMu.Lock()
	m.accounts = nil // the names may have changed
	m.accountsMu.Unlock()
	m.updateThumbprints()
}

// Retry resets the backoff after failures, whose cause an operator may have fixed. A CA's Retry-After still applies.
func (m *Manager) Retry() {
	for _, s := range m.allSchedulers() {
		s.mu.Lock()
		s.backoffResetAt = time.Now()
		s.mu.Unlock()
		s.wake.signal()
	}
}

func (m *Manager) allSchedulers() map[string]*scheduler {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.schedulers)
}

// updateThumbprints updates the names for which this node responds to HTTP-01 challenges.
func (m *Manager) updateThumbprints() {
	m.accountsMu.Lock()
	defer m.accountsMu.Unlock()
	schedulers, accounts := m.allSchedulers(), make(map[string]string)
	for _, s := range schedulers {
		s.addThumbprints(accounts)
	}
	if m.accounts != nil && maps.Equal(m.accounts, accounts) {
		return
	}
	var names map[string]string
	for _, s := range schedulers {
		_, specs := s.config()
		if names == nil && len(accounts) > 0 {
			names = make(map[string]string, len(specs))
		}
		for _, spec := range specs {
			for _, name := range spec.Names {
				if t := accounts[spec.Resolver]; t != "" && !strings.HasPrefix(name, "*.") {
					names[name] = t
				}
			}
		}
	}
	m.accounts = accounts
	m.setThumbprints(names)
}

// Certificates returns the certificates to serve for a plan. Until a certificate is issued, other certificates that
// cover its names are used instead, from any CA.
func (m *Manager) Certificates(p Plan) (all []*tls.Certificate) {
	var records recordIndex
	for _, s := range m.allSchedulers() {
		records = append(records, s.index()...)
	}
	resolvers, now := make(map[string]*Resolver), time.Now()
	for _, r := range p.Resolvers {
		resolvers[r.Name] = &r
	}
	seen := make(map[*Record]bool, len(p.Specs))
	add := func(r *Record) {
		if r != nil && r.pair != nil && !seen[r] {
			seen[r] = true
			all = append(all, r.pair)
		}
	}
	fallbacks := fallbackSpecs(resolvers, p.Specs, records, now)
	for _, specs := range [][]Spec{fallbacks, p.Specs, onDemandSpecs(resolvers, records)} {
		for _, spec := range specs {
			if r := records.find(resolvers[spec.Resolver].CA, spec.Names); r != nil && r.pair != nil {
				add(r)
				continue
			}
			for _, name := range spec.Names {
				add(records.covering("", name, now))
			}
		}
	}
	return all
}

// State describes a managed certificate.
type State struct {
	Spec
	Leaf      *x509.Certificate // nil if not issued yet
	File      string
	NextOrder time.Time // time of the renewal or of the next attempt
	Error     string    // why the last attempt failed, or why none can be made
	FailedAt  time.Time // when the last attempt failed; zero if it did not
}

// States returns the state of every managed certificate, sorted by the time of its next order.
func (m *Manager) States() (all []State) {
	for _, s := range m.allSchedulers() {
		jobs := s.jobs(time.Now())
		all = slices.Grow(all, len(jobs))
		for _, j := range jobs {
			state := State{Spec: j.Spec, File: filepath.Join(s.dir, j.id+recordSuffix), NextOrder: j.orderAt}
			if r := s.record(j.id); r != nil {
				state.Leaf, state.Error, state.FailedAt = r.leaf(), r.Error, r.FailedAt
			}
			state.Error = cmp.Or(s.storageProblem(), state.Error)
			all = append(all, state)
		}
	}
	slices.SortStableFunc(all, func(a, b State) int { return a.NextOrder.Compare(b.NextOrder) })
	return all
}
