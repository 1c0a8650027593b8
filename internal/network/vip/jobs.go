package vip

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/sweep"
)

// The Manager's goroutine must renew leases and send heartbeats on time. An nftables transaction can wait for seconds
// behind another program's, and listings grow with the host, so such work runs in jobs.

// How long resetting connections may delay the removal of an address: normally, and if a dead process has left it.
const (
	disconnectTimeout = time.Second
	staleTimeout      = 100 * time.Millisecond
)

// job is slow work for one address.
type job struct {
	work   func() error
	finish func(err error, now time.Time) // runs on the Manager's goroutine
	takes  bool                           // the address must not be added before the job has finished
}

// enqueue runs a job after the earlier jobs of its address.
func (m *Manager) enqueue(ip netip.Addr, j job) {
	m.jobs[ip] = append(m.jobs[ip], j)
	if len(m.jobs[ip]) == 1 {
		m.startJob(ip)
	}
}

func (m *Manager) startJob(ip netip.Addr) {
	j := m.jobs[ip][0]
	m.running.Go(func() {
		err := j.work()
		m.deliver(func(now time.Time) {
			m.jobs[ip] = m.jobs[ip][1:]
			j.finish(err, now)
			if len(m.jobs[ip]) == 0 {
				delete(m.jobs, ip)
			} else {
				m.startJob(ip)
			}
		})
	})
}

// whenIdle calls f on the Manager's goroutine once no job is left and ready returns true, or after releaseTimeout.
func (m *Manager) whenIdle(ready func() bool, f func(now time.Time)) {
	deadline := time.Now().Add(releaseTimeout)
	for done := false; !done && m.ctx.Err() == nil; time.Sleep(time.Millisecond) {
		m.call(func(now time.Time) {
			done = (len(m.jobs) == 0 && ready()) || now.After(deadline)
			if done {
				f(now)
			}
		})
	}
}

// taking reports whether this node has been elected for an address, but cannot answer for it yet.
func (m *Manager) taking(ip netip.Addr) bool {
	return slices.ContainsFunc(m.jobs[ip], func(j job) bool { return j.takes })
}

// take adds an address. If it needs other rules, they are loaded first, or this host would reset older connections.
func (m *Manager) take(a Action, decided time.Time) {
	filter := m.resets.pending(a.IP)
	keeps := m.keeps(a.IP)
	m.publishTenure(m.elector.find(a.IP), true, decided)
	if !keeps && len(m.jobs[a.IP]) == 0 && filter == nil && a.forwarding.empty() && !m.host.hasRules(a.Address) {
		m.assign(a, decided)
		return
	}
	work := func() error {
		if keeps {
			m.options.Keeper.Await()
		}
		await(filter)
		return m.host.forward(a.Address, a.forwarding)
	}
	finish := func(err error, now time.Time) {
		m.logError("prepare", a.Address, err)
		if m.elector.prepared(a.IP, now) {
			m.publishTenure(m.elector.find(a.IP), m.taking(a.IP), now)
			m.assign(a, now)
			if state := m.elector.find(a.IP); state.role != Standby {
				m.elector.maintain(state, now) // announces the address
			}
		}
	}
	m.enqueue(a.IP, job{work: work, finish: finish, takes: true})
}

// announce attracts the clients of an address, once this host would not reset another node's connections.
func (m *Manager) announce(a Address) {
	send := func(error, time.Time) {
		if state := m.elector.find(a.IP); state == nil || state.role == Standby || m.taking(a.IP) {
			return
		}
		for _, b := range a.group() {
			m.logError("announce", b, m.host.announce(b))
		}
	}
	filter := m.resets.pending(a.IP)
	if filter == nil || len(m.jobs[a.IP]) > 0 {
		send(nil, time.Time{})
		return
	}
	m.enqueue(a.IP, job{work: func() error { await(filter); return nil }, finish: send})
}

// allowResets removes an address from the resetFilter. Jobs that forward other nodes' packets or suspend the address must
// finish first. A release needs the resets at once.
func (m *Manager) allowResets(a Address) {
	state := m.elector.find(a.IP)
	released := state == nil || (state.role == Standby && !state.drain.active())
	if released || len(m.jobs[a.IP]) == 0 {
		m.resets.set(a.ips(), false)
		return
	}
	withholds := func(ip netip.Addr) bool {
		current := m.elector.find(ip)
		return current != nil && current.former.withholds
	}
	m.enqueue(a.IP, job{
		work:   func() error { return nil },
		finish: func(error, time.Time) { m.resets.set(slices.DeleteFunc(a.ips(), withholds), false) },
	})
}

