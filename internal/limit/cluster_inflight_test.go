package limit

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"
)

// held is a connection or request at a node.
type held struct {
	node  int
	since time.Time
	until time.Time
}

// TestClusterInFlightBound opens and closes connections at random nodes. What the manual promises: a connection is admitted beyond the
// limit only if others were admitted elsewhere within half a second, or takes the place of one that was, and there are never more than
// the amount for each node.
func TestClusterInFlightBound(t *testing.T) {
	for seed := range seeds(t, 10, 3000) {
		r := rand.New(rand.NewPCG(seed, 3))
		nodes, amount := 2+r.IntN(4), 1+r.IntN(50)
		lasting := time.Duration(1 + r.Int64N(int64(4*time.Second)))
		f := newFleet(seed, nodes)
		var limits []*InFlight
		for _, n := range f.nodes {
			limits = append(limits, n.InFlight("few", amount))
		}
		var open []held
		only := 0
		var above time.Time // when there were last too many
		for f.now.Sub(f.start) < 20*time.Second {
			f.advance(t, time.Duration(r.Int64N(int64(lasting)/int64(amount)+1)))
			if len(open) > amount {
				above = f.now
			}
			for i := 0; i < len(open); i++ {
				if c := open[i]; c.until.Before(f.now) {
					limits[c.node].Release(alice)
					open = append(open[:i], open[i+1:]...)
					i--
				}
			}
			if r.IntN(50) == 0 {
				only = r.IntN(2 * nodes)
			}
			i := only
			if only >= nodes {
				i = r.IntN(nodes)
			}
			if !limits[i].Acquire(alice) {
				continue
			}
			open = append(open, held{i, f.now, f.now.Add(time.Duration(r.Int64N(int64(2 * lasting))))})
			recent := 0
			if f.now.Sub(above) <= 2*Lag {
				recent++
			}
			for _, c := range open {
				if c.node != i && f.now.Sub(c.since) <= 2*Lag {
					recent++
				}
			}
			if (len(open) > amount && recent == 0) || len(open) > nodes*amount {
				t.Fatalf("seed %d: %d open at %d nodes, the limit is %d, and %d are recent", seed, len(open), nodes, amount, recent)
			}
		}
	}
}

// TestClusterInFlightShares has a client ask for more than its limit everywhere, with requests short and long: each node gets its
// share, and together they use the whole limit.
func TestClusterInFlightShares(t *testing.T) {
	const amount, nodes = 12, 3
	for _, takes := range []time.Duration{3 * time.Millisecond, 300 * time.Millisecond} {
		f := newFleet(5, nodes)
		var limits []*InFlight
		for _, n := range f.nodes {
			limits = append(limits, n.InFlight("few", amount))
		}
		open := make([][]time.Time, nodes) // when each ends
		var sum, most, steps int
		for f.now.Sub(f.start) < 20*time.Second {
			f.advance(t, time.Millisecond)
			total := 0
			for i, l := range limits {
				for len(open[i]) > 0 && !open[i][0].After(f.now) {
					l.Release(alice)
					open[i] = open[i][1:]
				}
				for l.Acquire(alice) {
					open[i] = append(open[i], f.now.Add(takes))
				}
				total += len(open[i])
			}
			if f.now.Sub(f.start) > 5*time.Second {
				sum, steps, most = sum+total, steps+1, max(most, total)
			}
		}
		mean := float64(sum) / float64(steps)
		t.Logf("requests of %v: %.1f open on average, at most %d, of %d; at the end %d, %d, %d", takes, mean, most, amount, len(open[0]), len(open[1]), len(open[2]))
		if mean < 0.9*amount || most > amount {
			t.Errorf("requests of %v: %.1f open on average, at most %d, the limit is %d", takes, mean, most, amount)
		}
		for i := range open {
			if len(open[i]) == 0 {
				t.Errorf("requests of %v: node %d gets nothing", takes, i)
			}
		}
	}
}

// TestClusterInFlightOfADeadNode checks that what a node held is free two seconds after its death.
func TestClusterInFlightOfADeadNode(t *testing.T) {
	f := newFleet(6, 2)
	a, b := f.nodes[0].InFlight("few", 4), f.nodes[1].InFlight("few", 4)
	for range 4 {
		a.Acquire(alice)
	}
	runtime.GC() // the fleet must keep the limit of the first node
	f.advance(t, time.Minute)
	if b.Acquire(alice) {
		t.Fatal("admitted while the other node has all")
	}
	f.nodes[0].cut = true
	f.advance(t, countLifetime+2*TickInterval)
	if !b.Acquire(alice) {
		t.Error("refused for connections of a dead node")
	}
}
