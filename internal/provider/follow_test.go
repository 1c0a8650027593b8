package provider

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// fakeSystem answers with a number of objects; -1 = an error.
type fakeSystem struct {
	objects, lists, closed atomic.Int64
	changed                chan error
	slow                   atomic.Bool // the next list takes a minute
}

func (s *fakeSystem) List(context.Context) ([]Object, error) {
	s.lists.Add(1)
	if s.slow.Swap(false) {
		time.Sleep(time.Minute)
	}
	if s.objects.Load() < 0 {
		return nil, errors.New("broken")
	}
	all := make([]Object, s.objects.Load())
	for i := range all {
		all[i].Name = fmt.Sprint(i)
	}
	return all, nil
}

func (s *fakeSystem) Watch(context.Context) (<-chan error, error) { return s.changed, nil }
func (s *fakeSystem) Close()                                      { s.closed.Add(1) }

// followed runs Follow in virtual time. last returns what was emitted last: the number of objects, or the error.
func followed(t *testing.T, schedule Schedule, test func(s *fakeSystem, last func() string)) {
	weirtest.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := &fakeSystem{changed: make(chan error)}
		var last atomic.Value // a string
		go Follow(ctx, schedule, func() (System, error) { return s, nil }, func(all []Object, err error) {
			text := fmt.Sprint(len(all))
			if all == nil {
				text = err.Error()
			} else if err != nil {
				text += ": " + err.Error()
			}
			last.Store(text)
		})
		test(s, func() string { synctest.Wait(); return last.Load().(string) })
	})
}

func TestFollow(t *testing.T) {
	followed(t, Schedule{Every: time.Hour, Gap: time.Second}, func(s *fakeSystem, last func() string) {
		if got := last(); got != "0" {
			t.Errorf("at first: %s", got)
		}
		s.objects.Store(2)
		s.changed <- nil
		if got := last(); got != "2" {
			t.Errorf("after a change: %s", got)
		}

		// A failure is told, and the system is asked more and more seldom.
		s.objects.Store(-1)
		s.changed <- nil
		time.Sleep(time.Minute)
		if got, lists, closed := last(), s.lists.Load(), s.closed.Load(); got != "broken" || lists > 12 || closed < 5 {
			t.Errorf("after a minute without an answer: %s, %d lists, closed %d times", got, lists, closed)
		}
		s.objects.Store(3)
		time.Sleep(maxBackoff + time.Second)
		if got := last(); got != "3" {
			t.Errorf("when it answers again: %s", got)
		}

		closed := s.closed.Load()
		s.changed <- errors.New("the subscription has ended")
		if got := last(); !strings.Contains(got, "subscription") {
			t.Errorf("at the end of a subscription: %s", got)
		}
		time.Sleep(maxBackoff + time.Second)
		if got := last(); got != "3" || s.closed.Load() != closed+1 {
			t.Errorf("after the end of a subscription: %s, closed %d times more", got, s.closed.Load()-closed)
		}
	})
}

func TestObjectsThatASystemHasLost(t *testing.T) {
	followed(t, Schedule{Every: 10 * time.Second, Forgetful: true}, func(s *fakeSystem, last func() string) {
		expect := func(when string, objects int64, after time.Duration, want string) {
			t.Helper()
			s.objects.Store(objects)
			time.Sleep(after)
			if got := last(); !strings.HasPrefix(got, want) {
				t.Errorf("%s: %s, want %s", when, got, want)
			}
		}
		expect("at first", minLost, time.Minute, "5")
		expect("all vanish", 0, time.Minute, "5: 5 of 5 instances are missing")
		expect("most are back", 4, time.Minute, "5: 1 of 5 instances are missing")
		expect("all are back", 5, time.Minute, "5")
		expect("few are left", 1, time.Minute, "1")
		expect("the last one ends", 0, time.Minute, "0")

		expect("two start", 2, time.Minute, "2")
		expect("the system is away for ten minutes", -1, 10*time.Minute, "broken")
		expect("it comes back empty", 0, time.Minute, "2: 2 of 2 instances are missing")
		expect("it stays so", 0, lostGrace, "0")
	})
}

func TestSlowListIsReported(t *testing.T) {
	followed(t, Schedule{Every: 15 * time.Second}, func(s *fakeSystem, last func() string) {
		last()
		s.slow.Store(true)
		for _, want := range []string{"no complete response", "0"} {
			time.Sleep(45 * time.Second)
			if !strings.HasPrefix(last(), want) {
				t.Errorf("got %q, want %q", last(), want)
			}
		}
	})
}
