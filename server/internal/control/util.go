package control

import (
	"log/slog"
	"maps"
	"os"
	"reflect"
	"slices"
	"time"
)

// Earlier returns the earlier of two times; a zero time is ignored.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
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

// HostName identifies this process in replies if it is not in a cluster.
func HostName() string {
	name, err := os.Hostname()
	if err != nil {
		return "this weir"
	}
	return name
}

// WarnPolling returns a function that logs that changes are found by polling, because inotify is not available.
func WarnPolling(log *slog.Logger, files string) func(error) {
	return func(err error) {
		log.Warn("inotify is not available, polling "+files+" instead; raise fs.inotify.max_user_instances", "error", err)
	}
}

// SortedKeys returns the keys in order, so that equal maps give equal results.
func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// Same reports whether two parts of plans are equal.
func Same[T any](a, b T) bool { return reflect.DeepEqual(a, b) }
