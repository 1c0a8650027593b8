package dns

import (
	"context"
	"time"

	"github.com/go-acme/lego/v5/challenge"
	legodns "github.com/go-acme/lego/v5/challenge/dns01"
)

// legoProvider makes the record from the domain itself, and reads its variables from the environment.
type legoProvider struct{ challenge.Provider }

func (p legoProvider) add(ctx context.Context, r txtRecord) error {
	return p.Present(ctx, r.domain, r.token, r.answer)
}

func (p legoProvider) remove(ctx context.Context, r txtRecord) error {
	return p.CleanUp(ctx, r.domain, r.token, r.answer)
}

// timeout returns how long records may take until they are visible.
func (p legoProvider) timeout() time.Duration {
	if own, ok := p.Provider.(challenge.ProviderTimeout); ok {
		timeout, _ := own.Timeout()
		return max(timeout, propagationTimeout)
	}
	return propagationTimeout
}

// openLego returns a function that opens a provider of lego's. They look for zones at the DNS servers of the last one that was opened:
// the library has one client for the process.
func openLego[P challenge.Provider](open func() (P, error)) dnsProvider {
	return dnsProvider{open: func(_ environment, c *dnsClient) (txtProvider, error) {
		p, err := open()
		if err != nil {
			return nil, err
		}
		legodns.SetDefaultClient(legodns.NewClient(&legodns.Options{RecursiveNameservers: c.servers}))
		return legoProvider{p}, nil
	}}
}
