package consul

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/jsondiff"
)

// maxPreview limits the services that Preview reads.
const maxPreview = 32

// serviceTags has the tags of all instances, by service.
type serviceTags map[string][]string

// sameTags compares two sets of tags. Consul's order may differ in each response.
func sameTags(a, b []string) bool {
	set := func(tags []string) []string { return slices.Compact(slices.Sorted(slices.Values(tags))) }
	return slices.Equal(a, b) || slices.Equal(set(a), set(b))
}

// tagChanges compares the responses of the blocking query for the services.
type tagChanges struct {
	split *jsondiff.Document // the last response
	tags  serviceTags        // its content

	mu      sync.Mutex
	changed serviceTags // the services with new tags since the last take; nil after any other change
}

// observe records a response. Only one goroutine may call it.
func (c *tagChanges) observe(text string) {
	old, split := c.tags, jsondiff.Split(text, "{")
	removed, added, partial := jsondiff.Diff(c.split, split)
	if partial {
		old = nil
		_ = json.Unmarshal(removed, &old) // these members were decoded before
	} else {
		added, c.tags = []byte(text), make(serviceTags, len(old))
	}
	var now serviceTags
	if c.split = split; json.Unmarshal(added, &now) != nil { // List reports the error
		c.split, now = nil, nil
	}
	maps.Copy(c.tags, now)
	gone := false
	for name, tags := range old {
		if current, ok := now[name]; !ok {
			delete(c.tags, name)
			gone = true
		} else if sameTags(tags, current) {
			delete(now, name)
		}
	}
	if gone {
		now = nil
	}
	c.add(now)
}

// add records services with new tags. No services means another kind of change.
func (c *tagChanges) add(services serviceTags) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.changed == nil || len(services) == 0 || len(c.changed)+len(services) > maxPreview {
		c.changed = nil
		return
	}
	maps.Copy(c.changed, services)
}

func (c *tagChanges) take() (changed serviceTags) {
	c.mu.Lock()
	defer c.mu.Unlock()
	changed, c.changed = c.changed, make(serviceTags)
	return changed
}

var errNoPreview = errors.New("the whole catalog must be read")

// Preview reads only the services with new tags. It cannot replace List, because the same response may stand for other
// changes too, such as another instance with the same tags.
func (c *catalog) Preview(ctx context.Context) ([]provider.Object, bool) {
	changed := c.changes.take() // empty if the last list already has the change, which must not end the previews
	if changed == nil || c.services <= fewServices {
		return nil, false
	}
	read := func(ctx context.Context, service string) ([]provider.Object, error) {
		if !c.Tags.MayUse(changed[service]) {
			return nil, errNoPreview
		}
		list, err := c.instances(ctx, service)
		var tags []string
		for _, i := range list {
			tags = append(tags, i.Service.Tags...)
		}
		if !sameTags(tags, changed[service]) { // a later change, which may have moved a router to another service
			return nil, errNoPreview
		}
		return c.objects(service, list), err
	}
	return c.parts.Update(ctx, slices.Collect(maps.Keys(changed)), read)
}
