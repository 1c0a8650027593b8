package redis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/store"
)

// Beyond these limits, all keys are read again.
const (
	maxChanged   = 10_000 // keys between two reads
	maxKeyLength = 1024   // bytes
	maxAttempts  = 3      // to read the changed keys while no further key changes
)

// channel returns the name of the channel with the notifications for a key or pattern.
func (c *client) channel(key string) string {
	return fmt.Sprintf("__keyspace@%d__:%s", c.options.DB, key)
}

// note records the key of a notification, which has the form [pmessage PATTERN CHANNEL COMMAND].
func (c *client) note(message []string) {
	if len(message) == 4 && len(c.changed) < maxChanged {
		if key, ok := strings.CutPrefix(message[2], c.channel(c.options.Root+"/")); ok && len(key) <= maxKeyLength {
			c.changed[key] = true
			return
		}
	}
	c.content = nil
}

// catchUp receives the notifications for all completed writes, and reports whether there were any. It repeats the
// subscription, whose confirmation arrives after them. Unlike PING, that needs no further permission.
func (c *client) catchUp(ctx context.Context) (notified bool, err error) {
	reply, err := c.events.do(ctx, "PSUBSCRIBE", c.channel(c.pattern()))
	for ; err == nil; reply, err = c.events.receive() {
		message := fields(reply)
		if len(message) == 0 || message[0] != "pmessage" {
			break
		}
		c.note(message)
		notified = true
	}
	return notified, err
}

// readChanged applies the notified changes to the last content. It returns nil if all keys must be read.
func (c *client) readChanged(ctx context.Context) (*store.Content, error) {
	var current *store.Content
	var witness []string
	for attempts := 0; ; attempts++ {
		notified, err := c.catchUp(ctx)
		if err != nil || c.content == nil || (notified && attempts == maxAttempts) {
			return nil, err
		}
		if attempts > 0 && !notified { // otherwise, current could have only a part of a transaction
			break
		}
		current, witness = new(store.Content), c.witness()
		keys := slices.AppendSeq(slices.Clone(witness), maps.Keys(c.changed))
		for i, key := range keys {
			keys[i] = c.options.Root + "/" + key
		}
		if err := c.values(ctx, current, keys); err != nil {
			return nil, err
		}
	}
	if len(witness) == 0 {
		return nil, nil
	}
	if value, ok := current.Keys[witness[0]]; !ok || value != c.content.Keys[witness[0]] {
		return nil, nil
	}
	changes := make(map[string]*string)
	for key := range c.changed {
		changes[key] = nil
		if value, ok := current.Keys[key]; ok {
			changes[key] = &value
		}
	}
	return c.content.With(changes)
}

// witness returns at most one key without a notification. FLUSHDB sends no notifications, but removes that key.
func (c *client) witness() []string {
	for key := range c.content.Keys {
		if !c.changed[key] {
			return []string{key}
		}
	}
	return nil
}
