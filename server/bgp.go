package server

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/upgrade/handover"
)

// routeWithdrawal is when, after the begin of a stop, routers are told that this node no longer has its addresses. Until then they are
// asked to prefer others.
const routeWithdrawal = time.Second

// routes announces the addresses of the section bgp. Only Run's goroutine uses it.
type routes struct {
	config  *config.BGP  // in force
	speaker *bgp.Speaker // nil = none
	options bgp.Options  // of speaker, without the log
	passed  []bgp.Passed // sessions of the process before, until the first speaker

	preferences map[netip.Addr]*routePreference
	told        map[netip.Addr]bgp.Preference
}

// announcedAddrs returns the addresses of the section bgp, which may be nil.
func announcedAddrs(c *config.BGP) (all []netip.Addr) {
	if c == nil {
		return nil
	}
	for _, a := range c.Addresses {
		addr, _ := netip.ParseAddr(a) // config has parsed it
		all = append(all, addr.Unmap())
	}
	return all
}

// announceRoutes follows the configuration and the state of this node. It is called after every event.
func (s *Server) announceRoutes(now time.Time) {
	r, wanted := &s.routes, s.reload.current.BGP
	if !s.isReady || !s.serves() {
		wanted = nil // in an upgrade, the other process announces them
	}
	s.measureCoverage(wanted != r.config)
	if wanted != r.config {
		s.changeRoutes(wanted)
	}
	if r.speaker == nil {
		for _, p := range r.passed {
			_ = p.File.Close() // the new configuration has no use for them
		}
		r.passed = nil
		return
	}
	q, clustered := s.questions(), s.hasOtherNodes()
	routes := make(map[netip.Addr]bgp.Preference, len(r.preferences))
	for _, f := range s.coverage.fronts {
		for _, addr := range f.announced {
			if r.preferences[addr] == nil {
				r.preferences[addr] = &routePreference{current: preferenceOf(f.coverage)}
			}
			p := r.preferences[addr]
			p.follow(f.coverage, q, clustered, now)
			switch {
			case !s.stop.begun && s.rollouts.catchUp.staleConfiguration() != "": // followRollouts logs it
				routes[addr] = bgp.Reserve
			case !s.stop.begun:
				routes[addr] = p.current
				s.logPreference(addr, r.told[addr], p.current, f.coverage)
			case now.Sub(s.stop.at) < routeWithdrawal:
				routes[addr] = bgp.Leaving
			}
		}
	}
	r.told = routes
	r.speaker.Announce(routes)
}

// hasOtherNodes reports whether another node of the cluster is alive.
func (s *Server) hasOtherNodes() bool {
	if s.cluster != nil {
		for _, state := range s.cluster.members {
			if state == cluster.MemberAlive {
				return true
			}
		}
	}
	return s.suspended != nil
}

// logPreference logs a change of the preference of an address.
func (s *Server) logPreference(addr netip.Addr, before, now bgp.Preference, c vip.Coverage) {
	switch {
	case now == before:
	case now == bgp.Reserve:
		s.log.Warn("BGP: no server behind the address is usable, so routers are asked to prefer other nodes", "address", addr.String())
	case now == bgp.Normal:
		s.log.Info("BGP: servers behind the address are usable again", "address", addr.String())
	case len(c.Missing) > 0:
		s.log.Warn("BGP: a service behind the address has no usable server, so routers are asked to prefer other nodes",
			"address", addr.String(), "service", c.Missing[0].Name, "services", len(c.Missing))
	}
}

// passRoutes ends the sessions here, and returns them for the process that replaces this one.
func (s *Server) passRoutes() (passed []bgp.Passed, files []int) {
	if s.routes.speaker == nil {
		return nil, nil
	}
	s.speaker.Store(nil)
	for _, p := range s.routes.speaker.Pass() {
		if fd, err := descriptorOf(p.File); err == nil {
			passed, files = append(passed, p), append(files, fd)
		}
	}
	s.routes = routes{}
	return passed, files
}

