package vip

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

const (
	// The pause between two listings is listPauseFactor times their duration, from listInterval to maxResendDelay.
	listInterval    = time.Second
	listPauseFactor = 20
	// A list is repeated with doubling delays. Sessions that have ended are removed from it at the longest delay.
	minResendDelay = 200 * time.Millisecond
	maxResendDelay = 5 * time.Second
	// chunkGap keeps the chunks of a long list from overflowing the receivers' queues.
	chunkGap = 250 * time.Microsecond
)

// sessionSender lists the sessions of this node's drains, and sends the lists. The Manager's goroutine owns it.
type sessionSender struct {
	m        *Manager
	lists    map[netip.Addr]*sentList // including secondary addresses
	listed   map[netip.Addr]time.Time // drain.began of the drains in the last listing
	listing  bool
	nextList time.Time
	cost     backoff.Cost
	sending  bool
	arrivals int // the last value of Elector.arrivals
}

type sentList struct {
	*sessionList
	began    time.Time // drain.began
	messages [][]byte
	delay    time.Duration
	due      time.Time
	sent     time.Time
}

// update starts the listing and the sending that are due.
func (s *sessionSender) update(now time.Time) {
	e := s.m.elector
	maps.DeleteFunc(s.lists, func(ip netip.Addr, l *sentList) bool {
		a := e.find(ip)
		return a == nil || a.drain.began != l.began
	})
	if s.arrivals != e.arrivals {
		s.arrivals = e.arrivals
		for _, l := range s.lists {
			l.restart(now)
		}
	}
	if !s.listing {
		s.list(now)
	}
	if !s.sending {
		s.send(now)
	}
}

func (l *sentList) restart(now time.Time) {
	l.delay = minResendDelay
	l.due = now
}

// list lists the sessions in the background.
func (s *sessionSender) list(now time.Time) {
	var addrs []Address
	began := make(map[netip.Addr]time.Time)
	due := !now.Before(s.nextList)
	impaired := false
	for _, a := range s.m.elector.addrs {
		if d := &a.drain; d.owner != "" && (d.suspended || now.Sub(d.began) >= staleNeighborTime) {
			addrs = append(addrs, a.Address)
			began[a.IP] = d.began
			due = due || s.listed[a.IP] != d.began
			impaired = impaired || d.mayLackServers(now)
		}
	}
	if len(addrs) == 0 || !due {
		return
	}
	s.listing = true
	s.listed = began
	go func() { // the Manager does not wait for it, because a stalled event loop blocks LocalFlows
		lists, err := s.m.host.sessions(addrs)
		if k := s.m.options.Keeper; k != nil {
			addConnections(lists, k.Offloaded())
		}
		addFlows(lists, s.m.options.LocalFlows())
		var unanswered []Flow
		if impaired {
			unanswered = s.m.options.UnansweredFlows()
		}
		s.m.call(func(end time.Time) {
			s.abandon(unanswered, end)
			s.listing = false
			s.nextList = end.Add(min(max(listInterval, listPauseFactor*s.cost.Observe(end.Sub(now))), maxResendDelay))
			s.m.logError("list the connections through", addrs[0], err)
			for ip := range began {
				if a := s.m.elector.find(ip); err == nil && a != nil && a.drain.began == began[ip] {
					s.accept(a, lists, end)
				}
			}
			s.update(end)
		})
	}()
}

// abandon stops listing UDP flows whose servers this node may have lost. Nothing else would end them, because their clients
// keep sending.
func (s *sessionSender) abandon(unanswered []Flow, now time.Time) {
	byAddress := make(map[*address][]Flow)
	for _, f := range unanswered {
		if a := s.m.elector.find(f.Local.Addr()); a != nil && a.drain.mayLackServers(now) && !a.drain.flows.excludes(f) {
			byAddress[a] = append(byAddress[a], f)
			delete(s.lists, f.Local.Addr()) // the shorter list must not wait
		}
	}
	for a, flows := range byAddress {
		a.drain.flows.exclude(flows)
	}
}

// addConnections adds TCP connections to the lists of their addresses.
func addConnections(lists map[netip.Addr]*sessionList, conns []Flow) {
	for _, f := range conns {
		if l := lists[f.Local.Addr()]; l != nil {
			l.tcp = append(l.tcp, f)
		}
	}
}

// addFlows adds UDP flows to the lists of their addresses, and sorts the lists.
func addFlows(lists map[netip.Addr]*sessionList, flows []Flow) {
	for _, f := range flows {
		if l := lists[f.Local.Addr()]; l != nil {
			l.udp = append(l.udp, f)
		}
	}
	for _, l := range lists {
		slices.SortFunc(l.tcp, compareFlows)
		slices.SortFunc(l.udp, compareFlows)
		l.tcp = slices.Compact(l.tcp)
	}
}

// accept takes the lists of an address from a listing.
func (s *sessionSender) accept(a *address, lists map[netip.Addr]*sessionList, now time.Time) {
	sessions := 0
	a.drain.listed = nil
	for _, ip := range a.ips() {
		l := lists[ip]
		if l == nil { // a reload has added the address meanwhile
			return
		}
		l.udp = slices.DeleteFunc(l.udp, a.drain.flows.excludes)
		a.drain.listed = append(a.drain.listed, l.udp)
		if now.Sub(a.drain.began) >= sessionGrace { // these clients have connected to another node instead
			l.tcp = slices.DeleteFunc(l.tcp, func(f Flow) bool { return l.opening[f] })
			if sent := s.lists[ip]; a.Unassigned && sent != nil { // later connections are from clients on this host
				l.tcp = slices.DeleteFunc(l.tcp, func(f Flow) bool { return !containsFlow(sent.tcp, f) })
			}
		}
		sessions += l.size()
		s.replace(l, a.drain.began, now)
	}
	s.m.elector.SessionsListed(a.IP, sessions, now)
}

// replace sends a new list from now on. A list that has only lost sessions can wait, so that a receiver can collect the
// chunks of one list from several repetitions. An empty list cannot: the owner must stop forwarding before the drain ends.
func (s *sessionSender) replace(l *sessionList, began, now time.Time) {
	l.tcp = l.tcp[:min(len(l.tcp), maxListed)]
	l.udp = l.udp[:min(len(l.udp), maxListed-len(l.tcp))]
	sent := s.lists[l.ip]
	switch {
	case sent == nil || !sent.covers(l) || (l.size() == 0 && sent.size() > 0):
		sent = &sentList{began: began}
		sent.restart(now)
		s.lists[l.ip] = sent
	case sent.delay < maxResendDelay || sent.equal(l):
		return
	}
	sent.sessionList = l
	sent.messages = l.encode(s.m.elector.nextVersion())
}

// send sends the lists that are due in the background.
func (s *sessionSender) send(now time.Time) {
	var messages [][]byte
	for _, ip := range slices.SortedFunc(maps.Keys(s.lists), netip.Addr.Compare) { // so that simulations repeat
		l := s.lists[ip]
		if now.Sub(l.sent) >= tickInterval && s.m.elector.find(ip).successorMayWait(now) {
			l.restart(now)
		}
		if !now.Before(l.due) {
			l.sent = now
			messages = append(messages, l.messages...)
			l.due = now.Add(l.delay)
			l.delay = min(2*l.delay, maxResendDelay)
		}
	}
	if len(messages) == 0 {
		return
	}
	s.sending = true
	s.m.running.Go(func() {
		for _, b := range messages {
			s.m.options.Send(b)
			if backoff.Sleep(s.m.ctx, chunkGap) != nil {
				return
			}
		}
		s.m.deliver(func(time.Time) { s.sending = false })
	})
}
