package topology

import (
	"testing"
	"time"

	"github.com/weirlb/weir/health"
)

func TestReplicaRank(t *testing.T) {
	now := time.Now()
	for want, r := range []health.Replication{
		replicating:   {},
		brokenLast:    {Fault: "disconnected", Since: now.Add(-2 * time.Second)},
		brokenEarlier: {Fault: "disconnected", Since: now.Add(-time.Hour)},
		neverSynced:   {Fault: "disconnected", Since: now, NeverSynced: true},
	} {
		if got := replicaRank(r, now); got != want {
			t.Errorf("%+v has the rank %d, want %d", r, got, want)
		}
	}
}
