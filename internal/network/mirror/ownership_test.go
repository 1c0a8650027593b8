package mirror

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/network/vip"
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

// The address has moved here and back, and the message in which the other node deletes its record is late.
func TestRecordOfEarlierTermIsNoProof(t *testing.T) {
	record := sampleRecord("192.0.2.1", 1)
	tenures := map[netip.Addr]vip.Tenure{record.Called(): {Role: vip.Standby, Other: "lb-2", Term: 5}}
	for term, want := range map[uint64]bool{3: false, 5: true} {
		m := New(Options{Engine: new(offload.Engine), Send: func(string, []byte) {}})
		record.Term = term
		m.handle(received{"lb-2", message{changes: []change{{0, record}}}.encode()}, time.Now())
		if got := m.takenFlows(tenures)[record.ID()]; got != want {
			t.Errorf("record of term %d: the flow counts as taken: %t, want %t", term, got, want)
		}
	}
}
