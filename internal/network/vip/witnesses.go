package vip

import (
	"errors"
	"net/netip"
	"slices"
	"time"
)

const (
	witnessInterval = 250 * time.Millisecond
	// witnessTimeout is when a silent witness is considered down: after two lost replies.
	witnessTimeout = 700 * time.Millisecond
	// witnessFallback is how long an automatic witness may be silent before others are tried.
	witnessFallback = witnessInterval + witnessInterval/2
	// witnessPatience is how long a busy node waits for the results of its own queries before it sends more.
	witnessPatience = 2 * time.Second
	// witnessReportDelay is how long a configured witness must be silent before that is a problem.
	witnessReportDelay = 3 * time.Second
	// Per network, a node proposes hostsPerNetwork automatic witnesses, and tries at most maxCandidates.
	hostsPerNetwork = 4
	maxCandidates   = 16
)

// network is the network of an interface with virtual IPs.
type network struct {
	name      string         // of the interface
	own       []netip.Prefix // this host's addresses, without virtual IPs
	neighbors []netip.Addr   // from the kernel's neighbor table, most recently confirmed first
}

func (n network) contains(ip netip.Addr) bool {
	return slices.ContainsFunc(n.own, func(p netip.Prefix) bool { return p.Contains(ip) })
}

func (n network) isOwn(ip netip.Addr) bool {
	return slices.ContainsFunc(n.own, func(p netip.Prefix) bool { return p.Addr() == ip })
}

// witnesses determines on which networks this node reaches another host. It uses no sockets and no clock.
//
// A network without a configured witness gets automatic ones, unless cluster traffic uses it and so tests it anyway.
// Each node proposes its own address and some neighbors. Normally a node queries only the first peer. If that peer is
// silent, the node tries the rest: a node that still reaches any of them is not the one that is cut off.
type witnesses struct {
	configured []netip.Addr
	cluster    netip.Addr // this node's cluster address
	lastReply  map[netip.Addr]time.Time
	networks   map[string]*networkState
	inFlight   int       // queries without a result
	missed     time.Time // when the last unanswered query began

	ignored  bool                 // all nodes have lost the configured witnesses, so automatic ones replace them
	failures map[netip.Addr]error // by configured witness: why it cannot be queried
	replied  time.Time            // when a configured witness last replied
}

type networkState struct {
	network
	witnesses []netip.Addr
	since     time.Time // since when the network has witnesses
	lastReply time.Time
}

// configure replaces the configured witnesses. New witnesses are treated as having just replied.
func (w *witnesses) configure(all []netip.Addr, now time.Time) {
	for _, ip := range all {
		if !slices.Contains(w.configured, ip) {
			w.lastReply[ip] = now
		}
	}
	w.configured = all
	w.failures = make(map[netip.Addr]error)
}

// delayed reports whether the queries of a round of some age are overdue, as they can be behind the queries for hundreds
// of addresses.
func (w *witnesses) delayed(age time.Duration) bool {
	return w.inFlight > 0 && age > queryTimeout && age < witnessPatience
}

func (w *witnesses) automatic(n network) bool {
	return !n.isOwn(w.cluster) && (w.ignored || !slices.ContainsFunc(w.configured, n.contains))
}

// round returns the hosts to query now. proposed holds Report.Hosts of all peers.
func (w *witnesses) round(networks []network, proposed [][]netip.Addr, now time.Time) []netip.Addr {
	targets, known := slices.Clone(w.configured), slices.Clone(w.configured)
	next := make(map[string]*networkState)
	for _, n := range networks {
		state := w.networks[n.name]
		if state == nil {
			state = new(networkState)
		}
		next[n.name], state.network = state, n
		if w.automatic(n) {
			state.witnesses = candidates(n, proposed)
			last := w.firstReplying(state.witnesses, witnessFallback, now)
			if last < 0 {
				last = len(state.witnesses) - 1
			}
			targets, known = append(targets, state.witnesses[:last+1]...), append(known, state.witnesses...)
		} else {
			outside := func(ip netip.Addr) bool { return !n.contains(ip) }
			state.witnesses = slices.DeleteFunc(slices.Clone(w.configured), outside)
		}
		state.since = trueSince(state.since, len(state.witnesses) > 0, now)
	}
	w.networks = next
	for ip := range w.lastReply {
		if !slices.Contains(known, ip) {
			delete(w.lastReply, ip)
		}
	}
	return targets
}

