package health

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"
)

// Role is the part of a database server in replication.
type Role string

// The roles that a check can ask for.
const (
	Primary Role = "primary" // takes writes
	Replica Role = "replica" // follows a primary
)

// RoleCheck makes a postgres, mysql, redis or mongodb probe check the role of the server. The zero value checks no role.
type RoleCheck struct {
	Want     Role
	MaxLag   time.Duration // of a replica; 0 = any
	Fall     int           // how many probes in a row a primary misses until another one may take its place; 0 = DefaultFall
	Sentinel Sentinel      // redis: who decides which server is the master; zero = the servers say it themselves

	// Sessions are shared by all probers that may use the same session with a server; nil = this prober has its own.
	Sessions *Sessions
	// Peers are shared by the probers of one service; nil = this prober has its own.
	Peers *Peers
}

// A RoleError is a reason against a server that it has given itself, so one is enough to take it out of service.
type RoleError struct {
	reason string
	// Serves says that the server goes on serving the sessions that it has: a replica that was promoted or is behind.
	Serves bool
	// OtherData says that the server does not have the data of its service.
	OtherData bool

	stopping bool // the reason is a shutdown or a start, and says nothing against the role
	responds bool // the stopping or read-only server has given the reason just now
	conflict bool // the server claims to be the primary, and an operator has to correct that
	refused  bool // the server has closed its port since it gave the reason
	standby  Role // the role of a healthy server that only lacks the wanted role
}

func (e *RoleError) Error() string { return e.reason }

// errRoleUnknown is in the errors of probes that say nothing about the role of a server, although it works. A server
// whose role was known keeps its health.
var errRoleUnknown = errors.New("its role is unknown")

// standing is what a server reports about itself. Identifiers are results of fingerprint; 0 = unknown.
type standing struct {
	role     Role
	position uint64 // in the log of changes: written by a primary, replayed by a replica; 0 = unknown
	id       uint64 // by which its replicas know it
	session  uint64 // changes when the session with the server was lost, as in a restart

	started time.Time // MySQL, Redis: when its process started, by this host's clock; zero = unknown

	evidence
	gtids gtidOrigins

	lineage      Lineage // of a primary
	parent       uint64  // Redis: the Lineage.History that it had before it became a master
	promotedLive bool    // Redis: it received that history as a running replica, not from a snapshot

	link    link           // of a replica to its source
	sources []uint64       // the id of each source
	source  netip.AddrPort // Redis: address of the source, if it is configured as one
	lag     time.Duration  // by its own estimate; negative = unknown
	age     time.Duration  // of the last transaction that it replayed; 0 = unknown
	silence time.Duration  // for how long a message from its source has been overdue
	stalled *RoleError     // why it fails any maxLag
	broken  string         // why its replication does not work, apart from link; see Replication.Fault

	replicates   bool // MySQL: replication runs, whatever role says
	hasSource    bool // MySQL: a source is configured, even if replication is stopped
	readOnly     bool // MySQL: read_only is on, and neither a group nor shared storage controls it
	halted       bool // MySQL: a replication thread has stopped
	unsynced     bool // see Replication.NeverSynced
	connecting   bool // MySQL: it tries to reach a source
	feeds        bool // MariaDB, PostgreSQL, Redis: replicas are connected to it
	multiPrimary bool // MySQL: member of a group in multi-primary mode
	everywhere   bool // Galera: every node accepts writes, so it has both roles

	fault   *RoleError // why it must not be used, whatever its role is
	warning string     // for the operator

	mismatch error // why the result of a Query is not the expected result
}

// link is the state of the connection from a replica to its source.
type link byte

const (
	linkUnknown link = iota
	linkUp
	linkDown
)

// roleProber checks the role of a server in a session that is kept.
type roleProber struct {
	check    RoleCheck
	login    login
	sessions *Sessions
	peers    *Peers
	query    *queryProber // runs if the server has the role; may be nil
}

func newRoleProber(c RoleCheck, l login, query *queryProber) (Prober, error) {
	if c.Want != Primary && c.Want != Replica {
		return nil, fmt.Errorf("role %q is not %s or %s", c.Want, Primary, Replica)
	}
	c.Fall = positive(c.Fall, DefaultFall)
	p := roleProber{check: c, login: l, sessions: c.Sessions, peers: c.Peers, query: query}
	if p.sessions == nil {
		p.sessions = new(Sessions)
	}
	if p.peers == nil {
		p.peers = new(Peers)
	}
	return p, nil
}

func (p roleProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	if err := p.probeRole(ctx, addr); err != nil || p.query == nil {
		return err
	}
	if p.peers.trusts(addr) { // the query needs a login
		return nil
	}
	return p.query.Probe(ctx, addr)
}

func (p roleProber) probeRole(ctx context.Context, addr netip.AddrPort) error {
	s := p.sessions.use(addr, p.login, nil)
	defer p.sessions.leave(s, nil)
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	o := observation{start: time.Now(), detection: detectionTimeOf(ctx)}
	o.standing, o.err = s.standing(ctx, p.peers.begin(addr, interrupt))
	o.rejected = p.sessions.rejection(addr, p.login) != ""
	if o.err == nil || o.rejected {
		p.peers.awaitMaster(ctx)
	}
	o.end = time.Now()
	o.extra = o.end.Before(turnOf(ctx)) || starved(ctx, o.err)
	return p.peers.observe(addr, o, p.check)
}

func (p roleProber) details(addr netip.AddrPort) details {
	d := p.peers.details(addr)
	d.replica = p.peers.replicaState(addr, time.Now())
	d.replica.maxLag = p.check.MaxLag
	d.rejection = p.sessions.rejection(addr, p.login)
	return d
}

// follow keeps a session with a server until stop is called. changed is called when the session has ended, or when an
// answer to somebody else suggests to ask again. It must not block.
func (p roleProber) follow(addr netip.AddrPort, changed func()) (stop func()) {
	f := &follower{changed}
	s := p.sessions.use(addr, p.login, f)
	p.peers.join(addr, f)
	p.peers.watch(p.check.Sentinel)
	stopQuery := func() {}
	if p.query != nil {
		stopQuery = p.query.follow(addr, changed)
	}
	stopWatch := func() {}
	if l, ok := p.login.(mongoLogin); ok {
		stopWatch = l.watch(addr, changed)
	}
	return func() {
		stopWatch()
		stopQuery()
		p.peers.leave(addr, f)
		p.sessions.leave(s, f)
	}
}

const (
	promotionStep  = 100 * time.Millisecond
	promotionSteps = 50
)
