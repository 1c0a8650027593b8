package announce

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/command"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
)

const (
	// maxPending limits the commands that wait for one address. The oldest are dropped, so the last state is reported.
	maxPending = 64
	// notifyGrace is how long commands may delay the end of the process.
	notifyGrace = 10 * time.Second
)

// notifier runs the notify commands of the virtual IPs. Its methods are safe for concurrent use, and do not block.
type notifier struct {
	loop      *control.Loop
	mu        sync.Mutex
	addresses map[netip.Addr]*notifiedAddress
}

type notifiedAddress struct {
	ip       netip.Addr
	node     string
	commands []config.AddressNotification
	state    vip.State // empty until it is known
	pending  []notification
	running  bool // a goroutine works through pending
}

type notification struct {
	config.AddressNotification
	state vip.State
}

// configure replaces the addresses. inherited has the states that a previous process has already reported.
func (n *notifier) configure(all []config.ClusterAddress, node string, inherited map[netip.Addr]vip.State) {
	n.mu.Lock()
	defer n.mu.Unlock()
	next := make(map[netip.Addr]*notifiedAddress)
	for _, c := range all {
		a := n.addresses[c.IP()]
		if a == nil {
			a = &notifiedAddress{ip: c.IP(), node: node, state: inherited[c.IP()]}
		}
		a.commands = c.Notify
		next[a.ip] = a
	}
	for ip, a := range n.addresses {
		if next[ip] == nil {
			n.enqueue(a, vip.StateStopped)
		}
	}
	n.addresses = next
}

// states returns the last reported state of each address.
func (n *notifier) states() map[netip.Addr]vip.State {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := make(map[netip.Addr]vip.State)
	for ip, a := range n.addresses {
		all[ip] = a.state
	}
	return all
}

// observe starts the commands of an address if its state has changed.
func (n *notifier) observe(ip netip.Addr, state vip.State) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if a := n.addresses[ip]; a != nil && a.state != state {
		n.enqueue(a, state)
	}
}

// enqueue records a new state. The caller must hold n.mu.
func (n *notifier) enqueue(a *notifiedAddress, state vip.State) {
	a.state = state
	for _, c := range a.commands {
		if len(c.When) == 0 || slices.Contains(c.When, string(state)) {
			a.pending = append(a.pending, notification{c, state})
		}
	}
	a.pending = a.pending[max(len(a.pending)-maxPending, 0):]
	if len(a.pending) > 0 && !a.running {
		a.running = true
		n.loop.Go(func() { n.runPending(a) })
	}
}

// dequeue returns the next command. If there is none, the caller's goroutine must end.
func (n *notifier) dequeue(a *notifiedAddress) (next notification, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	a.running = len(a.pending) > 0
	if a.running {
		next = a.pending[0]
		a.pending = a.pending[1:]
	}
	return next, a.running
}

func (n *notifier) runPending(a *notifiedAddress) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stop := context.AfterFunc(n.loop.Context(), func() { time.AfterFunc(notifyGrace, cancel) })
	defer stop()
	for {
		next, ok := n.dequeue(a)
		if !ok {
			return
		}
		ip, state := a.ip.String(), string(next.state)
		run := withTimeout(next.Timeout, func(ctx context.Context) error {
			return command.Run(ctx, next.Command, "WEIR_STATE="+state, "WEIR_ADDRESS="+ip, "WEIR_NODE="+a.node)
		})
		if err := run(ctx); err != nil {
			n.loop.Log.Warn("the notify command of a virtual IP has failed", "address", ip, "state", state, "error", err)
			text := "virtual IP " + ip + ": the notify command has failed: " + err.Error()
			n.loop.Events.Warning(admin.Event{Kind: "cluster", Text: text})
		}
	}
}
