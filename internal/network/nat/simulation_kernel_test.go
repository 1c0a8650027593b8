package nat

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

// simFlow is a conntrack entry, and what the simulation knows about it.
type simFlow struct {
	flow
	to      *simServer
	gone    bool // conntrack no longer has it
	deleted bool // together with the other flows of its server
	purged  bool // it continues on the peer
	stale   bool // its address has left the host since it began
	lossy   bool // one of its events was lost
	read    bool // one of its events was read
	records int
}

func (f *simFlow) open() bool { return !f.gone && f.state < timeWait }

type simEvent struct {
	kind, flags uint16
	flow        flow
}

// simKernel is the state of the simulated host.
type simKernel struct {
	rules      []Service // nil if there is no table
	numbers    map[server]uint32
	flows      []*simFlow // by ID, including those that are gone
	events     []simEvent // unread
	overflowed bool
	hasAddress bool

	failRate, lossRate, readRate float64
}

// kernel returns the simulated calls. Their use of random numbers does not depend on the order of their arguments, which
// can come from a map.
func (s *simulation) kernel() kernel {
	return kernel{
		tcpTimeouts: func() tcpTimeouts { return tcpTimeouts{} },
		tableExists: func(string) (bool, error) { return s.rules != nil, s.call("tableExists", func() {}) },
		replaceTable: func(all []Service, m *marks, _ sources) error {
			return s.call("replaceTable", func() {
				s.rules, s.numbers = slices.Clone(all), maps.Clone(m.numbers)
				s.loaded()
			})
		},
		removeTable: func() error { return s.call("removeTable", func() { s.rules = nil }) },
		eachMarked: func(owner uint32, fn func(*flow)) error {
			var dump []flow // outdated by the time it is read
			err := s.call("dump", func() {
				for _, f := range s.flows {
					if !f.gone && f.mark&ownerMask == owner {
						dump = append(dump, f.flow)
					}
				}
			})
			for i := range dump {
				fn(&dump[i])
			}
			return err
		},
		ignoreWindows: func([]tuple) error { return nil },
		deleteFlows: func(all []tuple) error {
			if len(all) == 0 {
				return nil
			}
			return s.deleteIf(false, func(f *simFlow) bool { return slices.Contains(all, f.tuple()) })
		},
		deleteServerFlows: func(numbers map[uint32]bool) error {
			return s.deleteIf(true, func(f *simFlow) bool { return numbers[f.mark&numberMask] })
		},
		localAddrs: func() (map[netip.Addr]bool, error) {
			return map[netip.Addr]bool{pinnedAt.Addr(): s.hasAddress}, s.call("localAddrs", func() {})
		},

		// Only the system tests cover the effects of these calls.
		readCounters:       func(*nftables.Table, map[refusalKey]uint64) error { return nil },
		disableServices:    func(string, []server, *marks) error { return nil },
		forgetDSR:          func(string, []Service, []server, *marks) error { return nil },
		changeMarks:        func([]markChange) error { return nil },
		loadPins:           func(*pins) error { return nil },
		releaseTable:       func() {},
		forwardable:        func(all []Service) ([]Service, []Problem) { return slices.Clone(all), nil },
		routedSources:      func([]netip.Addr) sources { return nil },
		checkSourceRouting: func([]netip.Addr) []Problem { return nil },
		sendReset:          func(reset) {},
	}
}

// call fails or has its effect. Clients and the event reader continue before it returns.
func (s *simulation) call(name string, effect func()) error {
	defer s.background()
	if s.chance(s.failRate) {
		s.note("%s fails", name)
		return unix.ENOMEM
	}
	effect()
	return nil
}

func (s *simulation) background() {
	time.Sleep(time.Millisecond)
	if s.busy && s.chance(0.3) {
		s.connect()
	}
	if s.busy && s.chance(0.3) {
		s.disconnect()
	}
	if s.chance(s.readRate) {
		_, _ = s.f.events.reader.read()
	}
}

func (s *simulation) deleteIf(byServer bool, match func(*simFlow) bool) error {
	return s.call("delete", func() {
		for _, f := range s.flows {
			if !f.gone && match(f) {
				s.note("flow %d is deleted", f.id)
				f.deleted = byServer
				s.checkDeletion(f)
				s.destroy(f)
			}
		}
	})
}

// connect starts a flow as the loaded rules direct it.
func (s *simulation) connect() {
	if s.rules == nil || !s.hasAddress {
		return
	}
	service := s.rules[s.rand.IntN(len(s.rules))]
	if len(service.Targets) == 0 {
		return
	}
	id := uint32(len(s.flows))
	client := netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 51, 100, 1}), uint16(id))
	key := server{service.Name, service.Targets[s.rand.IntN(len(service.Targets))].Addr}
	f := &simFlow{flow: flow{
		id: id, mark: markOwner | s.numbers[key], status: statusSeenReply | statusAssured, start: time.Now().UnixNano(),
		protocol: protocolOf(service.Network), client: client, source: client, local: pinnedAt, server: key.addr,
	}}
	f.to = s.servers[slices.IndexFunc(s.servers, func(o *simServer) bool { return o.server == key })]
	if service.Network == "tcp" {
		f.mark |= keepClientFlag
		f.state = established
		if s.chance(0.2) {
			f.state, f.status = synSent, 0
		}
	}
	s.note("flow %d begins, to %v", id, f.to)
	s.flows = append(s.flows, f)
	s.emit(f, flowNew, unix.NLM_F_CREATE)
}

// disconnect closes a recent connection, or lets its entry expire.
func (s *simulation) disconnect() {
	i := len(s.flows) - 1 - s.rand.IntN(20)
	if i < 0 || s.flows[i].gone || s.flows[i].stale {
		return
	}
	if f := s.flows[i]; f.state == established {
		s.note("flow %d closes", f.id)
		f.state = timeWait
		s.emit(f, flowNew, 0)
	} else {
		s.note("flow %d expires", f.id)
		s.destroy(f)
	}
}

func (s *simulation) destroy(f *simFlow) {
	f.gone = true
	s.emit(f, flowDelete, 0)
}

func (s *simulation) emit(f *simFlow, kind, flags uint16) {
	if s.chance(s.lossRate) {
		s.note("flow %d loses that event", f.id)
		f.lossy, s.overflowed = true, true
		return
	}
	s.events = append(s.events, simEvent{kind, flags, f.flow})
}

// receive reports an overflow before the buffered events, as netlink does.
func (s *simulation) receive(each func(kind, flags uint16, f *flow) bool) (int, error) {
	if s.overflowed {
		s.overflowed = false
		return 0, unix.ENOBUFS
	}
	events := s.events
	s.events = nil
	for _, e := range events {
		s.note("flow %d has an event read", e.flow.id)
		s.flows[e.flow.id].read = true
		each(e.kind, e.flags, &e.flow)
	}
	return len(events), nil
}
