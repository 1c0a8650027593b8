package dns

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/weirlb/weir/internal/backoff"
)

// txtSet is all TXT records of a name.
type txtSet struct {
	records []string                                          // as the provider writes them
	replace func(ctx context.Context, records []string) error // none = remove them
}

// setAPI is a DNS provider that changes all TXT records of a name together.
type setAPI interface {
	set(ctx context.Context, name string) (txtSet, error)
	record(value string) string        // as the provider writes it
	settled(ctx context.Context) error // returns when all servers have the changes
}

// setProvider changes single records of such a provider.
type setProvider struct{ setAPI }

// changingSets is held while a set is read and replaced: a name and its wildcard may be ordered at the same time.
var changingSets sync.Mutex

func (p setProvider) add(ctx context.Context, r txtRecord) error    { return p.change(ctx, r, true) }
func (p setProvider) remove(ctx context.Context, r txtRecord) error { return p.change(ctx, r, false) }

func (p setProvider) change(ctx context.Context, r txtRecord, wanted bool) error {
	changingSets.Lock()
	defer changingSets.Unlock()
	own := p.record(r.value)
	for try := 1; ; try++ {
		all, err := p.set(ctx, r.name)
		if err != nil || slices.Contains(all.records, own) == wanted {
			return err
		}
		next := slices.DeleteFunc(slices.Clone(all.records), func(other string) bool { return other == own })
		if wanted {
			next = append(next, own)
		}
		err = all.replace(ctx, next)
		if try == 3 || !hasStatus(err, http.StatusConflict, http.StatusPreconditionFailed) { // another program has changed the set
			return err
		}
	}
}

// zoneFor returns the ID that find has for the longest ending of a name.
func zoneFor(name string, find func(zone string) (id string, err error)) (string, error) {
	for _, start := range miekg.Split(name) {
		if id, err := find(name[start:]); id != "" || err != nil {
			return id, err
		}
	}
	return "", fmt.Errorf("the account at the DNS provider has no zone for %s", name)
}

// pendingChanges are the changes that may not have reached all of a provider's name servers.
type pendingChanges struct {
	urls     []string
	interval time.Duration // between requests for the status of a change
}

// wait polls each change until it is done.
func (c *pendingChanges) wait(ctx context.Context, isDone func(url string) (bool, error)) error {
	for len(c.urls) > 0 {
		switch done, err := isDone(c.urls[0]); {
		case err != nil:
			return err
		case done:
			c.urls = c.urls[1:]
		case backoff.Sleep(ctx, c.interval) != nil:
			return fmt.Errorf("the servers of the DNS provider do not have the record yet: %w", context.Cause(ctx))
		}
	}
	return nil
}
