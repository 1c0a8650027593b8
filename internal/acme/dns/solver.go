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

// Challenge configures the DNS-01 challenge. Its JSON encoding must not change, because a hash of it is stored.
type Challenge struct {
	Provider  string        // one of Providers
	Resolvers []string      // recursive resolvers as ip:port; empty means the system's resolvers
	Delay     time.Duration // wait before the first propagation check

	SkipChecks        bool `json:"Unchecked"` // skip the propagation checks
	SkipAuthoritative bool // check propagation at Resolvers, not at the zone's name servers
}

const (
	cleanUpTimeout     = time.Minute
	checkInterval      = 2 * time.Second // between propagation checks
	propagationTimeout = 2 * time.Minute // default; a provider's variables can override it
)

// txtRecord is the record that satisfies a DNS-01 challenge.
type txtRecord struct {
	name  string // fully qualified
	value string

	domain, token, keyAuth string // for providers that derive the name and value themselves
}

// txtProvider adds and removes TXT records. It must keep other records, because a domain and its wildcard share a name.
type txtProvider interface {
	add(ctx context.Context, r txtRecord) error
	remove(ctx context.Context, r txtRecord) error
}

// Solver solves the DNS-01 challenges of one order. It is not safe for concurrent use.
type Solver struct {
	*Challenge
	provider txtProvider
	client   *dnsClient
	timeout  time.Duration // limits the wait for propagation
	added    []txtRecord   // records that have not been cleaned up
}

// NewSolver opens the challenge's provider, which reads its variables with env.
func NewSolver(challenge *Challenge, env func(name string) string, net Network) (*Solver, error) {
	c, err := newDNSClient(challenge.Resolvers, net)
	if err != nil {
		return nil, err
	}
	p, ok := factories()[challenge.Provider]
	if !ok {
		return nil, fmt.Errorf("no DNS provider %q", challenge.Provider)
	}
	provider, err := p.open(env, c)
	if err != nil {
		return nil, fmt.Errorf("DNS provider %s: %w", challenge.Provider, err)
	}
	timeout := environment(env).seconds(p.prefix+"_PROPAGATION_TIMEOUT", propagationTimeout)
	if lego, ok := provider.(legoProvider); ok {
		timeout = lego.timeout()
	}
	return &Solver{Challenge: challenge, provider: provider, client: c, timeout: timeout}, nil
}

// Present creates the TXT record for a domain's challenge. cleanUp removes it.
func (s *Solver) Present(ctx context.Context, domain, keyAuth string) (cleanUp func(), err error) {
	sum := sha256.Sum256([]byte(keyAuth))
	token, _, _ := strings.Cut(keyAuth, ".")
	r := txtRecord{value: base64.RawURLEncoding.EncodeToString(sum[:]), domain: domain, token: token, keyAuth: keyAuth}
	if r.name, err = s.client.resolveCNAME(ctx, miekg.Fqdn("_acme-challenge."+domain)); err != nil {
		return nil, err
	}
	// An interrupted attempt may have left the record, and some providers refuse to add a duplicate.
	if err := s.provider.add(ctx, r); err != nil && s.checkPropagation(ctx, r) != nil {
		return nil, err
	}
	s.added = append(s.added, r)
	return func() {
		s.added = slices.DeleteFunc(s.added, func(other txtRecord) bool { return other == r })
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
		defer cancel()
		_ = s.provider.remove(ctx, r) // a leftover record is harmless
	}, nil
}

// Wait blocks until all presented records have propagated.
func (s *Solver) Wait(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout+s.Delay)
	defer cancel()
	if p, ok := s.provider.(recordSetProvider); ok {
		if err := p.waitForChanges(ctx); err != nil {
			return err
		}
	}
	if backoff.Sleep(ctx, s.Delay) != nil {
		return context.Cause(ctx)
	}
	if s.SkipChecks {
		return nil
	}
	for _, r := range s.added {
		for err := s.checkPropagation(ctx, r); err != nil; err = s.checkPropagation(ctx, r) {
			if backoff.Sleep(ctx, checkInterval) != nil {
				return fmt.Errorf("the record of the challenge is not visible after %s: %w", s.timeout, err)
			}
		}
	}
	return nil
}

// checkPropagation returns an error unless every server has the record.
func (s *Solver) checkPropagation(ctx context.Context, r txtRecord) error {
	servers := s.client.servers
	if !s.SkipAuthoritative {
		var err error
		if servers, err = s.client.authoritativeServers(ctx, r.name); err != nil {
			return err
		}
	}
	for _, server := range servers {
		resp, err := s.client.queryServer(ctx, server, r.name, miekg.TypeTXT)
		if err != nil {
			return err
		}
		has := func(rr miekg.RR) bool {
			txt, ok := rr.(*miekg.TXT)
			return ok && strings.Join(txt.Txt, "") == r.value
		}
		if !slices.ContainsFunc(resp.Answer, has) {
			return fmt.Errorf("%s does not have it at %s", server, r.name)
		}
	}
	return nil
}
