package status

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/problem"
)

func TestBypassedServerBecomesNotice(t *testing.T) {
	now := time.Now()
	for age, want := range map[time.Duration]int{time.Minute: 1, time.Hour: 0} {
		var l problem.List
		diagnoseBypassed(&l, []bypassedServer{{addr: netip.MustParseAddrPort("192.0.2.1:1813"), at: now.Add(-age)}}, now)
		if got := l.Finish(new(problem.List), now); len(got.Problems) != want || len(got.Notices) != 1-want {
			t.Errorf("after %v: got %+v, want %d problems and %d notices", age, got, want, 1-want)
		}
	}
}
