package limit

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// fleet is some nodes in virtual time, whose datagrams are late, repeated and, never twice in a row, lost.
type fleet struct {
	r     *rand.Rand
	start time.Time
	now   time.Time
	nodes []*simulated
	mail  []letter
}

type simulated struct {
	*Cluster
	tick time.Time // next
	lost bool      // the last datagrams were lost
	cut  bool      // from all others

	limits []any // Cluster holds its limits weakly, and forgets a limit that a test no longer refers to
}

func (n *simulated) Rate(name string, average, burst int, period time.Duration, now time.Time) *Rate {
	l := n.Cluster.Rate(name, average, burst, period, now)
	n.limits = append(n.limits, l)
	return l
}

func (n *simulated) InFlight(name string, amount int) *InFlight {
	l := n.Cluster.InFlight(name, amount)
	n.limits = append(n.limits, l)
	return l
}

type letter struct {
	at time.Time
	to *simulated
	b  []byte
}

func newFleet(seed uint64, nodes int) *fleet {
	f := &fleet{r: rand.New(rand.NewPCG(seed, 0)), start: time.Unix(1e9, 0)}
	f.now = f.start
	for range nodes {
		f.join()
	}
	return f
}

func (f *fleet) join() *simulated {
	n := &simulated{Cluster: NewCluster(300), tick: f.now.Add(time.Duration(f.r.Int64N(int64(TickInterval))))}
	n.run = f.r.Uint64()
	f.nodes = append(f.nodes, n)
	return n
}

