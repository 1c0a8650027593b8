package store

import (
	"fmt"
	"iter"
	"maps"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Content is the data of a system: either keys or a document.
type Content struct {
	Keys     map[string]string // relative to the root key, such as http/routers/shop/rule
	Document dynamic.Tree      // while the document is unchanged, Read must return the same *Content

	size int // bytes of keys and values

	log    *[]string // the keys that With has changed, shared by all contents that follow from one another; may be nil
	logged int       // the length of log when this content was created
}

// maxSize bounds the keys and values of a system in bytes. 5,000 services have about 3 MB.
const maxSize = 64 << 20

// Put adds a key. It returns an error if the content exceeds the size limit.
func (c *Content) Put(key, value string) error {
	if c.Keys == nil {
		c.Keys = make(map[string]string)
	}
	c.Keys[key] = value
	if c.size += len(key) + len(value); c.size > maxSize {
		return fmt.Errorf("its keys and values have more than %d MiB", maxSize>>20)
	}
	return nil
}

// maxLog limits the keys in a log. Contents with different logs are compared key by key.
const maxLog = 10000

// With returns a copy with changed values, in which nil deletes a key. Comparing such copies is cheap. Only the latest
// copy may be changed again.
func (c *Content) With(changes map[string]*string) (*Content, error) {
	if len(changes) == 0 {
		return c, nil
	}
	if c.log == nil || c.logged > maxLog {
		c.log, c.logged = new([]string), 0
	}
	next := &Content{Keys: maps.Clone(c.Keys), size: c.size, log: c.log}
	for key := range changes {
		*c.log = append(*c.log, key)
		if c.has(key) {
			next.size -= len(key) + len(c.Keys[key])
			delete(next.Keys, key)
		}
	}
	next.logged = len(*c.log)
	for key, value := range changes {
		if value == nil {
			continue
		}
		if err := next.Put(key, *value); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// Replace is like With. It deletes some keys, and then sets the keys of added.
func (c *Content) Replace(deleted iter.Seq[string], added *Content) (*Content, error) {
	changes := make(map[string]*string)
	for key := range deleted {
		changes[key] = nil
	}
	for key, value := range added.Keys {
		changes[key] = &value
	}
	return c.With(changes)
}

func (c *Content) has(key string) bool {
	_, ok := c.Keys[key]
	return ok
}

// changedKeys returns the keys that have different values in two contents, or that only one of them has.
func (c *Content) changedKeys(other *Content) map[string]bool {
	changed := make(map[string]bool)
	if c.log != nil && c.log == other.log {
		for _, key := range (*c.log)[min(c.logged, other.logged):max(c.logged, other.logged)] {
			if c.has(key) != other.has(key) || c.Keys[key] != other.Keys[key] {
				changed[key] = true
			}
		}
		return changed
	}
	for key, value := range c.Keys {
		if theirs, ok := other.Keys[key]; !ok || theirs != value {
			changed[key] = true
		}
	}
	for key := range other.Keys {
		if !c.has(key) {
			changed[key] = true
		}
	}
	return changed
}

func (c *Content) equal(other *Content) bool {
	switch {
	case c == other || other == nil || c.Document != nil || other.Document != nil:
		return c == other
	case c.log == nil:
		return maps.Equal(c.Keys, other.Keys)
	}
	return len(c.changedKeys(other)) == 0
}
