package announce

import (
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/weirlb/weir/internal/network/vip"
)

func TestBursts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		summaries := make(chan int, 1)
		b := &bursts{summarize: func(omitted int) { summaries <- omitted }}
		ip := netip.MustParseAddr("198.18.0.0")
		for range 2 {
			for i := range 500 {
				ip = ip.Next()
				if got := b.admit(vip.Event{IP: ip, Kind: vip.Taken}); got != (i < maxBurst) {
					t.Fatalf("event %d is shown: %t", i, got)
				}
			}
			if !b.admit(vip.Event{IP: ip, Kind: vip.Duplicate}) {
				t.Error("the takeovers hide a duplicate")
			}
			if got := <-summaries; got != 500-maxBurst {
				t.Errorf("the summary counts %d events, want %d", got, 500-maxBurst)
			}
		}
	})
}
