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

// zoneFor returns what find has for the longest ending of a name, and that ending.
func zoneFor(name string, find func(zone string) (id string, err error)) (zone, id string, err error) {
	for _, start := range miekg.Split(name) {
		if id, err := find(name[start:]); id != "" || err != nil {
			return name[start:], id, err
		}
	}
	return "", "", fmt.Errorf("the account at the DNS provider has no zone for %s", name)
}

// until asks again and again whether changes are everywhere.
func until(ctx context.Context, pause time.Duration, done func() (bool, error)) error {
	for {
		ok, err := done()
		if ok || err != nil {
			return err
		}
		if backoff.Sleep(ctx, pause) != nil {
			return fmt.Errorf("the servers of the DNS provider do not have the record yet: %w", context.Cause(ctx))
		}
	}
}
