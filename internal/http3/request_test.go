package http3

import (
	"os"
	"testing"
	"time"
)

// slow is a client that takes some bytes in each while, for a number of times.
type slow struct{ bytes, times int }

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
		left   int
	}{{slow{10, 1000}, 0}, {slow{10, 50}, 500}, {slow{0, 1000}, 1000}} {
		q := newRequest(func(time.Time) error { return nil }, new(activity))
		q.Write(make([]byte, 1000))
		if complete := q.write(&tt.client, q.body, time.Minute); complete != (tt.left == 0) || q.Unsent() != tt.left {
			t.Errorf("%+v: complete %v, %d bytes are left", tt, complete, q.Unsent())
		}
	}
}
