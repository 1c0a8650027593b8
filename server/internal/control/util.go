package control

import (
	"log/slog"
	"maps"
	"os"
	"reflect"
	"slices"
	"time"
)

// Earlier returns the earlier of two times, ignoring a zero time.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Hostname returns the name that identifies this process in responses if it is not in a cluster.
func Hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "this weir"
	}
	return name
}

// WarnPolling returns a callback that logs that files are polled because inotify is unavailable.
func WarnPolling(log *slog.Logger, files string) func(error) {
	return func(err error) {
		log.Warn("inotify is not available, polling "+files+" instead; raise fs.inotify.max_user_instances",
			"error", err)
	}
}

// SortedKeys returns the keys of a map in ascending order.
func SortedKeys[V any](m map[string]V) []string {
	keys := slices.AppendSeq(slices.Grow([]string(nil), len(m)), maps.Keys(m))
	slices.Sort(keys)
	return keys
}

// Equal reports whether two values, usually parts of plans, are deeply equal.
func Equal[T any](a, b T) bool { return reflect.DeepEqual(a, b) }
