package http3

import (
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// slow is a client that takes some bytes in each while, for a number of times.
type slow struct{ bytes, times int }

func (s *slow) SetWriteDeadline(time.Time) error { return nil }

func (s *slow) Write(p []byte) (int, error) {
	if s.times--; s.times < 0 {
		return 0, os.ErrDeadlineExceeded
	}
	if n := min(s.bytes, len(p)); n < len(p) {
		return n, os.ErrDeadlineExceeded
	}
	return len(p), nil
}

// TestSlowClients: a client may take its time for a response, but has to take some of it.
func TestSlowClients(t *testing.T) {
	for _, tt := range []struct {
		client slow
		left   int64
	}{{slow{10, 1000}, 0}, {slow{10, 50}, 500}, {slow{0, 1000}, 1000}} {
		var unsent atomic.Int64
		unsent.Store(1000)
		if complete := writePatiently(&tt.client, make([]byte, 1000), time.Minute, &unsent); complete != (tt.left == 0) || unsent.Load() != tt.left {
			t.Errorf("%+v: complete %v, %d bytes are left", tt, complete, unsent.Load())
		}
	}
}
