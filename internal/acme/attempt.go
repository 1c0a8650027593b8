package acme

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	lego "github.com/go-acme/lego/v5/acme"
	"github.com/go-acme/lego/v5/challenge"

	"github.com/weirlb/weir/internal/backoff"
)

// orderAPI is the part of the ACME API that an attempt uses.
type orderAPI interface {
	newOrder(ctx context.Context, names []string, replaces string) (lego.ExtendedOrder, error)
	getOrder(ctx context.Context, url string) (lego.ExtendedOrder, error)
	getAuthorization(ctx context.Context, url string) (lego.Authorization, error)
	startValidation(ctx context.Context, url string) error // takes the URL of a challenge
	finalize(ctx context.Context, url string, csr []byte) (lego.ExtendedOrder, error)
	getChains(ctx context.Context, url string) ([]string, error) // returns the default chain first
}

// attempt obtains one certificate. It resumes the order of an earlier attempt, even one made by another process.
type attempt struct {
	orderAPI
	resolver   *Resolver
	solvers    solvers
	record     *Record // the last saved state
	replaces   string  // ARI ID of the certificate to replace; empty if there is none
	save       func(*Record) error
	thumbprint string // thumbprint of the account key

	order  lego.ExtendedOrder // as last received from the CA
	placed bool               // whether this attempt placed the order
	polls  int                // sets the polling backoff; reset by finalization
}

