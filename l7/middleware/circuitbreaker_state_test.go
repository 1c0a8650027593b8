package middleware

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/weirlb/weir/internal/rule/expression"
)

func circuitOf(t *testing.T, text string, loops int) *circuit {
	t.Helper()
	condition, err := expression.Parse(text, expression.Breaker())
	if err != nil {
		t.Fatal(err)
	}
	return newCircuit(condition, CircuitBreakerOptions{CheckPeriod: 100 * time.Millisecond, FallbackDuration: 10 * time.Second, RecoveryDuration: 10 * time.Second}, loops)
}

const milli = time.Millisecond

// answer is a response to be counted.
type answer struct {
	at      time.Duration
	status  int
	latency time.Duration
}

func TestCircuitTrips(t *testing.T) {
	many := func(n int, a answer) (all []answer) {
		for range n {
			all = append(all, a)
		}
		return all
	}
	for _, tt := range []struct {
		name, expression string
		before           []answer
		last             answer
		trips            bool
	}{
		{"network errors", "NetworkErrorRatio() > 0.5", many(2, answer{0, 200, 0}), answer{milli * 200, 502, 0}, false},
		{"many network errors", "NetworkErrorRatio() > 0.5", many(3, answer{milli, 504, 0}), answer{milli * 200, 502, 0}, true},
		{"500 and 503 are not network errors", "NetworkErrorRatio() > 0", many(9, answer{milli, 500, 0}), answer{milli * 200, 503, 0}, false},
		{"before the check period is over", "NetworkErrorRatio() > 0.5", []answer{{0, 200, 0}}, answer{99 * milli, 502, 0}, false},
		{"codes", "ResponseCodeRatio(500, 600, 0, 600) > 0.25", many(3, answer{milli, 200, 0}), answer{milli * 200, 500, 0}, false},
		{"more codes", "ResponseCodeRatio(500, 600, 0, 600) > 0.25", many(2, answer{0, 200, 0}), answer{milli * 200, 599, 0}, true},
		{"a range excludes its end", "ResponseCodeRatio(500, 503, 0, 600) > 0", many(2, answer{0, 200, 0}), answer{milli * 200, 503, 0}, false},
		{"denominator is zero", "ResponseCodeRatio(500, 600, 700, 800) >= 1", nil, answer{0, 500, 0}, false},
		{"latency", "LatencyAtQuantileMS(50.0) > 100", many(4, answer{milli, 200, 100 * milli}), answer{200 * milli, 200, time.Second}, false},
		{"more latency", "LatencyAtQuantileMS(50.0) > 100", many(4, answer{milli, 200, 110 * milli}), answer{200 * milli, 200, 0}, true},
		{"the longest latency", "LatencyAtQuantileMS(100) >= 2000", many(9, answer{0, 200, milli}), answer{200 * milli, 200, 2 * time.Second}, true},
		{"old answers", "NetworkErrorRatio() > 0.5", many(9, answer{milli, 502, 0}), answer{11 * time.Second, 200, 0}, false},
		{"together", "NetworkErrorRatio() > 0.9 || !(LatencyAtQuantileMS(50) < 10) && ResponseCodeRatio(200, 300, 0, 600) == 1", nil, answer{0, 200, 10 * milli}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := circuitOf(t, tt.expression, 2)
			for i, a := range tt.before {
				if a.at > 0 {
					c.count(&c.shares[i%2], a.at, a.status, a.latency)
				} else if s := c.record(i%2, a.at, a.status, a.latency); s != nil {
					t.Fatalf("response %d opens the breaker", i)
				}
			}
			s := c.record(1, tt.last.at, tt.last.status, tt.last.latency)
			if (s != nil) != tt.trips || (tt.trips && (s.state != breakerOpen || s.until != tt.last.at+10*time.Second)) {
				t.Errorf("%+v", s)
			}
			if pass, _ := c.admit(tt.last.at); pass == tt.trips {
				t.Errorf("admit: %t", pass)
			}
		})
	}
}

// Ratios cover ten seconds, latencies a minute.
func TestCircuitForgets(t *testing.T) {
	c := circuitOf(t, "NetworkErrorRatio() > 2 && LatencyAtQuantileMS(50) > 1", 1)
	c.count(&c.shares[0], 500*milli, 502, time.Second)
	for _, tt := range []struct {
		at    time.Duration
		ratio float64
		slow  bool
	}{{9999 * milli, 1, true}, {10 * time.Second, 0, true}, {59999 * milli, 0, true}, {60 * time.Second, 0, false}} {
		if ratio := c.value(&c.calls[0], tt.at); ratio != tt.ratio {
			t.Errorf("after %s the ratio is %v", tt.at, ratio)
		}
		if d := c.latency(tt.at, 50); (d > time.Second/2) != tt.slow {
			t.Errorf("after %s the latency is %s", tt.at, d)
		}
	}
	c.count(&c.shares[0], 10500*milli, 200, 0) // reuses the slot of the first response
	if ratio := c.value(&c.calls[0], 10600*milli); ratio != 0 {
		t.Errorf("the ratio is %v", ratio)
	}
}

func TestCircuitRecovers(t *testing.T) {
	c := circuitOf(t, "NetworkErrorRatio() > 0.5", 1)
	if s := c.record(0, 0, 502, 0); s == nil || s.state != breakerOpen {
		t.Fatal("the breaker is not open")
	}
	if s := c.record(0, time.Second, 502, 0); s != nil {
		t.Error("a late response opens it again")
	}
	if pass, s := c.admit(9999 * milli); pass || s != nil {
		t.Error("a request passes an open circuit breaker")
	}
	pass, s := c.admit(10 * time.Second)
	if pass || s == nil || s.state != breakerHalfOpen {
		t.Fatalf("%t %+v", pass, s)
	}
	passed := 0
	for i := range 1000 { // spread over the recovery time
		if pass, _ := c.admit(10*time.Second + time.Duration(i)*10*milli); pass {
			passed++
		}
	}
	if passed < 400 || passed > 500 {
		t.Errorf("%d of 1000 pass", passed)
	}
	if pass, s := c.admit(20 * time.Second); !pass || s == nil || s.state != breakerClosed {
		t.Errorf("%t %+v", pass, s)
	}
	if s := c.record(0, 21*time.Second, 200, 0); s != nil {
		t.Error("responses from before it opened still count")
	}
}

func TestCircuitTripsWhileRecovering(t *testing.T) {
	c := circuitOf(t, "NetworkErrorRatio() > 0.5", 1)
	c.record(0, 0, 502, 0)
	c.admit(10 * time.Second)
	if s := c.record(0, 11*time.Second, 502, 0); s == nil || s.state != breakerOpen || s.until != 21*time.Second {
		t.Errorf("%+v", s)
	}
}

func TestLatencyBuckets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := time.Duration(rapid.Int64Range(0, int64(time.Hour)).Draw(t, "latency"))
		up := latencyOf(latencyBucket(d))
		if up < d.Truncate(time.Microsecond) || float64(up) > float64(d)*1.035+1000 {
			t.Fatalf("%s becomes %s", d, up)
		}
	})
	if n := latencyBucket(math.MaxInt64); n != latencyBuckets-1 {
		t.Errorf("the maximum is in bucket %d", n)
	}
	if n := latencyBucket(-1); n != 0 {
		t.Errorf("a negative latency is in bucket %d", n)
	}
}
