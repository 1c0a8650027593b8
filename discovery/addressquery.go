package discovery

import (
	"context"
	"errors"
	"time"
)

const (
	// maxParallel is how many address queries for one name run at the same time.
	maxParallel = 16
	// lastFamilyWait is how long to wait for each further answer once every target has an address: a slow family must not delay
	// a usable result. lastFamilyLimit is for all of them.
	lastFamilyWait  = 500 * time.Millisecond
	lastFamilyLimit = 5 * time.Second
)

var errAddressTimeout = errors.New("timeout while waiting for addresses")

// addressResult is the result of one address query.
type addressResult struct {
	key    addressKey
	answer answer
	err    error
}

// queryAddresses makes the queries in due, up to parallel at a time, and stores their answers in the cache.
func queryAddresses(ctx context.Context, b *addressCache, targets []string, due []addressKey, parallel int,
	ask func(context.Context, addressKey) (answer, error)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys, results := make(chan addressKey, len(due)), make(chan addressResult, len(due))
	left := make(map[addressKey]bool, len(due))
	for _, key := range due {
		keys <- key
		left[key] = true
	}
	close(keys)
	for range min(parallel, len(due)) {
		go func() {
			for key := range keys {
				if ctx.Err() != nil {
					return // the result is not needed any more
				}
				a, err := containQuery(key, func() (answer, error) { return ask(ctx, key) })
				results <- addressResult{key, a, err}
			}
		}()
	}
	b.collect(ctx, results, left, targets)
}

// collect stores results until none is left, until no more come for lastFamilyWait after all targets are covered, or until ctx ends.
func (b *addressCache) collect(ctx context.Context, results <-chan addressResult, left map[addressKey]bool, targets []string) {
	var enough <-chan time.Time // nil until the targets are covered
	var limit time.Time
	for len(left) > 0 {
		select {
		case r := <-results:
			delete(left, r.key)
			if r.err != nil {
				b.fail(r.key, r.err)
			} else {
				b.store(r.key, addressList{r.answer.addrs, r.answer.ttl}, r.answer.reliable, time.Now())
			}
			if limit.IsZero() && b.covered(targets, time.Now()) {
				limit = time.Now().Add(lastFamilyLimit)
			}
			if !limit.IsZero() {
				enough = time.After(min(lastFamilyWait, time.Until(limit)))
			}
		case <-enough:
			b.failAll(left, errAddressTimeout)
			return
		case <-ctx.Done():
			b.failAll(left, ctx.Err())
			return
		}
	}
}

func (b *addressCache) failAll(keys map[addressKey]bool, err error) {
	for key := range keys {
		b.fail(key, err)
	}
}
