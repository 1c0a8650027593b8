package acme

import (
	"cmp"
	"crypto/x509"
	"math/rand/v2"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
)

const (
	shortLifetime = 10 * 24 * time.Hour // certificates with a shorter lifetime are renewed earlier
	oneDay        = 24 * time.Hour
	ariInterval   = 6 * time.Hour // between checks of the renewal information, if the CA sends no Retry-After
)

// renewAt returns when to renew the certificate: at the time that the CA suggests, or else after two thirds of its
// lifetime (half of a short lifetime).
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
	// A CA that always suggests immediate renewal must not receive an order every minute.
	if first := leaf.NotBefore.Add(min(2*time.Hour, lifetime/10)); at.Before(first) {
		at = first
	}
	return at
}

// expiresSoon reports whether a certificate is in the last fifth of its lifetime.
func expiresSoon(leaf *x509.Certificate, now time.Time) bool {
	return leaf.NotAfter.Sub(now) < leaf.NotAfter.Sub(leaf.NotBefore)/5
}

// retryDelays is the backoff after failures; the last repeats. Let's Encrypt allows five failures per name per hour.
var retryDelays = [...]time.Duration{time.Minute, 10 * time.Minute, 100 * time.Minute, oneDay}

// abandoned reports whether an on-demand name is no longer retried. Scanners request many names that can never succeed.
func (r *Record) abandoned() bool {
	return r.OnDemand && r.leaf() == nil && r.Failures >= len(retryDelays)
}

// retryAt returns the earliest time for the next attempt. A change of the resolver's settings resets the backoff, but
// the CA's Retry-After always applies.
func (r *Record) retryAt(settings string) time.Time {
	if r.Failures == 0 || settings != r.SettingsHash {
		return r.RetryAt
	}
	d := retryDelays[min(r.Failures, len(retryDelays))-1]
	if leaf := r.leaf(); leaf != nil { // retry more often as the certificate nears expiry
		d = min(d, max(leaf.NotAfter.Sub(r.FailedAt)/8, 15*time.Minute))
	}
	return latest(r.RetryAt, r.FailedAt.Add(d))
}

// retryAtAfterReload is retryAt after a reload, which resets the backoff. Some tools reload weir constantly, and after
// five failures Let's Encrypt allows only one failure per name every twelve minutes.
func (r *Record) retryAtAfterReload() time.Time {
	if r.Failures < 5 {
		return r.RetryAt
	}
	return latest(r.RetryAt, r.FailedAt.Add(12*time.Minute))
}

// newRenewal picks a random time in the CA's suggested window. It keeps the old time if the window is unchanged.
func newRenewal(id string, old *Renewal, info *lego.RenewalInfo, retryAfter time.Duration, now time.Time) *Renewal {
	n := &Renewal{ID: id, NextCheck: now.Add(min(max(cmp.Or(retryAfter, ariInterval), time.Minute), oneDay))}
	if info == nil {
		n.NextCheck = now.Add(oneDay / 2)
		if old != nil && old.ID == id {
			n.At, n.Start, n.End = old.At, old.Start, old.End
		}
		return n
	}
	n.Start, n.End = info.SuggestedWindow.Start, info.SuggestedWindow.End
	if !n.End.After(n.Start) {
		return &Renewal{ID: id, NextCheck: n.NextCheck} // ignore an invalid window (RFC 9773, section 4.2)
	}
	if old != nil && old.ID == id && old.Start.Equal(n.Start) && old.End.Equal(n.End) {
		n.At = old.At
		return n
	}
	n.At = n.Start.Add(rand.N(n.End.Sub(n.Start)))
	return n
}
