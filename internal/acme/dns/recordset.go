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

// recordSet is all TXT records of a name.
type recordSet struct {
	records []string                                          // in the provider's format
	replace func(ctx context.Context, records []string) error // deletes the set if records is empty
}

// recordSetAPI is a DNS provider that changes all TXT records of a name at once.
type recordSetAPI interface {
	getSet(ctx context.Context, name string) (recordSet, error)
	format(value string) string               // converts a value to the provider's format
	waitForChanges(ctx context.Context) error // blocks until all of the provider's name servers have the changes
}

// recordSetProvider implements txtProvider on top of a recordSetAPI.
type recordSetProvider struct{ recordSetAPI }

// recordSetMu is held while a set is read and replaced, because a name and its wildcard may be ordered concurrently.
var recordSetMu sync.Mutex

func (p recordSetProvider) add(ctx context.Context, r txtRecord) error { return p.change(ctx, r, true) }
func (p recordSetProvider) remove(ctx context.Context, r txtRecord) error {
	return p.change(ctx, r, false)
}

func (p recordSetProvider) change(ctx context.Context, r txtRecord, present bool) error {
	recordSetMu.Lock()
	defer recordSetMu.Unlock()
	record := p.format(r.value)
	for try := 1; ; try++ {
		set, err := p.getSet(ctx, r.name)
		if err != nil || slices.Contains(set.records, record) == present {
			return err
		}
		next := slices.DeleteFunc(slices.Clone(set.records), func(other string) bool { return other == record })
		if present {
			next = append(next, record)
		}
		err = set.replace(ctx, next)
		// Retry if another program changed the set concurrently.
		if try == 3 || !hasStatus(err, http.StatusConflict, http.StatusPreconditionFailed) {
			return err
		}
	}
}

// findZoneID calls find for each suffix of a name, longest first, and returns the first ID.
func findZoneID(name string, find func(zone string) (id string, err error)) (string, error) {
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
