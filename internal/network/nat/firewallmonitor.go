package nat

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

const (
	probeInterval   = time.Second
	serversPerProbe = 4  // per service and round; rounds rotate through the servers
	sampledClients  = 16 // recent clients that the kernel records per service

	// probeTimeout is how long a firewall may delay a packet, for example in a userspace queue.
	probeTimeout        = 60 * time.Millisecond
	blockedProbeTimeout = 10 * time.Millisecond

	// firstProbeTimeout is how long the first ruleset waits for probe results.
	firstProbeTimeout = 2 * time.Second
)

// firewallMonitor periodically probes the host's firewall for all services.
type firewallMonitor struct {
	table   string
	log     *slog.Logger
	wake    chan struct{}                   // capacity 1
	changed func()                          // called when the result of apply or pending has changed
	notify  func(problem bool, text string) // called when a problem begins or ends
	input   inputMonitor

	mu       sync.Mutex
	running  bool
	services []Service
	since    time.Time           // since when paths have been waiting for their first probe
	probed   map[probedPath]bool // the paths that a round has included
	blocked  map[probedPath]blockage

	// Owned by the goroutine of run.
	prober    *prober
	schedule  probeSchedule
	clients   map[probedPath]netip.Addr // the last client that the firewall accepted
	retry     time.Time                 // when to try opening the prober again
	failure   string                    // why probing is not possible
	suspected []Problem
}

type probedPath struct {
	service string
	family  int
}

// pathsOf returns the paths from services to their servers, with repetitions.
func pathsOf(all []Service) (paths []probedPath) {
	for _, s := range all {
		if s.Direct || len(s.Addrs) == 0 {
			continue
		}
		for _, t := range s.Targets {
			paths = append(paths, probedPath{s.Name, familyOf(t.Addr.Addr()).index()})
		}
		for _, addr := range s.Inactive {
			paths = append(paths, probedPath{s.Name, familyOf(addr.Addr()).index()})
		}
	}
	return paths
}

// set replaces the services. New paths are probed immediately, such as when discovery finds a service's first server.
func (m *firewallMonitor) set(all []Service, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.EqualFunc(all, m.services, func(a, b Service) bool {
		return a.Name == b.Name && inputResult{service: a}.covers(b)
	}) {
		wake(m.wake)
	}
	if slices.ContainsFunc(pathsOf(all), m.unprobed) {
		if !slices.ContainsFunc(pathsOf(m.services), m.unprobed) {
			m.since = now
		}
		wake(m.wake)
	}
	m.services = all
}

// unprobed reports whether no round has included a path yet. The caller holds m.mu.
func (m *firewallMonitor) unprobed(path probedPath) bool { return !m.probed[path] }

// pending reports whether the first ruleset should still wait for probe results.
func (m *firewallMonitor) pending(now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.running && now.Sub(m.since) < firstProbeTimeout && slices.ContainsFunc(pathsOf(m.services), m.unprobed)
}

// apply sets Service.blocked. A path that the loaded rules do not forward yet counts as blocked until it is probed.
// loaded is nil before the first ruleset, which waits for the probes instead.
func (m *firewallMonitor) apply(all, loaded []Service) {
	m.mu.Lock()
	defer m.mu.Unlock()
	index := withRenames(byName(loaded), all, func(s Service) Service { return s })
	input := withRenames(m.input.current(), all, func(r inputResult) Service { return r.service })
	for i := range all {
		before := index[all[i].Name]
		for k := range families {
			dropped := m.blocked[probedPath{all[i].Name, k}].newFlows
			restricted := input[all[i].Name].blocks(all[i], k)
			all[i].blocked[k] = dropped || restricted
			all[i].provenBlocked[k] = dropped || (restricted && input[all[i].Name].covers(all[i]))
		}
		for _, path := range pathsOf(all[i : i+1]) {
			forwards := len(before.Targets) > 0 && !before.blocked[path.family]
			if m.running && loaded != nil && m.unprobed(path) && !forwards {
				all[i].blocked[path.family] = true
			}
		}
	}
}

func (m *firewallMonitor) problem(service string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	for k := range families {
		if b, blocked := m.blocked[probedPath{service, k}]; blocked {
			return b.text(service)
		}
	}
	return ""
}

func (b blockage) text(service string) string {
	if b.newFlows {
		return fmt.Sprintf("the firewall blocks forwarding from the entrypoint %s to %v; weir relays new "+
			"connections itself", service, b.server)
	}
	return fmt.Sprintf("the firewall blocks open connections between the entrypoint %s and %v that this node "+
		"takes over; they would hang after a failover", service, b.server)
}

