// Package acme gets certificates from a CA by the ACME protocol (RFC 8555), and renews them.
//
// Each certificate has a [Record] in a file of its own. It holds all that is needed to go on after a restart: the key is made and
// saved before the CA hears of it, then the URL of the order. An order therefore never depends on the process that has placed it.
//
// A directory of records may be shared by several processes. The one that holds its lock orders; the others read the results.
package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	legolog "github.com/go-acme/lego/v5/log"
)

// Options connect a Manager to its surroundings. All fields must be set.
type Options struct {
	Log     *slog.Logger
	Network Network
	Env     func(name string) string        // the environment, which configures DNS providers
	Changed func()                          // certificates may have changed
	Ended   func(names []string, err error) // an order has succeeded or failed

	issuer func(*Resolver) issuer // for tests without a CA; nil = client
}

// Manager gets the certificates that the configuration wants, and renews them. Its methods are safe for concurrent use.
type Manager struct {
	responder
	options Options
	cluster *clusterNode // nil = no cluster

	requested   chan string // names that clients have asked for
	hasOnDemand atomic.Bool // a resolver wants to know them

	runMu      sync.Mutex // held by Run
	mu         sync.Mutex
	schedulers map[string]*scheduler // by directory
	start      func(*scheduler)      // nil = Run has not been called, or has ended
}

// New returns a Manager that knows no certificates.
func New(o Options) *Manager {
	legolog.SetDefault(o.Log) // otherwise the library writes to standard output
	return &Manager{options: o, schedulers: make(map[string]*scheduler), requested: make(chan string, maxQueuedNames)}
}

// Join makes the nodes of a cluster share certificates. It must be called before all other methods.
func (m *Manager) Join(p Peers) {
	if m.cluster == nil {
		m.cluster = newClusterNode(m, p)
	}
}

// PeersChanged says that nodes have joined or left.
func (m *Manager) PeersChanged() {
	if m.cluster != nil {
		m.cluster.wake.signal()
	}
}

// Answer returns the answer to a request of another node.
func (m *Manager) Answer(from string, request []byte) []byte {
	response := message{Error: "it shares no certificates"}
	if m.cluster != nil {
		response = m.cluster.handle(from, request)
	}
	response.Format = messageFormat
	data, _ := json.Marshal(response) // all fields can be encoded
	return data
}

// Complete reports whether the certificates that other nodes had at the start are here, or are waited for no longer.
func (m *Manager) Complete() bool {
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

// Open reads the directories that a plan names, so that their certificates can be used before anything listens.
func (m *Manager) Open(p Plan) {
	for i := range p.Resolvers {
		r := &p.Resolvers[i]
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
		s.importTraefik(r)
	}
}

// Set makes a plan the one that counts.
func (m *Manager) Set(p Plan) {
	m.Open(p)
	resolvers, specs := make(map[string]map[string]*Resolver), make(map[string][]Wanted)
	directory := make(map[string]string)
	for _, r := range p.Resolvers {
		if resolvers[r.Storage] == nil {
			resolvers[r.Storage] = make(map[string]*Resolver)
		}
		resolvers[r.Storage][r.Name], directory[r.Name] = &r, r.Storage
	}
	for _, spec := range p.Wanted {
		specs[directory[spec.Resolver]] = append(specs[directory[spec.Resolver]], spec)
	}
	for dir, s := range m.allSchedulers() {
		s.configure(resolvers[dir], specs[dir])
	}
	m.hasOnDemand.Store(slices.ContainsFunc(p.Resolvers, func(r Resolver) bool { return r.OnDemand != nil }))
	m.updateThumbprints()
}

// Retry ends the pauses after failures: an operator may have mended their cause. What a CA has asked for with Retry-After still holds.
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

// updateThumbprints answers HTTP-01 for the names in force.
func (m *Manager) updateThumbprints() {
	names := make(map[string]string)
	for _, s := range m.allSchedulers() {
		s.addThumbprints(names)
	}
	m.setThumbprints(names)
}

// Certificates returns the certificates for what a plan wants. Where one is not here yet, certificates for other sets of names do,
// whichever CA they are from.
func (m *Manager) Certificates(p Plan) (all []*tls.Certificate) {
	records, resolvers := make(map[string]*Record), make(map[string]*Resolver)
	for _, s := range m.allSchedulers() {
		for id, r := range s.store.all() {
			if other := records[id]; other == nil || r.version() > other.version() {
				records[id] = r
			}
		}
	}
	for _, r := range p.Resolvers {
		resolvers[r.Name] = &r
	}
	covered := newCoverage(records, "", time.Now())
	seen := make(map[*Record]bool)
	add := func(r *Record) {
		if r != nil && r.pair != nil && !seen[r] {
			seen[r] = true
			all = append(all, r.pair)
		}
	}
	for _, spec := range slices.Concat(fallbackSpecs(resolvers, p.Wanted, records, time.Now()), p.Wanted, onDemandSpecs(resolvers, records)) {
		if r := records[recordID(resolvers[spec.Resolver].CA, spec.Names)]; r != nil && r.pair != nil {
			add(r)
			continue
		}
		for _, name := range spec.Names {
			add(covered.find(name))
		}
	}
	return all
}

// State is what is known about a certificate that the configuration wants.
type State struct {
	Wanted
	Leaf  *x509.Certificate // nil = none yet
	File  string
	Next  time.Time // when it is renewed, or the next attempt begins
	Error string    // of the last attempt
}

// States returns the state of all wanted certificates, the next to be ordered first.
func (m *Manager) States() (all []State) {
	for _, s := range m.allSchedulers() {
		for _, j := range s.jobs(time.Now()) {
			state := State{Wanted: j.Wanted, File: filepath.Join(s.dir, j.id+recordSuffix), Next: j.orderAt}
			if r := s.record(j.id); r != nil {
				state.Leaf, state.Error = r.leaf(), r.Error
			}
			all = append(all, state)
		}
	}
	slices.SortStableFunc(all, func(a, b State) int { return a.Next.Compare(b.Next) })
	return all
}
