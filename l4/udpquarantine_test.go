package l4

import (
	"testing"
	"time"
)

func TestQuarantineByServerPort(t *testing.T) {
	q := &portQuarantine{epoch: time.Now()}
	now := q.epoch
	expect := func(serverPort uint16, want bool) {
		t.Helper()
		if got := q.has(40000, serverPort, now); got != want {
			t.Errorf("quarantine for server port %d: got %t, want %t", serverPort, got, want)
		}
	}
	expect(anyServerPort, false)
	q.add(40000, 514, now)
	expect(514, true)
	expect(anyServerPort, true)
	expect(53, false)

	q.add(40000, 53, now)
	now = now.Add(quarantineTime)
	expect(53, true)
	expect(514, true)

	now = now.Add(time.Second)
	expect(514, false)
	q.add(40000, 514, now)
	expect(53, false)
}
