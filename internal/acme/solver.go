package acme

import (
	"context"
	"slices"
	"time"

	lego "github.com/go-acme/lego/v5/acme"

	"github.com/weirlb/weir/internal/acme/dns"
	"github.com/weirlb/weir/internal/backoff"
)

// The kinds of challenges (RFC 8555, section 8, and RFC 8737).
const (
	http01    = "http-01"
	tlsALPN01 = "tls-alpn-01"
	dns01     = "dns-01"
)

// presenter makes an answer available, wherever the CA may ask for it. remove takes it away.
type presenter func(ctx context.Context, name, answer string) (remove func(), err error)

// solver answers challenges of one kind.
type solver struct {
	kind    string
	present presenter
	// settle returns when the CA can see all answers.
	settle func(ctx context.Context) error
}

type solvers []*solver

// choose returns the first solver whose challenge the CA offers, nil if there is none.
func (all solvers) choose(auth lego.Authorization) (*solver, lego.Challenge) {
	for _, s := range all {
		if i := slices.IndexFunc(auth.Challenges, func(c lego.Challenge) bool { return c.Type == s.kind }); i >= 0 {
			return s, auth.Challenges[i]
		}
	}
	return nil, lego.Challenge{}
}

// solversOf returns the solvers that a resolver is configured to use, for one order.
func solversOf(r *Resolver, here map[string]presenter, nodes *sharing, env func(string) string, net Network) (all solvers, err error) {
	if r.TLSALPN != nil {
		all = append(all, &solver{tlsALPN01, nodes.everywhere(tlsALPN01, here[tlsALPN01]), delay(r.TLSALPN.Delay)})
	}
	if r.HTTP != nil {
		all = append(all, &solver{http01, nodes.everywhere(http01, here[http01]), delay(r.HTTP.Delay)})
	}
	if r.DNS != nil {
		s, err := dns.NewSolver(r.DNS, env, dns.Network{Dial: net.Dial, Proxy: net.Proxy})
		if err != nil {
			return nil, err
		}
		all = append(all, &solver{dns01, s.Present, s.Wait})
	}
	return all, nil
}

// delay returns a function that waits for d. If its context ends first, it returns the cause, such as errTimeout.
func delay(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		if backoff.Sleep(ctx, d) != nil {
			return context.Cause(ctx)
		}
		return nil
	}
}
