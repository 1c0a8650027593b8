package server

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/internal/network/transparent"
)

const (
	// routingCheckInterval is how often the routing for keepClientAddress is restored if somebody has deleted it.
	routingCheckInterval = time.Second
	// routingRetryInterval applies while the routing cannot be installed, and while it waits for the last connection that needs it.
	routingRetryInterval = 5 * time.Second
)

// clientRouting keeps the policy routing installed that the relay needs to connect from the addresses of clients. Entrypoints where the kernel
// forwards need it, too, because the relay takes the connections that the kernel cannot.
type clientRouting struct {
	begun, watched bool // only Run's goroutine uses them

	mu      sync.Mutex
	need    routingNeed // written by Run's goroutine
	rules   nat.ReplyRouting
	failure error // of the last attempt to install them
}

// routingNeed is what a plan needs.
type routingNeed struct {
	wanted   bool
	forwards bool // the kernel forwards at some entrypoint
}

func routingNeedOf(p *plan) (n routingNeed) {
	for _, e := range p.entrypoints {
		n.wanted = n.wanted || e.options.KeepClientAddress && (e.kernel == nil || !e.kernel.direct)
		n.forwards = n.forwards || e.kernel != nil
	}
	return n
}

// prepare installs the routing before an entrypoint of a plan begins to use it.
func (c *clientRouting) prepare(p *plan, entrypoint string) {
	if p.entrypoints[entrypoint].options.KeepClientAddress && !c.need.wanted {
		c.set(routingNeedOf(p))
	}
}

// set installs the routing at once if it is wanted. maintain removes it.
func (c *clientRouting) set(n routingNeed) {
	if n == c.need {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.need = n; n.wanted {
		c.failure = c.rules.Install(n.forwards)
	}
}

// maintain restores or removes the routing, and returns when to call it again. inUse reports whether open connections need the routing.
func (c *clientRouting) maintain(inUse func() bool, log *slog.Logger) time.Duration {
	c.mu.Lock()
	leftOver := !c.need.wanted && c.rules.Installed()
	c.mu.Unlock()
	unused := leftOver && !inUse()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.need.wanted || c.rules.Installed() && !unused:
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
	if err := c.rules.Remove(); err != nil && installed { // rules of other processes may be out of reach
		log.Error("cannot remove the routing for keepClientAddress", "error", err)
	}
}

// close removes the routing at the end of the process.
func (c *clientRouting) close(log *slog.Logger) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.need = routingNeed{}
	if c.rules.Installed() {
		c.remove(log)
	}
}

// routeReplies makes the routing follow the active plan.
func (s *Server) routeReplies() {
	c := &s.kernel.routing
	c.set(routingNeedOf(s.plan))
	if !c.begun && !c.need.wanted {
		c.remove(s.log) // what a killed process has left
	}
	if c.begun = true; c.watched || !c.need.wanted {
		return
	}
	c.watched = true
	inUse := s.engine.UsesClientAddresses
	s.background.Go(func() { c.watch(s.lifetime, inUse, s.log) })
}

func (c *clientRouting) watch(ctx context.Context, inUse func() bool, log *slog.Logger) {
	for pause := routingCheckInterval; ; pause = c.maintain(inUse, log) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// clientAddressFindings returns what keeps servers from seeing the addresses of clients, if a configuration wants that.
func clientAddressFindings(cfg *config.Config) []HostFinding {
	for _, e := range cfg.EntryPoints {
		if e.KeepClientAddress && !e.DirectServerReturn {
			if mayAdminister := len(rightFindings(&config.Config{}, true)) == 0; mayAdminister {
				return nil
			}
			return manualRoutingFindings()
		}
	}
	return nil
}

// manualRoutingFindings returns what the host lacks if weir cannot install the routing itself.
func manualRoutingFindings() (all []HostFinding) {
	for _, missing := range transparent.Missing() {
		all = append(all, HostFinding{missing.Text, "give weir CAP_NET_ADMIN, or: " + missing.Mend})
	}
	return all
}

// logClientAddress logs what keeps servers from seeing the addresses of clients.
func (s *Server) logClientAddress(*config.Config) {
	c := &s.kernel.routing
	c.set(routingNeedOf(s.plan))
	c.mu.Lock()
	failure := c.failure
	c.mu.Unlock()
	if !c.need.wanted || failure == nil {
		return
	}
	for _, f := range manualRoutingFindings() {
		s.log.Error(f.Text, "mend", f.Mend, "error", failure)
	}
}
