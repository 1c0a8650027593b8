// Package dns solves DNS-01 challenges (RFC 8555, section 8.4). A [Solver] creates TXT records through a DNS provider,
// waits until they have propagated, and removes them. It uses lego's providers, with the same names and
// environment variables as in Traefik.
package dns

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-acme/lego/v5/challenge"
	"github.com/go-acme/lego/v5/challenge/dns01"
	miekg "github.com/miekg/dns"

	"github.com/weirlb/weir/internal/backoff"
)

// Challenge configures the DNS-01 challenge. Its JSON encoding must not change, because a hash of it is stored.
type Challenge struct {
	Provider  string        // see CheckProvider
	Resolvers []string      // recursive resolvers as ip:port; empty means the system's resolvers
	Delay     time.Duration // wait before the first propagation check

	SkipChecks        bool `json:"Unchecked"` // skip the propagation checks
	SkipAuthoritative bool // check propagation at Resolvers, not at the zone's name servers
}

const (
	cleanUpTimeout     = time.Minute
	checkInterval      = 2 * time.Second // default time between propagation checks
	propagationTimeout = 2 * time.Minute // default; a provider's variables can override it
)

// txtRecord is the record that satisfies a DNS-01 challenge.
type txtRecord struct {
	name  string // fully qualified
	value string

	domain, token, keyAuth string // providers derive the name and value from these
}

// Solver solves the DNS-01 challenges of one order. It is not safe for concurrent use.
type Solver struct {
	*Challenge
	provider challenge.Provider
	client   *dnsClient
	timeout  time.Duration // limits the wait for propagation
	interval time.Duration // between propagation checks
	added    []txtRecord   // records that have not been cleaned up
}

// NewSolver opens the challenge's provider, which reads the environment. dial is used for the propagation checks.
func NewSolver(ctx context.Context, c *Challenge, dial Dialer) (*Solver, error) {
	if hint, err := CheckProvider(c.Provider); err != nil {
		return nil, fmt.Errorf("%w: %s", err, hint)
	}
	client, err := newDNSClient(c.Resolvers, dial)
	if err != nil {
		return nil, err
	}
	s := &Solver{Challenge: c, client: client, timeout: propagationTimeout, interval: checkInterval}
	err = s.call(ctx, func(ctx context.Context) (err error) {
		s.provider, err = factories()[currentName(c.Provider)](ctx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("DNS provider %s: %w", c.Provider, err)
	}
	if p, ok := s.provider.(challenge.ProviderTimeout); ok {
		timeout, interval := p.Timeout()
		if timeout > 0 && timeout != dns01.DefaultPropagationTimeout { // weir's default is longer
			s.timeout = timeout
		}
		s.interval = cmp.Or(interval, checkInterval)
	}
	return s, nil
}

// Sequential reports whether each record must be cleaned up before the next is presented, and the pause in between.
func (s *Solver) Sequential() (pause time.Duration, ok bool) {
	if p, ok := s.provider.(interface{ Sequential() time.Duration }); ok {
		return p.Sequential(), true
	}
	return 0, false
}

// TimePerName returns how long the challenge for one name may take.
func (s *Solver) TimePerName() time.Duration {
	pause, _ := s.Sequential()
	return s.Delay + s.timeout + pause
}

// Present creates the TXT record for a domain's challenge. cleanUp removes it.
func (s *Solver) Present(ctx context.Context, domain, keyAuth string) (cleanUp func(), err error) {
	token, _, _ := strings.Cut(keyAuth, ".")
	release := useResolvers(s.client.servers)
	info := dns01.GetChallengeInfo(ctx, domain, keyAuth)
	release()
	r := txtRecord{name: info.EffectiveFQDN, value: info.Value, domain: domain, token: token, keyAuth: keyAuth}
	endTurn, err := s.awaitTurn(ctx, r)
	if err != nil {
		return nil, err
	}
	// An interrupted attempt may have left the record, and some providers refuse to add a duplicate.
	if err := s.change(ctx, r, s.provider.Present); err != nil && s.checkPropagation(ctx, r) != nil {
		endTurn()
		return nil, err
	}
	s.added = append(s.added, r)
	return func() {
		defer endTurn()
		s.added = slices.DeleteFunc(s.added, func(other txtRecord) bool { return other == r })
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTimeout)
		defer cancel()
		_ = s.change(ctx, r, s.provider.CleanUp) // a leftover record is harmless
	}, nil
}

// These locks coordinate concurrent orders, such as those for a name and for its wildcard.
var (
	turns   locks // held while a record of a sequential provider exists
	changes locks // held during a change, because many providers read and then replace all records of a name
)

// awaitTurn waits until a sequential provider can add a record without replacing another order's record.
func (s *Solver) awaitTurn(ctx context.Context, r txtRecord) (end func(), err error) {
	switch _, sequential := s.Sequential(); {
	case !sequential:
		return func() {}, nil
	case currentName(s.Provider) == "dnsupdate": // replaces only records with the same name
		return turns.lock(ctx, r.name)
	}
	return turns.lock(ctx, currentName(s.Provider))
}

// change calls the provider's method Present or CleanUp.
func (s *Solver) change(ctx context.Context, r txtRecord,
	method func(ctx context.Context, domain, token, keyAuth string) error) error {
	unlock, err := changes.lock(ctx, r.name)
	if err != nil {
		return err
	}
	defer unlock()
	return s.call(ctx, func(ctx context.Context) error { return method(ctx, r.domain, r.token, r.keyAuth) })
}

// Wait blocks until all presented records have propagated.
func (s *Solver) Wait(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout+s.Delay)
	defer cancel()
	if backoff.Sleep(ctx, s.Delay) != nil {
		return context.Cause(ctx)
	}
	if s.SkipChecks {
		return nil
	}
	for _, r := range s.added {
		for err := s.checkPropagation(ctx, r); err != nil; err = s.checkPropagation(ctx, r) {
			if backoff.Sleep(ctx, s.interval) != nil {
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
