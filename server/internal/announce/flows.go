package announce

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	// confirmTimeout is how long a planned move waits for confirmations, which earlier releases do not send.
	confirmTimeout = 500 * time.Millisecond
	// relistAfter is how long after that wait a move may begin without a new list.
	relistAfter = 250 * time.Millisecond
	// listLifetime is how long a node keeps a received list.
	listLifetime = 5 * time.Second
	// handoverPoll is how often a new process checks whether it has the flows.
	handoverPoll = 20 * time.Millisecond
)

// flowLists sends the relayed UDP flows to the other nodes before a planned move, so that the new owner can forward
// their datagrams to this node. It is safe for concurrent use.
type flowLists struct {
	loop     *control.Loop
	topology *topology.Topology
	node     *node.Node

	mu          sync.Mutex
	id          uint64          // of the latest list of this node
	listing     bool            // that list has not been sent yet
	unconfirmed map[string]bool // nodes
	waitUntil   time.Time
	received    map[string]*receivedFlows // by node
}

type receivedFlows struct{ byAddress map[netip.Addr][]vip.Flow }

// replicate reports whether a planned move may begin. It sends a list if there is no recent one, and does not block.
func (l *flowLists) replicate(now time.Time) bool {
	if !l.exist() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.listing && now.Sub(l.waitUntil) > relistAfter {
		l.listing = true
		l.id++
		l.waitUntil = now.Add(confirmTimeout)
		l.loop.Go(func() { l.send(listFlows(l.topology.View())) })
	}
	return !now.Before(l.waitUntil)
}

// exist reports whether this node has UDP flows.
func (l *flowLists) exist() bool {
	view := l.topology.View()
	return view != nil && view.Engine.Flows() > 0
}

// awaitsHandover reports whether the previous process may still have this node's flows. A list without them would make
// the owner stop forwarding their datagrams.
func (l *flowLists) awaitsHandover() bool {
	if l.loop.Phase().Role != control.Standby {
		return false
	}
	view := l.topology.View()
	return view == nil || view.Plan == nil || len(view.Plan.UDPRouters) > 0
}

// local implements vip.Options.LocalFlows.
func (l *flowLists) local() (flows []vip.Flow) {
	for l.awaitsHandover() && backoff.Sleep(l.loop.Context(), handoverPoll) == nil {
	}
	if !l.exist() {
		return nil
	}
	for key := range l4.UDPSessions(l.topology.View().Engine) {
		flows = append(flows, vip.Flow(key))
	}
	return flows
}

// unanswered implements vip.Options.UnansweredFlows.
func (l *flowLists) unanswered() (flows []vip.Flow) {
	if !l.exist() {
		return nil
	}
	for key := range l4.UnansweredUDPFlows(l.topology.View().Engine) {
		flows = append(flows, vip.Flow(key))
	}
	return flows
}

// listFlows returns the most recently used flows to virtual IPs.
func listFlows(view *topology.View) (flows []listedFlow) {
	virtual := make(map[netip.Addr]bool)
	for _, a := range view.Plan.VirtualIPs {
		virtual[a.IP] = true
		for _, ip := range a.Secondary {
			virtual[ip] = true
		}
	}
	for key, idle := range l4.UDPSessions(view.Engine) {
		if virtual[key.Local.Addr()] {
			flows = append(flows, listedFlow{key, idle})
		}
	}
	slices.SortFunc(flows, func(a, b listedFlow) int { return cmp.Compare(a.idle, b.idle) })
	return flows[:min(len(flows), maxListedFlows)]
}

func (l *flowLists) send(flows []listedFlow) {
	self := l.node.Current()
	var peers map[string]byte
	if self != nil && len(flows) > 0 {
		peers, _ = self.Partners() // fails only if the node has stopped
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.listing = false
	l.unconfirmed = make(map[string]bool)
	message := flowMessage{l.id, flows}.encode()
	for name := range peers {
		if self.Send(name, message) == nil {
			l.unconfirmed[name] = true
		}
	}
	l.endWaitIfConfirmed()
}

func (l *flowLists) endWaitIfConfirmed() {
	if len(l.unconfirmed) == 0 {
		l.waitUntil = control.Earlier(l.waitUntil, time.Now())
	}
}

// handleUpdate receives lists and confirmations.
func (l *flowLists) handleUpdate(u cluster.Update) {
	for _, d := range u.Data {
		switch m, ok := decodeFlowMessage(d.Bytes); {
		case !ok:
		case len(m.flows) == 0:
			l.confirm(d.From, m.id)
		default:
			engine := l.topology.Engine()
			l.loop.Go(func() { l.receive(d.From, m, engine) })
		}
	}
}

func (l *flowLists) confirm(from string, id uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if id == l.id {
		delete(l.unconfirmed, from)
		l.endWaitIfConfirmed()
	}
}

func (l *flowLists) receive(from string, m flowMessage, engine *l4.Server) {
	own := l4.UDPSessions(engine)
	list := &receivedFlows{make(map[netip.Addr][]vip.Flow)}
	for _, f := range m.flows {
		// After earlier moves, both nodes can have the flow. The client uses the one with the later datagram.
		if idle, both := own[f.Key]; !both || f.idle < idle {
			ip := f.Local.Addr()
			list.byAddress[ip] = append(list.byAddress[ip], vip.Flow(f.Key))
		}
	}
	l.mu.Lock()
	l.received[from] = list
	l.mu.Unlock()
	time.AfterFunc(listLifetime, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.received[from] == list {
			delete(l.received, from)
		}
	})
	if self := l.node.Current(); self != nil {
		_ = self.Send(from, flowMessage{id: m.id}.encode()) // the sender stops waiting soon anyway
	}
}

// flowsOf implements vip.Options.Flows.
func (l *flowLists) flowsOf(name string, ip netip.Addr) []vip.Flow {
	l.mu.Lock()
	defer l.mu.Unlock()
	if list := l.received[name]; list != nil {
		return list.byAddress[ip]
	}
	return nil
}
