package ecmp

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"net/netip"
	"slices"
)

// MaxNodes is the size of the largest ring.
const MaxNodes = 32

// Times are counted in rounds, so that a node that stalls does not blame the others.
const (
	maxMisses   = 4  // after this many unanswered probes in a row, the ring skips a node
	joinRounds  = 25 // how long a node waits for responses before it enters the ring anyway
	agreeRounds = 10 // how long it then waits for the others to use it, or to stop using it
	// forgetRounds is how long a silent node is probed after it has left the cluster, about an hour. If its network
	// returns, the routers may use it long before the cluster has noticed.
	forgetRounds = 18_000
)

// record is what a node publishes. Its JSON form is a protocol between releases.
type record struct {
	Addr netip.Addr `json:"addr"`
	MAC  []byte     `json:"mac"`
	// Active means that the node wants packets. A node that is entering or leaving the ring only counts as a hop, so that
	// a packet reaches all nodes even while they disagree about the ring.
	Active bool     `json:"active"`
	Uses   []uint32 `json:"uses"` // the IDs of the nodes in its ring
}

func idOf(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

func (r record) encode() []byte {
	b, _ := json.Marshal(r) // cannot fail for this type
	return b
}

// parseRecord accepts only records with the address family of like.
func parseRecord(b []byte, like netip.Addr) (r record, ok bool) {
	err := json.Unmarshal(b, &r)
	unicast := r.Addr.IsGlobalUnicast() || r.Addr.IsLinkLocalUnicast()
	plain := r.Addr.Zone() == "" && !r.Addr.Is4In6()
	return r, err == nil && unicast && plain && r.Addr.Is4() == like.Is4() && len(r.MAC) == 6
}

// response is the result of a probe.
type response int

const (
	silent         response = iota
	processRunning          // the node takes part
	processStopped          // its process has died, or has hung for longer than its patience
	// processEntering means that the node cannot pass packets on yet, even if an outdated record says that it is active.
	processEntering = processRunning | processStopped
)

// peer is another node on this node's segment.
type peer struct {
	record
	Misses int `json:"misses"` // unanswered probes in a row
	// Silence counts the rounds since the last response, except those in which this node was cut off itself.
	Silence  int  `json:"silence"`
	HasFlows bool `json:"hasFlows"` // the last response came from a running process
	Entering bool `json:"entering"` // the last response was processEntering

	Absence absence `json:"absence"`
}

func (p peer) responds() bool { return p.Misses < maxMisses }
func (p peer) entered() bool  { return p.Active && !p.Entering }
func (p peer) usable() bool   { return (p.entered() || p.Absence.Used > 0) && p.responds() }

// Members is a node's view of the ring. A process passes it to its successor as JSON.
type Members struct {
	Active bool            `json:"active"` // see record.Active
	Peers  map[string]peer `json:"peers"`
	Hold   hold            `json:"hold"`

	pending bool   // a live node has not published a record, or does not respond
	fault   string // why some live node is not in the ring
}

// count takes the responses to the last probe. If there is none, connected must tell whether
// this node still reaches its router.
func (m *Members) count(responded map[netip.Addr]response, connected func() bool) {
	heard, inDoubt := false, false
	for _, p := range m.Peers {
		heard = heard || responded[p.Addr] != silent
		inDoubt = inDoubt || (p.Active && p.Misses > 0 && p.Silence < connectionRounds)
	}
	cutOff := !heard && inDoubt && !connected()
	for name, p := range m.Peers {
		p.Misses = min(p.Misses+1, maxMisses)
		p.HasFlows = p.HasFlows && responded[p.Addr] != processStopped
		if got := responded[p.Addr]; got&processRunning != 0 {
			p = peer{record: p.record, Absence: p.Absence, HasFlows: got == processRunning, Entering: got == processEntering}
		} else if !cutOff {
			p.Silence = min(p.Silence+1, forgetRounds)
		}
		m.Peers[name] = p
	}
}

// update takes the records of the other live nodes. An active node without a record stays until forgetRounds.
func (m *Members) update(records map[string][]byte, self netip.Addr, onLink func(netip.Addr) bool) {
	m.pending, m.fault = false, ""
	maps.DeleteFunc(m.Peers, func(name string, p peer) bool {
		return len(records[name]) == 0 && (!p.Active || p.Silence >= forgetRounds)
	})
	for _, name := range slices.Sorted(maps.Keys(records)) {
		r, valid := parseRecord(records[name], self)
		p, known := m.Peers[name]
		switch {
		case !valid && p.usable():
		case !valid:
			m.pending = true
			m.fault = "node " + name + " does not take part: check its release, its bgp section and its status"
		case r.Addr == self || !onLink(r.Addr):
			delete(m.Peers, name)
			m.fault = fmt.Sprintf("node %s (%s) is not on the network segment of %s", name, r.Addr, self)
		default:
			if !known || p.Addr != r.Addr {
				p = peer{Misses: maxMisses}
				maps.DeleteFunc(m.Peers, func(other string, replaced peer) bool {
					return replaced.Addr == r.Addr && len(records[other]) == 0
				})
			}
			p.record = r
			m.Peers[name] = p
			if !p.responds() {
				m.pending = true
				m.fault = fmt.Sprintf("node %s (%s) does not return probes: the network and the firewalls must "+
					"allow packets with any source address between the nodes", name, r.Addr)
			}
		}
	}
	if len(m.Peers) >= MaxNodes {
		maps.DeleteFunc(m.Peers, func(name string, p peer) bool { return len(records[name]) == 0 && !p.responds() })
	}
	if len(m.Peers) >= MaxNodes {
		clear(m.Peers)
		m.pending, m.fault = false, fmt.Sprintf("more than %d nodes share the network segment", MaxNodes)
	}
}

// route returns the next node, which is invalid if there is none, and the number of hops around the ring.
func (m *Members) route(self netip.Addr) (next netip.Addr, hops int) {
	var ring []netip.Addr
	hops = 1
	for _, p := range m.Peers {
		if p.usable() {
			ring = append(ring, p.Addr)
		}
		if p.usable() || !p.Active || (p.Entering && p.responds()) {
			hops++
		}
	}
	if len(ring) == 0 {
		return next, hops
	}
	slices.SortFunc(ring, netip.Addr.Compare)
	return ring[max(0, slices.IndexFunc(ring, self.Less))], hops
}

func (m *Members) uses() (ids []uint32) {
	for name, p := range m.Peers {
		if p.usable() {
			ids = append(ids, idOf(name))
		}
	}
	slices.Sort(ids)
	return ids
}

// agree reports whether all responding nodes use the named node if it is active, and none does otherwise.
func (m *Members) agree(name string) bool {
	for _, p := range m.Peers {
		if p.responds() && slices.Contains(p.Uses, idOf(name)) != m.Active {
			return false
		}
	}
	return true
}

func (m *Members) neighbors() (all []neighbor) {
	for _, name := range slices.Sorted(maps.Keys(m.Peers)) {
		all = append(all, neighbor{m.Peers[name].Addr, m.Peers[name].MAC})
	}
	return all
}