func (m *firewallMonitor) run(ctx context.Context) {
	defer m.closeProber()
	removeProbeLinks()
	for {
		m.round(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-m.wake:
		case <-time.After(probeInterval):
		}
	}
}

func (m *firewallMonitor) closeProber() {
	if m.prober != nil {
		m.prober.close()
		m.prober = nil
	}
}

func (m *firewallMonitor) round(now time.Time) {
	m.mu.Lock()
	services := m.services
	all := slices.DeleteFunc(slices.Clone(services), func(s Service) bool { return s.Direct || len(s.Addrs) == 0 })
	names := make(map[string]bool, len(all))
	for _, s := range all {
		names[s.Name] = true
	}
	gone := func(path probedPath) bool { return !names[path.service] }
	maps.DeleteFunc(m.schedule.turns, func(name string, _ int) bool { return !names[name] })
	maps.DeleteFunc(m.blocked, func(path probedPath, _ blockage) bool { return gone(path) })
	maps.DeleteFunc(m.clients, func(path probedPath, _ netip.Addr) bool { return gone(path) })
	maps.DeleteFunc(m.probed, func(path probedPath, _ bool) bool { return gone(path) })
	paths := pathsOf(all)
	first := slices.ContainsFunc(paths, m.unprobed)
	m.mu.Unlock()
	if m.input.update(services, m.log) {
		m.changed()
	}
	switch {
	case len(all) == 0:
		m.closeProber()
	case !now.Before(m.retry):
		working := m.prober != nil
		err := m.probeAll(m.schedule.next(all, m.input.version, m.isUrgent))
		if err == nil {
			m.failure = ""
			break
		}
		m.closeProber()
		if !working { // if it was working, its veth pair may just have been deleted
			m.retry = now.Add(hostCheckInterval)
			m.warnFromRuleset(all, err)
		}
	}
	if first {
		m.mu.Lock()
		for _, path := range paths {
			m.probed[path] = true
		}
		m.mu.Unlock()
		m.changed()
	}
}

// isUrgent reports whether a service has a new or a blocked path.
func (m *firewallMonitor) isUrgent(s Service) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(pathsOf([]Service{s}), func(path probedPath) bool {
		return m.unprobed(path) || m.blocked[path].server.IsValid()
	})
}

// warnFromRuleset logs what inspectRuleset finds. That is only a guess, so forwarding continues.
func (m *firewallMonitor) warnFromRuleset(all []Service, err error) {
	if err.Error() != m.failure {
		m.failure = err.Error()
		m.log.Warn(cannotProbe.Text, "error", err, "mend", cannotProbe.Fix)
	}
	if suspected := inspectRuleset(all); !slices.Equal(suspected, m.suspected) {
		m.suspected = suspected
		for _, g := range suspected {
			m.log.Warn(g.Text+"; connections get no response unless one of its rules accepts them", "mend", g.Fix)
		}
	}
}

