package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// seedsVariable is the environment variable that multiplies the number of seeds.
const seedsVariable = "WEIR_CLUSTER_SEEDS"

// seeds returns the number of seeds to try: by default all n in `make soak`, and the first of them otherwise. The race
// detector finds in one what it finds in more.
func seeds(t *testing.T, n int) int {
	t.Helper()
	v := os.Getenv(seedsVariable)
	switch times, err := strconv.Atoi(v); {
	case v == "" && weirtest.Soak():
		return n
	case v == "" && raced:
		return 1
	case v == "":
		return (n + 7) / 8
	case err != nil || times < 1:
		t.Fatalf("%s=%q: how many times as many seeds?", seedsVariable, v)
		return 0
	default:
		return n * times
	}
}

// The checks of balancer.check hold during any combination of faults, and all decisions are right after they end. The
// faults depend on the seed only.
func TestBalancersChaos(t *testing.T) {
	var total, asked time.Duration
	for _, tt := range []struct {
		n, seeds int
		lasts    time.Duration
	}{{1, 6, 3 * time.Minute}, {2, 40, 3 * time.Minute}, {3, 30, 4 * time.Minute}, {5, 10, 4 * time.Minute}, {10, 2, 3 * time.Minute},
		{20, 1, time.Minute}} {
		if len(clusterSizes(tt.n)) == 0 || (tt.n > 10 && !weirtest.Soak()) { // 20 take as long as all others together
			continue
		}
		for seed := range random.Seeds(t, seeds(t, tt.seeds)) {
			asked += time.Duration(tt.n) * tt.lasts
			t.Run(fmt.Sprintf("%d balancers, seed %d", tt.n, seed), func(t *testing.T) {
				total += runBalancers(t, uint64(1000*tt.n)+seed, 8, func(t *testing.T, s *balancerCluster) { s.chaos(tt.n, tt.lasts) })
			})
		}
	}
	t.Logf("%.0f minutes of balancers with faults", total.Minutes())
	if total < asked*8/10 && !t.Failed() { // faults stop some balancers for a while
		t.Errorf("only %s of %s", total, asked)
	}
}

// chaos starts balancers, injects faults for some time, and checks that everything recovers.
func (s *balancerCluster) chaos(n int, lasts time.Duration) {
	s.t.Helper()
	s.clientInterval = []time.Duration{0, 200 * time.Millisecond, 50 * time.Millisecond}[s.seed%3]
	s.startBalancers(n)
	s.waitReady()
	stop := make(chan struct{})
	go s.trackReachability(stop)
	defer close(stop)
	// Crashed balancers test nothing, so the faults continue until the balancers have run long enough in total.
	for end, missing := time.Now().Add(lasts), time.Duration(n)*lasts*8/10; time.Now().Before(end) || missing > 0; {
		pause := s.randomDuration(6 * time.Second)
		time.Sleep(pause)
		missing -= time.Duration(len(s.running())) * pause
		s.injectFault(n)
		s.checkFailuresDetected()
	}
	s.checkRecovery(n)
}

// injectFault starts or ends one random fault.
func (s *balancerCluster) injectFault(n int) {
	s.mu.Lock()
	k := s.backends[s.r.IntN(len(s.backends))]
	name, other := fmt.Sprintf("lb-%02d", s.r.IntN(n)), fmt.Sprintf("lb-%02d", s.r.IntN(n))
	b, apart := s.balancers[name], k.unreachableFrom[name]
	what, coin, how := s.r.IntN(26), s.r.IntN(2) == 0, condition(1+s.r.IntN(2))
	lasts := []time.Duration{5 * time.Second, 5 * time.Second, 40 * time.Second, 40 * time.Second, 2 * time.Minute}[s.r.IntN(5)]
	s.mu.Unlock()
	switch what {
	case 0, 1, 2, 3:
		s.setCondition(k, how)
	case 4, 5, 6:
		s.setCondition(k, works)
	case 7:
		for _, k := range s.backends { // all at once
			s.setCondition(k, how)
		}
		time.AfterFunc(lasts/2, func() {
			for _, k := range s.backends {
				s.setCondition(k, works)
			}
		})
	case 8, 9:
		s.flap(k, how, 20)
	case 10, 11, 12:
		s.setUnreachable(k, name, !apart)
	case 13, 14, 15:
		if len(s.running()) > 1 && b != nil {
			s.crashBalancer(name)
		}
	case 16, 17, 18:
		s.restartBalancers(n)
	case 19, 20:
		s.partition(n, lasts)
	case 21:
		if name != other {
			s.network.block(s.addrs[name], s.addrs[other], coin)
			s.logEvent("%s gets nothing from %s, packets only: %t", other, name, coin)
			time.AfterFunc(lasts, func() { s.network.unblock(s.addrs[name], s.addrs[other]) })
		}
	case 22:
		s.network.lose(0.2)
		s.logEvent("20 %% of packets are lost")
		time.AfterFunc(lasts/2, func() { s.network.lose(0) })
	case 23:
		s.falsifyReports(b)
	default:
		s.overload(b, coin)
	}
}

// logEvent is logf for callers that do not hold the lock.
func (s *balancerCluster) logEvent(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logf(format, args...)
}

// flap makes a backend fail and recover once a second.
func (s *balancerCluster) flap(k *backend, how condition, times int) {
	if times == 0 {
		return
	}
	s.setCondition(k, how)
	time.AfterFunc(500*time.Millisecond, func() { s.setCondition(k, works) })
	time.AfterFunc(time.Second, func() { s.flap(k, how, times-1) })
}

