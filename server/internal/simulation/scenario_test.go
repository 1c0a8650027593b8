package simulation

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/simulated"
)

// kind is a kind of service.
type kind struct {
	name   string
	port   uint16
	udp    bool
	oneWay bool
	keys   string   // of the load balancer
	checks []string // to choose from; "" is none
	speak  func(s *server, st *stream, request string) (response string, closes bool)
}

func (k *kind) String() string   { return k.name }
func (k *kind) isDatabase() bool { return k.speak != nil }
func (k *kind) isDNS() bool      { return strings.HasPrefix(k.name, "DNS") }

const (
	pingPong = "send: ping, expect: pong"
	connects = "type: tcp"
)

var (
	dnsChecks = []string{"", "type: dns", "type: dns, name: weir.test"}

	plainTCP = &kind{name: "TCP", port: 7000, checks: []string{"", connects, pingPong, pingPong}}
	postgres = &kind{name: "PostgreSQL", port: 5432, checks: []string{"type: postgres"}, speak: speakPostgres}
	mysql    = &kind{name: "MySQL", port: 3306, checks: []string{"type: mysql"}, speak: speakMySQL}
	redis    = &kind{name: "Redis", port: 6379, checks: []string{"type: redis"}, speak: speakRedis}
	plainUDP = &kind{name: "UDP", port: 7000, udp: true, checks: []string{"", "", connects, pingPong, pingPong}}
	tunnel   = &kind{name: "a tunnel", port: 53, udp: true, checks: []string{""}}
	resolver = &kind{name: "DNS", port: 53, udp: true, keys: "affinity: none, ", checks: dnsChecks}
	dnsFlows = &kind{name: "DNS with flows", port: 53, udp: true, checks: dnsChecks}
	radius   = &kind{
		name: "RADIUS", port: 1812, udp: true, checks: []string{"type: radius, passwordEnv: RADIUS_SECRET"},
	}
	syslog = &kind{
		name: "syslog", port: 514, udp: true, oneWay: true, keys: "affinity: none, protocol: oneWay, ",
		checks: []string{"", connects},
	}
)

// naming is how the configuration refers to the servers.
type naming string

const (
	byAddress naming = "addresses"
	byHost    naming = "host names"
	bySRV     naming = "SRV"
	byOneName naming = "one name for all"
	byAlias   naming = "one name for the primary"
)

// setup is what a seed selects before the first incident.
type setup struct {
	kind               *kind
	nodes              int
	preferred, backups int
	naming             naming
	check              string
	interval           time.Duration
	strategy           string
	closes             bool // onUnhealthy: close
	timeout            bool // responseTimeout is written
	roles              bool // the check has a role
	activeStandby      bool
	panics             bool // panicThreshold is set
	fallback           bool // the backup is in a failover service
	busy               bool // clients send many requests
	lateGreeting       bool // servers need 1.5 s for a check
	readPort           bool
	internal           bool // the preferred resolvers cannot reach the internet
}

func newSetup(d dice) setup {
	s := setup{
		kind: pick(d, plainTCP, plainTCP, postgres, postgres, mysql, redis, plainUDP, plainUDP, plainUDP,
			resolver, resolver, dnsFlows, radius, pick(d, syslog, syslog, syslog, tunnel)),
		nodes:     either(d.oneIn(8), pick(d, 2, 2, 2, 3, 4), 1),
		preferred: pick(d, 1, 2, 2, 3),
		naming:    pick(d, byAddress, byAddress, byAddress, byHost, byHost, bySRV, byOneName),
		interval:  pick(d, 2*second, 2*second, 3*second),
		strategy:  pick(d, "wrr", "wrr", "hrw"),
	}
	s.check = pick(d, s.kind.checks...)
	s.roles = s.kind.isDatabase() && !d.oneIn(6)
	switch {
	case s.roles:
		s.preferred = pick(d, 2, 3)
		s.naming = either(d.oneIn(12), byAlias, s.naming)
		s.readPort = s.naming != byAlias && d.oneIn(3)
	case s.preferred < 3 && s.naming != byOneName: // with more servers, retries would pick at random
		s.backups = d.IntN(2)
	}
	s.closes = s.roles || (s.kind == plainTCP && s.check != "" && d.oneIn(2))
	s.activeStandby = s.closes && s.check == pingPong && s.naming == byAddress
	s.lateGreeting = s.kind == plainTCP && s.check == pingPong && d.oneIn(5)
	s.panics = s.kind.udp && s.check != "" && s.backups == 0 && d.oneIn(3)
	s.fallback = s.backups > 0 && s.naming != bySRV && !s.activeStandby && d.oneIn(3)
	s.busy = s.kind.udp && s.nodes == 1 && d.oneIn(8)
	s.timeout = s.kind == plainUDP && d.oneIn(3)
	s.internal = s.kind.isDNS() && d.oneIn(5)
	return s
}

