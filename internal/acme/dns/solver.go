// Package dns solves DNS-01 challenges (RFC 8555, section 8.4). A [Solver] creates TXT records through a DNS provider,
// waits until they have propagated, and removes them. Providers have the same names and environment variables as in
// Traefik.
package dns

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/weirlb/weir/internal/backoff"
)

// Challenge is how DNS-01 is answered.
type Challenge struct {
	Provider  string        // one of Providers
	Resolvers []string      // recursive DNS servers as ip:port; none = those of the system
	Delay     time.Duration // before the first look at the records

	Unchecked         bool // do not look at all
	SkipAuthoritative bool // look only at Resolvers
}

const (
	cleanUpTimeout = time.Minute
	checkPause     = 2 * time.Second // between two looks

	propagationTimeout = 2 * time.Minute // unless the provider's variables have another one
)

// txtRecord is an answer to DNS-01.
type txtRecord struct {
	name  string // with a final dot
	value string

	domain, token, answer string // what both follow from; for providers that make them themselves
}

// txtProvider changes TXT records. Others with the same name must stay: a name and its wildcard are proved at one name.
type txtProvider interface {
	add(ctx context.Context, r txtRecord) error
	remove(ctx context.Context, r txtRecord) error
}

// Solver answers the DNS-01 challenges of one order.
type Solver struct {
	*Challenge
	provider txtProvider
	client   *dnsClient
	timeout  time.Duration // until all records are visible
	added    []txtRecord   // and not removed
}

// NewSolver returns a solver for one order.
func NewSolver(o *Challenge, env func(name string) string, net Network) (*Solver, error) {
	c, err := newDNSClient(o.Resolvers, net)
	if err != nil {
		return nil, err
	}
	p, ok := dnsProviders()[o.Provider]
	if !ok {
		return nil, fmt.Errorf("no DNS provider %q", o.Provider)
	}
	provider, err := p.open(env, c)
	if err != nil {
		return nil, fmt.Errorf("DNS provider %s: %w", o.Provider, err)
	}
	timeout := environment(env).seconds(p.prefix+"_PROPAGATION_TIMEOUT", propagationTimeout)
	if lego, ok := provider.(legoProvider); ok {
		timeout = lego.timeout()
	}
	return &Solver{Challenge: o, provider: provider, client: c, timeout: timeout}, nil
}

func (d *Solver) Present(ctx context.Context, domain, answer string) (remove func(), err error) {
	sum := sha256.Sum256([]byte(answer))
	token, _, _ := strings.Cut(answer, ".")
	r := txtRecord{value: base64.RawURLEncoding.EncodeToString(sum[:]), domain: domain, token: token, answer: answer}
	if r.name, err = d.client.follow(ctx, miekg.Fqdn("_acme-challenge."+domain)); err != nil {
		return nil, err
	}
	// Some providers refuse to add a record again, which an attempt that was cut short has left.
	if err := d.provider.add(ctx, r); err != nil && d.visible(ctx, r) != nil {
		return nil, err
	}
	d.added = append(d.added, r)
	return func() {
		d.added = slices.DeleteFunc(d.added, func(other txtRecord) bool { return other == r })
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
		defer cancel()
		_ = d.provider.remove(ctx, r) // it does no harm where it stays
	}, nil
}

// Wait waits until the CA can see all records.
func (d *Solver) Wait(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, d.timeout+d.Delay)
	defer cancel()
	if p, ok := d.provider.(setProvider); ok {
		if err := p.settled(ctx); err != nil {
			return err
		}
	}
	if backoff.Sleep(ctx, d.Delay) != nil {
		return context.Cause(ctx)
	}
	if d.Unchecked {
		return nil
	}
	for _, r := range d.added {
		for {
			err := d.visible(ctx, r)
			if err == nil {
				break
			}
			if backoff.Sleep(ctx, checkPause) != nil {
				return fmt.Errorf("the record of the challenge is not visible after %s: %w", d.timeout, err)
			}
		}
	}
	return nil
}

// visible returns an error while a server does not have a record.
func (d *Solver) visible(ctx context.Context, r txtRecord) error {
	servers := d.client.servers
	if !d.SkipAuthoritative {
		var err error
		if servers, err = d.client.authorities(ctx, r.name); err != nil {
			return err
		}
	}
	for _, server := range servers {
		answer, err := d.client.askServer(ctx, server, r.name, miekg.TypeTXT)
		if err != nil {
			return err
		}
		has := func(rr miekg.RR) bool {
			txt, ok := rr.(*miekg.TXT)
			return ok && strings.Join(txt.Txt, "") == r.value
		}
		if !slices.ContainsFunc(answer.Answer, has) {
			return fmt.Errorf("%s does not have it at %s", server, r.name)
		}
	}
	return nil
}
