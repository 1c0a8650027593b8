package nat

import (
	"testing"
	"time"
)

// After a crash, a silent server can delay the first services beyond purgeDelay.
func TestPurgeWaitsForServices(t *testing.T) {
	s := newSimulation(t, 1)
	f := s.f
	dumps := 0
	f.kernel.eachMarked = func(uint32, func(*flow)) error {
		dumps++
		return nil
	}
	now := time.Now()
	f.purger.schedule(now.Add(-purgeDelay))
	wait := f.purger.purgeIfDue(now, nil)
	if dumps != 0 {
		t.Fatal("flows are purged before they can get pins")
	}
	f.pins.setServices(s.want, f.rules.marks, now)
	f.purger.purgeIfDue(now.Add(wait), nil)
	if dumps != 1 {
		t.Errorf("got %d purges after the services were set, want 1", dumps)
	}
}
