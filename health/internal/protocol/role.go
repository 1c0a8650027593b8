package protocol

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"time"

	"github.com/weirlb/weir/health/internal/election"
	"github.com/weirlb/weir/health/internal/failure"
)

// startTime converts an uptime in seconds. It returns zero for anything but a number.
func startTime(uptime string) time.Time {
	seconds, err := strconv.ParseUint(uptime, 10, 32)
	if err != nil {
		return time.Time{}
	}
	return time.Now().Add(-time.Duration(seconds) * time.Second)
}

// RoleCheck makes a postgres, mysql, redis or mongodb probe check the role of the server. The zero value checks no role.
type RoleCheck struct {
	Want     failure.Role
	MaxLag   time.Duration // of a replica; 0 = any
	Fall     int           // how many probes in a row a primary misses until another one may take its place; 0 = DefaultFall
	Sentinel Sentinel      // redis: who decides which server is the master; zero = the servers say it themselves

	// Sessions are shared by all probers that may use the same session with a server; nil = this prober has its own.
	Sessions *Sessions
	// Peers are shared by the probers of one service; nil = this prober has its own.
	Peers *Peers
}

// roleProber checks the role of a server in a session that is kept.
type roleProber struct {
	check    RoleCheck
	login    login
	sessions *Sessions
	peers    *election.Election
	query    *queryProber // runs if the server has the role; may be nil
}

func newRoleProber(c RoleCheck, l login, query *queryProber) (Prober, error) {
	if c.Want != failure.Primary && c.Want != failure.Replica {
		return nil, fmt.Errorf("role %q is not %s or %s", c.Want, failure.Primary, failure.Replica)
	}
	c.Fall = cmp.Or(max(c.Fall, 0), election.DefaultFall)
	p := roleProber{check: c, login: l, sessions: c.Sessions, peers: &cmp.Or(c.Peers, new(Peers)).election, query: query}
	if p.sessions == nil {
		p.sessions = new(Sessions)
	}
	return p, nil
}

func (p roleProber) Probe(ctx context.Context, req Request) error {
	if err := p.probeRole(ctx, req); err != nil || p.query == nil {
		return err
	}
	if p.peers.Trusts(req.Addr) { // the query needs a login
		return nil
	}
	return p.query.Probe(ctx, req)
}

func (p roleProber) probeRole(ctx context.Context, req Request) error {
	s := p.sessions.use(req.Addr, p.login, nil)
	defer p.sessions.leave(s, nil)
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	s.hasTwin.Store(p.peers.HasTwin(req.Addr))
	o := election.Observation{Start: time.Now(), Detection: req.Detection}
	o.Standing, o.Err = s.standing(ctx, p.peers.Begin(req.Addr, interrupt), req.Limit)
	o.Rejected = p.sessions.rejection(req.Addr, p.login) != ""
	if o.Err == nil || o.Rejected {
		p.peers.AwaitMaster(ctx)
	}
	o.End = time.Now()
	o.Extra = o.End.Before(req.Turn) || (failure.IsTimeout(o.Err) && req.Delayed != nil && req.Delayed())
	err := p.peers.Observe(req.Addr, o, election.Requirement{Want: p.check.Want, MaxLag: p.check.MaxLag, Fall: p.check.Fall})
	if o.Standing.Sharded {
		return asShardConflict(err)
	}
	return err
}

func (p roleProber) Details(addr netip.AddrPort) Details {
	r := p.peers.Report(addr)
	d := Details{Role: r.Role, Lag: r.Lag, Warning: r.Warning}
	d.Replica = p.peers.ReplicaState(addr, time.Now())
	d.Replica.MaxLag = p.check.MaxLag
	d.Rejection = p.sessions.rejection(addr, p.login)
	return d
}

// Follow keeps a session with a server until stop is called. changed is called when the session has ended, or when an
// answer to somebody else suggests to ask again. It must not block.
func (p roleProber) Follow(addr netip.AddrPort, changed func()) (stop func()) {
	f := &election.Follower{Changed: changed}
	s := p.sessions.use(addr, p.login, f)
	p.peers.Join(addr, f)
	sentinel := p.check.Sentinel
	p.peers.Watch(election.Sentinels{Master: sentinel.Master, Servers: sentinel.Servers, Client: sentinelAdapter{sentinel}})
	stopQuery := func() {}
	if p.query != nil {
		stopQuery = p.query.Follow(addr, changed)
	}
	stopWatch := func() {}
	if l, ok := p.login.(mongoLogin); ok {
		stopWatch = l.watch(addr, changed)
	}
	return func() {
		stopWatch()
		stopQuery()
		p.peers.Leave(addr, f)
		p.sessions.leave(s, f)
	}
}
