// Package mirror lets offloaded connections continue on the next owner of their virtual IP. It follows three rules:
//
//   - Every node copies the records of its movable flows to all other nodes (feed.go, replica.go).
//     A node confirms only the flows that it could continue (refusal.go).
//   - The owner of an address adopts each record for that address, at first before it announces the address.
//   - Another node drops its own flow once the owner has sent a record of it in its current term (receipt.go).
//
// A flow that the owner lacks therefore stays where it is, and drains like a relayed connection. After a split, the
// same rules merge the flows of both owners.
package mirror

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/cadence"
	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/network/vip"
)

// roundInterval is how often the table is searched for changes. Most shorter connections are never copied.
const roundInterval = 200 * time.Millisecond

// Options connect a Mirror to the rest of the process. Run calls the functions.
type Options struct {
	Engine *offload.Engine
	Grid   *cadence.Grid               // may be nil
	Peers  func() []string             // the other live nodes
	Send   func(node string, b []byte) // authenticated, but unreliable
	// Adopt continues other nodes' flows. It returns false if this process cannot do that now.
	Adopt func([]*offload.Record) bool
}

// Mirror copies and moves the flows of an engine. Its methods are safe for concurrent use.
type Mirror struct {
	options Options
	inbox   chan received
	wake    chan struct{}
	stats   atomic.Pointer[Stats]
	tenures tenures

	mu       sync.Mutex // guards replicas and their contents against Export; only Run changes them
	replicas map[string]*replica

	receipts map[string][]*offload.Record // by sender, since the last round

	feeds  map[string]*feed
	table  *table
	listed []offload.FlowVersion // a buffer
	claims map[netip.Addr]int

	rerouted    map[netip.Addr]int // like claims
	examine     examiner
	hostVersion uint64 // at the last review of all replicas
}

type received struct {
	from string
	data []byte
}

// Stats counts flows.
type Stats struct {
	Movable   int // on this node
	OnHost    int // of those, the flows whose client or server would end with this host
	Protected int // of the others, the flows that every responding node could continue, if there is such a node
	Copies    int // of responding nodes' flows

	Silent []string // live nodes that do not respond

	Refusals map[string]offload.Problem // why other nodes could not continue flows of this node
	Refusal  offload.Problem            // why this node could not continue flows of another node

	current time.Time // the responding nodes have all flows from before this time
}

// New returns a Mirror that does nothing until Run is called.
func New(o Options) *Mirror {
	m := &Mirror{
		options: o, inbox: make(chan received, 64), wake: make(chan struct{}, 1), replicas: make(map[string]*replica),
		feeds: make(map[string]*feed), table: newTable(), claims: make(map[netip.Addr]int),
		tenures: tenures{byAddr: make(map[netip.Addr]vip.Tenure), applied: make(chan struct{})},
	}
	m.receipts = make(map[string][]*offload.Record)
	m.rerouted = make(map[netip.Addr]int)
	m.examine = o.Engine.Examine
	m.stats.Store(new(Stats))
	return m
}

// Stats returns the counts of the last round.
func (m *Mirror) Stats() Stats { return *m.stats.Load() }

// Receive handles a message from another node. It does not block.
func (m *Mirror) Receive(from string, b []byte) {
	select {
	case m.inbox <- received{from, b}:
	default: // the node repeats it
	}
}

// Export returns a message for each node, which the next process passes to Receive.
func (m *Mirror) Export() map[string][]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make(map[string][]byte)
	for node, r := range m.replicas {
		all[node] = r.export()
	}
	return all
}

// Run works until the context ends. The engine must stay open until Run has returned.
func (m *Mirror) Run(ctx context.Context) {
	tick := time.NewTimer(m.options.Grid.UntilNext(roundInterval))
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-m.inbox:
			m.handle(r, time.Now())
		case <-m.wake:
			m.round()
		case <-tick.C:
			tick.Reset(m.options.Grid.UntilNext(roundInterval))
			m.round()
		}
	}
}