func (m *Manager) drain(a Address, owner forwarding) {
	lease := m.elector.timers.lease + m.chores.load.extension
	work := func() error {
		m.awaitFilter(a)
		return m.host.drain(a, owner, lease)
	}
	m.enqueue(a.IP, job{work: work, finish: func(err error, _ time.Time) {
		m.logError("drain", a, err)
		if state := m.elector.find(a.IP); err != nil && state != nil {
			m.elector.endDrain(state)
		}
	}})
}

// suspend removes an address from this host, and leaves its connections open.
func (m *Manager) suspend(a Address) {
	work := func() (err error) {
		if a.Unassigned { // neighbors still send packets here, so its rules stay
			m.host.silence(a)
			return nil
		}
		for _, b := range a.group() {
			err = errors.Join(err, m.host.release(b))
		}
		return err
	}
	m.enqueue(a.IP, job{work: work, finish: func(err error, _ time.Time) { m.logError("release", a, err) }})
}

func (m *Manager) forward(a Action) {
	m.enqueue(a.IP, job{
		work:   func() error { return m.host.forward(a.Address, a.forwarding) },
		finish: func(err error, _ time.Time) { m.logError("forward the packets of former owners of", a.Address, err) },
	})
}

// checkForwarding looks for packets that were forwarded to or from another node.
func (m *Manager) checkForwarding(a Address, other macAddr) {
	if len(m.jobs[a.IP]) > 0 || m.stopping {
		return // the elector repeats the check
	}
	seen := false
	work := func() (err error) {
		seen, err = m.host.sawForwarded(a, other)
		return err
	}
	m.enqueue(a.IP, job{work: work, finish: func(err error, now time.Time) {
		if err == nil && len(m.jobs[a.IP]) == 0 { // otherwise the rules are being restored or replaced
			m.elector.ForwardingChecked(a.IP, other, seen, now)
		}
	}})
}

// release resets the connections to an address, and removes it from this host. If that fails, the lease expires soon.
func (m *Manager) release(a Address, limit time.Duration) {
	work := func() error {
		err := m.options.Sweeper.Disconnect(a.IP, limit)
		returned := false
		m.deliver(func(time.Time) {
			m.logError("end connections through", a, err)
			returned = m.elector.Has(a.IP)
		})
		if returned {
			return nil
		}
		return m.host.release(a)
	}
	m.enqueue(a.IP, job{work: work, finish: func(err error, _ time.Time) { m.logError("release", a, err) }})
}

// refresh rereads the interfaces in the background.
func (m *Manager) refresh(now time.Time) {
	if m.refreshing || now.Sub(m.refreshed) < refreshInterval {
		return
	}
	m.refreshing, m.refreshed = true, now
	addrs := m.addrs
	m.running.Go(func() {
		m.host.refresh(addrs)
		m.call(func(now time.Time) {
			m.refreshing = false
			m.updateUsable(now)
		})
	})
}

// publishPresence passes the roles to the sweeper. An address that is no longer configured stays vacant, unless
// a provider has removed very many.
func (m *Manager) publishPresence(now time.Time) {
	next := make(map[netip.Addr]sweep.Presence, len(m.presence))
	for ip, before := range m.presence {
		if before != sweep.Vacant || len(m.presence) <= 4*MaxAddresses {
			next[ip] = sweep.Vacant
		}
	}
	for _, a := range m.elector.addrs {
		presence := sweep.Vacant
		settled := a.role == Owner && a.former.settled() && !a.contested && !a.pending() && !m.taking(a.IP)
		switch {
		case settled && a.former.exclusive():
			presence = sweep.Owned
		case settled:
			presence = sweep.Forwarding
		case m.elector.Has(a.IP), a.inBlackout(now), a.drain.suspended && a.mac != macAddr{} && m.elector.hasOtherOwner(a, now):
			presence = sweep.Shared
		case m.elector.hasOtherOwner(a, now):
			presence = sweep.Elsewhere
		}
		next[a.IP] = presence
		for _, ip := range a.Secondary {
			next[ip] = presence
		}
	}
	if !maps.Equal(next, m.presence) {
		m.presence = next
		m.options.Sweeper.SetAddresses(next)
	}
}
