package nat

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestSimulation changes servers and moves an address while conntrack events are late or lost and kernel calls fail. It
// runs on one goroutine in virtual time, so a seed reproduces its failure.
func TestSimulation(t *testing.T) {
	seeds := 40
	if weirtest.Soak() {
		seeds = 3000
	}
	for seed := range random.Seeds(t, seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			weirtest.Bubble(t, func(t *testing.T) {
				s := newSimulation(t, seed)
				for range 4 {
					s.disturb()
					s.settle()
				}
				s.remove()
			})
		})
	}
}

const simGrace = 3 * time.Second

// simulation runs a Forwarder with a TCP service that can fail over to a peer, and a UDP service with SNAT.
type simulation struct {
	simKernel
	t        *testing.T
	seed     uint64
	rand     *rand.Rand
	timeline []string

	f        *Forwarder
	nextStep time.Time
	peer     *pins
	servers  []*simServer
	want     []Service
	busy     bool // clients open and close flows
}

// simServer is a server and its Counters.
type simServer struct {
	server
	sim    *simulation
	state  string    // up, inactive, draining, down, ended or removed
	mayEnd time.Time // its flows may end gradually before, and at once after; zero if they must stay
	failed bool      // it has been down or removed, so half-open connections may be deleted
	open   int
}

func (v *simServer) String() string        { return v.service + "/" + v.addr.String() }
func (v *simServer) End(EndReason)         { v.open-- }
func (v *simServer) HandOver()             { v.open-- }
func (*simServer) AddTraffic(_, _ Traffic) {}
func (*simServer) Unanswered(bool)         {}
func (*simServer) RefusedDatagrams(int)    {}

func (v *simServer) MoveTo(Counters) { panic("no address changes its service") }

func (v *simServer) Begin(adopted bool) {
	v.open++
	if adopted {
		v.sim.fail("a flow to %v counts as adopted, want new", v)
	}
}

func (v *simServer) Record(r *Record) {
	f := v.sim.flows[r.Client.Port()]
	f.records++
	switch {
	case f.to != v:
		v.sim.fail("flow %d is recorded for %v, want %v", f.id, v, f.to)
	case !f.gone:
		v.sim.fail("flow %d is recorded before its end", f.id)
	case f.records > 1:
		v.sim.fail("flow %d has %d records, want 1", f.id, f.records)
	case f.deleted && !f.lossy && f.state != synSent && f.state != timeWait && r.Reason != Deleted:
		v.sim.fail("flow %d has the end reason %d, want Deleted", f.id, r.Reason)
	}
}

func (v *simServer) allowEnd(after time.Duration) {
	if at := time.Now().Add(after); v.mayEnd.IsZero() || at.Before(v.mayEnd) {
		v.mayEnd = at
	}
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	f := New("weir_test", slog.New(slog.DiscardHandler))
	s := &simulation{t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)), f: f, peer: newPins()}
	s.hasAddress = true
	f.kernel = s.kernel()
	f.events.reader = &eventReader{
		receive: s.receive, flows: f.flows, observe: f.pins.observe,
		flush: f.events.flushRecords, lost: f.events.onLost,
	}
	f.events.stop = f.events.catchUp
	close(f.done)
	counters := make(map[Server]Counters)
	for _, service := range []string{"tcp", "udp"} {
		for _, target := range three {
			v := &simServer{server: server{service, target.Addr}, sim: s, state: "up"}
			s.servers = append(s.servers, v)
			counters[Server{service, target.Addr}] = v
		}
	}
	f.SetCounters(counters, func() bool { return false })
	s.set()
	return s
}

func (s *simulation) chance(p float64) bool { return s.rand.Float64() < p }

func oneOf[T any](s *simulation, all ...T) T { return all[s.rand.IntN(len(all))] }

func (s *simulation) note(format string, args ...any) {
	s.timeline = append(s.timeline, time.Now().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

func (s *simulation) fail(format string, args ...any) {
	s.t.Helper()
	s.t.Fatalf("WEIR_SEED=%d: %s\n%s", s.seed, fmt.Sprintf(format, args...), strings.Join(s.timeline, "\n"))
}

// run takes the place of Forwarder.Run and its goroutines. It calls step only when the forwarder has asked for that.
func (s *simulation) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		if len(s.f.inbox.wake) > 0 {
			<-s.f.inbox.wake
			s.nextStep = time.Now()
		}
		if !time.Now().Before(s.nextStep) {
			wait := s.f.step(time.Now())
			s.nextStep = time.Now().Add(wait)
		}
		s.background()
		messages, _ := s.f.pins.announce(time.Now())
		for _, b := range messages {
			records, err := readPins(b)
			if err != nil {
				s.fail("read a pin message: %v", err)
			}
			s.peer.receive(records, time.Now())
		}
		time.Sleep(min(time.Until(end), time.Until(s.nextStep)))
	}
}

func (s *simulation) disturb() {
	s.busy = true
	s.failRate = oneOf(s, 0, 0.1, 0.3)
	s.lossRate = oneOf(s, 0, 0.2)
	s.readRate = oneOf(s, 0, 0.1, 1)
	for range 10 {
		switch s.rand.IntN(10) {
		case 0, 1:
			s.moveAddress()
		case 2:
			s.note("the ruleset is flushed")
			s.rules = nil
			s.f.inbox.signal()
		case 3:
			s.f.AfterReconcile(func() {})
		default:
			s.change(oneOf(s, s.servers...))
		}
		for range s.rand.IntN(8) {
			s.background()
		}
		s.run(oneOf(s, time.Millisecond, 200*time.Millisecond, 3*time.Second))
	}
}

