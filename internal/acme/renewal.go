package acme

import (
	"crypto/x509"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
)

const (
	shortLifetime = 10 * 24 * time.Hour // certificates that live no longer are renewed earlier, and looked at more often
	oneDay        = 24 * time.Hour
)

// renewAt returns when a certificate is to be renewed: at the time that the CA has suggested, else after two thirds of its life, or
// half of it if it is short.
func (r *Record) renewAt() time.Time {
	leaf := r.leaf()
	lifetime := leaf.NotAfter.Sub(leaf.NotBefore)
	at := leaf.NotBefore.Add(lifetime / 3 * 2)
	if lifetime < shortLifetime {
		at = leaf.NotBefore.Add(lifetime / 2)
	}
	if n := r.Renewal; n != nil && !n.At.IsZero() {
		at = n.At
	}
	if last := leaf.NotAfter.Add(-lifetime / 20); at.After(last) {
		at = last
	}
	// A CA that always says "now" must not get an order each minute.
	if first := leaf.NotBefore.Add(min(2*time.Hour, lifetime/10)); at.Before(first) {
		at = first
	}
	return at
}

// expiresSoon reports whether a certificate is in the last fifth of its life.
func expiresSoon(leaf *x509.Certificate, now time.Time) bool {
	return leaf.NotAfter.Sub(now) < leaf.NotAfter.Sub(leaf.NotBefore)/5
}

// retryDelays are the pauses after failures. The last one repeats. Let's Encrypt allows five failures an hour for each name.
var retryDelays = [...]time.Duration{time.Minute, 10 * time.Minute, 100 * time.Minute, oneDay}

// abandoned reports whether attempts for a name on demand have ended: scanners ask for many that can have no certificate.
func (r *Record) abandoned() bool {
	return r.OnDemand && r.leaf() == nil && r.Failures >= len(retryDelays)
}

// retryAt returns when the next attempt may begin. The pause after a failure ends early if the resolver has other settings now; what
// the CA has asked for holds in any case.
func (r *Record) retryAt(settings string) time.Time {
	if r.Failures == 0 || settings != r.SettingsHash {
		return r.RetryAt
	}
	d := retryDelays[min(r.Failures, len(retryDelays))-1]
	if leaf := r.leaf(); leaf != nil { // more often towards the end
		d = min(d, max(leaf.NotAfter.Sub(r.FailedAt)/8, 15*time.Minute))
	}
	return latest(r.RetryAt, r.FailedAt.Add(d))
}

// retryAtAfterReload returns when the next attempt may begin after a reload, which ends the pause. Some programs reload weir all the time. Let's Encrypt
// allows one failure in twelve minutes for each name after the first five.
func (r *Record) retryAtAfterReload() time.Time {
	if r.Failures < 5 {
		return r.RetryAt
	}
	return latest(r.RetryAt, r.FailedAt.Add(12*time.Minute))
}

// newRenewal chooses a time in the window that the CA suggests. A window that is known already keeps its time.
func newRenewal(id string, old *Renewal, info *lego.RenewalInfo, retryAfter time.Duration, now time.Time) *Renewal {
	n := &Renewal{ID: id, NextCheck: now.Add(min(max(retryAfter, time.Minute), oneDay))}
	if info == nil {
		n.NextCheck = now.Add(oneDay / 2)
		if old != nil && old.ID == id {
			n.At, n.Start, n.End = old.At, old.Start, old.End
		}
		return n
	}
	n.Start, n.End = info.SuggestedWindow.Start, info.SuggestedWindow.End
	if !n.End.After(n.Start) {
		return &Renewal{ID: id, NextCheck: n.NextCheck} // RFC 9773, section 4.2: treat it as if there were none
	}
	if old != nil && old.ID == id && old.Start.Equal(n.Start) && old.End.Equal(n.End) {
		n.At = old.At
		return n
	}
	n.At = n.Start.Add(rand.N(n.End.Sub(n.Start)))
	return n
}

// coverage finds certificates by the names that they cover, whatever they were ordered for.
type coverage map[string]*Record

// newCoverage indexes the certificates of a CA that have not expired; an empty CA means all. Of several for a name, it has the one
// that is renewed last.
func newCoverage(records map[string]*Record, ca string, now time.Time) coverage {
	c := make(coverage)
	for _, id := range slices.Sorted(maps.Keys(records)) {
		r := records[id]
		leaf := r.leaf()
		if leaf == nil || ca != "" && r.CA != ca || !now.Before(leaf.NotAfter) {
			continue
		}
		for _, name := range r.Names {
			if other := c[name]; other == nil || r.renewAt().After(other.renewAt()) {
				c[name] = r
			}
		}
	}
	return c
}

// find returns the certificate for a name, nil if there is none.
func (c coverage) find(name string) *Record {
	exact, wild := c[name], c[wildcardOf(name)]
	if exact == nil || wild != nil && wild.renewAt().After(exact.renewAt()) {
		return wild
	}
	return exact
}

// renewAt returns when the first certificate of a set of names is to be renewed; zero = a name has none.
func (c coverage) renewAt(names []string) (first time.Time) {
	for _, name := range names {
		r := c.find(name)
		if r == nil {
			return time.Time{}
		}
		if at := r.renewAt(); first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}