// advance lets time pass, and the nodes talk.
func (f *fleet) advance(t *testing.T, d time.Duration) {
	end := f.now.Add(d)
	for {
		next := end
		for _, n := range f.nodes {
			next = earlier(next, n.tick)
		}
		for _, l := range f.mail {
			next = earlier(next, l.at)
		}
		f.now = next
		if !next.Before(end) {
			return
		}
		f.mail = slices.DeleteFunc(f.mail, func(l letter) bool {
			if l.at.After(next) {
				return false
			}
			if err := l.to.Receive(l.b, next); err != nil {
				t.Fatal(err)
			}
			return true
		})
		for _, n := range f.nodes {
			if !n.tick.After(next) {
				n.tick = n.tick.Add(TickInterval)
				f.post(n, n.Tick(next))
			}
		}
	}
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func (f *fleet) post(from *simulated, datagrams [][]byte) {
	from.lost = !from.lost && f.r.IntN(4) == 0
	for _, to := range f.nodes {
		if to == from || from.lost || from.cut || to.cut {
			continue
		}
		for _, b := range datagrams {
			for range 1 + f.r.IntN(2) {
				f.mail = append(f.mail, letter{f.now.Add(time.Duration(f.r.Int64N(int64(20 * time.Millisecond)))), to, b})
			}
		}
	}
}

func seeds(t *testing.T, few, many int) iter.Seq[uint64] {
	if weirtest.Soak() {
		return random.Seeds(t, many)
	}
	return random.Seeds(t, few)
}

// bucket counts what has passed beyond a rate, in events.
type bucket struct {
	level float64
	last  time.Time
}

func (b *bucket) add(now time.Time, average float64) float64 {
	b.level = max(b.level-now.Sub(b.last).Seconds()*average, 0) + 1
	b.last = now
	return b.level
}

// TestClusterRateBound holds what the manual promises: clients that ask for more than their limit, at whatever nodes, get the average,
// and at most, for each node, the burst and half a second more. One node joins later.
func TestClusterRateBound(t *testing.T) {
	for seed := range seeds(t, 10, 3000) {
		r := rand.New(rand.NewPCG(seed, 1))
		nodes, average, burst := 2+r.IntN(4), 1+r.IntN(500), 1+r.IntN(100)
		f := newFleet(seed, nodes)
		var limits []*Rate
		for _, n := range f.nodes {
			limits = append(limits, n.Rate("calm", average, burst, time.Second, f.start))
		}
		all := nodes + 1
		most := float64(all) * (float64(burst) + float64(average)/2)
		var passed bucket
		for f.now.Sub(f.start) < 20*time.Second {
			if nodes < all && r.IntN(10) == 0 {
				limits = append(limits, f.join().Rate("calm", average, burst, time.Second, f.now))
				nodes++
			}
			// The client stays with a node, uses all of them, or pauses.
			only, demand := r.IntN(2*nodes), 1+r.IntN(6*average)
			for end := f.now.Add(time.Duration(r.Int64N(int64(3 * time.Second)))); f.now.Before(end); {
				f.advance(t, time.Duration(r.Int64N(int64(2*time.Second)/int64(demand)+1)))
				i := r.IntN(nodes)
				if only < nodes {
					i = only
				}
				if limits[i].Admit(alice, f.now) > 0 {
					continue
				}
				if level := passed.add(f.now, float64(average)); level > most+1 {
					t.Fatalf("seed %d: with %d nodes, average %d and burst %d, %.0f more than the average passed, at most %.0f should",
						seed, all, average, burst, level, most)
				}
			}
		}
	}
}

// TestClusterRateIsExactInTheLongRun has a client ask for much more than its limit all the time.
func TestClusterRateIsExactInTheLongRun(t *testing.T) {
	const average, nodes, seconds = 100, 3, 60
	f := newFleet(1, nodes)
	var limits []*Rate
	for _, n := range f.nodes {
		limits = append(limits, n.Rate("calm", average, 10, time.Second, f.start))
	}
	passed := make([]int, nodes)
	for range 1000 * seconds {
		f.advance(t, time.Millisecond)
		for i := range passed {
			if i < nodes-1 || f.r.IntN(4) == 0 { // the last one gets less
				if limits[i].Admit(alice, f.now) == 0 {
					passed[i]++
				}
			}
		}
	}
	total := passed[0] + passed[1] + passed[2]
	if total < 0.97*average*seconds || total > 1.03*average*seconds+nodes*(10+average/2) {
		t.Errorf("%d passed in %d s, want about %d", total, seconds, average*seconds)
	}
	t.Logf("passed at each node: %v", passed)
	if passed[nodes-1] < total/20 {
		t.Errorf("the last node got %d of %d", passed[nodes-1], total)
	}
}

// TestClusterRateRefusesNobodyWithinTheLimit has a client that keeps to its limit and changes nodes at will.
func TestClusterRateRefusesNobodyWithinTheLimit(t *testing.T) {
	for seed := range seeds(t, 10, 3000) {
		r := rand.New(rand.NewPCG(seed, 2))
		nodes, average, burst := 2+r.IntN(4), 1+r.IntN(500), 1+r.IntN(50)
		f := newFleet(seed, nodes)
		var limits []*Rate
		for _, n := range f.nodes {
			limits = append(limits, n.Rate("calm", average, burst, time.Second, f.start))
		}
		one := NewRate(average, burst, time.Second, f.start)
		only := 0
		for f.now.Sub(f.start) < 10*time.Second {
			f.advance(t, time.Duration(r.Int64N(int64(time.Second)/int64(average))))
			if one.Admit(alice, f.now) > 0 {
				continue // the client knows its limit
			}
			if r.IntN(100) == 0 {
				only = r.IntN(2 * nodes)
			}
			i := only
			if only >= nodes {
				i = r.IntN(nodes)
			}
			if wait := limits[i].Admit(alice, f.now); wait > 0 {
				t.Fatalf("seed %d: after %v, node %d of %d lets the client wait %v; average %d, burst %d",
					seed, f.now.Sub(f.start), i, nodes, wait, average, burst)
			}
		}
	}
}

// TestClusterRateAcrossAPartition shows that each part grants the limit on its own, and that it is one limit again afterwards.
func TestClusterRateAcrossAPartition(t *testing.T) {
	const average = 100
	f := newFleet(1, 2)
	a, b := f.nodes[0].Rate("calm", average, 1, time.Second, f.start), f.nodes[1].Rate("calm", average, 1, time.Second, f.start)
	pass := func(seconds int) (n int) {
		for range 1000 * seconds {
			f.advance(t, time.Millisecond)
			for _, l := range []*Rate{a, b} {
				if l.Admit(alice, f.now) == 0 {
					n++
				}
			}
		}
		return n
	}
	together := pass(10)
	f.nodes[0].cut = true
	apart := pass(10)
	f.nodes[0].cut = false
	pass(2)
	again := pass(10)
	if together > 12*average || apart < 19*average || apart > 22*average || again > 12*average {
		t.Errorf("in 10 s %d passed, during a partition %d, and then %d", together, apart, again)
	}
}

// TestClusterCountsOnlyTheSameLimit checks names and sources.
func TestClusterCountsOnlyTheSameLimit(t *testing.T) {
	f := newFleet(3, 2)
	a := f.nodes[0].Rate("calm", 1, 3, time.Hour, f.start)
	same, other := f.nodes[1].Rate("calm", 1, 3, time.Hour, f.start), f.nodes[1].Rate("strict", 1, 3, time.Hour, f.start)
	six := netip.MustParseAddr("2001:db8::1")
	for range 3 {
		a.Admit(alice, f.now)
		a.Admit(six, f.now)
		a.AdmitKey(a.Key([]byte("a long value of a header field")), f.now)
	}
	f.advance(t, time.Second)
	for _, tt := range []struct {
		what string
		wait time.Duration
		used bool
	}{
		{"alice", same.Admit(alice, f.now), true},
		{"alice at another limit", other.Admit(alice, f.now), false},
		{"bob", same.Admit(bob, f.now), false},
		{"an address in the same /64", same.Admit(netip.MustParseAddr("2001:db8::2"), f.now), true},
		{"a header", same.AdmitKey(same.Key([]byte("a long value of a header field")), f.now), true},
		{"another header", same.AdmitKey(same.Key([]byte("a long value of a header fielD")), f.now), false},
	} {
		if tt.wait > 0 != tt.used {
			t.Errorf("%s waits %v", tt.what, tt.wait)
		}
	}
}

// TestClusterForgetsUnusedLimits checks that a limit which a reload has replaced takes no memory for ever.
func TestClusterForgetsUnusedLimits(t *testing.T) {
	c := NewCluster(300)
	for i := range 3 {
		c.Rate(fmt.Sprint(i), 1, 1, time.Second, time.Unix(0, 0)).Admit(alice, time.Unix(0, 0))
		c.InFlight(fmt.Sprint(i), 1).Acquire(alice)
	}
	runtime.GC()
	if got := c.Tick(time.Unix(1, 0)); len(got) > 0 || len(c.limits) > 0 {
		t.Errorf("%d datagrams and %d limits are left", len(got), len(c.limits))
	}
}

// TestClusterInAFlood has more sources than a Tick can report: the busiest of them come first.
func TestClusterInAFlood(t *testing.T) {
	f := newFleet(4, 2)
	a, b := f.nodes[0].Rate("calm", 1, 10, time.Second, f.start), f.nodes[1].Rate("calm", 1, 10, time.Second, f.start)
	for i := range 50_000 {
		if i%1000 == 0 {
			f.advance(t, 10*time.Millisecond)
		}
		a.Admit(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), f.now)
		if i%100 == 0 {
			a.Admit(alice, f.now)
		}
	}
	f.advance(t, Lag)
	passed := 0
	for b.Admit(alice, f.now) == 0 {
		passed++
	}
	if passed > 2 {
		t.Errorf("%d of the busiest client pass at the other node", passed)
	}
	if n := len(f.nodes[0].Tick(f.now)); n > 2*maxOfLimit*maxEntry/200 {
		t.Errorf("%d datagrams", n)
	}
}

