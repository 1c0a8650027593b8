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
	// An unconfirmed list is repeated in datagrams after each repeatInterval, with partGap between them.
	repeatInterval = 50 * time.Millisecond
	partGap        = 250 * time.Microsecond
	// handoverPoll is how often a new process checks whether it has the flows.
	handoverPoll = 20 * time.Millisecond
)

// flowLists sends the relayed UDP flows to the other nodes before a planned move, so that the new owner can forward
// their datagrams to this node. It is safe for concurrent use.
type flowLists struct {
	loop     *control.Loop
	topology *topology.Topology
	node     *node.Node
	received receivedFlows

	mu          sync.Mutex
	id          uint64          // of the latest list of this node
	listing     bool            // that list has not been sent yet
	unconfirmed map[string]bool // nodes
	waitUntil   time.Time
}

// replicate reports whether a planned move may begin. It sends a list if there is no recent one, and does not block.
func (l *flowLists) replicate(now time.Time) bool {
	if !l.exist() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.listing && now.Sub(l.waitUntil) > relistAfter {
		l.listing = true
		l.id = max(l.id+1, uint64(now.UnixNano())) // also higher than in the previous process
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
	list := flowMessage{l.id, flows}
	message := list.encode()
	for name := range peers {
		if self.Send(name, message) == nil {
			l.unconfirmed[name] = true
		}
	}
	l.endWaitIfConfirmed()
	if len(l.unconfirmed) > 0 {
		l.loop.Go(func() { l.repeat(list, self.Signal) })
	}
}

// repeat sends a list in datagrams while a move waits for its confirmation. The whole list needs a new TCP connection,
// and queues behind other messages, so a single lost packet can delay it until after the move.
func (l *flowLists) repeat(list flowMessage, signal func([]byte) error) {
	ctx := l.loop.Context()
	for backoff.Sleep(ctx, repeatInterval) == nil && l.awaitsConfirmation(list.id) {
		for _, part := range list.encodeParts() {
			if signal(part) != nil || backoff.Sleep(ctx, partGap) != nil {
				return
			}
		}
	}
}

func (l *flowLists) awaitsConfirmation(id uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return id == l.id && time.Now().Before(l.waitUntil)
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
			l.loop.Go(func() { l.receive(d.From, m) })
		}
	}
}

// handleSignal receives the datagrams of repeat.
func (l *flowLists) handleSignal(from string, data []byte) {
	if m, ok := decodeFlowMessage(data); ok {
		l.loop.Go(func() { l.received.addPart(from, m, l.own) })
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

func (l *flowLists) receive(from string, m flowMessage) {
	l.received.addWhole(from, m, l4.UDPSessions(l.topology.Engine()))
	if self := l.node.Current(); self != nil {
		_ = self.Send(from, flowMessage{id: m.id}.encode()) // the sender stops waiting soon anyway
	}
}

func (l *flowLists) own() idleTimes {
	if view := l.topology.View(); view != nil && view.Engine != nil {
		return l4.UDPSessions(view.Engine)
	}
	return nil
}

// flowsOf implements vip.Options.Flows.
func (l *flowLists) flowsOf(name string, ip netip.Addr) []vip.Flow { return l.received.of(name, ip) }
