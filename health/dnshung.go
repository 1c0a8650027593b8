package health

import (
	"context"
	"net"
	"net/netip"
	"sync"
)

// hungQueries treats unanswered DNS queries over TCP like hung logins. dnsmasq has 20 slots for TCP clients, and a query
// holds its slot while the upstream servers are silent, even after the client has left.
type hungQueries struct{ servers sync.Map } // netip.AddrPort to *hungLogin

// of returns nil unless a checker follows the server.
func (q *hungQueries) of(addr netip.AddrPort) *hungLogin {
	value, _ := q.servers.Load(addr)
	h, _ := value.(*hungLogin)
	return h
}

func (p dnsProber) follow(addr netip.AddrPort, _ func()) (stop func()) {
	h := new(hungLogin)
	p.hung.servers.Store(addr, h)
	return func() {
		p.hung.servers.CompareAndDelete(addr, h)
		h.release()
	}
}

func (dnsProber) details(netip.AddrPort) details { return details{} }

// attempt calls connect, unless an earlier query over TCP still hangs.
func (p dnsProber) attempt(ctx context.Context, addr netip.AddrPort, probe func(net.Conn) error) error {
	h := p.hung.of(addr)
	if !p.tcp || h == nil {
		return p.connect(ctx, addr, probe)
	}
	return h.attempt(ctx, func(ctx context.Context) error { return p.connect(ctx, addr, probe) })
}