// hurry requests a round.
func (m *Mirror) hurry() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *Mirror) handle(r received, now time.Time) {
	if p, ok := decodeRefusal(r.data); ok && m.feeds[r.from] != nil {
		m.feeds[r.from].refusal = p
		return
	}
	if receipts, ok := decodeReceipts(r.data); ok {
		m.receipts[r.from] = receipts
		return
	}
	msg, err := decode(r.data)
	if err != nil {
		return // without a confirmation, the sender reports its flows as unprotected
	}
	if msg.Replica != 0 {
		if f := m.feeds[r.from]; f != nil {
			f.confirm(msg.header, msg.changes, now)
		}
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.replicas[r.from] == nil {
		m.replicas[r.from] = newReplica(m.examine)
	}
	if confirmation := m.replicas[r.from].apply(msg, now); confirmation != nil {
		m.options.Send(r.from, confirmation)
	}
	if p := m.replicas[r.from].refusal(); p.Text != "" {
		m.options.Send(r.from, encodeRefusal(p))
	}
	if receipts := m.replicas[r.from].receipts; len(receipts) > 0 {
		m.options.Send(r.from, encodeReceipts(receipts))
	}
}

// review examines all records again if the host has changed. The next confirmations have the result.
func (m *Mirror) review(hostVersion uint64) {
	if hostVersion == m.hostVersion {
		return
	}
	m.hostVersion = hostVersion
	for _, r := range m.replicas {
		for slot := range r.entries {
			r.review(slot)
		}
	}
}

func (m *Mirror) round() {
	for range len(m.inbox) {
		m.handle(<-m.inbox, time.Now())
	}
	tenures, wanted, applied := m.tenures.snapshot()
	m.resync(tenures)
	adopted := m.adopt(tenures)
	close(applied)
	m.issueReceipts(adopted, tenures)
	m.yield(tenures)
	clear(m.receipts)
	m.review(m.options.Engine.HostVersion())
	m.publish(wanted, time.Now())
	m.reroute(tenures)

	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.replicas, func(_ string, r *replica) bool { return time.Since(r.heard) > replicaLifetime })
}

// publish sends the changes of the table, and updates the counts.
func (m *Mirror) publish(wanted, now time.Time) {
	m.listed = m.options.Engine.Versions(m.listed[:0])
	m.table.set(m.listed)
	peers := m.options.Peers()
	maps.DeleteFunc(m.feeds, func(node string, _ *feed) bool { return !slices.Contains(peers, node) })
	for _, node := range peers {
		if m.feeds[node] == nil {
			m.feeds[node] = newFeed()
		}
		if b := m.feeds[node].next(m.table, m.options.Engine.Record, wanted, now); b != nil {
			m.options.Send(node, b)
		}
	}
	m.stats.Store(m.count(now))
}

func (m *Mirror) count(now time.Time) *Stats {
	s := &Stats{Movable: len(m.table.flows), Refusals: make(map[string]offload.Problem), current: now}
	responding := slices.DeleteFunc(slices.Collect(maps.Values(m.feeds)), func(f *feed) bool { return !f.responds(now) })
	for node, f := range m.feeds {
		if f.resends >= maxResends {
			s.Silent = append(s.Silent, node)
		}
		if f.responds(now) && len(f.refused) > 0 {
			s.Refusals[node] = f.refusal
		}
	}
	for _, f := range responding {
		if f.current.Before(s.current) {
			s.current = f.current
		}
	}
	for _, flow := range m.table.flows {
		lacks := func(f *feed) bool { return f.confirmed[flow.Slot] != flow.Version || f.refused[flow.Slot] }
		switch {
		case flow.OnHost:
			s.OnHost++
		case len(responding) > 0 && !slices.ContainsFunc(responding, lacks):
			s.Protected++
		}
	}
	for _, r := range m.replicas {
		if now.Sub(r.heard) < silenceTimeout {
			s.Copies += len(r.entries)
			s.Refusal = cmp.Or(s.Refusal, r.refusal())
		}
	}
	return s
}
