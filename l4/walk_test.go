package l4

import (
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/connlist"
)

// newCrowd returns a server with one loop and n connections without sockets.
func newCrowd(t testing.TB, n int) *Server {
	t.Helper()
	s, err := NewServer(Options{Loops: 1, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	entrypoint := new(Entrypoint)
	entrypoint.SetName("web")
	w, set, now := s.workers[0], &settings{entrypoint: entrypoint}, time.Now()
	s.eachWorker(func(*worker) {
		for i := range n {
			c := w.newConn()
			c.settings, c.phase, c.start = set, relaying, now.Add(time.Duration(i))
			c.client.SetRemote(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), 1234))
		}
	})
	t.Cleanup(func() {
		s.eachWorker(func(*worker) { w.openConns = nil })
		s.Close()
	})
	return s
}

// between calls do in each iteration of the loop until stop is called, and waits for its end.
func between(t testing.TB, w *worker, do func()) (stop func()) {
	stopped, ended := false, make(chan struct{})
	var again func()
	again = func() {
		if stopped {
			close(ended)
			return
		}
		do()
		if err := w.loop.Post(again); err != nil {
			t.Error(err)
		}
	}
	if err := w.loop.Post(again); err != nil {
		t.Fatal(err)
	}
	return func() {
		_ = w.loop.Call(func() { stopped = true })
		<-ended
	}
}

// TestWalkLetsTheLoopServe counts how many of 100,000 connections a walk visits before the loop does something else.
func TestWalkLetsTheLoopServe(t *testing.T) {
	const conns = 100_000
	s := newCrowd(t, conns)
	visited, before, most, turns := 0, 0, 0, 0
	stop := between(t, s.workers[0], func() {
		most, before = max(most, visited-before), visited
		turns++
	})
	s.walk(func(*worker) visitor { return visitor{conn: func(*downstreamConn) { visited++ }} })
	stop()
	if visited != conns || most > walkStep || turns < conns/walkStep {
		t.Errorf("visited %d, at most %d in one turn, want %d; the loop served others %d times", visited, most, walkStep, turns)
	}
}

// TestWalkWhileConnectionsChange ends and opens connections during walks. Each one that exists all the time is visited once.
func TestWalkWhileConnectionsChange(t *testing.T) {
	const conns = 20_000
	s := newCrowd(t, conns)
	w, r := s.workers[0], rand.New(rand.NewPCG(5, 6))
	for range 3 {
		var all []*downstreamConn
		s.eachConn(func(c *downstreamConn) { all = append(all, c) })
		visits, ended := make(map[time.Time]int), make(map[time.Time]bool)
		next := time.Now().Add(time.Hour)
		stop := between(t, w, func() {
			for range 20 {
				if i := r.IntN(len(all)); all[i] != nil {
					ended[all[i].start] = true
					w.recycleConn(all[i])
					all[i] = nil
				}
				c := w.newConn() // uses the same memory
				next = next.Add(1)
				c.start, c.settings = next, &settings{entrypoint: &Entrypoint{}}
			}
		})
		s.walk(func(*worker) visitor { return visitor{conn: func(c *downstreamConn) { visits[c.start]++ }} })
		stop()
		for _, c := range all {
			if c != nil && visits[c.start] != 1 {
				t.Fatalf("a connection was visited %d times", visits[c.start])
			}
		}
		for start, n := range visits {
			if n != 1 {
				t.Fatalf("a connection was visited %d times; ended meanwhile: %v", n, ended[start])
			}
		}
	}
}

func TestConnsInOrder(t *testing.T) {
	const conns = 5000
	s := newCrowd(t, conns)
	for _, tt := range []struct {
		name            string
		want            connlist.Filter
		limit, matching int
		first           byte // last byte of the first client's address
	}{
		{"all", connlist.Filter{}, 100, conns, 0},
		{"a network", connlist.Filter{Client: netip.MustParsePrefix("10.0.1.0/24")}, 10, 256, 0},
		{"one client", connlist.Filter{Client: netip.MustParsePrefix("10.0.1.7/32")}, 10, 1, 7},
		{"another protocol", connlist.Filter{Protocol: "udp"}, 10, 0, 0},
		{"none wanted", connlist.Filter{}, 0, conns, 0},
	} {
		got, matching := connlist.Merge(s.Conns(&tt.want, connlist.Oldest, tt.limit))
		if matching != tt.matching || len(got) != min(tt.limit, matching) {
			t.Fatalf("%s: %d of %d, want %d", tt.name, len(got), matching, tt.matching)
		}
		if !slices.IsSortedFunc(got, connlist.Oldest.Compare) || (len(got) > 0 && got[0].Client.Addr().As4()[3] != tt.first) {
			t.Errorf("%s: wrong order, first is %v", tt.name, got[0].Client)
		}
	}
}

// BenchmarkConns lists 100 of 100,000 connections. turn-µs is the longest time for which the loop did nothing else.
func BenchmarkConns(b *testing.B) {
	s := newCrowd(b, 100_000)
	for _, order := range []connlist.Order{connlist.MostBytes, connlist.Oldest} {
		b.Run(map[connlist.Order]string{connlist.MostBytes: "bytes", connlist.Oldest: "age"}[order], func(b *testing.B) {
			var longest time.Duration
			last := time.Now()
			stop := between(b, s.workers[0], func() {
				now := time.Now()
				longest, last = max(longest, now.Sub(last)), now
			})
			for b.Loop() {
				s.Conns(&connlist.Filter{}, order, 100)
			}
			stop()
			b.ReportMetric(float64(longest.Microseconds()), "turn-µs")
		})
	}
	b.Run("one turn, as before", func(b *testing.B) {
		for b.Loop() {
			s.eachConn(func(c *downstreamConn) { _ = c.live() })
		}
	})
}
