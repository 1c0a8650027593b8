package mirror

import (
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
)

// Once deferrals have resumed, an earlier confirmation does not cover all connections.
func TestConfirmationExpiresWhenDeferralsResume(t *testing.T) {
	engine := new(offload.Engine)
	attempted := engine.PauseDeferrals(time.Time{})
	first := attempted.Add(-offload.ShortTime)
	m := New(Options{Engine: engine})
	m.stats.Store(&Stats{current: attempted})
	if !m.Replicate(first) {
		t.Error("the first move waits, although the other nodes have all flows")
	}
	if m.Replicate(first.Add(moveWindow + time.Millisecond)) {
		t.Error("the second move does not wait")
	}
}
