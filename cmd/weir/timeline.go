package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// window holds the flags that select events and failures by their time.
type window struct {
	since, until string
	limit        uint

	now            time.Time // parse sets the remaining fields
	maxAge, minAge time.Duration
}

func (w *window) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&w.since, "since", "", "only those since this `time`: an age such as 12h or 2d, or a local time such as 03:00")
	flags.StringVar(&w.until, "until", "", "only those up to this `time`, written as for --since")
	flags.UintVarP(&w.limit, "limit", "n", 0, "only this `number` of the latest ones")
}

func (w *window) parse() (err error) {
	w.now = time.Now()
	w.maxAge, w.minAge, err = parseWindow(w.since, w.until, w.now)
	return err
}

// latest applies --until and --limit to a list that is ordered newest first, and returns it oldest first.
func latest[T any](w *window, list []T, timeOf func(T) time.Time) []T {
	list = slices.DeleteFunc(list, func(v T) bool { return w.minAge > 0 && w.now.Sub(timeOf(v)) < w.minAge })
	if w.limit > 0 {
		list = list[:min(uint(len(list)), w.limit)]
	}
	slices.Reverse(list)
	return list
}

// parseAge returns the age of the time in a flag, or zero for an empty text.
func parseAge(flag, text string, now time.Time) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	age, _ := time.ParseDuration(text) // zero for the other forms
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		age = time.Duration(days) * 24 * time.Hour
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			age = now.Sub(t)
		}
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		if t, err := time.Parse(layout, text); err == nil {
			t = time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), 0, now.Location())
			if !t.Before(now) {
				t = t.AddDate(0, 0, -1)
			}
			age = now.Sub(t)
		}
	}
	if age <= 0 {
		return 0, fmt.Errorf(`%s %q is no time in the past: write 12h, 2d, 03:00 or "2006-01-02 15:04"`, flag, text)
	}
	return age, nil
}

// parseWindow returns the ages of --since and --until. A time of day that is still to come means yesterday, unless the
// window would then end before it begins.
func parseWindow(since, until string, now time.Time) (maxAge, minAge time.Duration, err error) {
	maxAge, sinceErr := parseAge("--since", since, now)
	minAge, untilErr := parseAge("--until", until, now)
	if err := cmp.Or(sinceErr, untilErr); err != nil || maxAge == 0 || minAge <= maxAge {
		return maxAge, minAge, err
	}
	isTimeOfDay := strings.Contains(until, ":") && !strings.Contains(until, "-")
	if isTimeOfDay && now.Add(-minAge).Day() != now.Day() {
		return maxAge, 0, nil
	}
	return 0, 0, errors.New("--until is before --since: swap them, or add the dates")
}

func printTimeline(cmd *cobra.Command, filter *admin.HistoryFilter, span *window) error {
	return call(cmd, func(ctx context.Context, c *admin.Client) error {
		t, err := c.Timeline(ctx, *filter)
		if err == nil && len(t.Events) == 0 {
			err = checkNames(ctx, c, cmd)
		}
		if err != nil {
			return err
		}
		t.Events = latest(span, t.Events, func(e admin.TimelineEvent) time.Time { return e.Time })
		if err := printResult(cmd, t, "%s", formatTimeline(t, time.Local)); err != nil {
			return err
		}
		for _, note := range timelineNotes(t.Nodes) {
			fmt.Fprintln(cmd.ErrOrStderr(), "note:", printable(note))
		}
		return nil
	})
}

func formatTimeline(t admin.Timeline, zone *time.Location) string {
	nodes, width := make([]string, len(t.Events)), 0
	for i, e := range t.Events {
		nodes[i] = printable(strings.Join(e.Nodes, ","))
		if len(e.Nodes) > 1 && len(e.Nodes) == len(t.Nodes) {
			nodes[i] = "all"
		}
		width = max(width, len(nodes[i]))
	}
	var b strings.Builder
	line := func(at, node, text string) { fmt.Fprintf(&b, "%-19s  %-*s  %s\n", at, width, node, printable(text)) }
	for i, e := range t.Events {
		impact := e.Impact
		e.Impact = ""
		line(e.Time.In(zone).Format(time.DateTime), nodes[i], describeEvent(&e.Event))
		if impact != "" {
			line("", "", impact)
		}
	}
	return b.String()
}

// describeEvent returns the text of an event, after the objects that the text does not name.
func describeEvent(e *admin.Event) string {
	text := e.Description()
	if e.By != "" {
		text += " (by " + e.By + ")"
	}
	if e.Kind == "order" || e.Service == "" {
		return text
	}
	if e.Backend == "" || e.Kind == "primary-changed" {
		return e.Service + ": " + text
	}
	return e.Service + ", " + withName(e.Backend, e.BackendName) + ": " + text
}

// timelineNotes says what a reader must know about the nodes of a timeline.
func timelineNotes(nodes []admin.TimelineNode) (notes []string) {
	for _, n := range nodes {
		if n.Error != "" {
			notes = append(notes, n.Node+" "+n.Error)
		}
		if offset := time.Duration(n.ClockOffsetSeconds * float64(time.Second)); offset != 0 {
			direction := "ahead of"
			if offset < 0 {
				direction = "behind"
			}
			notes = append(notes, fmt.Sprintf("the clock of %s is %v %s the clock of %s",
				n.Node, offset.Abs().Round(100*time.Millisecond), direction, nodes[0].Node))
		}
	}
	return notes
}
