package sweep

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/cadence"
)

const (
	roundInterval = time.Second
	// recordsPerRound limits both the lost and the open ends that a round sends to the other nodes.
	recordsPerRound = 3000
	// messageGap keeps a round from overflowing the receivers' queues.
	messageGap = time.Millisecond
	// maxDials limits the concurrent calls of resetServer, and dialsPerServer the calls for one server.
	maxDials       = 256
	dialsPerServer = 32
	// flushTimeout is how long Flush waits for servers.
	flushTimeout = 500 * time.Millisecond
)

// Options connect a Sweeper to the rest of the process. The functions are called on any goroutine.
type Options struct {
	Log       *slog.Logger
	Grid      *cadence.Grid // may be nil
	Broadcast func([]byte)  // sends a message to Receive on the other nodes, unreliably
	Flows     func() Flows  // returns nil while the kernel forwards nothing
}

// Flows gives access to the connections that the kernel forwards. The argument selects them by their virtual IP.
type Flows interface {
	// Ends lists the clients and the movable servers.
	Ends(to func(netip.Addr) bool) []End
	// Masqueraded lists the other servers.
	Masqueraded(to func(netip.Addr) bool) ([]End, error)
	// Abandon stops forwarding, and returns the ends that may be waiting.
	Abandon(to func(netip.Addr) bool) ([]End, error)
	// Intercept makes this host receive the next packets of those clients that are not movable.
	Intercept(clients []End) error
	// ReleasePorts deletes what remains of this host's own connections to servers from the ports of clients.
	ReleasePorts(servers []End) error
	// Failed reports whether a server has recently been unusable for connections from other nodes.
	Failed(server netip.AddrPort) bool
}

// Sweeper closes lost ends. Its methods are safe for concurrent use.
type Sweeper struct {
	options     Options
	ledger      *ledger
	addrs       atomic.Pointer[map[netip.Addr]Presence]
	moves       atomic.Pointer[moveTimes]
	ports       atomic.Pointer[map[netip.AddrPort]uint16] // see SetPublicPorts; may be nil
	gained      atomic.Bool                               // this node may have become the owner of an address
	returned    sync.Map                                  // the addresses that this node has gained, except in an upgrade
	unverified  sync.Map                                  // see Verify
	hasClients  atomic.Bool
	formerFlows atomic.Bool
	absence     absence
	sockets     Lister
	accepted    chan End
	recent      recentClients
	unlisted    unlistedClients

	dialing sync.Map      // the servers for which a goroutine runs
	dials   chan struct{} // a semaphore
	running sync.WaitGroup

	rounds  sync.Mutex // held during a round; guards the following fields
	census  census
	failing bool
}

// New returns a Sweeper that does nothing until Run is called.
func New(o Options) *Sweeper {
	failed := func(server netip.AddrPort) bool {
		flows := o.Flows()
		return flows != nil && flows.Failed(server)
	}
	s := &Sweeper{options: o, ledger: newLedger(failed), dials: make(chan struct{}, maxDials)}
	s.accepted = make(chan End, maxUnsent)
	s.sockets.States = Unfinished
	s.addrs.Store(new(map[netip.Addr]Presence))
	s.moves.Store(new(moveTimes))
	return s
}

// SetAddresses sets where the virtual IPs are. The map must not change afterward. It does not block.
func (s *Sweeper) SetAddresses(addrs map[netip.Addr]Presence) {
	moves := s.moves.Load().updated(s.addresses(), addrs, time.Now())
	s.moves.Store(&moves)
	s.absence.end(addrs)
	for ip, before := range *s.addrs.Swap(&addrs) {
		if before < Forwarding && addrs[ip] >= Forwarding {
			s.returned.Store(ip, true)
		}
	}
	s.gained.Store(true)
}

func (s *Sweeper) addresses() map[netip.Addr]Presence { return *s.addrs.Load() }

// SetPublicPorts sets the ports from which destination NAT leads to listeners. The map must not change afterward.
func (s *Sweeper) SetPublicPorts(ports map[netip.AddrPort]uint16) { s.ports.Store(&ports) }

// public returns the end of a socket as its client sees it.
func (s *Sweeper) public(e End) End {
	if ports := s.ports.Load(); ports != nil && (*ports)[e.Local] != 0 {
		e.Local = netip.AddrPortFrom(e.Local.Addr(), (*ports)[e.Local])
	}
	return e
}

// Presence returns where a virtual IP is, or zero for another address.
func (s *Sweeper) Presence(ip netip.Addr) Presence { return s.addresses()[ip] }

// Verify closes the connections to virtual IPs whose clients another node has reset. It does not block.
func (s *Sweeper) Verify(ips ...netip.Addr) {
	for _, ip := range ips {
		s.returned.Store(ip, true)
		s.unverified.Store(ip, true)
	}
}

// HasClients reports whether the last round has found a TCP connection to a virtual IP that this node has.
func (s *Sweeper) HasClients() bool { return s.hasClients.Load() }

// HasFormerFlows reports whether destination NAT may carry connections to addresses that no longer use it.
func (s *Sweeper) HasFormerFlows() bool { return s.formerFlows.Load() }

// SetFormerFlows sets the result of HasFormerFlows.
func (s *Sweeper) SetFormerFlows(exist bool) { s.formerFlows.Store(exist) }

// Lost records that this host has dropped a connection, and that a peer may not have noticed.
func (s *Sweeper) Lost(e End) {
	if e.Local.IsValid() && e.Peer.Addr().IsGlobalUnicast() && e.Local.Addr().Is4() == e.Peer.Addr().Is4() {
		s.ledger.lose(time.Now(), s.public(e))
	}
}

