package topology

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/primaries"
)

// updateRoles gives a pool's role checks its servers and its record. Call it when servers or sources have changed.
func (p *Pool) updateRoles(r *primaries.Registry, want *plan.Pool) {
	if want == nil || want.Check == nil {
		return
	}
	if p.peers == nil {
		p.peers = newPeers(r)
	}
	if want.Check.Params.Role.Want == "" {
		return
	}
	p.lookupWanted.Store(false)
	m := membersOf(p, want)
	if want.ElectsPrimary() {
		r.PrepareElection(p.service, want, p.peers, &m)
	}
	if want.ScreensReplicas() {
		r.PrepareReader(p.service, p.peers, &m)
	}
	p.peers.SetMembers(m)
}

func newPeers(r *primaries.Registry) *health.Peers {
	peers := new(health.Peers)
	peers.OnChange(r.SyncSoon)
	return peers
}

// membersOf describes the servers of a pool.
func membersOf(p *Pool, want *plan.Pool) health.Members {
	m := health.Members{Listed: []netip.AddrPort{}, Discovered: len(p.sources) > 0}
	m.Lookup = func() {
		p.lookupWanted.Store(true)
		p.outdated.Store(true)
		p.wake()
	}
	listed := plan.AddrSet(want.Endpoints)
	for _, s := range p.sources {
		for _, e := range s.result {
			listed[e.Addr] = true
		}
		m.Incomplete = m.Incomplete || s.awaitsFirstLookup()
		m.Names = append(m.Names, s.names()...)
	}
	for _, b := range p.backends {
		if listed[b.live.Addr()] {
			m.Listed = append(m.Listed, b.live.Addr())
		}
	}
	if !slices.ContainsFunc(p.sources, func(s *source) bool { return !s.isListed() }) {
		m.Entries = len(want.Endpoints) + len(p.sources)
	}
	if len(want.Endpoints) == 0 && len(p.sources) == 1 && want.ElectsPrimary() {
		m.OnlyName, m.TTL = p.sources[0].dnsName(), p.sources[0].ttl.longest
	}
	return m
}

// dnsName returns the name that a source looks up, or "" if it does not use DNS.
func (s *source) dnsName() string {
	switch h := s.plan.Host; {
	case h != nil:
		return serverName(h.Options.Name, h.Options.Port)
	case s.resolver != nil:
		return s.plan.Name()
	}
	return ""
}

// names returns the host name of a source, or the targets of its SRV records.
func (s *source) names() (all []health.ServerName) {
	if s.resolver == nil {
		return nil
	}
	index := make(map[string]int)
	if s.plan.Host != nil {
		all = append(all, health.ServerName{Name: s.dnsName(), Configured: s.isListed(), Resolved: s.status.Resolved})
	}
	for _, e := range s.result {
		name := serverName(e.Name, e.Addr.Port())
		i, known := index[name]
		switch {
		case s.adopted[e.Addr]: // it is left over from the previous configuration
			continue
		case s.plan.Host == nil && !known:
			i = len(all)
			index[name] = i
			all = append(all, health.ServerName{Name: name, Resolved: s.status.Resolved})
		}
		all[i].Addrs = append(all[i].Addrs, e.Addr)
	}
	return all
}

// serverName returns the form of a name whose checksum is stored, so it must not change.
func serverName(host string, port uint16) string {
	return net.JoinHostPort(strings.ToLower(strings.TrimSuffix(host, ".")), strconv.Itoa(int(port)))
}
