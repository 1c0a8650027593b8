package acme

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

const (
	maxJobs           = 4                // concurrent jobs per storage directory
	attemptTimeout    = 10 * time.Minute // after a timeout, the next attempt resumes the order
	lockAttempts      = 10               // one per second, before assuming that another process owns the directory
	lockRetryInterval = 30 * time.Second // also how often a directory that another process owns is read
	retention         = 30 * oneDay      // how long expired certificates and idle records are kept
)

// scheduler orders and renews the certificates in one storage directory.
type scheduler struct {
	*store
	cluster           *clusterNode // nil without a cluster
	options           *Options
	responder         *responder
	updateThumbprints func() // called when an account key may be new
	wake              wakeup
	export            exportState

	mu             sync.Mutex
	resolvers      map[string]*Resolver
	specs          []Spec
	runCtx         context.Context      // the context passed to run
	clients        map[string]*client   // by settings hash; their connections close when runCtx ends
	busy           map[string]bool      // IDs of the records whose job is running
	imported       map[string]bool      // pairs of resolver and file that importTraefik has read
	postponed      map[string]time.Time // earliest start of the next job, by record ID
	lockedByOther  bool                 // another process has held the lock for longer than an upgrade takes
	storageErr     error                // why the directory cannot be locked; nil if it can
	backoffResetAt time.Time            // earlier failures cause no backoff

	renewals map[string]*renewalRequest // the latest request of an operator, by record ID
}

func newScheduler(dir string, m *Manager) *scheduler {
	st := newStore(dir, m.options.Log)
	if m.cluster != nil {
		st.keys, st.replicate = m.cluster.peers.Keys, m.cluster.push
	}
	return &scheduler{
		store: st, cluster: m.cluster, options: &m.options, responder: &m.responder, wake: make(wakeup, 1),
		updateThumbprints: m.updateThumbprints, resolvers: make(map[string]*Resolver),
		busy: make(map[string]bool), imported: make(map[string]bool), postponed: make(map[string]time.Time),
		renewals: make(map[string]*renewalRequest),
	}
}

func (s *scheduler) configure(resolvers map[string]*Resolver, specs []Spec) {
	used := make(map[string]bool)
	for _, r := range resolvers {
		used[r.settingsHash()] = true
	}
	s.mu.Lock()
	maps.DeleteFunc(s.clients, func(settings string, _ *client) bool { return !used[settings] })
	s.resolvers, s.specs = resolvers, specs
	s.mu.Unlock()
	s.wake.signal()
}

// wakeup interrupts the wait of one goroutine. Its capacity must be 1.
type wakeup chan struct{}

func (w wakeup) signal() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// wait returns after a signal, after the timeout, or when the context ends.
func (w wakeup) wait(ctx context.Context, timeout time.Duration) {
	select {
	case <-w:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
}

// run processes jobs until the context ends. While another process holds the lock, run only reads its results.
func (s *scheduler) run(ctx context.Context) {
	logged := ""
	for try := 0; ; try++ {
		unlock, ok, err := s.lockStorage()
		s.mu.Lock()
		s.storageErr, s.lockedByOther = err, !ok && err == nil && try >= lockAttempts
		s.mu.Unlock()
		if ok {
			s.reload()
			s.work(ctx)
			s.exportTraefik() // what other nodes have sent since the last export
			unlock()
			return
		}
		if err == nil && try < lockAttempts { // the previous process may still be stopping its jobs
			if backoff.Sleep(ctx, time.Second) != nil {
				return
			}
			continue
		}
		if msg := lockMessage(err); msg != logged {
			logged = msg
			s.log.Warn(msg, "directory", s.dir, "error", err)
		}
		if backoff.Sleep(ctx, lockRetryInterval) != nil {
			return
		}
		s.reload()
	}
}

func lockMessage(err error) string {
	if err != nil {
		return "cannot write to the directory of certificates; none is ordered or renewed: " +
			"let the user of weir write there, or set storage"
	}
	return "another process uses the directory of certificates; it orders and renews them, and this one reads them"
}

// storageProblem returns why no certificate can be stored, or "".
func (s *scheduler) storageProblem() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.storageErr == nil {
		return ""
	}
	return "cannot write to the storage directory: " + s.storageErr.Error() + "; fix its permissions, or set storage"
}

func (s *scheduler) reload() {
	s.load()
	if s.fileOnly.Load() { // the file has what the previous process has ordered
		s.mu.Lock()
		clear(s.imported)
		resolvers := s.resolvers
		s.mu.Unlock()
		for _, r := range resolvers {
			s.importTraefik(r)
		}
	}
	s.updateThumbprints()
	s.options.OnChange()
}

func (s *scheduler) saveImports() {
	if err := s.putImported(); err != nil {
		s.log.Error("cannot save the certificates that were taken over; they are used until weir ends",
			"directory", s.dir, "error", err)
	}
}

// prune removes obsolete records that no job needs.
func (s *scheduler) prune() {
	inUse := make(map[string]bool)
	for _, j := range s.jobs(time.Now()) {
		inUse[j.id] = true
	}
	for id, r := range s.all() {
		if !inUse[id] && r.obsolete(time.Now()) {
			if err := s.remove(id); err != nil {
				s.log.Warn("cannot remove an expired certificate", "directory", s.dir, "names", r.Names, "error", err)
			}
		}
	}
}

// work starts jobs when they are due, until the context ends.
func (s *scheduler) work(ctx context.Context) {
	s.mu.Lock()
	s.runCtx, s.clients = ctx, make(map[string]*client)
	s.mu.Unlock()
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, maxJobs)
	q := &queue{scheduler: s}
	for ctx.Err() == nil {
		j, timeout := q.next()
		if j == nil {
			s.wake.wait(ctx, timeout)
			continue
		}
		select {
		case slots <- struct{}{}:
			running.Go(func() {
				defer func() { <-slots; s.release(j.id) }()
				s.runJob(ctx, j)
			})
		case <-ctx.Done():
			s.release(j.id)
		}
	}
}

// acquire marks a job busy. It reports false if the job is running already.
func (s *scheduler) acquire(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	busy := s.busy[id]
	s.busy[id] = true
	return !busy
}

func (s *scheduler) release(id string) {
	s.mu.Lock()
	delete(s.busy, id)
	s.mu.Unlock()
	s.wake.signal()
}

// config returns the arguments of the last call to configure. The caller must not modify them.
func (s *scheduler) config() (map[string]*Resolver, []Spec) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.resolvers, s.specs
}

// client returns the cached ACME client of a resolver.
func (s *scheduler) client(r *Resolver) issuer {
	if s.options.issuer != nil {
		return s.options.issuer(r)
	}
	settings := r.settingsHash()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clients[settings] == nil {
		s.clients[settings] = newClient(r, s.store, s.options.Network.boundTo(s.runCtx))
	}
	return s.clients[settings]
}

// addThumbprints maps each resolver that uses HTTP-01 to the thumbprint of its account key.
func (s *scheduler) addThumbprints(thumbprints map[string]string) {
	resolvers, _ := s.config()
	for name, r := range resolvers {
		if a := s.account(accountID(r)); a != nil && r.HTTP != nil {
			if t, err := thumbprintOf(a); err == nil {
				thumbprints[name] = t
			}
		}
	}
}
