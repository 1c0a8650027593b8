package nat

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestChangeWaitsForItsRules(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		const loadTime = time.Minute
		s := newSimulation(t, 0)
		s.f.done = make(chan struct{})
		load := s.f.kernel.replaceTable
		s.f.kernel.replaceTable = func(all []Service, m *marks, from sources) error {
			time.Sleep(loadTime)
			return load(all, m, from)
		}
		began := time.Now()
		go func() {
			defer close(s.f.done)
			s.f.step(time.Now())
			s.f.step(time.Now())
			time.Sleep(loadTime)
		}()
		synctest.Wait() // the first load has begun, so it does not include the change
		s.f.Set(nil)
		s.f.Change().Wait(t.Context())
		if got, want := time.Since(began).Truncate(loadTime), 2*loadTime; got != want {
			t.Errorf("Wait returned after %v, want %v", got, want)
		}
		s.f.Change().Wait(t.Context()) // returns when the forwarder stops
	})
}
