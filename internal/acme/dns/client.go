package dns

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	miekg "github.com/miekg/dns"
)

const (
	dnsTimeout = 5 * time.Second // of one query
	maxCNAMEs  = 8
)

// dnsClient asks DNS servers.
type dnsClient struct {
	net          Network
	servers      []string      // recursive ones, as ip:port; asked in turn until one answers
	pollInterval time.Duration // between two requests for the state of a change; 0 = the provider's default
}

// newDNSClient returns a client for some recursive servers; none means those of the system.
func newDNSClient(servers []string, network Network) (*dnsClient, error) {
	if len(servers) == 0 {
		system, err := miekg.ClientConfigFromFile("/etc/resolv.conf")
		if err != nil {
			return nil, fmt.Errorf("find the system's DNS servers: %w", err)
		}
		for _, ip := range system.Servers {
			servers = append(servers, net.JoinHostPort(ip, system.Port))
		}
	}
	return &dnsClient{net: network, servers: servers}, nil
}

// exchange sends a message to a server, again by TCP if the answer does not fit into a datagram.
func (c *dnsClient) exchange(ctx context.Context, server string, m *miekg.Msg, secrets map[string]string) (*miekg.Msg, error) {
	for _, network := range [...]string{"udp", "tcp"} {
		resp, err := c.exchangeOver(ctx, network, server, m, secrets)
		if err != nil || !resp.Truncated {
			return resp, err
		}
	}
	return nil, fmt.Errorf("the answer of %s is cut off", server)
}

func (c *dnsClient) exchangeOver(ctx context.Context, network, server string, m *miekg.Msg, secrets map[string]string) (*miekg.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, dnsTimeout)
	defer cancel()
	conn, err := c.net.Dial(ctx, network, server)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	client := &miekg.Client{Net: network, Timeout: dnsTimeout, TsigSecret: secrets}
	resp, _, err := client.ExchangeWithConnContext(ctx, m, &miekg.Conn{Conn: conn, TsigSecret: secrets})
	return resp, err
}

// query returns the answer of the first recursive server that has one.
func (c *dnsClient) query(ctx context.Context, name string, qtype uint16) (*miekg.Msg, error) {
	var errs []error
	for _, server := range c.servers {
		resp, err := c.queryServer(ctx, server, name, qtype)
		if err == nil {
			return resp, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// queryServer asks one server. A name that does not exist is an answer.
func (c *dnsClient) queryServer(ctx context.Context, server, name string, qtype uint16) (*miekg.Msg, error) {
	m := new(miekg.Msg)
	m.SetQuestion(name, qtype)
	m.SetEdns0(1232, false)
	resp, err := c.exchange(ctx, server, m, nil)
	if err != nil {
		return nil, fmt.Errorf("ask %s for %s: %w", server, name, err)
	}
	if resp.Rcode != miekg.RcodeSuccess && resp.Rcode != miekg.RcodeNameError {
		return nil, fmt.Errorf("%s answers %s for %s", server, miekg.RcodeToString[resp.Rcode], name)
	}
	return resp, nil
}

// resolveCNAME returns the name that a name is an alias of, or the name itself.
func (c *dnsClient) resolveCNAME(ctx context.Context, name string) (string, error) {
	for range maxCNAMEs {
		resp, err := c.query(ctx, name, miekg.TypeCNAME)
		if err != nil {
			return "", err
		}
		i := slices.IndexFunc(resp.Answer, func(rr miekg.RR) bool { _, ok := rr.(*miekg.CNAME); return ok && sameName(rr.Header().Name, name) })
		if i < 0 {
			return name, nil
		}
		name = miekg.CanonicalName(resp.Answer[i].(*miekg.CNAME).Target)
	}
	return "", fmt.Errorf("%s is an alias of too many others", name)
}

func sameName(a, b string) bool { return miekg.CanonicalName(a) == miekg.CanonicalName(b) }

// zoneOf returns the zone that a name is in, as ask finds it.
func (c *dnsClient) zoneOf(ctx context.Context, name string) (string, error) {
	for _, start := range miekg.Split(name) {
		zone := name[start:]
		resp, err := c.query(ctx, zone, miekg.TypeSOA)
		if err != nil {
			return "", err
		}
		if slices.ContainsFunc(resp.Answer, func(rr miekg.RR) bool { return rr.Header().Rrtype == miekg.TypeSOA && sameName(rr.Header().Name, zone) }) {
			return zone, nil
		}
	}
	return "", fmt.Errorf("no zone has %s", name)
}

// authoritativeServers returns the addresses of the servers of a name's zone.
func (c *dnsClient) authoritativeServers(ctx context.Context, name string) (servers []string, err error) {
	zone, err := c.zoneOf(ctx, name)
	if err != nil {
		return nil, err
	}
	resp, err := c.query(ctx, zone, miekg.TypeNS)
	if err != nil {
		return nil, err
	}
	for _, rr := range resp.Answer {
		ns, ok := rr.(*miekg.NS)
		if !ok {
			continue
		}
		for _, qtype := range [...]uint16{miekg.TypeA, miekg.TypeAAAA} { // IPv6 only where there is nothing else
			addr, err := c.query(ctx, ns.Ns, qtype)
			if err != nil {
				continue // the others count
			}
			if ip := firstAddress(addr.Answer); ip.IsValid() {
				servers = append(servers, netip.AddrPortFrom(ip, 53).String())
				break
			}
		}
	}
	if len(servers) == 0 {
		return nil, fmt.Errorf("no server of the zone %s has an address", zone)
	}
	return servers, nil
}

func firstAddress(records []miekg.RR) (ip netip.Addr) {
	for _, rr := range records {
		switch rr := rr.(type) {
		case *miekg.A:
			ip, _ = netip.AddrFromSlice(rr.A)
		case *miekg.AAAA:
			ip, _ = netip.AddrFromSlice(rr.AAAA)
		}
		if ip.IsValid() {
			return ip.Unmap()
		}
	}
	return ip
}