// Disconnect resets the sockets of a virtual IP that is about to be removed. Later rounds reset the sockets for which
// the time limit is too short.
func (s *Sweeper) Disconnect(ip netip.Addr, limit time.Duration) error {
	deadline := time.Now().Add(limit)
	all, err := s.sockets.At(ip)
	return errors.Join(err, s.drop(all, deadline))
}

func (s *Sweeper) drop(all []Socket, deadline time.Time) error {
	for _, socket := range all {
		s.Lost(socket.End)
	}
	return destroy(all, deadline)
}

// Receive handles a broadcast of another node, and reports whether a Sweeper has sent it.
func (s *Sweeper) Receive(b []byte) bool {
	if len(b) == 0 || b[0] != messageKind {
		return false
	}
	records, err := decode(b)
	if err != nil {
		s.options.Log.Debug("cluster: invalid message about connections", "error", err)
	}
	if err == nil && b[1] == recentVersion {
		s.recent.add(records, time.Now())
	} else {
		s.ledger.receive(records, s.addresses(), time.Now())
	}
	return true
}

// Pending reports whether an end that was lost after a time may still be open.
func (s *Sweeper) Pending(since time.Time) bool { return len(s.ledger.lostSince(since)) > 0 }

// State is what a process passes to its successor.
type State struct {
	Lost    []End        `json:"lost,omitempty"`
	Remote  []End        `json:"remote,omitempty"`
	Cleared []netip.Addr `json:"cleared,omitempty"` // absent virtual IPs whose flows have been abandoned
}

// Export returns the state for the next process.
func (s *Sweeper) Export() State {
	return State{Lost: s.ledger.lostSince(time.Time{}), Remote: s.ledger.remembered(), Cleared: s.absence.cleared()}
}

// Import continues the work of the previous process.
func (s *Sweeper) Import(state State) {
	s.ledger.lose(time.Now(), state.Lost...)
	s.ledger.remember(state.Remote)
	s.absence.restore(state.Cleared)
	s.gained.Store(true)
}

// Run works until the context ends.
func (s *Sweeper) Run(ctx context.Context) {
	defer s.running.Wait()
	s.running.Go(func() { s.reportAccepted(ctx) })
	for backoff.Sleep(ctx, s.options.Grid.Adjust(roundInterval)) == nil {
		s.round(ctx, &s.running)
	}
}

// Flush runs a last round for a node that leaves its cluster.
func (s *Sweeper) Flush() {
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	var running sync.WaitGroup
	s.round(ctx, &running)
	running.Wait()
}

func (s *Sweeper) round(ctx context.Context, running *sync.WaitGroup) {
	s.rounds.Lock()
	defer s.rounds.Unlock()
	err := errors.Join(s.inspectHost(time.Now()), s.verifyReturned(), s.verifySockets())
	if s.gained.Swap(false) {
		s.ledger.inherit(s.addresses(), time.Now())
		s.ledger.lose(time.Now(), s.recent.take(s.addresses(), time.Now())...)
	}
	w := s.ledger.plan(s.addresses(), time.Now())
	err = errors.Join(err, endTimeWait(w.fresh))
	for server, ends := range w.servers {
		if _, busy := s.dialing.LoadOrStore(server, true); !busy {
			running.Go(func() {
				defer s.dialing.Delete(server)
				s.resetAll(ctx, ends)
			})
		}
	}
	if flows := s.options.Flows(); flows != nil && len(w.clients) > 0 {
		err = errors.Join(err, flows.Intercept(w.clients))
	}
	err = errors.Join(err, ProbeClients(w.clients))
	for _, message := range encode(append(w.records, s.census.next()...)) {
		s.options.Broadcast(message)
		time.Sleep(messageGap)
	}
	if err != nil && !s.failing {
		s.options.Log.Warn("cannot close the connections that a failover leaves behind; run weir check --host",
			"error", err)
	}
	s.failing = err != nil
	if w.dropped > 0 {
		s.options.Log.Warn("too many connections were lost to repeat all resets; enable TCP keepalive on clients and "+
			"servers", "connections", w.dropped)
	}
}

// resetAll resets connections to one server. An unreachable server gets only one attempt.
func (s *Sweeper) resetAll(ctx context.Context, ends []End) {
	if !s.resetBatch(ctx, ends[:1]) {
		return
	}
	for batch := range slices.Chunk(ends[1:], dialsPerServer) {
		if !s.resetBatch(ctx, batch) {
			return
		}
	}
}

// resetBatch reports whether the server may be reachable.
func (s *Sweeper) resetBatch(ctx context.Context, ends []End) bool {
	var reachable atomic.Bool
	var batch sync.WaitGroup
	borrowed := make([]End, len(ends))
	for i, e := range ends {
		s.dials <- struct{}{}
		batch.Go(func() {
			defer func() { <-s.dials }()
			shared, err := resetServer(ctx, e)
			if !shared {
				borrowed[i] = e
			}
			if err == nil {
				s.ledger.closed(e)
			}
			if err == nil || portBusy(err) {
				reachable.Store(true)
			}
		})
	}
	batch.Wait()
	if flows := s.options.Flows(); flows != nil {
		borrowed = slices.DeleteFunc(borrowed, func(e End) bool { return !e.Via.IsValid() })
		_ = flows.ReleasePorts(borrowed) // otherwise the entries expire
	}
	return reachable.Load()
}
