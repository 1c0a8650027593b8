package discovery

import (
	"context"
	"sync"
)

// maxInFlight limits the concurrent queries of a resolver; others wait.
const maxInFlight = 64

// queryKey identifies equal queries.
type queryKey struct {
	question question
	how      lookupOptions
}

// sharedQuery is a query in progress.
type sharedQuery struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when answer and err are set
	answer answer
	err    error

	waiting int // callers; guarded by queryGroup.mu; at 0 the query is cancelled
}

// queryGroup merges equal queries that are made at the same time.
type queryGroup struct {
	mu    sync.Mutex
	under map[queryKey]*sharedQuery
	slots chan struct{} // limits the queries in progress
}

func newQueryGroup() *queryGroup {
	return &queryGroup{under: make(map[queryKey]*sharedQuery), slots: make(chan struct{}, maxInFlight)}
}

// do returns the result of ask. It calls ask on a goroutine of its own, with a context that ends when all callers have
// given up.
func (f *queryGroup) do(ctx context.Context, key queryKey, ask func(context.Context) (answer, error)) (answer, error) {
	fl := f.join(key, ask)
	select {
	case <-fl.done:
		return fl.answer, fl.err
	case <-ctx.Done():
		f.release(key, fl)
		return answer{}, context.Cause(ctx)
	}
}

// join adds a caller to the query for key, and starts it if there is none.
func (f *queryGroup) join(key queryKey, ask func(context.Context) (answer, error)) *sharedQuery {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fl, ok := f.under[key]; ok {
		fl.waiting++
		return fl
	}
	ctx, cancel := context.WithCancel(context.Background())
	fl := &sharedQuery{cancel: cancel, done: make(chan struct{}), waiting: 1}
	f.under[key] = fl
	go f.run(ctx, key, fl, ask)
	return fl
}

func (f *queryGroup) run(ctx context.Context, key queryKey, fl *sharedQuery, ask func(context.Context) (answer, error)) {
	defer fl.cancel()
	select {
	case f.slots <- struct{}{}:
		fl.answer, fl.err = containQuery(key.question, func() (answer, error) { return ask(ctx) })
		<-f.slots
	case <-ctx.Done():
		fl.err = ctx.Err()
	}
	f.remove(key, fl)
	close(fl.done)
}

// remove removes the query from the group, unless another one has replaced it.
func (f *queryGroup) remove(key queryKey, fl *sharedQuery) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.under[key] == fl {
		delete(f.under, key)
	}
}

// release removes a caller that does not wait any more. A cancelled query must not get new callers.
func (f *queryGroup) release(key queryKey, fl *sharedQuery) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fl.waiting--; fl.waiting > 0 {
		return
	}
	fl.cancel()
	if f.under[key] == fl {
		delete(f.under, key)
	}
}
