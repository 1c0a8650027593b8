package announce

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// routeWithdrawal is when, after the begin of a stop, routers are told that this node no longer has its addresses. Until then they are
// asked to prefer others.
const routeWithdrawal = time.Second

// routes announces the addresses of the section bgp. Only Run's goroutine uses it.
type routes struct {
	config  *config.BGP    // in force
	speaker *bgp.Speaker   // nil = none
	options bgp.Options    // of speaker, without the log
	passed  []bgp.Handover // sessions of the process before, until the first speaker

	preferences map[netip.Addr]*routePreference
	told        map[netip.Addr]bgp.Preference
}

// announceRoutes follows the configuration and the state of this node. It is called after every event.
func (a *Announcer) announceRoutes(now time.Time) {
	r, wanted := &a.routes, a.topology.Plan().BGP
	if !a.loop.Phase().Ready() || !a.loop.Phase().Serves() {
		wanted = nil // in an upgrade, the other process announces them
	}
	if wanted != r.config {
		a.measureCoverage(true, now)
		a.changeRoutes(wanted)
	}
	if r.speaker == nil {
		for _, p := range r.passed {
			_ = p.File.Close() // the new configuration has no use for them
		}
		r.passed = nil
		return
	}
	q, clustered := a.questions(), a.node.HasOtherNodes()
	routes := make(map[netip.Addr]bgp.Preference, len(r.preferences))
	for _, f := range a.coverage.fronts {
		for _, addr := range f.announced {
			if r.preferences[addr] == nil {
				r.preferences[addr] = &routePreference{current: preferenceOf(f.coverage)}
			}
			p := r.preferences[addr]
			p.follow(f.coverage, q, clustered, now)
			switch {
			case !a.loop.Phase().Stopping() && a.stale() != "": // followRollouts logs it
				routes[addr] = bgp.Backup
			case !a.loop.Phase().Stopping():
				routes[addr] = p.current
				a.logPreference(addr, r.told[addr], p.current, f.coverage)
			case now.Sub(a.loop.Phase().StopAt) < routeWithdrawal:
				routes[addr] = bgp.Draining
			}
		}
	}
	r.told = routes
	r.speaker.Announce(routes)
}

// logPreference logs a change of the preference of an address.
func (a *Announcer) logPreference(addr netip.Addr, before, now bgp.Preference, c vip.Coverage) {
	switch {
	case now == before:
	case now == bgp.Backup:
		a.log.Warn("BGP: no server behind the address is usable, so routers are asked to prefer other nodes", "address", addr.String())
	case now == bgp.Normal:
		a.log.Info("BGP: servers behind the address are usable again", "address", addr.String())
	case len(c.Missing) > 0:
		a.log.Warn("BGP: a service behind the address has no usable server, so routers are asked to prefer other nodes",
			"address", addr.String(), "service", c.Missing[0].Name, "services", len(c.Missing))
	}
}

// passRoutes stops using the BGP sessions, and adds them to a parcel for the successor.
func (a *Announcer) passRoutes(p *control.Parcel) {
	if a.routes.speaker == nil {
		return
	}
	a.speaker.Store(nil)
	var passed []bgp.Handover
	for _, session := range a.routes.speaker.HandOver() {
		if p.Attach(session.File) {
			passed = append(passed, session)
		}
	}
	a.routes = routes{}
	p.Put("routes", passed)
}

// continueRoutes takes over the predecessor's BGP sessions.
func (a *Announcer) continueRoutes(from *control.Parcel) {
	var passed []bgp.Handover
	from.Get("routes", &passed)
	files := from.Take(len(passed))
	if len(files) < len(passed) {
		return
	}
	for i, fd := range files {
		passed[i].File = os.NewFile(uintptr(fd), "bgp")
	}
	a.routes.passed, a.routes.preferences = passed, make(map[netip.Addr]*routePreference)
	for _, p := range passed {
		for addr, how := range p.Sent {
			a.routes.preferences[addr] = &routePreference{current: how}
		}
	}
}

// changeRoutes takes a changed configuration, nil if there is none. Only a change of more than the addresses interrupts the sessions.
func (a *Announcer) changeRoutes(wanted *config.BGP) {
	r := &a.routes
	kept := make(map[netip.Addr]*routePreference)
	for _, addr := range plan.AnnouncedAddrs(wanted) {
		kept[addr] = r.preferences[addr]
	}
	r.config, r.preferences = wanted, kept
	var o bgp.Options
	if wanted != nil {
		var err error
		if o, err = speakerOptions(wanted); err != nil {
			a.log.Error("BGP: cannot use the settings; what was announced before stays", "error", err)
			return
		}
		if r.speaker != nil && reflect.DeepEqual(o, r.options) {
			return
		}
	}
	if r.speaker != nil {
		a.speaker.Store(nil)
		r.speaker.Close()
		r.speaker, r.told = nil, nil
	}
	if wanted != nil {
		r.options = o
		o.Log, o.Inherited, r.passed = a.log, r.passed, nil
		r.speaker = bgp.NewSpeaker(o)
		a.speaker.Store(r.speaker)
	}
}

// bgpSessions returns the state of the sessions. It is safe from any goroutine.
func (a *Announcer) bgpSessions() (all []admin.BGPSession) {
	speaker := a.speaker.Load()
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

// Close ends the sessions.
func (a *Announcer) Close() { a.changeRoutes(nil) }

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
			password, err := textfile.Read(p.PasswordFile, textfile.MaxSize)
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