// run advances the order until the certificate is saved or a step fails.
func (a *attempt) run(ctx context.Context) error {
	for {
		var err error
		switch nextStep(a.record.Order, a.resolver.KeyType, a.order.Status) {
		case stepGenerateKey:
			err = a.generateKey()
		case stepPlaceOrder:
			err = a.placeOrder(ctx)
		case stepRefreshOrder:
			err = a.refreshOrder(ctx)
		case stepAuthorize:
			err = a.authorize(ctx)
		case stepFinalize:
			err = a.finalizeOrder(ctx)
		case stepWait:
			err = a.waitBeforePoll(ctx)
		case stepDownload:
			return a.download(ctx)
		case stepAbandon:
			err = a.abandonOrder(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// update changes the record and saves it.
func (a *attempt) update(change func(*Record)) error {
	r := a.record.with(change)
	if err := a.save(r); err != nil {
		return err
	}
	a.record = r
	return nil
}

func (a *attempt) generateKey() error {
	key, err := newKey(a.resolver.KeyType)
	if err != nil {
		return err
	}
	return a.update(func(r *Record) { r.Order = &Order{Key: key, KeyType: a.resolver.KeyType, Replaces: a.replaces} })
}

func (a *attempt) placeOrder(ctx context.Context) error {
	a.placed = true
	o := *a.record.Order
	order, err := a.newOrder(ctx, a.record.Names, o.Replaces)
	if o.Replaces != "" && isRejection(err) {
		// The certificate was already replaced, or belongs to another account.
		o.Replaces = ""
		order, err = a.newOrder(ctx, a.record.Names, "")
	}
	if err != nil {
		return fmt.Errorf("order: %w", withFailedNames(err, a.record.Names))
	}
	a.order, o.URL = order, order.Location
	return a.update(func(r *Record) { r.Order = &o })
}

// isRejection reports whether the CA rejected a request with a client error other than a rate limit.
func isRejection(err error) bool {
	var p *lego.ProblemDetails
	return errors.As(err, &p) && p.HTTPStatus >= 400 && p.HTTPStatus < 500 && p.HTTPStatus != http.StatusTooManyRequests
}

func (a *attempt) refreshOrder(ctx context.Context) error {
	order, err := a.getOrder(ctx, a.record.Order.URL)
	if err != nil && !a.placed && isRejection(err) { // the CA no longer knows the order
		return a.abandonOrder(ctx)
	}
	if err != nil {
		return fmt.Errorf("ask for the order: %w", err)
	}
	a.order = order
	return nil
}

// abandonOrder discards the order. That is an error only if this attempt placed it: an older order may simply have
// expired, so a new one is placed at once.
func (a *attempt) abandonOrder(ctx context.Context) error {
	var reason error
	if a.placed {
		reason = fmt.Errorf("the order has failed: %w", a.failureReason(ctx))
	}
	o := *a.record.Order
	o.URL, a.order = "", lego.ExtendedOrder{}
	return errors.Join(reason, a.update(func(r *Record) { r.Order = &o }))
}

// failureReason returns why the order failed: the first error of a challenge, or else the order's own error.
func (a *attempt) failureReason(ctx context.Context) error {
	var names []string
	var first error
	for _, url := range a.order.Authorizations {
		auth, err := a.getAuthorization(ctx, url)
		if err != nil {
			continue
		}
		i := slices.IndexFunc(auth.Challenges, func(c lego.Challenge) bool { return c.Error != nil })
		if i < 0 {
			continue
		}
		names = append(names, challenge.GetTargetedDomain(auth))
		if first == nil {
			c := auth.Challenges[i]
			first = fmt.Errorf("%s: %s: %s", auth.Identifier.Value, c.Type, c.Error.Detail)
		}
	}
	if first != nil {
		return namesError{first, names}
	}
	if err := a.order.Err(); err != nil {
		return err
	}
	return errors.New("the CA does not say why")
}

// authorize presents the responses to all pending challenges, starts their validation, and waits for the result.
func (a *attempt) authorize(ctx context.Context) error {
	var ready []string
	var pause time.Duration // before the next sequential challenge
	used := make(map[*solver]bool)
	for _, url := range a.order.Authorizations {
		auth, err := a.getAuthorization(ctx, url)
		if err != nil {
			return fmt.Errorf("ask for an authorization: %w", err)
		}
		if auth.Status != lego.StatusPending {
			continue // valid from an earlier order, or invalid, which the order's status will show
		}
		name := auth.Identifier.Value
		s, ch := a.solvers.choose(auth)
		if s == nil {
			return fmt.Errorf("the CA offers no challenge for %s that the resolver %s has", name, a.resolver.Name)
		}
		if s.sequential {
			if valid, err := a.solveAlone(ctx, s, url, auth, ch, pause); err != nil {
				return err
			} else if !valid {
				break // the order's status will show the failure
			}
			pause = s.pause
			continue
		}
		cleanUp, err := a.present(ctx, s, auth, ch)
		if err != nil {
			return err
		}
		defer cleanUp()
		used[s] = true
		if ch.Status == lego.StatusPending { // otherwise the validation has already started
			ready = append(ready, ch.URL)
		}
	}
	for s := range used {
		if err := s.wait(ctx); err != nil {
			return err
		}
	}
	for _, url := range ready {
		if err := a.startValidation(ctx, url); err != nil {
			return fmt.Errorf("start the validation: %w", err)
		}
	}
	for a.order.Status == lego.StatusPending {
		if err := a.waitBeforePoll(ctx); err != nil {
			return err
		}
		if err := a.refreshOrder(ctx); err != nil {
			return err
		}
	}
	return nil
}

// present makes the response to a challenge available until cleanUp is called.
func (a *attempt) present(ctx context.Context, s *solver, auth lego.Authorization,
	ch lego.Challenge) (cleanUp func(), err error) {
	name, keyAuth := auth.Identifier.Value, ch.Token+"."+a.thumbprint
	if cleanUp, err = s.present(ctx, name, keyAuth); err != nil {
		err = fmt.Errorf("respond to the challenge for %s: %w", name, err)
		return nil, namesError{err, []string{challenge.GetTargetedDomain(auth)}}
	}
	return cleanUp, nil
}

// solveAlone completes the authorization at url after a pause, and removes the response before it returns.
func (a *attempt) solveAlone(ctx context.Context, s *solver, url string, auth lego.Authorization, ch lego.Challenge,
	pause time.Duration) (valid bool, err error) {
	if err := delay(pause)(ctx); err != nil {
		return false, err
	}
	cleanUp, err := a.present(ctx, s, auth, ch)
	if err != nil {
		return false, err
	}
	defer cleanUp()
	if err := s.wait(ctx); err != nil {
		return false, err
	}
	if ch.Status == lego.StatusPending {
		if err := a.startValidation(ctx, ch.URL); err != nil {
			return false, fmt.Errorf("start the validation: %w", err)
		}
	}
	for auth.Status == lego.StatusPending {
		if err := a.waitBeforePoll(ctx); err != nil {
			return false, err
		}
		if auth, err = a.getAuthorization(ctx, url); err != nil {
			return false, fmt.Errorf("ask for an authorization: %w", err)
		}
	}
	a.polls = 0
	return auth.Status == lego.StatusValid, nil
}

// waitBeforePoll waits for the CA's Retry-After, up to a minute, or else backs off exponentially.
func (a *attempt) waitBeforePoll(ctx context.Context) error {
	d := backoff.Delay(a.polls+1, 500*time.Millisecond, 10*time.Second)
	if resp, ok := ctx.Value(responseInfoKey{}).(*responseInfo); ok && resp.retryAfter > 0 {
		d = min(resp.retryAfter, time.Minute)
	}
	a.polls++
	if a.order.Status == lego.StatusProcessing {
		a.order.Status = "" // makes nextStep refresh the order
	}
	return delay(d)(ctx)
}

func (a *attempt) finalizeOrder(ctx context.Context) error {
	csr, err := newCSR(a.record.Order.Key, a.record.Names)
	if err != nil {
		return err
	}
	order, err := a.finalize(ctx, a.order.Finalize, csr)
	if err != nil {
		return fmt.Errorf("request the certificate: %w", err)
	}
	a.order, a.polls = order, 0
	return nil
}

// download fetches the certificate, and checks it before replacing the previous certificate.
func (a *attempt) download(ctx context.Context) error {
	chains, err := a.getChains(ctx, a.order.Certificate)
	if err != nil {
		return fmt.Errorf("download the certificate: %w", err)
	}
	next := a.record.with(func(r *Record) {
		r.Key, r.Chain, r.Issued = r.Order.Key, preferredChain(chains, a.resolver.PreferredChain), r.Issued+1
		r.Order, r.Renewal = nil, nil
		r.Failures, r.Error, r.FailedNames, r.RetryAt, r.FailedAt = 0, "", nil, time.Time{}, time.Time{}
	})
	if err = next.check(); err == nil {
		got := certificateNames(next.leaf())
		if slices.Equal(got, a.record.Names) {
			return a.update(func(r *Record) { *r = *next })
		}
		err = fmt.Errorf("the CA has sent a certificate for %s", strings.Join(got, ", "))
	}
	return errors.Join(err, a.update(func(r *Record) { r.Order = nil }))
}

// preferredChain returns the chain whose last certificate has the named issuer, or else the first chain.
func preferredChain(chains []string, issuer string) string {
	for _, chain := range chains {
		certs := parseCertificates([]byte(chain))
		if issuer != "" && len(certs) > 0 && certs[len(certs)-1].Issuer.CommonName == issuer {
			return chain
		}
	}
	return chains[0]
}

// step is an action that advances an order.
type step uint8

const (
	stepGenerateKey step = iota
	stepPlaceOrder
	stepRefreshOrder
	stepAuthorize
	stepFinalize
	stepWait
	stepDownload
	stepAbandon
)

// nextStep chooses a step from the saved order and its status at the CA, which is empty if not fetched yet. If the key
// type has changed, the order starts over.
func nextStep(o *Order, keyType, status string) step {
	switch {
	case o == nil || o.KeyType != keyType:
		return stepGenerateKey
	case o.URL == "":
		return stepPlaceOrder
	}
	switch status {
	case "":
		return stepRefreshOrder
	case lego.StatusPending:
		return stepAuthorize
	case lego.StatusReady:
		return stepFinalize
	case lego.StatusProcessing:
		return stepWait
	case lego.StatusValid:
		return stepDownload
	}
	return stepAbandon
}

// namesError is an error that affects only some of an order's names.
type namesError struct {
	error
	names []string
}

func (e namesError) Unwrap() error { return e.error }

// failedNames returns the names that an error affects, or nil if it affects the whole order.
func failedNames(err error) []string {
	e, _ := errors.AsType[namesError](err)
	return e.names
}

// withFailedNames annotates the CA's rejection of an order with the names that it mentions. It leaves rate limit errors
// unchanged, because they apply to the other names too.
func withFailedNames(err error, names []string) error {
	var p *lego.ProblemDetails
	if !errors.As(err, &p) || p.HTTPStatus == http.StatusTooManyRequests {
		return err
	}
	var failed []string
	for _, name := range names {
		named := func(s lego.SubProblem) bool { return s.Identifier.Value == name }
		if slices.ContainsFunc(p.SubProblems, named) || strings.Contains(p.Detail, `"`+name+`"`) {
			failed = append(failed, name)
		}
	}
	return namesError{err, failed}
}
