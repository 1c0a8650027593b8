package kernel

import (
	"log/slog"
	"sync"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
)

const (
	// routingCheckInterval is how often the routing for keepClientAddress is restored if it has been deleted.
	routingCheckInterval = time.Second
	// routingRetryInterval applies while the routing cannot be installed, or is only kept for open connections.
	routingRetryInterval = 5 * time.Second
)

// clientRouting maintains the policy routing that the relay needs to connect from clients' addresses. Entrypoints with
// kernel forwarding need it too, because the relay takes the connections that the kernel does not.
type clientRouting struct {
	plan    *plan.Plan // the last plan that updateRouting saw; control goroutine only
	watched bool       // maintain runs in the background; control goroutine only

	mu      sync.Mutex
	need    routingNeed // written by the control goroutine
	rules   nat.ReplyRouting
	failure error // from the last attempt to install the rules
}

// routingNeed is the routing that a plan needs.
type routingNeed struct {
	wanted   bool
	forwards bool // some entrypoint uses kernel forwarding
}

func routingNeedOf(p *plan.Plan) (n routingNeed) {
	for _, e := range p.Entrypoints {
		n.wanted = n.wanted || (e.Options.KeepClientAddress && (e.Kernel == nil || !e.Kernel.DSR))
		n.forwards = n.forwards || e.Kernel != nil
	}
	return n
}

// Prepare implements topology.Offload. It sets up offloading and routing before an entrypoint begins to use them.
func (k *Forwarder) Prepare(p *plan.Plan, entrypoint string) {
	k.offload.prepare(p.Entrypoints[entrypoint].Options.Offload)
	if p.Entrypoints[entrypoint].Options.KeepClientAddress && !k.routing.need.wanted {
		k.routing.set(routingNeedOf(p))
	}
}

// set installs the routing at once if it is wanted. Only maintain removes it.
func (c *clientRouting) set(n routingNeed) {
	if n == c.need {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.need = n
	if n.wanted {
		c.failure = c.rules.Install(n.forwards)
	}
}

// maintain restores or removes the routing, and returns the delay until the next call. inUse reports whether open
// connections need the routing.
func (c *clientRouting) maintain(inUse func() bool, log *slog.Logger) time.Duration {
	c.mu.Lock()
	leftOver := !c.need.wanted && c.rules.Installed()
	c.mu.Unlock()
	unused := leftOver && !inUse()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.need.wanted || (c.rules.Installed() && !unused):
		err := c.rules.Install(c.need.forwards)
		if err != nil && c.failure == nil {
			log.Error("cannot restore the routing for keepClientAddress; relayed connections time out", "error", err)
		}
		c.failure = err
	case unused:
		c.remove(log)
	}
	if c.failure != nil || leftOver {
		return routingRetryInterval
	}
	return routingCheckInterval
}

func (c *clientRouting) remove(log *slog.Logger) {
	installed := c.rules.Installed()
	if err := c.rules.Remove(); err != nil && installed { // this process may lack permission to remove another's rules
		log.Error("cannot remove the routing for keepClientAddress", "error", err)
	}
}

// close removes the routing when the process ends.
func (c *clientRouting) close(log *slog.Logger) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.need = routingNeed{}
	if c.rules.Installed() {
		c.remove(log)
	}
}

// updateRouting makes the routing follow the active plan.
func (k *Forwarder) updateRouting() {
	c, p := &k.routing, k.topology.Plan()
	need := k.summary.routing
	need.forwards = need.forwards || len(k.origins) > 0
	c.set(need) // also undoes Prepare for a plan that was rolled back
	if c.plan == nil && !c.need.wanted {
		c.remove(k.log) // a killed process may have left rules
	}
	if p != c.plan && c.need.wanted {
		c.mu.Lock()
		failure := c.failure
		c.mu.Unlock()
		if failure != nil {
			for _, f := range system.ManualRoutingFindings() {
				k.log.Error(f.Text, "mend", f.Mend, "error", failure)
			}
		}
	}
	c.plan = p
	if !c.watched && (c.need.wanted || c.rules.Installed()) {
		c.watched = true
		inUse := k.topology.Engine().UsesClientAddresses
		k.loop.Go(func() {
			for delay := routingCheckInterval; backoff.Sleep(k.loop.Context(), delay) == nil; {
				delay = c.maintain(inUse, k.log)
			}
		})
	}
}
