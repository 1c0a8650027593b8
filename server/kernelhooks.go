package server

import (
	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/l4/flow"
)

// kernelHooks connect the forwarder with the cluster, the relay and the events.
func (s *Server) kernelHooks() nat.Hooks {
	engine := s.engine
	return nat.Hooks{
		Broadcast: func(b []byte) {
			if node := s.sharing.node.Load(); node != nil {
				_ = node.Broadcast(b) // the forwarder keeps to the size
			}
		},
		Release: func(flows []nat.Relayed) {
			keys := make(map[flow.Key]bool, len(flows))
			for _, f := range flows {
				keys[flow.Key{Client: f.Client, Local: f.Local}] = true
			}
			engine.EndFlows(keys)
		},
		Notify: func(problem bool, text string) {
			if e := (admin.Event{Kind: "forwarding", Text: text}); problem {
				s.events.warning(e)
			} else {
				s.events.info(e)
			}
		},
	}
}

// receivePins handles another node's message about the servers of its flows. It is safe from any goroutine.
func (s *Server) receivePins(b []byte) {
	if f := s.kernelFlows.Load(); f != nil {
		if err := f.ReceivePins(b); err != nil {
			s.log.Debug("cluster: invalid message about flows", "error", err)
		}
	}
}