func (m *firewallMonitor) probeAll(all []Service) (err error) {
	if m.prober == nil {
		if m.prober, err = openProber(); err != nil {
			return err
		}
	}
	clear(m.prober.knownRoutes)
	subnets := m.prober.subnets()
	for _, s := range all {
		for _, f := range families {
			if err := m.probe(s, f, subnets); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *firewallMonitor) probe(s Service, f family, subnets []subnet) error {
	path, all := probedPath{s.Name, f.index()}, s.probedServers(f)
	if len(all) == 0 {
		return nil
	}
	before, timeout := m.blocked[path], probeTimeout // only this goroutine writes the map
	var servers []netip.AddrPort
	for i := range min(len(all), serversPerProbe) {
		servers = append(servers, all[(m.schedule.turns[s.Name]*serversPerProbe+i)%len(all)])
	}
	if before.server.IsValid() {
		i := slices.IndexFunc(all, func(a netip.AddrPort) bool {
			return a == before.server || (s.KeepPort && a.Addr() == before.server.Addr())
		})
		if i >= 0 && !slices.Contains(servers, all[i]) {
			servers = append(servers, all[i])
		}
	}
	if before.newFlows {
		timeout = blockedProbeTimeout
	}
	clients := m.prober.likelyClients(s, f, subnets, servers)
	if c, known := m.clients[path]; known && !slices.Contains(clients, c) {
		clients = append(clients, c)
	}
	e, err := m.prober.probeService(s, clients, servers, timeout)
	if err == nil && e.newFlows { // the firewall may accept certain clients only
		actual := m.recentClients(s, f)
		if !before.newFlows {
			actual = append(actual, servedClients(s, f)...)
		}
		if len(actual) > 0 {
			e, err = m.prober.probeService(s, append(clients, actual...), servers, timeout)
		}
	}
	if err != nil || !e.tested {
		return err
	}
	if e.newFlows && !before.newFlows && firewalldIsReloading() {
		return nil
	}
	if e.client.IsValid() {
		m.clients[path] = e.client
	}
	m.publish(s, path, before, e.blockage)
	return nil
}

func (m *firewallMonitor) publish(s Service, path probedPath, before, now blockage) {
	m.mu.Lock()
	delete(m.blocked, path)
	if now.server.IsValid() {
		m.blocked[path] = now
	}
	m.mu.Unlock()
	if now.newFlows == before.newFlows && now.server.IsValid() == before.server.IsValid() {
		return
	}
	m.changed()
	if !now.server.IsValid() {
		text := "the firewall no longer blocks forwarding at the entrypoint " + s.Name
		m.log.Info(text)
		m.notify(false, text)
		return
	}
	m.log.Warn(now.text(s.Name), "mend", fixCommands(s, now))
	m.notify(true, now.text(s.Name))
}

// recentClients returns the clients that sampleClients has recorded in the last few seconds.
func (m *firewallMonitor) recentClients(s Service, f family) (all []netip.Addr) {
	conn, err := dialNftables()
	if err != nil {
		return nil
	}
	set := &nftables.Set{Table: tableOf(m.table), Name: f.clientsName(s)}
	elements, _ := conn.GetSetElements(set) // missing before the first ruleset
	for _, e := range elements {
		if addr, ok := netip.AddrFromSlice(e.Key); ok {
			all = append(all, addr)
		}
	}
	return all
}

// servedClients returns a sample of the clients that have established flows to a service.
func servedClients(s Service, f family) (all []netip.Addr) {
	addrs := addrSetOf(s)
	_ = eachFlow(func(fl *flow) { // after an error, new clients are sampled instead
		client := fl.client.Addr()
		if len(all) < sampledClients && f.has(client) && fl.status&statusSeenReply != 0 && addrs.has(fl.local) &&
			!slices.Contains(all, client) {
			all = append(all, client)
		}
	})
	return all
}

// CheckFirewall returns what the host's firewall blocks. It sends probes if it can, and otherwise inspects the ruleset.
func CheckFirewall(all []Service) (problems []Problem) {
	if len(all) == 0 {
		return nil
	}
	removeProbeLinks()
	p, err := openProber()
	if err == nil {
		defer p.close()
		problems, err = p.check(all)
	}
	if err != nil {
		return append(inspectRuleset(all), Problem{fmt.Sprintf("%s: %v", cannotProbe.Text, err), cannotProbe.Fix})
	}
	return problems
}

// check probes all servers, and returns one problem for each distinct fix.
func (p *prober) check(all []Service) (problems []Problem, err error) {
	subnets := p.subnets()
	for _, s := range all {
		for _, f := range families {
			servers := s.probedServers(f)
			if len(servers) == 0 {
				continue
			}
			clients := p.likelyClients(s, f, subnets, servers)
			e, err := p.probeService(s, clients, servers, probeTimeout)
			if err == nil && (!e.tested || e.server.IsValid()) { // servedClients reads all flows
				if served := servedClients(s, f); len(served) > 0 {
					e, err = p.probeService(s, append(clients, served...), servers, probeTimeout)
				}
			}
			if err == nil && !e.tested {
				var client netip.Addr
				if client, err = p.addDummySubnet(f); err == nil {
					e, err = p.probeService(s, []netip.Addr{client}, servers, probeTimeout)
				}
			}
			if err != nil {
				return nil, err
			}
			if !e.server.IsValid() {
				continue
			}
			problem := Problem{e.text(s.Name), fixCommands(s, e.blockage)}
			if !slices.ContainsFunc(problems, func(o Problem) bool { return o.Fix == problem.Fix }) {
				problems = append(problems, problem)
			}
		}
	}
	return problems, nil
}

func (f family) clientsName(s Service) string { return "clients_" + f.name + "_" + encode(s.Name) }

// sampleClients records some recent clients of a service, so that probes can use their addresses.
func (b *batch) sampleClients(chain *nftables.Chain, s Service, f family) {
	set := &nftables.Set{
		Table: b.Table, Name: f.clientsName(s), KeyType: f.addr, Dynamic: true, HasTimeout: true,
		Timeout: 3 * probeInterval, Size: sampledClients,
	}
	b.AddSet(set, nil)
	b.Rule(chain, f.match(), []expr.Any{f.loadSource(), addTo(set)})
}
