package nat

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/sweep"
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

func TestMoveStrandsServerOfTranslatedPort(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]bool{"192.0.2.9:40000": false, "192.0.2.9:1309": true} {
		var stranded sweep.End
		p := purger{hooks: &Hooks{Lost: func(sweep.End) {}, Stranded: func(e sweep.End) { stranded = e }}}
		p.reportMoved(&flow{
			protocol: unix.IPPROTO_TCP, state: established,
			client: addr("192.0.2.9:40000"), local: pinnedAt, source: addr(source), server: three[0].Addr,
		})
		if got := stranded.Local == addr(source) && !stranded.Movable; got != want {
			t.Errorf("source %s: stranded end %+v, want one: %v", source, stranded, want)
		}
	}
}
