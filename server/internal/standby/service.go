package standby

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/upstream"
)

// environment is everything outside of a service's decisions. Tests replace it with a simulation.
type environment interface {
	connections
	FailbackAfter() time.Duration
	// Complete reports whether the servers and the latest choice are known.
	Complete() bool
	servers() []server
	probe(netip.AddrPort)
	// recorded returns the latest choice of any node.
	recorded() choice
	// record makes a new choice. See health.PrimaryRecord for failover.
	record(next netip.AddrPort, cause string, failover bool)
	// peers returns the reports of the other live nodes.
	peers() []report
	publish(report)
	warn(text string)
}

// service chooses the active server of one service, and carries out the choices.
type service struct {
	switchover
	env         environment
	downSince   time.Time // since when the active server is down, or zero
	vetoedSince time.Time // since when other nodes have kept this node without a server, or zero
	warned      bool      // about that veto

	clients        clientCount
	contestedSince time.Time // since when this node has kept its server against the record, or zero
}

func newService(env environment) *service {
	return &service{switchover: switchover{conns: env}, env: env}
}

// step makes the next decisions, and reports whether it is waiting for something.
func (s *service) step(now time.Time) (waiting bool) {
	if !s.Open && !s.env.Complete() {
		return true
	}
	s.countClients(now)
	if s.contests(s.env.recorded(), now) {
		s.publish(now)
		return true
	}
	s.contestedSince = time.Time{}
	s.followRecord(now)
	if s.env.Complete() {
		waiting = s.elect(now)
		s.followRecord(now)
	}
	s.closeStrays(now)
	s.countClients(now)
	s.publish(now)
	switch {
	case s.Open || !s.Chosen.Addr.IsValid():
	case s.confirmed(s.env.peers()):
		s.open()
	case now.Sub(s.began) >= switchTimeout:
		s.env.warn(fmt.Sprintf("%s becomes active, although not all nodes have closed their connections to other "+
			"servers within %v; see weir cluster", upstream.Show(s.Chosen.Addr), switchTimeout))
		s.open()
	default:
		waiting = true
	}
	return waiting
}

func (s *service) followRecord(now time.Time) {
	c := s.env.recorded()
	if c.Addr != s.Chosen.Addr {
		s.downSince = time.Time{}
	}
	s.follow(c, now)
}

func (s *service) countClients(now time.Time) {
	s.clients.update(find(s.env.servers(), s.Closed.Addr), len(s.env.peers()), now)
}

func (s *service) publish(now time.Time) {
	s.env.publish(report{
		server: idOf(s.Closed.Addr), term: s.Closed.Term, usable: s.election().usable(now), clients: s.clients.value,
	})
}

func (s *service) election() *election {
	e := &election{servers: s.env.servers(), activeSince: s.began, failbackAfter: s.env.FailbackAfter()}
	e.active = find(e.servers, s.Chosen.Addr)
	return e
}

// find returns the server with an address. Its state is removed if the list does not have it.
func find(servers []server, addr netip.AddrPort) server {
	if i := slices.IndexFunc(servers, func(s server) bool { return s.addr == addr }); i >= 0 {
		return servers[i]
	}
	return server{addr: addr}
}

// elect records a new active server if one is needed. It reports whether there are candidates.
func (s *service) elect(now time.Time) bool {
	e := s.election()
	s.downSince = since(e.active.state == down, s.downSince, now)
	e.downSince = s.downSince
	var d decision
	candidates := e.candidates(now)
	if len(candidates) > 0 {
		d = e.decide(candidates, s.env.peers(), now)
	}
	for _, addr := range d.probe {
		s.env.probe(addr)
	}
	switch {
	case !d.next.IsValid():
	case e.active.addr.IsValid():
		s.env.record(d.next, causes[e.active.state], e.active.state == down)
	default:
		s.env.record(d.next, "the service had no active server", false)
	}
	s.noteVeto(d.veto && !e.active.usable() && !e.active.unproven, now)
	return len(candidates) > 0
}

// noteVeto warns once if a veto lasts longer than the other nodes need to notice a failure.
func (s *service) noteVeto(vetoed bool, now time.Time) {
	s.vetoedSince = since(vetoed, s.vetoedSince, now)
	overdue := vetoed && now.Sub(s.vetoedSince) > 2*switchTimeout
	if overdue && !s.warned {
		s.env.warn(fmt.Sprintf("this node cannot use the active server %s, but other nodes can; check this node's "+
			"network and configuration, or choose another server with weir primary", upstream.Show(s.Chosen.Addr)))
	}
	s.warned = overdue
}

// since returns when a condition became true, or zero if it is false. last is the previous result.
func since(condition bool, last, now time.Time) time.Time {
	switch {
	case !condition:
		return time.Time{}
	case last.IsZero():
		return now
	}
	return last
}

// appoint records an operator's choice.
func (s *service) appoint(addr netip.AddrPort) error {
	servers := s.env.servers()
	next := find(servers, addr)
	if next.state != up {
		return errors.New("it is not up, or it is drained: see weir servers")
	}
	for _, other := range servers {
		if s.env.FailbackAfter() > 0 && other.state == up && other.priority < next.priority {
			return fmt.Errorf("failbackAfter would return to %s: drain that server instead", upstream.Show(other.addr))
		}
	}
	s.env.record(addr, "an operator has chosen it", false)
	return nil
}
