package health

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/weirlb/weir/upstream"
)

// comparingDNSProber checks name servers whose zones are unknown. An authoritative server refuses a query for the root,
// and a resolver in a closed network cannot resolve it. A server that responds therefore fails only if another server
// of the service resolves the query.
type comparingDNSProber struct {
	dnsProber
	peers *dnsPeers
}

func (p comparingDNSProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	responds := false
	err := p.connect(ctx, addr, func(conn net.Conn) error {
		// A query without recursion does not depend on other servers.
		if _, err := p.exchange(ctx, conn, p.query(false)); err != nil {
			return err
		}
		responds = true
		return p.resolve(ctx, conn)
	})
	p.peers.record(addr, err == nil, time.Now())
	if err == nil || !responds {
		return err
	}
	if other, found := p.peers.findResolving(time.Now()); found {
		return fmt.Errorf("%w, but %s resolves that query", err, upstream.Show(other))
	}
	return nil
}

func (p comparingDNSProber) follow(addr netip.AddrPort, changed func()) (stop func()) {
	return p.peers.add(addr, changed)
}

func (comparingDNSProber) details(netip.AddrPort) details { return details{} }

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

func (p *dnsPeers) record(addr netip.AddrPort, resolves bool, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.servers[addr]; s != nil {
		s.resolves, s.probed = resolves, now
	}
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
