package l4

import (
	"github.com/weirlb/weir/internal/eventloop"
)

// Hold makes entrypoints that are opened later wait for Resume, while clients queue in the kernel. In an upgrade, the
// new process uses it to serve no client until it is ready for all.
func (s *Server) Hold() { s.holding = true }

// EndHold ends the effect of Hold on later entrypoints.
func (s *Server) EndHold() { s.holding = false }

// Share returns the listening sockets for another process. The entrypoint still owns them.
func (e *Entrypoint) Share() []PassedSocket {
	var sockets []PassedSocket
	for _, ln := range e.listeners {
		if s := ln.Socket(); !s.Copied() {
			sockets = append(sockets, PassedSocket{FD: s.FD(), Loop: ln.Loop().ID()})
		}
	}
	return sockets
}

// Hold stops accepting until Resume. Clients wait in the kernel's queue, or are accepted by another process.
func (e *Entrypoint) Hold() { e.eachListener((*eventloop.Listener).Hold) }

// Resume accepts again after Hold.
func (e *Entrypoint) Resume() { e.eachListener((*eventloop.Listener).Resume) }

// Release closes the listening sockets, which another process has taken over, and leaves it their queues. Open
// connections continue.
func (e *Entrypoint) Release() {
	e.eachListener((*eventloop.Listener).Release)
	e.server.removeOwn(e)
	e.sockets.releasePorts()
}

// eachListener calls do for every listener, on its loop.
func (e *Entrypoint) eachListener(do func(*eventloop.Listener)) {
	for _, ln := range e.listeners {
		_ = ln.Loop().Call(func() { do(ln) }) // fails only if the loop has ended, which closed its listeners
	}
}
