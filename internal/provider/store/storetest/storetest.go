// Package storetest has helpers for the tests of all stores.
package storetest

import (
	"context"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider/store"
)

// Opened fails the test if err is not nil. Otherwise, it closes s at the end of the test.
func Opened(t *testing.T, s store.System, err error) store.System {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// Read returns everything that s holds.
func Read(t *testing.T, s store.System) *store.Content {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := s.Read(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Notices could not distinguish a periodic read from a notification.
func init() { store.ResyncInterval = time.Hour }

// Notices checks that a change ends a Wait, and returns the new content.
func Notices(t *testing.T, s store.System, what string, change func()) *store.Content {
	t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- s.Wait(t.Context()) }()
	change()
	select {
	case err := <-ended:
		if err != nil {
			t.Errorf("%s: the wait fails: %v", what, err)
		}
	case <-time.After(time.Minute):
		t.Fatalf("%s: the wait does not end", what)
	}
	return Read(t, s)
}