func always(*setup) bool           { return true }
func (s *setup) isTCP() bool       { return !s.kind.udp }
func (s *setup) usesDNS() bool     { return s.naming != byAddress }
func (s *setup) hasSpare() bool    { return s.preferred+s.backups > 1 && s.naming != byAlias }
func (s *setup) hasReplicas() bool { return s.roles && s.hasSpare() }

func (s *setup) listsServers() bool { return s.naming == byAddress || s.naming == byHost }

// allowsSilence reports whether the service has flows in which no response is due.
func (s *setup) allowsSilence() bool { return (s.kind == plainUDP || s.kind == tunnel) && !s.timeout }

func (s *setup) allowsDelay() bool { return !s.timeout && s.kind != dnsFlows }

func (s *setup) allowsIgnoring() bool {
	return s.allowsSilence() || (s.kind.udp && s.allowsDelay() && s.check != "")
}

// detection is the manual's detection time.
func (s *setup) detection() time.Duration {
	return 3 * (s.interval + either(s.lateGreeting, 2*second, second))
}

type world struct {
	scheduler
	dice
	setup
	seed uint64
	dir  string

	machines []*machine
	service  string // its name
	jitter   int    // of the health check
	clients  []*client
	messages []*message

	servers    []*server
	primary    *server // the rightful one; may be nil
	staleAlias *server // the name server returns it instead of the primary; may be nil
	addrs      byte    // used so far
	histories  int     // used so far
	lookupCode int     // of the name server

	restless    bool // weir restarts during incidents
	sticky      bool // the service has a stick table
	stickySince time.Duration

	episode   []string                   // what has happened in the current episode
	noted     map[string]time.Duration   // when each step last began
	faults    map[netip.AddrPort][]state // the states of the servers in the current episode
	permits   []*permit
	permitted map[rule]int
	known     map[string]bool
	failure   *violation // the first that nothing permits or excuses; may be nil
	over      bool       // nothing more is judged
}

func simulate(seed uint64, dir string) *world {
	w := &world{
		scheduler: scheduler{start: time.Now(), wake: make(chan struct{}, 1)},
		dice:      dice{rand.New(rand.NewPCG(seed, 0))},
		seed:      seed, dir: dir, service: "app", jitter: 10, histories: 1,
		permitted: make(map[rule]int), known: make(map[string]bool), noted: make(map[string]time.Duration),
	}
	simulated.World = w
	w.setup = newSetup(w.dice)
	w.build()
	w.run(either(w.kind.udp && w.nodes == 1, 45*second, 8*second))
	for range either(w.nodes == 1, 2, 1) {
		if !w.over {
			w.runEpisode(incidents)
		}
	}
	if !w.over && w.oneIn(2) && slices.ContainsFunc(finalIncidents, w.admits) {
		w.runEpisode(finalIncidents)
	}
	w.over = true
	for _, m := range w.machines {
		m.kill()
	}
	w.run(15 * second) // for goroutines that wait for a timeout
	return w
}

func (w *world) build() {
	for i := range w.preferred + w.backups {
		w.newServer(i / w.preferred)
		if w.roles {
			w.primary = w.servers[0]
		}
	}
	w.every(second, w.replicate)
	for n := 1; n <= w.nodes; n++ {
		w.machines = append(w.machines, &machine{world: w, number: n, name: fmt.Sprint("n", n)})
	}
	w.logf("%s on %d nodes, %d+%d servers by %s:\n%s", w.kind, w.nodes, w.preferred, w.backups, w.naming,
		w.machines[0].configuration())
	for _, m := range w.machines {
		m.serving = m.launch(nil)
	}
	w.run(either(w.lateGreeting, 3*second, second))
	suitable := slices.DeleteFunc(slices.Clone(habits), func(h *habit) bool { return !h.suits(&w.setup) })
	for _, m := range w.machines {
		if w.isTCP() || !w.oneIn(3) { // otherwise the site may be quiet
			m.addClient(requests, false)
			m.addClient(dialog, false)
		}
		if w.busy {
			m.addClient(flood, false)
			m.addClient(flood, false)
		}
		if w.readPort {
			m.addClient(requests, true)
		}
		for range 2 + w.IntN(3) {
			h := pick(w.dice, suitable...)
			m.addClient(h, w.readPort && w.oneIn(2))
			if (h == monitor || h == badNames) && w.kind == resolver { // a resolver that answers nothing is not healthy
				m.addClient(requests, false)
			}
		}
	}
	w.every(7*second, func() { w.checkStatus() })
}

