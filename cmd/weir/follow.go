package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
)

const (
	followInterval = 200 * time.Millisecond
	// maxSeenEvents covers the events of two processes, because the old process returns after a failed upgrade.
	maxSeenEvents = 2000
)

// followEvents prints events until the command's context ends. Only the first request must succeed.
func followEvents(cmd *cobra.Command, filter *admin.HistoryFilter) error {
	var feed eventFeed
	err := call(cmd, func(ctx context.Context, c *admin.Client) error {
		feed = eventFeed{client: c, filter: *filter}
		events, err := feed.next(ctx)
		if err == nil && len(events) == 0 {
			err = checkNames(ctx, c, cmd)
		}
		return cmp.Or(err, printEvents(cmd, events))
	})
	for failing := false; err == nil && backoff.Sleep(cmd.Context(), followInterval) == nil; {
		events, pollErr := feed.next(cmd.Context())
		if hasStatus(pollErr, http.StatusUnauthorized, http.StatusForbidden) {
			return pollErr
		}
		if pollErr != nil && !failing {
			fmt.Fprintf(cmd.ErrOrStderr(), "weir: %v; retrying\n", pollErr)
		}
		failing, err = pollErr != nil, printEvents(cmd, events)
	}
	return err
}

func printEvents(cmd *cobra.Command, events []admin.Event) error {
	for _, e := range events {
		line := printable(fmt.Sprintf("%s  %-12s  %s  %s  %s", e.Time.Format(time.RFC3339), e.Kind,
			cmp.Or(e.Service, "-"), cmp.Or(e.Backend, "-"), e.Description()))
		if wantsJSON(cmd) {
			text, _ := json.Marshal(e) // it was decoded from JSON
			line = string(text)
		} else if e.By != "" {
			line += " (by " + printable(e.By) + ")"
		}
		if _, err := fmt.Fprintln(cmd.OutOrStdout(), line); err != nil {
			return err
		}
	}
	return nil
}

// eventKey identifies an event. The ID alone does not, because each process counts from 1.
type eventKey struct {
	id   uint64
	time int64
}

func keyOfEvent(e admin.Event) eventKey { return eventKey{e.ID, e.Time.UnixNano()} }

// eventFeed polls for events.
type eventFeed struct {
	client *admin.Client
	filter admin.HistoryFilter
	newest eventKey // of the last response
	seen   []eventKey
}

// next returns the events that it has not returned before, oldest first.
func (f *eventFeed) next(ctx context.Context) (fresh []admin.Event, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	recent := f.filter
	recent.After = max(f.newest.id, 1) - 1 // the response includes the newest known event if the process is the same
	events, err := f.client.Events(ctx, recent)
	if err == nil && recent.After > 0 && (len(events) == 0 || keyOfEvent(events[len(events)-1]) != f.newest) {
		f.newest = eventKey{}
		events, err = f.client.Events(ctx, f.filter)
	}
	for _, e := range slices.Backward(events) {
		if f.newest = keyOfEvent(e); !slices.Contains(f.seen, f.newest) {
			fresh, f.seen = append(fresh, e), append(f.seen, f.newest)
		}
	}
	f.seen = f.seen[max(len(f.seen)-maxSeenEvents, 0):]
	return fresh, err
}
