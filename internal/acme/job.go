package acme

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/go-acme/lego/v5/acme/api"
)

// job is the next work for one certificate: an order, or a check of its renewal information.
type job struct {
	Spec
	id       string
	position int // among the specs; orders jobs that are due at the same time
	resolver *Resolver
	settings string // the resolver's settingsHash
	account  string // the resolver's accountID
	onDemand bool   // requested only by clients, not by a router
	orderAt  time.Time
	checkAt  time.Time // when to check the renewal information; zero if there is no certificate
}

func (j *job) dueAt() time.Time {
	if !j.checkAt.IsZero() && j.checkAt.Before(j.orderAt) {
		return j.checkAt
	}
	return j.orderAt
}

// jobs returns a job for each managed certificate, the most urgent first.
func (s *scheduler) jobs(now time.Time) (all []job) {
	resolvers, specs := s.config()
	templates := make(map[string]job) // by resolver
	for name, r := range resolvers {
		templates[name] = job{resolver: r, settings: r.settingsHash(), account: accountID(r)}
	}
	records := s.index()
	specs = slices.Concat(specs, fallbackSpecs(resolvers, specs, records, now))
	all = slices.Grow(all, len(specs))
	configured := make(map[string]bool, len(specs)) // by record ID
	for i, spec := range slices.Concat(specs, onDemandSpecs(resolvers, records)) {
		j := templates[spec.Resolver]
		j.Spec, j.id, j.position, j.onDemand = spec, recordID(j.resolver.CA, spec.Names), i, i >= len(specs)
		if j.onDemand && configured[j.id] {
			continue
		}
		configured[j.id] = true
		s.schedule(&j, records, now)
		all = append(all, j)
	}
	slices.SortFunc(all, func(a, b job) int {
		if order := a.dueAt().Compare(b.dueAt()); order != 0 {
			return order
		}
		return a.position - b.position
	})
	return all
}

// schedule sets the times of a job.
func (s *scheduler) schedule(j *job, records recordIndex, now time.Time) {
	record := records.find(j.resolver.CA, j.Names)
	s.mu.Lock()
	requested, postponed, resetAt := s.renewals[j.id].isOpen(record), s.postponed[j.id], s.backoffResetAt
	s.mu.Unlock()
	issued := record != nil && record.leaf() != nil
	switch {
	case !issued: // no order is needed while other certificates cover the names and are not due for renewal
		j.orderAt, j.checkAt = records.coveredUntil(j.resolver.CA, j.Names, now), time.Time{}
	case record.Renewal == nil:
		j.orderAt, j.checkAt = record.renewAt(), now
	default:
		j.orderAt, j.checkAt = record.renewAt(), record.Renewal.NextCheck
	}
	if requested || (issued && (record.Order != nil || record.Failures > 0)) {
		j.orderAt = earliest(j.orderAt, now) // a renewal that was requested or has begun continues until it succeeds
	}
	if record != nil && (requested || record.FailedAt.Before(resetAt)) {
		j.orderAt = latest(j.orderAt, record.retryAtAfterReload())
	} else if record != nil {
		j.orderAt = latest(j.orderAt, record.retryAt(j.settings))
	}
	if a := s.account(j.account); a != nil {
		j.orderAt = latest(j.orderAt, a.RetryAt)
	}
	if postponed.After(now) {
		j.orderAt = latest(j.orderAt, postponed)
		if !j.checkAt.IsZero() {
			j.checkAt = latest(j.checkAt, postponed)
		}
	}
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// fallbackAfterFailures is the number of failures after which a certificate is ordered without its failing names.
const fallbackAfterFailures = 3

// fallbackSpecs returns a spec with the remaining names for each spec that keeps failing because of some of its names.
// A spec that has a certificate needs no fallback until the certificate is about to expire.
func fallbackSpecs(resolvers map[string]*Resolver, specs []Spec, records recordIndex, now time.Time) (all []Spec) {
	for _, spec := range specs {
		if len(spec.Names) == 1 {
			continue // no name would remain
		}
		r := records.find(resolvers[spec.Resolver].CA, spec.Names)
		if r == nil || r.Failures < fallbackAfterFailures || len(r.FailedNames) == 0 ||
			(r.leaf() != nil && !expiresSoon(r.leaf(), now)) {
			continue
		}
		failed := func(name string) bool { return slices.Contains(r.FailedNames, name) }
		if rest := slices.DeleteFunc(slices.Clone(spec.Names), failed); len(rest) > 0 {
			all = append(all, Spec{spec.Resolver, rest, spec.Main})
		}
	}
	return all
}

var errTimeout = errors.New("the CA has not finished in time; the next attempt resumes the order")

func (s *scheduler) runJob(ctx context.Context, j *job) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := time.AfterFunc(attemptTimeout, func() { cancel(errTimeout) })
	defer timeout.Stop()
	leaderCtx, ok := s.cluster.leadership()
	if !ok {
		return
	}
	defer context.AfterFunc(leaderCtx, func() { cancel(nil) })() // the next leader resumes the order
	ctx, resp := withResponseInfo(ctx)
	if !j.checkAt.IsZero() && !j.checkAt.After(time.Now()) {
		s.checkRenewalInfo(ctx, j, resp) // the result may move the renewal either way
		return
	}
	s.obtain(ctx, j, resp, timeout)
}

