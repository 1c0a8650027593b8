package health

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/upstream"
)

// comparingDNSProber checks name servers whose zones are unknown. An authoritative server refuses a query for the root,
// and a resolver in a closed network cannot resolve it. A server that responds therefore fails only if another server
// of the service resolves the query, and the server does not seem to be authoritative.
type comparingDNSProber struct {
	dnsProber
	peers *dnsPeers
}

func (p comparingDNSProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	err := p.queryTwice(ctx, addr)
	p.peers.record(addr, err, time.Now())
	if err == nil || !errors.As(err, new(unresolvedError)) {
		return err
	}
	if other, found := p.peers.findResolving(time.Now()); found && !p.peers.seemsAuthoritative(addr) {
		return fmt.Errorf("%w, but %s resolves that query", err, upstream.Show(other))
	}
	return nil
}

// unresolvedError is the failure of a server that has responded to the query without recursion.
type unresolvedError struct{ error }

func (e unresolvedError) Unwrap() error { return e.error }

// queryTwice sends the query without recursion, which does not depend on other servers, and then with recursion.
func (p comparingDNSProber) queryTwice(ctx context.Context, addr netip.AddrPort) error {
	local := func(conn net.Conn) error {
		_, err := p.exchange(ctx, conn, p.query(false))
		return err
	}
	// A server can pass while its recursive query hangs, so it must show that it still responds.
	if h := p.hung.of(addr); h != nil && h.conn != nil && errors.As(h.err, new(unresolvedError)) {
		if err := p.connect(ctx, addr, local); err != nil {
			h.release()
			return err
		}
	}
	return p.attempt(ctx, addr, func(conn net.Conn) error {
		if err := local(conn); err != nil {
			return err
		}
		if err := p.resolve(ctx, conn); err != nil {
			return unresolvedError{err}
		}
		return nil
	})
}

func (p comparingDNSProber) follow(addr netip.AddrPort, changed func()) (stop func()) {
	release := p.dnsProber.follow(addr, changed)
	remove := p.peers.add(addr, changed)
	return func() {
		remove()
		release()
	}
}

func (p comparingDNSProber) details(addr netip.AddrPort) details {
	if !p.peers.isOddResolver(addr) {
		return details{}
	}
	return details{warning: "it resolves the root zone, which other servers of the service refuse, so clients may get " +
		"different answers; compare the servers' configurations, or set healthCheck.name"}
}

// dnsResultLifetime is the age at which findResolving has a server probed again. In a cluster, this node may not probe
// that server regularly.
const dnsResultLifetime = time.Minute

// dnsPeers has the last results of a service's name servers. The zero value is ready to use.
type dnsPeers struct {
	mu      sync.Mutex
	servers map[netip.AddrPort]*dnsPeer
}

type dnsPeer struct {
	resolves  bool
	probed    time.Time
	probeSoon func()

	hasResolved bool // at any time
	refuses     bool // it has refused the last query, and has never resolved one
	usual       bool // all servers have refused at the same time, so the service does not need recursion
}

func (p *dnsPeers) add(addr netip.AddrPort, probeSoon func()) (remove func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.servers == nil {
		p.servers = make(map[netip.AddrPort]*dnsPeer)
	}
	p.servers[addr] = &dnsPeer{probeSoon: probeSoon}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.servers, addr)
	}
}

func (p *dnsPeers) record(addr netip.AddrPort, err error, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.servers[addr]
	if s == nil {
		return
	}
	// The earlier results count, because other servers may not have been added at the first probe.
	if refusing, _ := p.count(); refusing == len(p.servers) {
		for _, other := range p.servers {
			other.usual = true
		}
	}
	s.resolves, s.probed = err == nil, now
	s.hasResolved = s.hasResolved || s.resolves
	s.refuses = !s.hasResolved && errors.Is(err, errDNSRefused)
}

// count needs the lock.
func (p *dnsPeers) count() (refusing, resolvers int) {
	for _, s := range p.servers {
		if s.refuses {
			refusing++
		} else if s.hasResolved {
			resolvers++
		}
	}
	return refusing, resolvers
}

// seemsAuthoritative reports whether a server refuses recursion as most servers of the service do, or as all once did.
func (p *dnsPeers) seemsAuthoritative(addr netip.AddrPort) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	refusing, resolvers := p.count()
	s := p.servers[addr]
	return s != nil && s.refuses && (s.usual || refusing > resolvers)
}

// isOddResolver reports whether a server resolves while another one seems to be authoritative.
func (p *dnsPeers) isOddResolver(addr netip.AddrPort) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.servers[addr]; s == nil || !s.resolves {
		return false
	}
	for _, s := range p.servers {
		if s.refuses && s.usual {
			return true
		}
	}
	refusing, resolvers := p.count()
	return refusing > resolvers
}

// findResolving returns a server that has resolved its last query. It has that server probed again, so that a fault of
// all servers does not count against the first one that shows it.
func (p *dnsPeers) findResolving(now time.Time) (netip.AddrPort, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for addr, s := range p.servers {
		if s.resolves || now.Sub(s.probed) > dnsResultLifetime {
			s.probeSoon()
		}
		if s.resolves {
			return addr, true
		}
	}
	return netip.AddrPort{}, false
}
