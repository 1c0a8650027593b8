package election

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"sync"
	"time"
)

// Election compares the servers of one service: which one is the primary (election.go), and how far the replicas are
// behind (lag.go). It gives its core the time, one input after another, and performs the resulting effects. The zero
// value is ready to use.
type Election struct {
	mu    sync.Mutex
	core  core
	clock func() time.Time // nil = time.Now

	followers  map[netip.AddrPort]*Follower
	interrupts map[netip.AddrPort]context.CancelFunc // of the running probes
	onChange   func()                                // may be nil
	lookup     func()                                // see Members.Lookup
	watch      *sentinelWatch                        // may be nil
}

// A Follower wants to know when to probe a server again.
type Follower struct{ Changed func() }

// change runs f with the lock, and then performs the effects.
func (e *Election) change(f func(now time.Time)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.followers == nil {
		e.followers = make(map[netip.AddrPort]*Follower)
		e.interrupts = make(map[netip.AddrPort]context.CancelFunc)
	}
	if e.clock == nil {
		e.clock = time.Now
	}
	f(e.clock())
	e.perform()
}

// perform does what the decisions have requested. The lock is held.
func (e *Election) perform() {
	for addr, s := range e.core.Servers {
		if interrupt := e.interrupts[addr]; s.deposed && interrupt != nil {
			interrupt()
		}
		if f := e.followers[addr]; s.due && f != nil {
			f.Changed()
		}
		s.due = false
	}
	requested := e.core.effects
	e.core.effects = effects{}
	if requested.lookup && e.lookup != nil {
		e.lookup()
	}
	if requested.changed && e.onChange != nil {
		e.onChange()
	}
}

// read returns the result of f, which it runs with the lock.
func read[T any](e *Election, f func(*core) T) T {
	e.mu.Lock()
	defer e.mu.Unlock()
	return f(&e.core)
}

// Join registers the checker of a server.
func (e *Election) Join(addr netip.AddrPort, f *Follower) {
	e.change(func(now time.Time) {
		e.followers[addr] = f
		e.core.join(addr, now)
	})
}

// Keep preserves what is known about a server when its checker stops the next time. Call it if another checker will follow.
func (e *Election) Keep(addr netip.AddrPort) {
	e.change(func(time.Time) {
		if s := e.core.Servers[addr]; s != nil {
			s.kept = true
		}
	})
}

// Leave forgets a server, unless another follower has taken over or will do so.
func (e *Election) Leave(addr netip.AddrPort, f *Follower) {
	var unused *sentinelWatch
	e.change(func(now time.Time) {
		if e.followers[addr] == f {
			delete(e.followers, addr)
			delete(e.interrupts, addr)
			e.core.leave(addr, now)
		}
		if len(e.followers) == 0 {
			unused = e.detachWatch()
		}
	})
	unused.end()
}

// Begin registers a probe, which calls interrupt if the server is deposed meanwhile. It returns the earliest time of a usable response.
func (e *Election) Begin(addr netip.AddrPort, interrupt context.CancelFunc) (notBefore time.Time) {
	e.change(func(now time.Time) {
		e.core.peer(addr, now)
		e.interrupts[addr] = interrupt
		notBefore = e.core.Changed
	})
	return notBefore
}

// Observe records the outcome of a probe, and returns the result of the check.
func (e *Election) Observe(addr netip.AddrPort, o Observation, c Requirement) (err error) {
	e.change(func(time.Time) {
		delete(e.interrupts, addr)
		err = e.core.observe(addr, o, c)
	})
	return err
}

// OnChange sets a function that is called whenever the result of Primary, IsPrimary, TakeStranded or MultiWriter
// changes. It must not block or call methods of e.
func (e *Election) OnChange(f func()) { e.change(func(time.Time) { e.onChange = f }) }

// SetMembers replaces what is known about the servers of the service.
func (e *Election) SetMembers(m Members) {
	e.change(func(now time.Time) {
		e.lookup, m.Lookup = m.Lookup, nil
		e.core.setMembers(m, now)
	})
}

// Adopt merges a record from a file, an earlier process or another node.
func (e *Election) Adopt(r PrimaryRecord) { e.change(func(now time.Time) { e.core.adopt(r, now) }) }

