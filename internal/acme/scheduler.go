package acme

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

const (
	maxJobs           = 4                // at the same time, in one directory
	attemptTimeout    = 10 * time.Minute // of one order; the next attempt goes on with it
	lockAttempts      = 10               // a second apart, until the directory counts as another process's
	lockRetryInterval = 30 * time.Second // before such a directory is read again
	retention         = 30 * oneDay      // certificates that nobody wants any more
)

// scheduler orders and renews the certificates of one directory.
type scheduler struct {
	*store
	cluster           *clusterNode // with the other nodes of a cluster; nil = none
	options           *Options
	responder         *responder
	updateThumbprints func() // the account's key may be new
	wake              wakeup

	mu             sync.Mutex
	resolvers      map[string]*Resolver
	specs          []Wanted
	runCtx         context.Context      // of run
	clients        map[string]*client   // by settings of the resolver; their connections end with life
	busy           map[string]bool      // IDs of records that are being worked on
	imported       map[string]bool      // resolvers and files that importTraefik has read
	postponed      map[string]time.Time // when to go on with records that could not be saved
	backoffResetAt time.Time            // failures before it cause no pause
}

func newScheduler(dir string, m *Manager) *scheduler {
	st := newStore(dir, m.options.Log)
	if m.cluster != nil {
		st.keys, st.replicate = m.cluster.peers.Keys, m.cluster.push
	}
	return &scheduler{
		store: st, cluster: m.cluster, options: &m.options, responder: &m.responder, updateThumbprints: m.updateThumbprints, wake: make(wakeup, 1),
		resolvers: make(map[string]*Resolver), busy: make(map[string]bool),
		imported: make(map[string]bool), postponed: make(map[string]time.Time),
	}
}

// configure replaces what the configuration wants.
func (s *scheduler) configure(resolvers map[string]*Resolver, specs []Wanted) {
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

// run works until the context ends. While another process works on the directory, this one only reads the results.
func (s *scheduler) run(ctx context.Context) {
	logged := ""
	for try := 0; ; try++ {
		unlock, ok, err := s.lock()
		if ok {
			s.reload()
			s.work(ctx)
			unlock()
			return
		}
		if err == nil && try < lockAttempts { // a process that this one replaces still ends its orders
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
		return "cannot write to the directory of certificates; none is ordered or renewed: let the user of weir write there, or set storage"
	}
	return "another process uses the directory of certificates; it orders and renews them, and this one reads them"
}

// reload reads the directory again.
func (s *scheduler) reload() {
	s.load()
	s.updateThumbprints()
	s.options.Changed()
}

// saveImports saves what comes from another program's file.
func (s *scheduler) saveImports() {
	if err := s.putImported(); err != nil {
		s.log.Error("cannot save the certificates that were taken over; they are used until weir ends", "directory", s.dir, "error", err)
	}
}

// prune removes certificates that have expired long ago and names that were given up, unless somebody wants them.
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
	var prunedAt time.Time
	for ctx.Err() == nil {
		if time.Since(prunedAt) >= oneDay {
			prunedAt = time.Now()
			s.prune()
		}
		s.saveImports()
		j, timeout := s.next(time.Now())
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

// next returns the most urgent job that is due, and marks it as busy. If there is none, it returns how long to wait.
func (s *scheduler) next(now time.Time) (*job, time.Duration) {
	timeout := time.Hour // a clock that jumps must not delay anything for long
	if _, ok := s.cluster.leadership(); !ok {
		return nil, syncInterval
	}
	for _, j := range s.jobs(now) {
		if j.dueAt().After(now) {
			return nil, min(timeout, j.dueAt().Sub(now))
		}
		if !s.cluster.mayOrder(s.record(j.id), now) {
			timeout = time.Minute
			continue
		}
		s.mu.Lock()
		busy := s.busy[j.id]
		s.busy[j.id] = true
		s.mu.Unlock()
		if !busy {
			return &j, 0
		}
	}
	return nil, timeout
}

func (s *scheduler) release(id string) {
	s.mu.Lock()
	delete(s.busy, id)
	s.mu.Unlock()
	s.wake.signal()
}

// config returns the arguments of the last call of set. The caller must not modify them.
func (s *scheduler) config() (map[string]*Resolver, []Wanted) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.resolvers, s.specs
}

// client returns the account of a resolver.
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

// addThumbprints adds the names whose HTTP-01 challenges are answered, with the thumbprint of the account that they belong to.
func (s *scheduler) addThumbprints(names map[string]string) {
	resolvers, specs := s.config()
	thumbprints := make(map[string]string)
	for name, r := range resolvers {
		if a := s.account(accountID(r)); a != nil && r.HTTP != nil {
			if t, err := thumbprintOf(a); err == nil {
				thumbprints[name] = t
			}
		}
	}
	for _, spec := range specs {
		for _, name := range spec.Names {
			if t := thumbprints[spec.Resolver]; t != "" && !strings.HasPrefix(name, "*.") {
				names[name] = t
			}
		}
	}
}
