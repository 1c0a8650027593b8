package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/weirlb/weir/bench/proc"
)

// detectTimeout is how long the nodes may take to notice a failure.
const detectTimeout = 30 * time.Second

// clusterWork is a measurement, done with clusters of several sizes.
type clusterWork struct {
	name, title string
	aim         time.Duration // target for the 99th percentile; 0 = none
	rhythm      bool          // wait until the nodes share the probes
	sizes       []clusterSize
	do          func(context.Context, *testCluster, int, *clusterRow) error
}

// clusterSize is the size of a cluster and the number of failures.
type clusterSize struct {
	nodes, origins int
	times          int // number of failures
}

// clusterPlan says what is measured, and for how long.
type clusterPlan struct {
	interval, timeout time.Duration // of probes
	rhythm            time.Duration // wait until the nodes share the probes
	aftermath         time.Duration // how long traffic is counted after all nodes know of a mass failure
	idle              time.Duration // duration of the idle measurement
	refused, silent   []clusterSize // backends fail
	traffic           []clusterSize // backends fail and a client notices
	watched           []clusterSize // nothing happens
	losses            []clusterSize // nodes fail
	mass              []clusterSize // many backends fail at once
}

// fullPlan takes about 15 minutes.
//
// Nodes accept failure reports of others only while more than half of the backends are up. With 64 backends and 30 failures,
// or 1,100 and 500, that holds. With 550 and 500 it does not, so each node has to detect the failures itself.
//
// After the start all nodes probe all backends, and then only in their turn, which begins up to one and a half intervals
// later.
func fullPlan() clusterPlan {
	sizes := func(nodes ...int) []clusterSize {
		var all []clusterSize
		for _, n := range nodes {
			all = append(all, clusterSize{n, 64, 30})
		}
		return all
	}
	return clusterPlan{
		interval: 2 * time.Second, timeout: 300 * time.Millisecond, rhythm: 3 * time.Second, aftermath: 3 * time.Second, idle: 20 * time.Second,
		refused: sizes(1, 2, 3, 5), silent: sizes(1, 2, 3, 5), traffic: sizes(1, 2, 3, 5),
		watched: []clusterSize{{1, 100, 0}, {3, 100, 0}, {5, 100, 0}, {10, 100, 0}, {3, 500, 0}, {3, 1000, 0}},
		losses:  []clusterSize{{3, 4, 20}, {5, 4, 20}},
		mass:    []clusterSize{{3, 1100, 500}, {3, 550, 500}},
	}
}

// quickPlan takes about a minute.
func quickPlan() clusterPlan {
	p := fullPlan()
	p.idle = 4 * time.Second
	p.refused, p.silent = []clusterSize{{1, 16, 2}, {3, 16, 4}}, []clusterSize{{3, 16, 3}}
	p.traffic = []clusterSize{{3, 32, 6}}
	p.watched = []clusterSize{{1, 50, 0}, {3, 50, 0}}
	p.losses = []clusterSize{{3, 4, 2}}
	p.mass = []clusterSize{{3, 500, 200}}
	return p
}

// works returns all measurements.
func (p clusterPlan) works() []clusterWork {
	const news = 1500 * time.Millisecond
	down := p.interval + news // the first prober must count fall failures
	return []clusterWork{
		{
			name: "refused", title: "a backend fails and refuses connections: time until the last balancer marks it down, without traffic",
			aim: down, rhythm: true, sizes: p.refused, do: refusals,
		},
		{
			name: "silent", title: "a backend fails and does not respond: time until the last balancer marks it down, without traffic",
			aim: down, rhythm: true, sizes: p.silent, do: silences,
		},
		{
			name: "traffic", title: "a client of one balancer reaches a failed backend: time until the last balancer marks it down",
			aim: down, rhythm: true, sizes: p.traffic, do: collisions,
		},
		{
			name: "balancers", title: "a balancer is killed: time until the last of the others knows",
			aim: news, sizes: p.losses, do: losses,
		},
		{
			name: "idle", title: "idle cluster: probes per backend, traffic and usage per node",
			rhythm: true, sizes: p.watched, do: p.watch,
		},
		{
			name: "mass", title: "many backends fail at once: time until the last balancer marks each down, traffic and usage per node",
			sizes: p.mass, do: p.masses,
		},
	}
}

// randomPause waits between two failures for up to half of the probe interval, so that failures occur at any time between
// two probes, and not faster than a balancer retries for its clients, which is ten times per second.
func (c *testCluster) randomPause(ctx context.Context) error {
	least, most := c.spec.interval/8, c.spec.interval/2
	return pause(ctx, least+rand.N(most-least))
}

// refusals kills backends one after another, so that connections are refused.
func refusals(ctx context.Context, c *testCluster, times int, row *clusterRow) error {
	return deaths(ctx, c, times, row, (*origin).refuse)
}

