package acme

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-acme/lego/v5/acme/api"
)

// job is a wanted certificate, with when to do something about it.
type job struct {
	Wanted
	id       string
	resolver *Resolver
	onDemand bool // only clients have asked for it, no router
	orderAt  time.Time
	askAt    time.Time // about renewal; zero = there is nothing to ask about
}

func (j *job) at() time.Time {
	if !j.askAt.IsZero() && j.askAt.Before(j.orderAt) {
		return j.askAt
	}
	return j.orderAt
}

// jobs returns what the configuration wants, the most urgent first.
func (s *scheduler) jobs(now time.Time) (all []job) {
	s.mu.Lock()
	resolvers, wanted, held, again := s.resolvers, s.wanted, maps.Clone(s.held), s.again
	s.mu.Unlock()
	records := s.all()
	covered := make(map[string]coverage) // by CA
	settings := make(map[string]string)
	for name, r := range resolvers {
		settings[name] = r.settings()
	}
	wanted = slices.Concat(wanted, withoutRefused(resolvers, wanted, records, now))
	configured := make(map[string]bool) // by ID
	for i, w := range slices.Concat(wanted, demanded(resolvers, records)) {
		r := resolvers[w.Resolver]
		j := job{Wanted: w, id: idOf(r.CA, w.Names), resolver: r, onDemand: i >= len(wanted)}
		if j.onDemand && configured[j.id] {
			continue
		}
		configured[j.id] = true
		record := records[j.id]
		if record != nil && record.leaf() != nil {
			j.orderAt = record.renewAt()
			if record.Renewal != nil {
				j.askAt = record.Renewal.Ask
			} else {
				j.askAt = now
			}
		} else {
			if covered[r.CA] == nil {
				covered[r.CA] = coverageOf(records, r.CA, now)
			}
			// Certificates for other sets of names do until they are to be renewed.
			j.orderAt = covered[r.CA].until(w.Names)
		}
		if record != nil && record.Tried.Before(again) {
			j.orderAt = latest(j.orderAt, record.afterReload())
		} else if record != nil {
			j.orderAt = latest(j.orderAt, record.retryAt(settings[w.Resolver]))
		}
		if a := s.account(accountID(r)); a != nil {
			j.orderAt = latest(j.orderAt, a.RetryAt)
		}
		if at := held[j.id]; at.After(now) {
			j.orderAt = latest(j.orderAt, at)
			if !j.askAt.IsZero() {
				j.askAt = latest(j.askAt, at)
			}
		}
		all = append(all, j)
	}
	slices.SortStableFunc(all, func(a, b job) int { return a.at().Compare(b.at()) })
	return all
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// leaveOutAfter is after how many failures names that are refused keep the others from a certificate no longer.
const leaveOutAfter = 3

// withoutRefused returns further certificates to order: for the other names of those that fail because of some. A certificate that is
// there is enough until its end comes near.
func withoutRefused(resolvers map[string]*Resolver, wanted []Wanted, records map[string]*Record, now time.Time) (more []Wanted) {
	for _, w := range wanted {
		r := records[idOf(resolvers[w.Resolver].CA, w.Names)]
		if r == nil || r.Failures < leaveOutAfter || len(r.Refused) == 0 || r.leaf() != nil && !endsSoon(r.leaf(), now) {
			continue
		}
		rest := slices.DeleteFunc(slices.Clone(w.Names), func(name string) bool { return slices.Contains(r.Refused, name) })
		if len(rest) > 0 {
			more = append(more, Wanted{w.Resolver, rest})
		}
	}
	return more
}

var errTimeout = errors.New("the CA has not finished in time; the next attempt goes on with the order")

// do works on a job that is due.
func (s *scheduler) do(ctx context.Context, j *job) {
	ctx, cancel := context.WithTimeoutCause(ctx, attemptTimeout, errTimeout)
	defer cancel()
	reign, ok := s.sharing.orders()
	if !ok {
		return
	}
	defer context.AfterFunc(reign, cancel)() // another node goes on with it
	ctx, h := withHint(ctx)
	if !j.askAt.IsZero() && !j.askAt.After(time.Now()) {
		s.askRenewal(ctx, j, h) // the answer may say that there is time, or none
		return
	}
	s.order(ctx, j, h)
}

// askRenewal asks the CA when to renew a certificate.
func (s *scheduler) askRenewal(ctx context.Context, j *job, h *hint) {
	r := s.record(j.id)
	id, err := api.MakeARICertID(r.leaf())
	if err != nil {
		s.hold(j.id, oneDay) // not reached: the certificates of a CA have serial numbers
		return
	}
	info, err := s.client(j.resolver).renewalInfo(ctx, id)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		s.log.Debug("the CA does not say when to renew a certificate; its life decides", "names", strings.Join(r.Names, " "), "error", err)
	}
	n := renewalOf(id, r.Renewal, info, h.after, time.Now())
	if err := s.save(r.with(func(r *Record) { r.Renewal = n })); err != nil {
		s.log.Error("cannot save when to renew a certificate", "names", strings.Join(r.Names, " "), "error", err)
		s.hold(j.id, time.Hour)
	}
}

