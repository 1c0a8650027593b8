package kernel

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitForConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, delay := range []time.Duration{time.Millisecond, time.Hour} {
			c := change{confirm: func(done func()) { time.AfterFunc(delay, done) }}
			began := time.Now()
			c.wait(t.Context())
			c.wait(t.Context())
			if got, want := time.Since(began), min(delay, confirmWait); got != want {
				t.Errorf("confirmation after %v: two calls waited %v, want %v", delay, got, want)
			}
		}
	})
}
