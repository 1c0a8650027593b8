package offload

import (
	"testing"
	"time"
)

type noProbeDelay struct{}

func (noProbeDelay) ProbeDelay() time.Duration { return 0 }

// Both peers respond to each probe, and were last heard at different times.
func TestProbesLetTimeWaitExpire(t *testing.T) {
	const timeWait = 66 * time.Second // on Linux, with the granularity of its timers
	for offset := -probeAfter; offset <= probeAfter; offset += checkInterval {
		start := time.Now()
		s := silences{{probeAt: start}, {probeAt: start.Add(offset)}}
		var probed [2]bool
		last := start
		for now := start; now.Sub(last) <= timeWait; now = now.Add(checkInterval) {
			if now.Sub(start) > 2*probeAfter+2*checkInterval {
				t.Fatalf("offset %v: the probes leave no gap of %v", offset, timeWait)
			}
			due, end := s.advance(now, probed, noProbeDelay{})
			if end.Err != nil {
				t.Fatalf("offset %v: %v", offset, end.Err)
			}
			probed = due
			if due[client] || due[server] {
				last = now
			}
		}
	}
}
