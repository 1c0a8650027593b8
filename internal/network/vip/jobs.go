package vip

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/sweep"
)

// The Manager's goroutine must renew leases and send heartbeats on time. An nftables transaction can wait for seconds
// behind another program's, and listings grow with the host, so such work runs in jobs.

// How long resetting connections may delay the removal of an address: normally, and when yielding to another node.
const (
	disconnectTimeout = time.Second
	yieldTimeout      = 100 * time.Millisecond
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
	if len(m.jobs[a.IP]) == 0 && a.MAC == (macAddr{}) && !m.host.hasRules(a.Address) {
		m.assign(a, decided)
		return
	}
	finish := func(err error, now time.Time) {
		m.logError("prepare", a.Address, err)
		if m.elector.prepared(a.IP, now) {
			m.assign(a, now)
			if state := m.elector.find(a.IP); state.role != Standby {
				m.elector.maintain(state, now) // announces the address
			}
		}
	}
	var flows []Flow
	if state := m.elector.find(a.IP); state != nil && m.options.Flows != nil {
		flows = m.options.Flows(state.previous, a.IP)
	}
	work := func() error { return m.host.take(a.Address, a.MAC, flows) }
	m.enqueue(a.IP, job{work: work, finish: finish, takes: true})
}

func (m *Manager) drain(a Address) {
	m.enqueue(a.IP, job{work: func() error { return m.host.drain(a) }, finish: func(err error, _ time.Time) {
		m.logError("drain", a, err)
		if err != nil {
			m.elector.EndDrains()
		}
	}})
}

func (m *Manager) stopForwarding(a Address) {
	m.enqueue(a.IP, job{
		work:   func() error { return m.host.stopForwarding(a) },
		finish: func(err error, _ time.Time) { m.logError("finish the move of", a, err) },
	})
}

// checkRules looks for packets that were forwarded to or from another node, unless other is zero. It also ends a drain
// whose rules a firewall reload has deleted, because the host would answer ARP again.
func (m *Manager) checkRules(a Address, other macAddr) {
	if len(m.jobs[a.IP]) > 0 || m.stopping {
		return // the elector repeats the check
	}
	seen := false
	work := func() (err error) {
		seen, err = m.host.sawForwarded(a, other)
		return err
	}
	m.enqueue(a.IP, job{work: work, finish: func(err error, now time.Time) {
		switch {
		case len(m.jobs[a.IP]) > 0: // the role has changed
		case err != nil && m.elector.drains(a.IP):
			m.logError("keep serving connections through", a, err)
			m.elector.EndDrains()
		case other != macAddr{}:
			m.logError("look for packets of connections through", a, err)
			m.elector.ForwardingChecked(a.IP, seen || err != nil, now)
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
		m.call(func(time.Time) {
			m.refreshing = false
			m.updateUsable()
		})
	})
}

// readNeighbors updates the automatic witnesses of a network in the background.
func (m *Manager) readNeighbors(n network) {
	m.running.Go(func() {
		// Keep the old list: a cut-off host soon loses its neighbor entries, just when they are needed.
		if found := m.host.neighbors(n); len(found) > 0 {
			m.call(func(time.Time) { m.neighbors[n.name] = found })
		}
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
		switch {
		case a.exclusive() && !a.contested && !a.pending() && len(m.jobs[a.IP]) == 0:
			presence = sweep.Owned
		case m.elector.Has(a.IP):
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
