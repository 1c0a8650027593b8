package sweep

import (
	"net/netip"
	"sync"
	"time"
)

const (
	// maxEnds limits the lost ends, the clients that a node lists, and each generation of other nodes' clients.
	maxEnds = 1 << 16
	// generationTime is how long another node's client is remembered at least. A list of maxEnds takes 22 rounds.
	generationTime = 40 * time.Second
	// giveUpAfter is when the default keepalive of most systems has found a lost end.
	giveUpAfter = 135 * time.Minute
	// clientProbes is how often a client is probed, with doubling delays. Its response cannot be observed.
	clientProbes = 5
	// minProbeTime is less than the time of all probes. An earlier confirmation is for probes that preceded the loss.
	minProbeTime = 10 * time.Second
	// movableDelay lets a client continue its connection on this node, which then protects it from resetServer.
	movableDelay = 4 * time.Second
	// reportInterval is how often a lost end is reported to the owner of its virtual IP.
	reportInterval = 2 * time.Second
)

// End is a peer's end of a TCP connection with this host. An upgrade passes it on as JSON.
type End struct {
	Local  netip.AddrPort `json:"local"` // the address that the peer sends to
	Peer   netip.AddrPort `json:"peer"`
	Server bool           `json:"server,omitempty"` // the peer has accepted the connection
	// Via is the entrypoint's address, if the peer's packets go to the host that has it.
	Via netip.Addr `json:"via,omitzero"`
	// Movable marks a connection that continues on the next owner of Via, unless its server fails.
	Movable bool `json:"movable,omitempty"`
}

// ClientEnd returns the end of a client that has connected to local.
func ClientEnd(local, client netip.AddrPort) End {
	return End{Local: local, Peer: client, Via: local.Addr()}
}

// Presence says where a virtual IP is.
type Presence byte

// The values of Presence. Zero means that an address is not a virtual IP.
const (
	Vacant     Presence = iota + 1 // no owner is known
	Elsewhere                      // only another node has it
	Shared                         // this node has it, but another node may serve some of its connections
	Forwarding                     // this node owns it, and forwards the connections of other nodes to them
	Owned                          // only this node has it
)

// responsible reports whether this node gets the packets for an address.
func (p Presence) responsible() bool { return p == 0 || p >= Forwarding }

// lostEnd is the progress of closing an end.
type lostEnd struct {
	since    time.Time
	due      time.Time // of the next probe of a client, or the next report
	probes   int
	reported bool // another node waits for a confirmation
}

// ledger decides which ends to probe and to report. It does no I/O, and is safe for concurrent use.
type ledger struct {
	failed func(server netip.AddrPort) bool // see Flows.Failed

	mu        sync.Mutex
	lost      map[End]*lostEnd
	remote    [2]map[End]bool // clients of other nodes: the current and the previous generation
	rotated   time.Time
	confirmed map[End]bool // not sent yet
	dropped   int          // lost ends that did not fit
}

func newLedger(failed func(netip.AddrPort) bool) *ledger {
	return &ledger{
		failed: failed, confirmed: make(map[End]bool), lost: make(map[End]*lostEnd), remote: [2]map[End]bool{{}, {}},
	}
}

func (l *ledger) lose(now time.Time, ends ...End) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range ends {
		if known := l.lost[e]; known != nil && !e.Server { // earlier probes may have found the connection working
			*known = lostEnd{since: now, reported: known.reported}
		}
		l.add(e, false, now)
	}
}

// add needs l.mu.
func (l *ledger) add(e End, reported bool, now time.Time) {
	switch known := l.lost[e]; {
	case known != nil && reported && !known.reported:
		*known = lostEnd{since: now, reported: true} // earlier probes may have found the connection working
	case known != nil:
	case len(l.lost) < maxEnds:
		l.lost[e] = &lostEnd{since: now, reported: reported}
	default:
		l.dropped++
	}
}