// restartBalancers starts all stopped balancers. Some have a clock that is an hour off, some a state file with a boot
// from the future, and some none, so that their boot may be lower than before.
func (s *balancerCluster) restartBalancers(n int) {
	for i := range n {
		name := fmt.Sprintf("lb-%02d", i)
		s.mu.Lock()
		if _, runs := s.balancers[name]; runs {
			s.mu.Unlock()
			continue
		}
		kind, skew := s.r.IntN(3), time.Duration(s.r.IntN(7200)-3600)*time.Second
		s.mu.Unlock()
		var change func(*NodeOptions)
		if kind == 1 {
			path := filepath.Join(s.dir, fmt.Sprintf("%s.%d", name, time.Now().UnixNano()))
			if err := writeState(path, Saved{Boot: FirstBoot(time.Now().Add(time.Hour), 0, 0)}); err != nil {
				s.t.Fatal(err)
			}
			change = func(o *NodeOptions) { o.StateFile = path }
		}
		b := s.boot(name, 1, change)
		s.mu.Lock()
		b.skew = skew
		s.mu.Unlock()
	}
}

// partition divides the balancers into two groups for some time.
func (s *balancerCluster) partition(n int, lasts time.Duration) {
	for i := range n {
		name := fmt.Sprintf("lb-%02d", i)
		s.mu.Lock()
		side := s.r.IntN(2)
		s.mu.Unlock()
		s.network.cut(side, s.addrs[name])
		s.logEvent("%s is on side %d for %s", name, side, lasts)
	}
	time.AfterFunc(lasts, func() {
		for i := range n {
			s.network.cut(0, s.addrs[fmt.Sprintf("lb-%02d", i)])
		}
		s.logEvent("the partition ends")
	})
}

// falsifyReports makes a balancer misread all its own observations for twenty seconds, so that its reports are wrong,
// too. Only one does so at a time.
func (s *balancerCluster) falsifyReports(b *balancer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.balancers {
		if o.falsify != nil {
			return
		}
	}
	if b == nil {
		return
	}
	b.falsify = []func(*LocalView){reportDown, reportUp, reportOpposite}[s.r.IntN(3)]
	s.logf("%s falsifies observations", b.name)
	time.AfterFunc(20*time.Second, func() { s.stopFalsifying(b) })
}

// stopFalsifying ends that.
func (s *balancerCluster) stopFalsifying(b *balancer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.falsify != nil && !b.closed {
		s.logf("%s no longer falsifies observations", b.name)
		b.falsify, b.honestSince = nil, time.Now()
	}
}

// overload makes the probes of a balancer so late that they fail, or makes one in twenty fail at random, for twenty
// seconds.
func (s *balancerCluster) overload(b *balancer, late bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b == nil {
		return
	}
	s.logf("%s is overloaded, late: %t", b.name, late)
	if late {
		b.lag = 1500 * time.Millisecond
	} else {
		b.lost = 0.05
	}
	time.AfterFunc(20*time.Second, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		b.lag, b.lost = 0, 0
	})
}

// checkFailuresDetected checks that a backend that has failed long enough is down on all balancers that have run long
// enough, whatever else happens. Without reports that count and without clients that takes one report and three extra
// probes.
func (s *balancerCluster) checkFailuresDetected() {
	const long = 15 * time.Second
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, k := range s.backends {
		if k.condition == works || now.Sub(k.since) < long {
			continue
		}
		for name, b := range s.balancers {
			v := b.views[HealthKey(k.id, b.spec)]
			if b.falsify == nil && now.Sub(b.honestSince) > long && now.Sub(b.began) > long && v.decision.State != Down {
				s.violated("%s %s since %s, and is %s at %s: %s (%+v)", k.name, k.condition, now.Sub(k.since), v.decision.State, name,
					v.decision.Reason(now), v.lastLocal.Observations)
			}
		}
	}
}

// checkRecovery ends all faults, and checks the state after that and how long it takes.
func (s *balancerCluster) checkRecovery(n int) {
	s.t.Helper()
	s.network.heal()
	for _, k := range s.backends {
		s.setCondition(k, works)
		for i := range n {
			s.setUnreachable(k, fmt.Sprintf("lb-%02d", i), false)
		}
	}
	s.restartBalancers(n)
	for _, name := range s.running() {
		b := s.balancer(name)
		s.stopFalsifying(b)
		s.mu.Lock()
		b.lag, b.lost = 0, 0
		s.mu.Unlock()
	}
	s.logEvent("all faults end")
	timing, _ := LAN.timing()
	s.eventually(2*timing.rejoin+2*time.Second, s.complete) // the membership is complete again
	// Scheduled faults, such as flapping, may still start and end within this time.
	time.Sleep(21 * time.Second)
	s.network.heal()
	for _, k := range s.backends {
		s.setCondition(k, works)
	}
	s.eventually(2*timing.rejoin+2*time.Second, s.complete)
	s.eventually(10*time.Second, s.checkStates)
	s.eventually(6*time.Second, s.allBackends(s.isUp))
	s.eventually(5*time.Second, s.checkAssignments)
	time.Sleep(2 * DefaultInterval)                                     // old observations expire, which changes reports
	s.eventually(2*HeartbeatInterval+500*time.Millisecond, s.converged) // all nodes have the same records
	s.checkQueues()                                                     // no queue is long
}
