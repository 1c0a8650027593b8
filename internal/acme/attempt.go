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

	"github.com/weirlb/weir/internal/backoff"
)

// authority is a CA, as an order sees it.
type authority interface {
	place(ctx context.Context, names []string, replaces string) (lego.ExtendedOrder, error)
	order(ctx context.Context, url string) (lego.ExtendedOrder, error)
	authorization(ctx context.Context, url string) (lego.Authorization, error)
	validate(ctx context.Context, url string) error // tells the CA to look at a challenge
	finalize(ctx context.Context, url string, request []byte) (lego.ExtendedOrder, error)
	chains(ctx context.Context, url string) ([]string, error) // the CA's default first
}

// attempt gets one certificate. It goes on where a former attempt has stopped, perhaps in another process.
type attempt struct {
	authority
	resolver *Resolver
	solvers  solvers
	record   *Record // as saved
	replaces string  // ID of the certificate that the new one follows; empty = none
	save     func(*Record) error

	thumbprint string // of the account's key

	current lego.ExtendedOrder // as the CA has last described it
	placed  bool               // by this attempt
	polls   int                // without a change
}

// run returns when the certificate is saved.
func (a *attempt) run(ctx context.Context) error {
	for {
		var err error
		switch nextStep(a.record.Order, a.resolver.KeyType, a.current.Status) {
		case makeKey:
			err = a.makeKey()
		case place:
			err = a.placeOrder(ctx)
		case ask:
			err = a.askOrder(ctx)
		case prove:
			err = a.prove(ctx)
		case finalize:
			err = a.finalizeOrder(ctx)
		case wait:
			err = a.pause(ctx)
		case fetch:
			return a.fetch(ctx)
		case drop:
			err = a.dropOrder(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// keep saves a change of the record.
func (a *attempt) keep(change func(*Record)) error {
	r := a.record.with(change)
	if err := a.save(r); err != nil {
		return err
	}
	a.record = r
	return nil
}

func (a *attempt) makeKey() error {
	key, err := newKey(a.resolver.KeyType)
	if err != nil {
		return err
	}
	return a.keep(func(r *Record) { r.Order = &Order{Key: key, KeyType: a.resolver.KeyType, Replaces: a.replaces} })
}

func (a *attempt) placeOrder(ctx context.Context) error {
	a.placed = true
	o := *a.record.Order
	order, err := a.place(ctx, a.record.Names, o.Replaces)
	if o.Replaces != "" && refused(err) {
		// The CA has replaced that certificate already, or it belongs to another account.
		o.Replaces = ""
		order, err = a.place(ctx, a.record.Names, "")
	}
	if err != nil {
		return fmt.Errorf("order: %w", refusalOf(err, a.record.Names))
	}
	a.current, o.URL = order, order.Location
	return a.keep(func(r *Record) { r.Order = &o })
}

// refused reports whether the CA has understood a request and does not want it. Rate limits and its own failures do not count.
func refused(err error) bool {
	var p *lego.ProblemDetails
	return errors.As(err, &p) && p.HTTPStatus >= 400 && p.HTTPStatus < 500 && p.HTTPStatus != http.StatusTooManyRequests
}

func (a *attempt) askOrder(ctx context.Context) error {
	order, err := a.order(ctx, a.record.Order.URL)
	if err != nil && !a.placed && refused(err) { // forgotten by the CA
		return a.dropOrder(ctx)
	}
	if err != nil {
		return fmt.Errorf("ask for the order: %w", err)
	}
	a.current = order
	return nil
}

// dropOrder gives up an order. One from a former attempt may have expired, so another one follows at once.
func (a *attempt) dropOrder(ctx context.Context) error {
	var reason error
	if a.placed {
		reason = fmt.Errorf("the order has failed: %w", a.reason(ctx))
	}
	o := *a.record.Order
	o.URL, a.current = "", lego.ExtendedOrder{}
	return errors.Join(reason, a.keep(func(r *Record) { r.Order = &o }))
}

// reason returns why the CA has refused an order: the errors of challenges, or else that of the order.
func (a *attempt) reason(ctx context.Context) error {
	var names []string
	var first error
	for _, url := range a.current.Authorizations {
		auth, err := a.authorization(ctx, url)
		if err != nil {
			continue
		}
		i := slices.IndexFunc(auth.Challenges, func(c lego.Challenge) bool { return c.Error != nil })
		if i < 0 {
			continue
		}
		names = append(names, nameOf(auth))
		if c := auth.Challenges[i]; first == nil {
			first = fmt.Errorf("%s: %s: %s", auth.Identifier.Value, c.Type, c.Error.Detail)
		}
	}
	if first != nil {
		return refusal{first, names}
	}
	if err := a.current.Err(); err != nil {
		return err
	}
	return errors.New("the CA does not say why")
}

// nameOf returns the name that an authorization is for.
func nameOf(auth lego.Authorization) string {
	if auth.Wildcard {
		return "*." + auth.Identifier.Value
	}
	return auth.Identifier.Value
}

// prove answers the challenges of all names, then tells the CA to look, and waits for the result.
func (a *attempt) prove(ctx context.Context) error {
	var ready []string
	used := make(map[*solver]bool)
	for _, url := range a.current.Authorizations {
		auth, err := a.authorization(ctx, url)
		if err != nil {
			return fmt.Errorf("ask for an authorization: %w", err)
		}
		if auth.Status != lego.StatusPending {
			continue // valid from an earlier order, or failed, which the order will say
		}
		name := auth.Identifier.Value
		s, challenge := a.solvers.choose(auth)
		if s == nil {
			return fmt.Errorf("the CA offers no challenge for %s that the resolver %s has", name, a.resolver.Name)
		}
		remove, err := s.present(ctx, name, challenge.Token+"."+a.thumbprint) // RFC 8555, section 8.1
		if err != nil {
			return refusal{fmt.Errorf("answer the challenge for %s: %w", name, err), []string{nameOf(auth)}}
		}
		defer remove()
		used[s] = true
		if challenge.Status == lego.StatusPending { // else the CA is looking already
			ready = append(ready, challenge.URL)
		}
	}
	for s := range used {
		if err := s.settle(ctx); err != nil {
			return err
		}
	}
	for _, url := range ready {
		if err := a.validate(ctx, url); err != nil {
			return fmt.Errorf("start the validation: %w", err)
		}
	}
	for a.current.Status == lego.StatusPending {
		if err := a.pause(ctx); err != nil {
			return err
		}
		if err := a.askOrder(ctx); err != nil {
			return err
		}
	}
	return nil
}

// pause waits before the CA is asked again: as long as it wants, else from half a second to ten.
func (a *attempt) pause(ctx context.Context) error {
	d := backoff.Delay(a.polls+1, 500*time.Millisecond, 10*time.Second)
	if h, ok := ctx.Value(hintKey{}).(*hint); ok && h.after > 0 {
		d = min(h.after, time.Minute)
	}
	a.polls++
	if a.current.Status == lego.StatusProcessing {
		a.current.Status = "" // ask
	}
	return delay(d)(ctx)
}

func (a *attempt) finalizeOrder(ctx context.Context) error {
	request, err := newRequest(a.record.Order.Key, a.record.Names)
	if err != nil {
		return err
	}
	order, err := a.finalize(ctx, a.current.Finalize, request)
	if err != nil {
		return fmt.Errorf("request the certificate: %w", err)
	}
	a.current, a.polls = order, 0
	return nil
}

// fetch gets the certificate and checks it, before it takes the place of the former one.
func (a *attempt) fetch(ctx context.Context) error {
	chains, err := a.chains(ctx, a.current.Certificate)
	if err != nil {
		return fmt.Errorf("download the certificate: %w", err)
	}
	next := a.record.with(func(r *Record) {
		r.Key, r.Chain, r.Issued = r.Order.Key, preferred(chains, a.resolver.PreferredChain), r.Issued+1
		r.Order, r.Renewal, r.Failures, r.Error, r.Refused, r.RetryAt, r.Tried = nil, nil, 0, "", nil, time.Time{}, time.Time{}
	})
	if err = next.check(); err == nil {
		got := namesOf(next.leaf())
		if slices.Equal(got, a.record.Names) {
			return a.keep(func(r *Record) { *r = *next })
		}
		err = fmt.Errorf("the CA has sent a certificate for %s", strings.Join(got, ", "))
	}
	return errors.Join(err, a.keep(func(r *Record) { r.Order = nil }))
}

// preferred returns the chain whose last certificate was issued by the named CA, else the first.
func preferred(chains []string, issuer string) string {
	for _, chain := range chains {
		certs := certificatesOf([]byte(chain))
		if issuer != "" && len(certs) > 0 && certs[len(certs)-1].Issuer.CommonName == issuer {
			return chain
		}
	}
	return chains[0]
}

// step is what brings an order further.
type step uint8

const (
	makeKey  step = iota // and save it
	place                // the order, and save its URL
	ask                  // the CA about the order
	prove                // control of the names
	finalize             // send the request for the certificate
	wait                 // the CA is at work
	fetch                // the certificate
	drop                 // the order has failed, or has expired
)

// nextStep returns the step after what is saved of an order and what the CA has last said about it; status is empty if it has not
// been asked. The key of a former type is of no use.
func nextStep(o *Order, keyType, status string) step {
	switch {
	case o == nil || o.KeyType != keyType:
		return makeKey
	case o.URL == "":
		return place
	}
	switch status {
	case "":
		return ask
	case lego.StatusPending:
		return prove
	case lego.StatusReady:
		return finalize
	case lego.StatusProcessing:
		return wait
	case lego.StatusValid:
		return fetch
	}
	return drop
}

// refusal is an error that concerns only some names of an order.
type refusal struct {
	error
	names []string
}

func (r refusal) Unwrap() error { return r.error }

// refusedNames returns the names that an error concerns, none if it concerns the whole order.
func refusedNames(err error) []string {
	var r refusal
	if errors.As(err, &r) {
		return r.names
	}
	return nil
}

// refusalOf says which names a CA means that refuses an order. Limits also hold for the other names.
func refusalOf(err error, names []string) error {
	var p *lego.ProblemDetails
	if !errors.As(err, &p) || p.HTTPStatus == http.StatusTooManyRequests {
		return err
	}
	var meant []string
	for _, name := range names {
		named := func(s lego.SubProblem) bool { return s.Identifier.Value == name }
		if slices.ContainsFunc(p.SubProblems, named) || strings.Contains(p.Detail, `"`+name+`"`) {
			meant = append(meant, name)
		}
	}
	return refusal{err, meant}
}