// continueRoutes takes over sessions, whose descriptors are the first ones in m.
func (s *Server) continueRoutes(passed []bgp.Passed, m *handover.Message) {
	if len(passed) > len(m.Files) {
		return
	}
	for i := range passed {
		passed[i].File = os.NewFile(uintptr(m.Files[i]), "bgp")
	}
	m.Files = m.Files[len(passed):]
	s.routes.passed, s.routes.preferences = passed, make(map[netip.Addr]*routePreference)
	for _, p := range passed {
		for addr, how := range p.Sent {
			s.routes.preferences[addr] = &routePreference{current: how}
		}
	}
}

// changeRoutes takes a changed configuration, nil if there is none. Only a change of more than the addresses interrupts the sessions.
func (s *Server) changeRoutes(wanted *config.BGP) {
	r := &s.routes
	kept := make(map[netip.Addr]*routePreference)
	for _, addr := range announcedAddrs(wanted) {
		kept[addr] = r.preferences[addr]
	}
	r.config, r.preferences = wanted, kept
	var o bgp.Options
	if wanted != nil {
		var err error
		if o, err = speakerOptions(wanted); err != nil {
			s.log.Error("BGP: cannot use the settings; what was announced before stays", "error", err)
			return
		}
		if r.speaker != nil && reflect.DeepEqual(o, r.options) {
			return
		}
	}
	if r.speaker != nil {
		s.speaker.Store(nil)
		r.speaker.Close()
		r.speaker, r.told = nil, nil
	}
	if wanted != nil {
		r.options = o
		o.Log, o.Passed, r.passed = s.log, r.passed, nil
		r.speaker = bgp.NewSpeaker(o)
		s.speaker.Store(r.speaker)
	}
}

// bgpSessions returns the state of the sessions. It is safe from any goroutine.
func (s *Server) bgpSessions() (all []admin.BGPSession) {
	speaker := s.speaker.Load()
	if speaker == nil {
		return nil
	}
	for _, one := range speaker.States() {
		session := admin.BGPSession{Peer: one.Peer.String(), AS: one.AS, Up: one.Up, Since: one.Since, Addresses: one.Routes, Error: one.Error}
		if b := one.BFD; b != nil {
			session.BFD = &admin.BFDSession{Up: b.Up, Multihop: b.Multihop, Since: b.Since, Failures: b.Failures, Error: b.Error}
		}
		all = append(all, session)
	}
	return all
}

// closeRoutes ends the sessions.
func (s *Server) closeRoutes() { s.changeRoutes(nil) }

func speakerOptions(c *config.BGP) (bgp.Options, error) {
	o := bgp.Options{AS: uint32(c.AS), HoldTime: time.Duration(c.HoldTime)}
	o.ID, _ = netip.ParseAddr(c.RouterID) // invalid if it is empty
	for _, written := range c.Communities {
		community, _ := config.ParseCommunity(written)
		o.Communities = append(o.Communities, community)
	}
	for _, p := range c.Peers {
		addr, _ := p.AddrPort()
		peer := bgp.Peer{Addr: addr, AS: uint32(p.AS)}
		if p.BFD != nil {
			peer.BFD = bgp.BFD{Interval: time.Duration(p.BFD.Interval), Multiplier: p.BFD.Multiplier}
			peer.BFD.Hops = map[string]bgp.Hops{"single": bgp.SingleHop, "multi": bgp.Multihop}[p.BFD.Hops]
		}
		if p.PasswordFile != "" {
			password, err := os.ReadFile(p.PasswordFile)
			password = bytes.TrimRight(password, "\r\n")
			if err != nil {
				return o, err
			}
			if len(password) == 0 || len(password) > bgp.MaxPassword {
				return o, fmt.Errorf("%s has %d bytes, a password has from 1 to %d", p.PasswordFile, len(password), bgp.MaxPassword)
			}
			peer.Password = string(password)
		}
		o.Peers = append(o.Peers, peer)
	}
	return o, nil
}
