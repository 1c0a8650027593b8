package docker

import (
	"context"
	"strings"
	"time"
)

const (
	// maxSameSecond is the largest number of containers of one second whose exact creation times weir asks for.
	maxSameSecond = 64
	// exactTimesTimeout limits how long these requests can delay an update of the routes.
	exactTimesTimeout = 2 * time.Second
)

// creationTimes holds the exact creation times of containers, by ID. A zero time means that the daemon did not give it.
//
// The older container wins a conflict, but lists have creation times in whole seconds only.
type creationTimes map[string]time.Time

// refine sets the exact creation time of the labeled containers that were created in the same second as another one. It
// inspects each container at most once, and returns the times to pass to the next call.
func (known creationTimes) refine(ctx context.Context, c *client, all []container) creationTimes {
	bySecond := make(map[int64][]*container)
	for i := range all {
		if all[i].hasRoutingLabels() {
			bySecond[all[i].Created] = append(bySecond[all[i].Created], &all[i])
		}
	}
	ctx, cancel := context.WithTimeout(ctx, exactTimesTimeout)
	defer cancel()
	next := make(creationTimes)
	for _, group := range bySecond {
		for _, of := range group {
			exact, asked := known[of.ID]
			if !asked {
				if len(group) == 1 || len(group) > maxSameSecond || ctx.Err() != nil {
					continue
				}
				details := container{entry: entry{ID: of.ID}}
				_ = c.inspect(ctx, &details) // a socket proxy may refuse, and then the names decide
				exact = details.exactCreated
			}
			next[of.ID], of.exactCreated = exact, exact
		}
	}
	return next
}

func (c *container) hasRoutingLabels() bool {
	for label := range c.Labels {
		prefix, _, _ := strings.Cut(label, ".")
		if strings.EqualFold(prefix, "traefik") || strings.EqualFold(prefix, "weir") {
			return true
		}
	}
	return false
}

// created returns the creation time, as exactly as it is known.
func (c *container) created() time.Time {
	if c.exactCreated.Unix() == c.Created {
		return time.Unix(c.Created, int64(c.exactCreated.Nanosecond()))
	}
	return time.Unix(c.Created, 0)
}