func (w *world) newServer(priority int) *server {
	name := fmt.Sprint("s", len(w.servers)+1)
	s := &server{world: w, name: name, addr: w.newAddr(), priority: priority, state: healthy}
	s.database = database{source: w.primary, identity: 1, position: 1000, history: 1, started: -time.Hour}
	w.servers = append(w.servers, s)
	return s
}

func (w *world) admits(i incident) bool { return i.suits(&w.setup) }

func (w *world) runIncident(from []incident) {
	i := pick(w.dice, from...)
	for !w.admits(i) || w.IntN(maxWeight) >= i.weight {
		i = pick(w.dice, from...)
	}
	w.note(i.name)
	i.run(w)
}

func (w *world) runEpisode(from []incident) {
	w.episode = nil
	w.faults = make(map[netip.AddrPort][]state)
	w.runIncident(from)
	w.awaitRecovery()
	for _, s := range w.servers {
		s.placed = 0
	}
	w.run(w.between(5*second, 10*second))
	w.expectShares()
}

// note records a step of the episode.
func (w *world) note(step string) {
	w.logf("--- %s", step)
	w.episode = append(w.episode, step)
	w.noted[step] = w.now()
}

func (w *world) had(step string) bool { return slices.Contains(w.episode, step) }

func (m *machine) configuration() string {
	network := either(m.kind.udp, "udp", "tcp")
	rule := either(m.kind.udp, "", ", rule: 'HostSNI(`*`)'")
	entrypoints := fmt.Sprintf("main: {address: '127.0.0.1:%d/%s'}", m.kind.port, network)
	routers := fmt.Sprintf("main: {entryPoints: [main], service: %s%s}", m.service, rule)
	services := m.service + ": " + m.loadBalancer("primary", m.servers)
	if m.fallback {
		services = m.service + ": {failover: {service: tier0, fallback: tier1}}" +
			"\n    tier0: " + m.loadBalancer("", m.servers[:m.preferred]) +
			"\n    tier1: " + m.loadBalancer("", m.servers[m.preferred:])
	}
	if m.readPort {
		entrypoints += ", read: {address: '127.0.0.1:7001'}"
		routers += ", read: {entryPoints: [read], service: read" + rule + "}"
		services += "\n    replicas: " + m.loadBalancer("replica", m.servers) +
			"\n    read: {failover: {service: replicas, fallback: " + m.service + "}}"
	}
	text := fmt.Sprintf("resolvers: {default: {nameservers: ['%s']}}\nentryPoints: {%s}\n"+
		"%s:\n  routers: {%s}\n  services:\n    %s", nameServer, entrypoints, network, routers, services)
	text += either(m.sticky, "\nstickTables: {clients: {expire: 1h}}", "")
	if m.nodes > 1 {
		peers := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"}[:m.nodes]
		text += fmt.Sprintf("\ncluster: {node: %s, bind: '127.0.0.%d:%d', join: [%s]}",
			m.name, m.number, cluster.DefaultPort, strings.Join(peers, ", "))
	}
	return text
}

func (m *machine) loadBalancer(role string, servers []*server) string {
	keys := fmt.Sprintf("%s%s, strategy: %s, sourceAddress: 127.0.0.%d",
		m.kind.keys, m.serverKeys(servers), m.strategy, m.number)
	if m.check != "" {
		keys += fmt.Sprintf(", healthCheck: {%s, interval: %v, jitter: %d%s}", m.check, m.interval, m.jitter,
			either(m.roles, ", timeout: 997ms, role: "+role, "")) // 1s would tie with weir's timers
	}
	keys += either(m.closes && m.kind == plainTCP, ", onUnhealthy: close", "")
	keys += either(m.activeStandby, ", activeStandby: true", "")
	keys += either(m.sticky, ", stickTable: clients", "")
	keys += either(m.panics, ", panicThreshold: 1", "")
	keys += either(m.timeout, ", responseTimeout: 1s", "")
	return "{loadBalancer: {" + keys + "}}"
}

func (w *world) serverKeys(servers []*server) string {
	switch w.naming {
	case bySRV:
		return "discovery: {dnsSRV: {name: _app._tcp.weir.test}}"
	case byOneName, byAlias:
		name := either(w.naming == byAlias, "primary", "all")
		return fmt.Sprintf("servers: [{address: '%s.weir.test:%d'}]", name, w.kind.port)
	}
	var list []string
	for _, s := range servers {
		if !s.removed {
			host := either(w.naming == byHost, s.name+".weir.test", s.addr.Addr().String())
			list = append(list, fmt.Sprintf("{address: '%s:%d', priority: %d}", host, w.kind.port, s.priority))
		}
	}
	return "servers: [" + strings.Join(list, ", ") + "]"
}