// silences makes backends stop responding, one after another.
func silences(ctx context.Context, c *testCluster, times int, row *clusterRow) error {
	return deaths(ctx, c, times, row, (*origin).fallSilent)
}

// deaths lets backends fail with the function die and records when all nodes knew.
func deaths(ctx context.Context, c *testCluster, times int, row *clusterRow, die func(*origin) (time.Time, error)) error {
	for _, o := range c.origins[:times] {
		if err := c.randomPause(ctx); err != nil {
			return err
		}
		mark := c.log.mark()
		died, err := c.failOrigin(o, die)
		if err != nil {
			return err
		}
		if err := c.awaitKnown(ctx, mark, died, []string{o.addr}, backendDown, row); err != nil {
			return err
		}
	}
	return nil
}

// failOrigin makes a backend fail.
func (c *testCluster) failOrigin(o *origin, die func(*origin) (time.Time, error)) (time.Time, error) {
	c.log.add(entry{At: time.Now(), Message: killed, Backend: o.addr})
	return die(o)
}

// awaitKnown waits until all nodes know of failures.
func (c *testCluster) awaitKnown(ctx context.Context, mark int, died time.Time, subjects []string, message string, row *clusterRow) error {
	ctx, cancel := context.WithTimeout(ctx, detectTimeout)
	defer cancel()
	heard, err := c.awaitLines(ctx, mark, expectedLines{message, c.names(), subjects})
	if err != nil {
		return err
	}
	row.Spans = append(row.Spans, spansOf(died, subjects, heard)...)
	return nil
}

// collisions lets a client reach a backend that has just failed. A client always reaches the same backend, so it connects
// first to find out which.
func collisions(ctx context.Context, c *testCluster, times int, row *clusterRow) error {
	for i := range times {
		if err := c.randomPause(ctx); err != nil {
			return err
		}
		via := c.nodes[i%len(c.nodes)]
		addr, err := ask(ctx, via.listens)
		if err != nil {
			return fmt.Errorf("a client of %s: %w", via.name, err)
		}
		at := slices.IndexFunc(c.origins, func(o *origin) bool { return o.addr == addr })
		if at < 0 {
			return fmt.Errorf("a client of %s is answered by %q", via.name, addr)
		}
		mark := c.log.mark()
		if _, err := c.failOrigin(c.origins[at], (*origin).refuse); err != nil {
			return err
		}
		asked := time.Now()
		if other, err := ask(ctx, via.listens); err != nil || other == addr {
			row.Missed++
		}
		if err := c.awaitKnown(ctx, mark, asked, []string{addr}, backendDown, row); err != nil {
			return err
		}
		failures, err := via.connectFailures(ctx, addr)
		if err != nil {
			return err
		}
		if failures == 0 { // a probe was faster, and the client was sent to another backend
			row.Spans = row.Spans[:len(row.Spans)-1]
		}
	}
	return nil
}

// connectFailures returns how many client connections to a backend have failed on a node.
func (n *node) connectFailures(ctx context.Context, addr string) (uint64, error) {
	var all []struct {
		Address         string `json:"address"`
		ConnectFailures uint64 `json:"connectFailures"`
	}
	if err := n.get(ctx, "/api/v1/backends", &all); err != nil {
		return 0, err
	}
	for _, b := range all {
		if b.Address == addr {
			return b.ConnectFailures, nil
		}
	}
	return 0, fmt.Errorf("%s has no backend %s", n.name, addr)
}