// change takes a server out, or brings it back.
func (s *simulation) change(v *simServer) {
	if v.state == "up" {
		v.state = oneOf(s, "inactive", "draining", "down", "ended", "removed")
	} else {
		v.state = "up"
	}
	s.note("%v is %s", v, v.state)
	s.set()
	switch v.state {
	case "draining":
		v.allowEnd(simGrace)
		s.f.Drain(v.service, v.addr, time.Now().Add(simGrace))
	case "down":
		v.failed = true
	case "ended":
		v.allowEnd(0)
		s.f.EndFlows(v.service, v.addr)
	case "removed":
		v.failed = true
		v.allowEnd(map[string]time.Duration{"tcp": simGrace, "udp": 0}[v.service])
	}
}

func (s *simulation) set() {
	s.want = []Service{
		{Name: "tcp", Network: "tcp", Addrs: []netip.AddrPort{pinnedAt}, KeepClient: true, Floating: true, Grace: simGrace},
		{Name: "udp", Network: "udp", Addrs: []netip.AddrPort{pinnedAt}},
	}
	for i, v := range s.servers {
		service := &s.want[i/len(three)]
		switch v.state {
		case "up":
			service.Targets = append(service.Targets, Target{v.addr, 1})
		case "down":
			service.Down = append(service.Down, v.addr)
			fallthrough
		case "inactive", "draining", "ended":
			service.Inactive = append(service.Inactive, v.addr)
		}
	}
	s.f.Set(s.want)
}

// loaded records that the kernel has new rules. A server that has returned must keep its flows from now on.
func (s *simulation) loaded() {
	s.note("the rules are loaded")
	for _, v := range s.servers {
		if v.state == "up" {
			v.mayEnd, v.failed = time.Time{}, false
		}
	}
}

// moveAddress moves the address to the peer as a planned move does, or back.
func (s *simulation) moveAddress() {
	if !s.hasAddress {
		s.note("the address returns")
		s.hasAddress = true
		s.f.onAddressAdded(pinnedAt.Addr())
		return
	}
	for range 5 {
		s.run(deliveryTime)
		if s.f.Replicate(time.Now()) {
			s.checkPins(func(f *simFlow) bool { return f.read })
			break
		}
	}
	s.note("the address leaves")
	s.hasAddress = false
	for _, f := range s.flows {
		f.stale = f.mark&keepClientFlag != 0
	}
	s.f.purger.schedule(time.Now())
	s.f.inbox.signal()
}

// checkDeletion checks that the forwarder has a reason to delete a flow.
func (s *simulation) checkDeletion(f *simFlow) {
	switch {
	case !f.to.mayEnd.IsZero() && (!f.deleted || !time.Now().Before(f.to.mayEnd)):
	case f.state == synSent && f.to.failed:
	case !f.deleted && f.mark&keepClientFlag != 0 && (f.stale || f.lossy): // without its event, a flow's age is unknown
		_, pinned := s.peer.all[f.tuple()]
		f.purged = pinned && f.open()
	default:
		s.fail("flow %d is deleted while its server is %s, want it kept", f.id, f.to.state)
	}
}

// checkPins checks that the peer would find the servers of the selected open connections, and of all purged ones.
func (s *simulation) checkPins(selected func(*simFlow) bool) {
	for _, f := range s.flows {
		needsPin := f.open() && f.state == established && f.to.state != "removed" &&
			!slices.Equal(s.want[0].Targets, []Target{{f.server, 1}})
		if got := s.peer.all[f.tuple()].server; got != f.server && (f.purged || (needsPin && selected(f))) {
			s.fail("flow %d is pinned to %v at the peer, want %v", f.id, got, f.server)
		}
	}
}

// settle ends the faults, and checks that the forwarder repairs their effects.
func (s *simulation) settle() {
	s.note("the faults end")
	s.busy = false
	s.failRate, s.lossRate = 0, 0
	s.readRate = 1
	s.run(unknownGrace + 2*checkInterval)
	if !equalServices(s.rules, s.want) {
		s.fail("the rules are %v, want %v", s.rules, s.want)
	}
	if !s.f.Replicate(time.Now()) {
		s.fail("Replicate = false, want true")
	}
	for _, f := range s.flows {
		switch state := f.to.state; {
		case f.gone:
		case f.stale:
			s.fail("flow %d remains after its address has moved, want it purged", f.id)
		case state == "ended" || state == "removed" || (state == "down" && f.state == synSent):
			s.fail("flow %d remains while its server is %s, want it deleted", f.id, state)
		}
		if !f.open() && s.f.pins.all[f.tuple()].local {
			s.fail("flow %d has a pin after its end, want none", f.id)
		}
	}
	s.checkPins(func(*simFlow) bool { return true })
	s.checkCounters()
}

func (s *simulation) checkCounters() {
	open := make(map[*simServer]int)
	for _, f := range s.flows {
		if f.open() {
			open[f.to]++
		}
		if f.gone && !f.lossy && f.records == 0 {
			s.fail("flow %d has no record, want 1", f.id)
		}
	}
	for _, v := range s.servers {
		if v.open != open[v] {
			s.fail("%v counts %d open flows, want %d", v, v.open, open[v])
		}
	}
}

// remove checks that a stop ends and records all flows, even if the event reader is late.
func (s *simulation) remove() {
	s.readRate = 0
	s.connect()
	for _, v := range s.servers {
		v.allowEnd(0)
	}
	if err := s.f.Remove(); err != nil || s.rules != nil {
		s.fail("Remove returns %v and leaves the rules %v, want neither", err, s.rules)
	}
	s.checkCounters()
}
