package health

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/health/internal/protocol"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// withSpeeds returns the options for a server that is fast (f), is slow (s) or hangs (h) in each probe. The last letter
// is repeated.
func withSpeeds(speeds string) Options {
	delays := map[byte]time.Duration{'f': 0, 's': 1500 * time.Millisecond, 'h': time.Hour}
	prober := &scripted{probe: func(ctx context.Context, n int) error {
		return backoff.Sleep(ctx, delays[speeds[min(n, len(speeds)-1)]])
	}}
	return Options{Prober: prober, SlowTimeout: 2 * time.Second, Jitter: -1}
}

func TestSlowServer(t *testing.T) {
	const (
		short = " timed out after 1s: context deadline exceeded"
		long  = " timed out after 2s: context deadline exceeded"
	)
	for name, tt := range map[string]struct {
		speeds  string
		exact   bool
		resumed Status
		want    []string
	}{
		"always slow":                    {speeds: "s", want: []string{"1.5s up"}},
		"exact timeout":                  {speeds: "s", exact: true, want: []string{"1s" + short}},
		"often slow":                     {speeds: "sffssssfs", want: []string{"1.5s up"}},
		"becomes slow":                   {speeds: "fs", want: []string{"0s up", "5s" + short, "9s up"}},
		"fast, hangs":                    {speeds: "fh", want: []string{"0s up", "5s" + short}},
		"fast, pauses, hangs":            {speeds: "fhhhsfh", want: []string{"0s up", "5s" + short, "7.5s up", "12.5s" + short}},
		"slow, hangs":                    {speeds: "sh", want: []string{"1.5s up", "8s" + long}},
		"slow long ago":                  {speeds: "s" + strings.Repeat("f", slowMemory) + "h", want: []string{"1.5s up", "1m5s" + short}},
		"slow after a hang":              {speeds: "hhhhhhs", want: []string{"2s" + long, "15s up"}},
		"recently slow, then an upgrade": {speeds: "s", resumed: Status{Health: upstream.Up, Slow: 1}},
		"reload or upgrade":              {speeds: "s", resumed: Status{Health: upstream.Up, Duration: 1500 * time.Millisecond}},
	} {
		t.Run(name, func(t *testing.T) {
			weirtest.Bubble(t, func(t *testing.T) {
				start, o := time.Now(), withSpeeds(tt.speeds)
				if tt.exact {
					o.SlowTimeout = 0
				}
				_, transitions := watch(t, 5*time.Minute, func(emit func(Transition)) *Checker {
					c := NewChecker(backend(), o, emit)
					c.Resume(tt.resumed)
					return c
				})
				var got []string
				for _, tr := range transitions {
					result := "up"
					if !tr.Up {
						result = tr.Cause.Error()
					}
					got = append(got, tr.At.Sub(start).String()+" "+result)
				}
				if diff := cmp.Diff(tt.want, got); diff != "" {
					t.Errorf("transitions (-want +got):\n%s", diff)
				}
			})
		})
	}
}

func TestSlowTimeoutDoesNotDelayTheProofOfAHang(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		const detected = 11 * time.Second // the first failure, and the detection time
		start := time.Now()
		c, _ := watch(t, detected+DefaultTimeout+2*time.Millisecond, func(emit func(Transition)) *Checker {
			c := NewChecker(backend(), withSpeeds("fh"), emit)
			time.AfterFunc(detected+time.Millisecond, func() { c.ProbeSoon(0) })
			return c
		})
		if got := c.Status().At.Sub(start); got < detected {
			t.Errorf("the last finished probe began after %v, want at least %v", got, detected)
		}
	})
}

func TestSlowTimeoutDoesNotApplyToConnecting(t *testing.T) {
	addr := netip.MustParseAddrPort(weirtest.Unanswered(t))
	b := upstream.NewBackend("mail", upstream.Endpoint{Addr: addr, Weight: 1})
	for _, kind := range []string{"tcp", "tls", "http", "grpc", "postgres", "mysql", "redis"} {
		t.Run(kind, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			defer time.AfterFunc(time.Minute, cancel).Stop()
			c := NewChecker(b, Options{Prober: newBuiltin(t, kind), Timeout: time.Millisecond, SlowTimeout: time.Hour}, nil)
			defer c.begin()()
			check(t, c.runProber(ctx, protocol.Request{}), "timed out after 1ms: connect:")
		})
	}
}