// checkRenewalInfo asks the CA when to renew a certificate (RFC 9773).
func (s *scheduler) checkRenewalInfo(ctx context.Context, j *job, resp *responseInfo) {
	r := s.record(j.id)
	id, err := api.MakeARICertID(r.leaf())
	if err != nil {
		s.postpone(j.id, oneDay) // not reached: certificates from a CA have serial numbers
		return
	}
	info, err := s.client(j.resolver).getRenewalInfo(ctx, id)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		s.log.Debug("the CA does not say when to renew a certificate; its life decides",
			"names", strings.Join(r.Names, " "), "error", err)
	}
	n := newRenewal(id, r.Renewal, info, resp.retryAfter, time.Now())
	if err := s.save(r.with(func(r *Record) { r.Renewal = n })); err != nil {
		s.log.Error("cannot save when to renew a certificate", "names", strings.Join(r.Names, " "), "error", err)
		s.postpone(j.id, time.Hour)
	}
}

// obtain makes one attempt to get a certificate, and reports the result. It extends the timeout for slow challenges.
func (s *scheduler) obtain(ctx context.Context, j *job, resp *responseInfo, timeout *time.Timer) {
	r := s.record(j.id)
	justAllowed := r != nil && r.leaf() == nil // an on-demand name was checked when its record was created
	if r == nil {
		r = &Record{Format: recordFormat, CA: j.resolver.CA, Names: j.Names, OnDemand: j.onDemand}
	}
	if j.onDemand && !justAllowed {
		if err := j.resolver.OnDemand.check(ctx, s.options.Network, r.Names[0]); err != nil {
			s.log.Info("a certificate that was got on demand is not renewed now", "names", r.Names[0], "reason", err)
			s.postpone(j.id, oneDay)
			return
		}
	}
	log := s.log.With("names", strings.Join(j.Names, " "), "resolver", j.Resolver, "ca", j.resolver.CA)
	log.Info("ordering a certificate")
	start := time.Now()
	a := &attempt{resolver: j.resolver, record: r, replaces: s.replacedCertID(r), save: s.save}
	err := s.prepare(ctx, a)
	if err == nil {
		timeout.Reset(a.solvers.timeout(len(j.Names)))
		err = a.run(ctx)
	}
	if err != nil {
		if ctx.Err() != nil && !errors.Is(context.Cause(ctx), errTimeout) {
			return // weir is stopping or this node has stepped down; its successor resumes the order
		}
		s.recordFailure(a.record, j, resp, err)
		s.options.OnAttemptDone(j.Names, err)
		return
	}
	leaf := a.record.leaf()
	log.Info("certificate received", "issuer", leaf.Issuer.String(), "expires", leaf.NotAfter.Format(time.RFC3339),
		"renewal", a.record.renewAt().Format(time.RFC3339), "took", time.Since(start).Round(time.Millisecond).String())
	s.exportTraefik() // before clients get the certificate, so that a restart cannot lose it
	s.options.OnChange()
	s.options.OnAttemptDone(j.Names, nil)
}

