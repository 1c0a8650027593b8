package etcd

import (
	"context"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	etcd "go.etcd.io/etcd/client/v3"

	"github.com/weirlb/weir/internal/provider/store"
)

// maxPending limits the bytes of the events between two reads. Beyond it, all keys are read again.
const maxPending = 4 << 20

// pending holds the events that the watch has received since the last read.
type pending struct {
	mu     sync.Mutex
	events []event
	size   int
}

type event struct {
	revision int64
	key      string
	value    *string // nil for a deletion
}

// add adds the events of a response together, so that a transaction is never taken in part.
func (p *pending) add(response *pb.WatchResponse) {
	const overhead = 64 // bytes per event
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range response.Events {
		if e.Kv == nil {
			continue
		}
		if p.size += overhead + len(e.Kv.Key) + len(e.Kv.Value); p.size > maxPending {
			return
		}
		one := event{revision: e.Kv.ModRevision, key: string(e.Kv.Key)}
		if e.Type == etcd.EventTypePut {
			one.value = new(string(e.Kv.Value))
		}
		p.events = append(p.events, one)
	}
}

func (p *pending) take() (events []event, complete bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	events, complete = p.events, p.size <= maxPending
	p.events, p.size = nil, 0
	return events, complete
}

// readEvents applies the pending events to the last content. It returns nil unless they reach etcd's current revision,
// because the event for a router's middlewares could still be on its way.
func (c *client) readEvents(ctx context.Context) (*store.Content, error) {
	current, err := c.etcd.Get(ctx, c.prefix, etcd.WithCountOnly())
	if err != nil {
		return nil, err
	}
	events, complete := c.pending.take()
	changes, revision := make(map[string]*string), c.revision
	for _, e := range events {
		if e.revision > c.revision {
			changes[strings.TrimPrefix(e.key, c.prefix)], revision = e.value, e.revision
		}
	}
	// The revision decreases if etcd is restored from a backup.
	if now := current.Header.GetRevision(); !complete || revision < now || now < c.revision {
		return nil, nil
	}
	c.revision = revision
	return c.content.With(changes)
}