// receive applies the records of another node.
func (l *ledger) receive(records []record, addrs map[netip.Addr]Presence, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		switch presence := addrs[r.Via]; {
		case presence == 0:
		case r.state == stateSwept:
			if known := l.lost[r.End]; known != nil && (r.Server || now.Sub(known.since) >= minProbeTime) {
				delete(l.lost, r.End)
			}
		case l.confirmed[r.End]: // the report has crossed its confirmation
		case presence == Owned, presence == Forwarding && r.state == stateLost:
			l.add(r.End, r.state == stateLost, now)
		default:
			if len(l.remote[0]) >= maxEnds {
				l.rotate(now)
			}
			l.remote[0][r.End] = true
		}
	}
}

// rotate needs l.mu.
func (l *ledger) rotate(now time.Time) {
	l.remote = [2]map[End]bool{{}, l.remote[0]}
	l.rotated = now
}

// inherit treats other nodes' connections to the addresses that this node owns as lost. Probing a forwarded
// connection does no harm.
func (l *ledger) inherit(addrs map[netip.Addr]Presence, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, generation := range l.remote {
		for e := range generation {
			if addrs[e.Via] >= Forwarding {
				delete(generation, e)
				l.add(e, false, now)
			}
		}
	}
}

// closed records that a server no longer has a connection.
func (l *ledger) closed(e End) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.finish(e)
}

// finish needs l.mu.
func (l *ledger) finish(e End) {
	if known := l.lost[e]; known != nil && known.reported && len(l.confirmed) < maxEnds {
		l.confirmed[e] = true
	}
	delete(l.lost, e)
}

// work is what one round has to do.
type work struct {
	clients []End
	servers map[netip.AddrPort][]End
	fresh   []End    // the ends in their first clientProbes attempts; later ones do not justify a listing of sockets
	records []record // for the other nodes
	dropped int
}

// plan returns the work that is due.
func (l *ledger) plan(addrs map[netip.Addr]Presence, now time.Time) work {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.rotated) >= generationTime {
		l.rotate(now)
	}
	w := work{servers: make(map[netip.AddrPort][]End), dropped: l.dropped}
	l.dropped = 0
	for e := range l.confirmed {
		if len(w.records) < recordsPerRound {
			w.records = append(w.records, record{e, stateSwept})
			delete(l.confirmed, e)
		}
	}
	early := now.Add(-roundInterval / 2) // so that a round that starts early does not miss a due time
	for e, state := range l.lost {
		switch {
		case now.Sub(state.since) > giveUpAfter:
			delete(l.lost, e)
		case now.Before(state.due):
		case !addrs[e.Via].responsible():
			if len(w.records) < recordsPerRound {
				w.records = append(w.records, record{e, stateLost})
				state.due = early.Add(reportInterval)
			}
		case e.Server && e.Movable && state.probes == 0:
			state.probes++
			state.due = early.Add(movableDelay)
		case e.Server && e.Movable && state.probes == 1 && !l.failed(e.Peer):
			l.finish(e)
		case e.Server:
			if state.probes < clientProbes {
				w.fresh = append(w.fresh, e)
			}
			state.probes++
			w.servers[e.Peer] = append(w.servers[e.Peer], e)
		default:
			w.clients = append(w.clients, e)
			w.fresh = append(w.fresh, e)
			state.due = early.Add(roundInterval << state.probes)
			state.probes++
			if state.probes == clientProbes {
				l.finish(e)
			}
		}
	}
	return w
}

// lostSince returns the open ends that were lost after a time.
func (l *ledger) lostSince(t time.Time) (ends []End) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for e, state := range l.lost {
		if state.since.After(t) {
			ends = append(ends, e)
		}
	}
	return ends
}

// remembered returns the ends of other nodes.
func (l *ledger) remembered() (ends []End) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, generation := range l.remote {
		for e := range generation {
			if len(ends) < maxEnds && (i == 0 || !l.remote[0][e]) {
				ends = append(ends, e)
			}
		}
	}
	return ends
}

// remember restores the result of remembered.
func (l *ledger) remember(ends []End) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range ends {
		l.remote[0][e] = true
	}
}
