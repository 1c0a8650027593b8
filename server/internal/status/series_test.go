package status

import (
	"slices"
	"testing"
	"time"
)

// TestWindows counts 10 connections a second, and 100 from the tenth minute on, and looks at the windows at times between samples.
func TestWindows(t *testing.T) {
	start := time.Unix(1_000_000, 0)
	var times sampleTimes
	var s *series
	countAt := func(at time.Duration) Totals {
		return Totals{Connections: uint64((10*at + 90*max(at-10*time.Minute, 0)).Seconds())}
	}
	for at := time.Duration(0); at < 20*time.Minute; at += time.Second {
		now := start.Add(at)
		if s == nil {
			s = newSeries(countAt(at), now)
		}
		s.update(countAt(at))
		if at%sampleInterval == 0 {
			for _, i := range times.take(now) {
				s.past[i] = s.latest
			}
		}
		for _, want := range []struct{ atLeast, atMost time.Duration }{
			{10 * time.Second, 15 * time.Second}, {time.Minute, time.Minute + 5*time.Second}, {5 * time.Minute, 6 * time.Minute},
		} {
			from := times.atLeastAgo(now, want.atLeast)
			took := now.Sub(times.at[from])
			if took > want.atMost || took < min(want.atLeast, at) {
				t.Fatalf("after %v, the window of %v is %v long", at, want.atLeast, took)
			}
			c := s.window(from)
			if exact := countAt(at).Connections - countAt(at-took).Connections; c.Connections != exact {
				t.Fatalf("after %v, the last %v have %d connections, want %d", at, took, c.Connections, exact)
			}
		}
	}
}

// An object that has counted before it was first seen, such as a backend that was configured again, has no burst of traffic.
func TestNewSeriesBeginsWithItsCounters(t *testing.T) {
	s := newSeries(Totals{Connections: 1_000_000}, time.Now())
	s.update(Totals{Connections: 1_000_007})
	for i := range s.past {
		if c := s.window(i); c.Connections != 7 {
			t.Fatalf("%d connections since sample %d, want 7", c.Connections, i)
		}
	}
}

func TestPointsKeepTheLatest(t *testing.T) {
	var p points
	for i := range 3 * maxPoints {
		p.add(point{took: time.Duration(i)})
	}
	if len(p) != maxPoints || p[0].took != 2*maxPoints || p[maxPoints-1].took != 3*maxPoints-1 {
		t.Fatalf("%d points from %d to %d", len(p), p[0].took, p[len(p)-1].took)
	}
}

// The history of a service has no gaps, covers five minutes, and takes its latencies from the service's backends.
func TestHistory(t *testing.T) {
	start := time.Unix(1_000_000, 0)
	tr := traffic{series: map[any]*series{"shop": newSeries(Totals{}, start), "server": newSeries(Totals{}, start)}}
	tr.times.take(start)
	var service, server Totals
	for at := sampleInterval; at < 12*time.Minute; at += sampleInterval {
		service.Requests += 50
		server.Requests += 20
		server.Latency[10]++
		tr.series["shop"].update(service)
		tr.series["server"].update(server)
		tr.sample(start.Add(at))

		history := tr.history("shop", []any{"server", "removed"})
		end, covered := start.Add(at), time.Duration(0)
		for _, p := range slices.Backward(history) {
			took := time.Duration(p.Seconds) * time.Second
			if !p.Time.Equal(end) || p.Requests != 10 || p.P99 == 0 || took > time.Minute ||
				(covered < time.Minute && took != sampleInterval) {
				t.Fatalf("after %v, the point that should end at %v is %+v", at, end, p)
			}
			end, covered = end.Add(-took), covered+took
		}
		if covered < min(at, 5*time.Minute) {
			t.Fatalf("after %v, the history covers %v", at, covered)
		}
	}
	if history := tr.history("unknown", nil); history != nil {
		t.Errorf("an unknown object has the history %v", history)
	}
}
