package health

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
)

// udpProber sends a datagram and waits for one that contains the expected data.
//
// No response is a failure: a dead server, a broken network and a server without anything to say cannot be
// distinguished. If the port is closed, an ICMP error makes the probe fail immediately.
type udpProber struct {
	target   target
	exchange SendExpect
}

func newUDP(t target, p Params) (Prober, error) {
	t, err := newDatagramTarget(t, p.ProxyProtocol)
	if err != nil {
		return nil, err
	}
	for what, payload := range map[string][]byte{"send": p.Exchange.Send, "expect": p.Exchange.Expect} {
		if len(payload) > datagramLimit {
			return nil, fmt.Errorf("%s is longer than a datagram, %d bytes", what, datagramLimit)
		}
	}
	return udpProber{target: t, exchange: p.Exchange}, nil
}

func (p udpProber) Probe(ctx context.Context, addr netip.AddrPort) error {
	return p.target.runUDP(ctx, addr, p.probeConn)
}

func (p udpProber) probeConn(conn net.Conn) error {
	if err := write(conn, "the request", p.exchange.Send); err != nil {
		return err
	}
	return awaitDatagram(conn, datagramLimit, p.accept)
}

func (p udpProber) accept(datagram []byte) error {
	if !bytes.Contains(datagram, p.exchange.Expect) {
		return fmt.Errorf("no expected response in %s", quoteResponse(datagram, p.exchange))
	}
	return nil
}
