package server

import (
	"time"

	"github.com/weirlb/weir/discovery"
)

// checkReady closes ready once notReadyReasons is empty. Traffic that came earlier would find services whose backends are still
// being looked up, or backends that the other nodes know to be down.
func (s *Server) checkReady() {
	if s.isReady || !s.opened || s.stop.begun {
		return
	}
	if waiting := s.notReadyReasons(); len(waiting) > 0 {
		s.checkOverdue(waiting)
		return
	}
	s.isReady = true
	s.publish()
	close(s.ready)
	if s.predecessor == nil { // else takeOver does it
		s.notifyReady()
	}
	s.announce()
}

// checkOverdue completes the start, although weir is not ready, if it has long been waiting only for providers. Otherwise systemd would kill a
// process that serves the routes of its files.
func (s *Server) checkOverdue(waiting []string) {
	if s.providers.overdue || s.predecessor != nil || time.Since(s.startedAt) < lastAnswer || len(waiting) > len(s.pendingProviders()) {
		return
	}
	s.providers.overdue = true
	s.log.Error("weir is not ready, because a provider has no result; its routers are missing", "providers", s.pendingProviders())
	s.notifyReady()
}

func (s *Server) pendingProviders() []string {
	if s.predecessor != nil { // the saved results are current
		return s.providers.pending(time.Now(), 0)
	}
	return s.providers.pending(time.Now(), lastAnswer)
}

// notReadyReasons returns what startup still waits for.
func (s *Server) notReadyReasons() []string {
	waiting := s.pendingSources()
	for _, name := range s.pendingProviders() {
		waiting = append(waiting, "provider "+name+": waiting for its first answer")
	}
	if s.cluster != nil {
		select {
		case <-s.cluster.node.Settled():
		default:
			waiting = append(waiting, "cluster "+s.cluster.plan.name+": waiting for the state of the other nodes")
		}
		if s.sharesContainers() && (!s.containers.complete.Load() || s.providers.merging) {
			waiting = append(waiting, "cluster "+s.cluster.plan.name+": waiting for the containers of the other nodes")
		}
	}
	if s.cluster != nil && s.predecessor == nil && !s.rollouts.catchUp.compared.Load() {
		waiting = append(waiting, "cluster "+s.cluster.plan.name+": waiting for the configuration of the other nodes")
	}
	if s.cluster != nil && s.predecessor == nil && !s.acme.Complete() {
		waiting = append(waiting, "cluster "+s.cluster.plan.name+": waiting for the certificates of the other nodes")
	}
	return waiting
}

// pendingSources returns the discovery sources that have not finished their first lookup.
func (t *topology) pendingSources() (waiting []string) {
	for _, key := range sortedKeys(t.pools) {
		name, _ := cutKey(key)
		for _, s := range t.pools[key].sources {
			if s.status.Outcome == discovery.NotAttempted && s.cancel != nil {
				waiting = append(waiting, "service "+name+": waiting for discovery ("+s.plan.name()+")")
			}
		}
	}
	return waiting
}

// NotReady implements admin.Readiness.
func (s *Server) NotReady() []string { return s.view.Load().notReady }

// notReadyStopping is the reason why a stopping process is not ready.
const notReadyStopping = "stopping"
