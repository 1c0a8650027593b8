package docker

import (
	"context"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestAwaitReturn(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name     string
		from, to time.Duration // when the daemon is away
		want     bool
	}{
		{"it is there", 0, 0, false},
		{"it comes back", 0, time.Minute, true},
		{"it stays away", 0, 2 * time.Hour, false},
		{"it ends later", time.Second, time.Minute, false},
	} {
		weirtest.Bubble(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			got := awaitRestart(ctx, func() bool { d := time.Since(began); return d < tt.from || d >= tt.to })
			if took := time.Since(began); got != tt.want || (got && took > tt.to+probeInterval) || (!got && took != time.Hour) {
				t.Errorf("%s: %v after %v", tt.name, got, took)
			}
		})
	}
}

func TestAccepts(t *testing.T) {
	t.Parallel()
	d := startDaemon(t)
	d.Stop()
	o := Options{Endpoint: d.Endpoint}
	if o.accepts(t.Context()) {
		t.Error("a daemon that has not started is there")
	}
	d.Start()
	if !o.accepts(t.Context()) {
		t.Error("the daemon is not noticed")
	}
}