// FollowWriter makes a service of replicas require the data in the record of the service that writes to them. The zero
// record makes it decide alone.
func (e *Election) FollowWriter(r PrimaryRecord) {
	e.change(func(now time.Time) { e.core.followWriter(r, now) })
}

// Appoint makes a server the primary by an operator's choice, accepts its data, and fences all others that claim the
// role. The server must accept writes, or reject the check's login.
func (e *Election) Appoint(addr netip.AddrPort) (err error) {
	e.change(func(now time.Time) { err = e.core.appoint(addr, now) })
	return err
}

// AcceptData makes a server's data the data of the service, by an operator's choice. It is for services in which several
// servers pass the check; otherwise use Appoint. It reports whether the server was refused because of its data.
// A Galera server that rejects the check's login is accepted too.
func (e *Election) AcceptData(addr netip.AddrPort) (changed bool, err error) {
	e.change(func(now time.Time) { changed, err = e.core.acceptData(addr, now) })
	return changed, err
}

// AssumeMultiWriter makes MultiWriter true until probes show otherwise. It is for the findings of an earlier process.
func (e *Election) AssumeMultiWriter() { e.change(func(time.Time) { e.core.MultiWriter = true }) }

// LeaderPosition records the position of Patroni's leader, unless it is 0, and returns the last one recorded.
func (e *Election) LeaderPosition(reported uint64) (position uint64) {
	e.change(func(now time.Time) { position = e.core.leaderPosition(reported, now) })
	return position
}

// Export returns the whole state, for the next process of an upgrade.
func (e *Election) Export() (json.RawMessage, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return json.Marshal(e.core.state)
}

// Import continues with the result of Export. Call it before SetMembers and Join.
func (e *Election) Import(exported json.RawMessage) error {
	var s state
	if err := json.Unmarshal(exported, &s); err != nil {
		return fmt.Errorf("decode the state of an election: %w", err)
	}
	e.change(func(now time.Time) { e.core.inherit(s, now) })
	return nil
}

// Primary returns the current record.
func (e *Election) Primary() PrimaryRecord {
	return read(e, func(p *core) PrimaryRecord { return p.Record })
}

// PrimaryAddr returns the address at which this node finds the recorded primary. It is zero if none is recorded.
func (e *Election) PrimaryAddr() netip.AddrPort {
	return read(e, func(p *core) netip.AddrPort { return p.At })
}

// IsPrimary reports whether an address leads to the recorded primary, as far as its last response shows.
func (e *Election) IsPrimary(addr netip.AddrPort) bool {
	return read(e, func(p *core) bool { return addr == p.At || p.isPrimary(addr) })
}

// HasTwin reports whether an address is one of several that lead to the primary.
func (e *Election) HasTwin(addr netip.AddrPort) bool {
	return read(e, func(p *core) bool { return p.hasTwin(addr) })
}

// TakeStranded reports whether Standing.Stranded of an address has changed since the last call.
func (e *Election) TakeStranded(addr netip.AddrPort) (stranded bool) {
	e.change(func(time.Time) {
		if s := e.core.Servers[addr]; s != nil {
			stranded, s.mustClose = s.mustClose, false
		}
	})
	return stranded
}

// MultiWriter reports whether all servers accept writes, as in Galera. They then all pass the check, and the caller has
// to choose among them. The result does not change while the servers are down.
func (e *Election) MultiWriter() bool { return read(e, func(p *core) bool { return p.MultiWriter }) }

// Trusts reports whether a server passes the check by an operator's choice, although it rejects the login.
func (e *Election) Trusts(addr netip.AddrPort) bool {
	return read(e, func(p *core) bool { return p.Servers[addr] != nil && p.Servers[addr].Lockout.Appointed })
}

// Report returns the role and the lag of a server, and advice for the operator.
func (e *Election) Report(addr netip.AddrPort) ServerReport {
	return read(e, func(p *core) ServerReport { return p.report(addr) })
}

// ReplicaState returns the last findings about a server.
func (e *Election) ReplicaState(addr netip.AddrPort, now time.Time) ReplicaState {
	return read(e, func(p *core) ReplicaState { return p.replicaState(addr, now) })
}
