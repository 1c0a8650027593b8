package server

import (
	"context"
	"os"
	"syscall"

	"github.com/weirlb/weir/admin"
)

// messageReopen makes replaced processes reopen their log files.
const messageReopen = "reopen logs"

// forwardSignals passes signals and the end of ctx to the control goroutine.
func (s *Server) forwardSignals(ctx context.Context) {
	for done := ctx.Done(); ; {
		select {
		case <-done:
			done = nil
			s.loop.Call(func() { s.beginStop("context ended") })
		case sig := <-s.options.Signals:
			s.loop.Call(func() { s.handleSignal(sig) })
		case <-s.loop.Context().Done():
			return
		}
	}
}

func (s *Server) handleSignal(sig os.Signal) {
	switch sig {
	case syscall.SIGHUP:
		s.reload.Request("SIGHUP", false, nil)
		s.certs.ACME().Retry()
	case syscall.SIGUSR1:
		s.reopenLogs()
		s.loop.Relay.Send(messageReopen, nil)
	case syscall.SIGUSR2:
		s.loop.Go(func() { // Upgrade logs its error
			_, _ = s.upgrade.Upgrade(s.loop.Context(), "SIGUSR2", admin.DefaultUpgradeTimeout, admin.DefaultProbation)
		})
	case syscall.SIGTERM, syscall.SIGINT:
		if p := s.loop.Phase(); p.Stopping() && !p.Replaced() {
			s.stop.Force(sig.String())
			return
		}
		s.beginStop(sig.String())
	}
}

// beginStop begins a graceful shutdown. In a replaced process, it shortens the drain of the open connections.
func (s *Server) beginStop(cause string) {
	if s.loop.Phase().Replaced() {
		s.upgrade.BeginDrain()
		s.stop.Expedite(cause)
		return
	}
	s.upgrade.EndProbation()
	s.stop.Begin(cause)
}

func (s *Server) reopenLogs() {
	log := s.loop.Log
	if err := s.options.Log.output.reopen(); err != nil {
		log.Error("cannot reopen log.path; still writing to the old file", "error", err)
	}
	if err := s.topology.AccessLog().Reopen(); err != nil {
		log.Error("cannot reopen access log; still writing to the old file", "error", err)
		return
	}
	log.Info("log files reopened")
}
