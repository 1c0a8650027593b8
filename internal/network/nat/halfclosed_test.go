package nat

import (
	"testing"
	"time"
)

func TestHalfClosedKeeper(t *testing.T) {
	var k halfClosedKeeper
	start := time.Now()
	for _, tt := range []struct {
		what   string
		second int
		left   uint32
		want   bool
	}{
		{"just closed", 0, 59, false},
		{"idle", 20, 39, true},
		{"the request was lost", 30, 29, true},
		{"prolonged", 40, 990, false},
		{"idle after another packet", 500, 40, true},
		{"at the end of the long timeout", 1480, 20, false},
	} {
		k.beginDump(tcpTimeouts{halfClosed: time.Minute, established: 1000 * time.Second})
		k.observe(&flow{state: closeWait, timeout: tt.left}, start.Add(time.Duration(tt.second)*time.Second))
		if got := len(k.endDump()) > 0; got != tt.want {
			t.Errorf("%s: prolonged = %t, want %t", tt.what, got, tt.want)
		}
	}
}