// order gets a certificate and logs how that went.
func (s *scheduler) order(ctx context.Context, j *job, h *hint) {
	r := s.record(j.id)
	isNew := r != nil && r.leaf() == nil // so it was allowed when the client asked
	if r == nil {
		r = &Record{Format: recordFormat, CA: j.resolver.CA, Names: j.Names, OnDemand: j.onDemand}
	}
	if j.onDemand && !isNew {
		if err := j.resolver.OnDemand.allows(ctx, s.options.Network, r.Names[0]); err != nil {
			s.log.Info("a certificate that was got on demand is not renewed now", "names", r.Names[0], "reason", err)
			s.hold(j.id, oneDay)
			return
		}
	}
	log := s.log.With("names", strings.Join(j.Names, " "), "resolver", j.Resolver, "ca", j.resolver.CA)
	log.Info("ordering a certificate")
	began := time.Now()
	a := &attempt{resolver: j.resolver, record: r, replaces: s.predecessor(r), save: s.save}
	err := s.prepare(a)
	if err == nil {
		err = a.run(ctx)
	}
	if err != nil {
		if ctx.Err() != nil && !errors.Is(context.Cause(ctx), errTimeout) {
			return // weir ends: the next process goes on
		}
		s.failed(a.record, j, h, err)
		s.options.Ended(j.Names, err)
		return
	}
	leaf := a.record.leaf()
	log.Info("certificate received", "issuer", leaf.Issuer.String(), "expires", leaf.NotAfter.Format(time.RFC3339),
		"renewal", a.record.renewAt().Format(time.RFC3339), "took", time.Since(began).Round(time.Millisecond).String())
	s.options.Changed()
	s.options.Ended(j.Names, nil)
}

// prepare connects an attempt to the resolver's account, whose key must be saved before the CA hears of it.
func (s *scheduler) prepare(a *attempt) (err error) {
	c := s.client(a.resolver)
	own, err := s.accountOf(a.resolver)
	if err != nil {
		return err
	}
	if a.thumbprint, err = thumbprintOf(own); err != nil {
		return err
	}
	if a.solvers, err = solversOf(a.resolver, s.answers.presenters(), s.sharing, s.options.Env, s.options.Network); err != nil {
		return err
	}
	a.authority = c
	s.publish()
	return nil
}

// predecessor returns the ID of the certificate that the next one of a record follows, "" if there is none. It frees the order of
// the CA's limits.
func (s *scheduler) predecessor(r *Record) string {
	if r.leaf() == nil {
		if r = coverageOf(s.all(), r.CA, time.Now()).find(r.Names[0]); r == nil {
			return ""
		}
	}
	id, err := api.MakeARICertID(r.leaf())
	if err != nil {
		return "" // the order counts, then
	}
	return id
}

// failed saves a failure, so that the pause after it holds after a restart too.
func (s *scheduler) failed(r *Record, j *job, h *hint, err error) {
	now := time.Now()
	var until time.Time
	if h.after > 0 && h.status >= 400 {
		until = now.Add(h.after)
	}
	failures := r.Failures + 1
	if h.status == 0 || h.status >= 500 { // the CA is at fault, and counts nothing
		failures = max(r.Failures, min(failures, 2))
	}
	next := r.with(func(r *Record) {
		r.Failures, r.Tried, r.RetryAt, r.Error, r.Settings = failures, now, until, err.Error(), j.resolver.settings()
		if names := refusedNames(err); len(names) > 0 && len(names) < len(r.Names) { // else the former ones are still likely to fail
			r.Refused = names
		}
	})
	retry := next.retryAt(next.Settings)
	text, expires := "cannot get a certificate; clients get the default one until an attempt succeeds", "none yet"
	if leaf := r.leaf(); leaf != nil {
		text, expires = "cannot renew a certificate; the present one stays in use", leaf.NotAfter.Format(time.RFC3339)
	}
	s.log.Warn(text, "names", strings.Join(j.Names, " "), "resolver", j.Resolver, "expires", expires, "next_attempt", retry.Format(time.RFC3339), "error", err)
	err = s.save(next)
	if a := s.account(accountID(j.resolver)); a != nil && !until.IsZero() && (a.URL == "" || h.status == 503) { // not because of these names
		err = errors.Join(err, s.saveAccount(a.with(func(a *account) { a.RetryAt = until })))
	}
	if err != nil {
		s.log.Error("cannot save the failure of an order", "names", strings.Join(j.Names, " "), "error", err)
		s.hold(j.id, retry.Sub(now))
	}
}

// hold keeps a job from beginning again at once although its record could not be saved.
func (s *scheduler) hold(id string, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held[id] = time.Now().Add(max(d, time.Minute))
}