// prepare sets an attempt's account and solvers. The account key must be saved before the CA sees it.
func (s *scheduler) prepare(ctx context.Context, a *attempt) (err error) {
	c := s.client(a.resolver)
	acct, err := s.ensureAccount(a.resolver)
	if err != nil {
		return err
	}
	if a.thumbprint, err = thumbprintOf(acct); err != nil {
		return err
	}
	if a.solvers, err = s.newSolvers(ctx, a.resolver); err != nil {
		return err
	}
	a.orderAPI = c
	s.updateThumbprints()
	return nil
}

// replacedCertID returns the ARI ID of the certificate that a record's next order replaces, or "" if there is none. An
// order that replaces a certificate is exempt from the CA's rate limits.
func (s *scheduler) replacedCertID(r *Record) string {
	if r.leaf() == nil {
		if r = s.index().covering(r.CA, r.Names[0], time.Now()); r == nil {
			return ""
		}
	}
	id, _ := api.MakeARICertID(r.leaf()) // empty on error, in which case rate limits apply
	return id
}

// recordFailure logs and saves a failure, so that the backoff survives a restart.
func (s *scheduler) recordFailure(r *Record, j *job, resp *responseInfo, err error) {
	now := time.Now()
	var retryAt time.Time
	if resp.retryAfter > 0 && resp.status >= 400 {
		retryAt = now.Add(resp.retryAfter)
	}
	failures := r.Failures + 1
	if resp.status == 0 || resp.status >= 500 { // the CA is at fault, and does not count this against its rate limits
		failures = max(r.Failures, min(failures, 2))
	}
	if resp.status == http.StatusTooManyRequests && !retryAt.IsZero() { // a rate limit does not increase the backoff
		failures = r.Failures
	}
	next := r.with(func(r *Record) {
		r.Failures, r.FailedAt, r.RetryAt = failures, now, retryAt
		r.Error, r.SettingsHash = err.Error(), j.resolver.settingsHash()
		// If no name or every name failed, the previous failed names are still the likely cause.
		if names := failedNames(err); len(names) > 0 && len(names) < len(r.Names) {
			r.FailedNames = names
		}
	})
	nextAttempt := next.retryAt(next.SettingsHash)
	msg, expires := "cannot get a certificate; clients get the default one until an attempt succeeds", "none yet"
	if leaf := r.leaf(); leaf != nil {
		msg, expires = "cannot renew a certificate; the present one stays in use", leaf.NotAfter.Format(time.RFC3339)
	}
	s.log.Warn(msg, "names", strings.Join(j.Names, " "), "resolver", j.Resolver, "expires", expires,
		"next_attempt", nextAttempt.Format(time.RFC3339), "error", err)
	err = s.save(next)
	// During registration or an outage, Retry-After applies to the whole account, not only to these names.
	if a := s.account(accountID(j.resolver)); a != nil && !retryAt.IsZero() && (a.URL == "" || resp.status == 503) {
		err = errors.Join(err, s.saveAccount(a.with(func(a *account) { a.RetryAt = retryAt })))
	}
	if err != nil {
		s.log.Error("cannot save the failure of an order", "names", strings.Join(j.Names, " "), "error", err)
		s.postpone(j.id, nextAttempt.Sub(now))
	}
}

// postpone delays a job without changing its record, for example because the record cannot be saved.
func (s *scheduler) postpone(id string, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.postponed[id] = time.Now().Add(max(d, time.Minute))
}