func FuzzClusterReceive(f *testing.F) {
	now := time.Unix(1000, 0)
	sender := NewCluster(300)
	rate, inFlight := sender.Rate("a", 1, 5, time.Second, now), sender.InFlight("a", 5)
	rate.Admit(alice, now)
	inFlight.Acquire(alice)
	for _, b := range sender.Tick(now) {
		f.Add(b)
	}
	c := NewCluster(300)
	r, i := c.Rate("a", 1, 5, time.Second, now), c.InFlight("a", 5)
	f.Fuzz(func(t *testing.T, b []byte) {
		_ = c.Receive(b, now)
		c.Tick(now)
		// Whatever a node says, a client is never refused for ever.
		if wait := r.Admit(alice, now); wait > 2*maxNodes*5*time.Second {
			t.Errorf("wait %v", wait)
		}
		c.Tick(now.Add(2 * countLifetime))
		if !i.Acquire(alice) {
			t.Error("refused when what others said is over")
		}
		i.Release(alice)
	})
}

func BenchmarkClusterRate(b *testing.B) {
	now := time.Unix(1000, 0)
	c := NewCluster(1000)
	for name, l := range map[string]*Rate{"node": NewRate(1<<20, 1<<20, time.Second, now), "cluster": c.Rate("a", 1<<20, 1<<20, time.Second, now)} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := range b.N {
				l.Admit(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), now.Add(time.Duration(i)*time.Microsecond))
			}
		})
		b.Run(name+" by header", func(b *testing.B) {
			b.ReportAllocs()
			header := []byte("0123456789abcdef0123456789abcdef")
			for i := range b.N {
				l.AdmitKey(l.Key(header), now.Add(time.Duration(i)*time.Microsecond))
			}
		})
	}
}