// losses kills nodes one after another and restarts each.
func losses(ctx context.Context, c *testCluster, times int, row *clusterRow) error {
	for i := range times {
		n := c.nodes[i%len(c.nodes)]
		mark := c.log.mark()
		died := c.kill(n)
		if err := c.awaitKnown(ctx, mark, died, []string{n.name}, memberGone, row); err != nil {
			return err
		}
		if err := c.restart(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// count is the total usage of all nodes at one time.
type count struct {
	at    time.Time
	sent  traffic
	cpu   time.Duration
	rss   int64
	taken []uint64 // connections accepted per backend
}

func (c *testCluster) count(ctx context.Context) (count, error) {
	var now count
	for _, n := range c.nodes {
		used, err := proc.Measure(n.p.PID)
		if err != nil {
			return now, err
		}
		now.cpu += used.CPU
		now.rss += used.RSS
		if len(c.nodes) == 1 {
			continue
		}
		s, err := n.clusterStatus(ctx)
		if err != nil {
			return now, err
		}
		now.sent.Packets += s.Sent.Packets
		now.sent.PacketBytes += s.Sent.PacketBytes
		now.sent.Streams += s.Sent.Streams
		now.sent.StreamBytes += s.Sent.StreamBytes
	}
	for _, o := range c.origins {
		now.taken = append(now.taken, o.taken.Load())
	}
	now.at = time.Now()
	return now, nil
}

// probers is how many nodes probe each backend, if there are enough.
const probers = 3

// watch measures an idle cluster, after the messages of the startup have been exchanged.
func (p clusterPlan) watch(ctx context.Context, c *testCluster, _ int, row *clusterRow) error {
	c.awaitQuiet(ctx)
	before, err := c.count(ctx)
	if err != nil {
		return err
	}
	if err := pause(ctx, p.idle); err != nil {
		return err
	}
	after, err := c.count(ctx)
	if err != nil {
		return err
	}
	q := &idleUsage{Elapsed: after.at.Sub(before.at), Due: float64(min(len(c.nodes), probers)) / p.interval.Seconds()}
	seconds := q.Elapsed.Seconds()
	for i := range after.taken {
		rate := float64(after.taken[i]-before.taken[i]) / seconds
		if i == 0 || rate < q.Least {
			q.Least = rate
		}
		q.Most = max(q.Most, rate)
		q.Probes += rate / float64(len(after.taken))
	}
	each := seconds * float64(len(c.nodes))
	q.Packets = float64(after.sent.Packets-before.sent.Packets) / each
	q.Bytes = float64(after.sent.bytes()-before.sent.bytes()) / each
	q.Streams = float64(after.sent.Streams-before.sent.Streams) / each
	q.CPU = (after.cpu - before.cpu).Seconds() / each
	q.RSS = float64(after.rss) / float64(len(c.nodes))
	row.Quiet = q
	return nil
}

func (t traffic) bytes() uint64 { return t.PacketBytes + t.StreamBytes }

// masses lets many backends fail at once and measures the traffic until shortly after all nodes know.
func (p clusterPlan) masses(ctx context.Context, c *testCluster, times int, row *clusterRow) error {
	c.awaitQuiet(ctx)
	before, err := c.count(ctx)
	if err != nil {
		return err
	}
	mark, died := c.log.mark(), time.Now()
	var subjects []string
	for _, o := range c.origins[:times] {
		if _, err := c.failOrigin(o, (*origin).refuse); err != nil {
			return err
		}
		subjects = append(subjects, o.addr)
	}
	if err := c.awaitKnown(ctx, mark, died, subjects, backendDown, row); err != nil {
		return err
	}
	if err := pause(ctx, p.aftermath); err != nil {
		return err
	}
	after, err := c.count(ctx)
	if err != nil {
		return err
	}
	each := float64(len(c.nodes))
	row.Mass = &massEvent{
		Deaths: times, Elapsed: after.at.Sub(before.at),
		Packets: float64(after.sent.Packets-before.sent.Packets) / each,
		Bytes:   float64(after.sent.bytes()-before.sent.bytes()) / each,
		Streams: float64(after.sent.Streams-before.sent.Streams) / each,
		CPU:     (after.cpu - before.cpu).Seconds() / each,
	}
	return nil
}

// run does the measurement with a cluster of one size.
func (w clusterWork) run(ctx context.Context, weir, scratch string, p clusterPlan, size clusterSize) (*clusterRow, error) {
	row := &clusterRow{Nodes: size.nodes, Origins: size.origins}
	dir, err := os.MkdirTemp(scratch, w.name+"-")
	if err != nil {
		return row, err
	}
	c, err := newTestCluster(ctx, weir, dir, clusterSpec{size.nodes, size.origins, p.interval, p.timeout})
	if err != nil {
		return row, err
	}
	defer c.stop()
	if w.rhythm {
		if err := pause(ctx, p.rhythm); err != nil {
			return row, err
		}
	}
	d, err := readCPUUsage()
	if err != nil {
		return row, err
	}
	done := w.do(ctx, c, size.times, row)
	row.Others, err = d.others()
	row.Odd = c.unexpected()
	return row, errors.Join(done, err)
}

// cpuUsage is the CPU time used up to a time, by all programs and by this one with its children.
type cpuUsage struct {
	at        time.Time
	all, ours time.Duration
}

func readCPUUsage() (cpuUsage, error) {
	used, err := proc.Measure(os.Getpid())
	if err != nil {
		return cpuUsage{}, err
	}
	all, err := proc.Busy()
	return cpuUsage{time.Now(), all, used.CPU}, err
}

// others returns how many CPUs other programs have used since.
func (d cpuUsage) others() (float64, error) {
	now, err := readCPUUsage()
	if err != nil {
		return 0, err
	}
	theirs := max(0, now.all-d.all-(now.ours-d.ours))
	return over(theirs.Seconds(), now.at.Sub(d.at).Seconds()), nil
}