// candidates returns the automatic witnesses of a network, peers first. Without peers there are none.
func candidates(n network, proposed [][]netip.Addr) (all []netip.Addr) {
	var nodes, others []netip.Addr
	for _, hosts := range proposed {
		if i := slices.IndexFunc(hosts, n.contains); i >= 0 {
			nodes, others = append(nodes, hosts[i]), append(others, hosts[i+1:]...)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	nodes, neighbors := nodes[:min(len(nodes), maxCandidates/2)], n.neighbors[:min(len(n.neighbors), hostsPerNetwork)]
	for _, ip := range slices.Concat(nodes, neighbors, others) {
		if n.contains(ip) && !n.isOwn(ip) && !slices.Contains(all, ip) && len(all) < maxCandidates {
			all = append(all, ip)
		}
	}
	return all
}

func (w *witnesses) recordReply(ip netip.Addr, now time.Time) {
	w.lastReply[ip] = now
	if slices.Contains(w.configured, ip) {
		w.replied = now
	}
	for _, n := range w.networks {
		if slices.Contains(n.witnesses, ip) {
			n.lastReply = now
		}
	}
}

// recordError records whether a configured witness could be queried. A failure does not mean that the node is cut off.
func (w *witnesses) recordError(ip netip.Addr, err error, now time.Time) {
	w.failures[ip] = err
	if err != nil {
		w.recordReply(ip, now)
	}
}

// recordMiss records that a query has received no reply.
func (w *witnesses) recordMiss(began time.Time) {
	if began.After(w.missed) {
		w.missed = began
	}
}

// silentSince reports whether the lack of replies since a time shows a fault. Time alone does not, because a busy node is
// late to send its queries and to read their results.
func (w *witnesses) silentSince(last, now time.Time) bool {
	return now.Sub(last) > witnessTimeout && w.missed.After(last)
}

func (w *witnesses) state(now time.Time) WitnessState {
	replies := func(ip netip.Addr) bool { return !w.silentSince(w.lastReply[ip], now) }
	silent := len(w.configured) > 0 && !slices.ContainsFunc(w.configured, replies)
	return WitnessState{Silent: silent, LastReply: w.replied}
}

// FailedWitness is a configured witness that does not respond.
type FailedWitness struct {
	IP     netip.Addr
	Reason string
}

func (w *witnesses) failed(now time.Time) (all []FailedWitness) {
	for _, ip := range w.configured {
		switch err := w.failures[ip]; {
		case errors.Is(err, errNoInterface):
			all = append(all, FailedWitness{ip, "it is not in a directly connected network"})
		case err != nil:
			all = append(all, FailedWitness{ip, "this node cannot query it: " + err.Error()})
		case now.Sub(w.lastReply[ip]) < witnessReportDelay, !w.silentSince(w.lastReply[ip], now):
		case w.ignored:
			all = append(all, FailedWitness{ip, "it responds to no node, so the election ignores it"})
		default:
			all = append(all, FailedWitness{ip, "it does not respond to this node's ARP or NDP queries"})
		}
	}
	return all
}

// firstReplying returns the index of the first host that has replied within d, or -1.
func (w *witnesses) firstReplying(hosts []netip.Addr, d time.Duration, now time.Time) int {
	return slices.IndexFunc(hosts, func(ip netip.Addr) bool { return now.Sub(w.lastReply[ip]) <= d })
}

// connectivity returns whether this node reaches a witness through an interface.
func (w *witnesses) connectivity(name string, now time.Time) Connectivity {
	switch n := w.networks[name]; {
	case n == nil || n.since.IsZero():
	case n.since.Sub(n.lastReply) <= witnessTimeout && !w.silentSince(n.lastReply, now):
		return Connected
	case w.silentSince(n.since, now):
		return CutOff
	}
	return Untested
}

// proposals returns Report.Hosts: for each network, this node, the witness that replies, and neighbors.
func (w *witnesses) proposals(now time.Time) (all []netip.Addr) {
	for _, n := range w.networks {
		if len(n.own) == 0 {
			continue
		}
		hosts := []netip.Addr{n.own[0].Addr()}
		if i := w.firstReplying(n.witnesses, witnessTimeout, now); i >= 0 {
			hosts = append(hosts, n.witnesses[i])
		}
		for _, ip := range n.neighbors {
			if !slices.Contains(hosts, ip) && len(hosts) < hostsPerNetwork {
				hosts = append(hosts, ip)
			}
		}
		all = append(all, hosts[:min(len(hosts), max(maxHosts/len(w.networks), 1))]...)
	}
	return all[:min(len(all), maxHosts)]
}
