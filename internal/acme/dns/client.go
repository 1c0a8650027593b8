package dns

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"time"

	miekg "github.com/miekg/dns"
)

const dnsTimeout = 5 * time.Second // per query

// Dialer connects to a DNS server.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// dnsClient queries DNS servers for the propagation checks.
type dnsClient struct {
	dial    Dialer
	servers []string // as host:port; tried in turn until one responds
}

// newDNSClient returns a client for the given recursive resolvers, or for the system's resolvers if there are none.
func newDNSClient(servers []string, dial Dialer) (*dnsClient, error) {
	if len(servers) == 0 {
		system, err := miekg.ClientConfigFromFile("/etc/resolv.conf")
		if err != nil {
			return nil, fmt.Errorf("find the system's DNS servers: %w", err)
		}
		if len(system.Servers) == 0 {
			return nil, errors.New("/etc/resolv.conf has no nameserver: add one, or set dnsChallenge.resolvers")
		}
		for _, ip := range system.Servers {
			servers = append(servers, net.JoinHostPort(ip, system.Port))
		}
	}
	return &dnsClient{dial: dial, servers: servers}, nil
}

// exchange sends a message to a server over UDP, and again over TCP if the response is truncated.
func (c *dnsClient) exchange(ctx context.Context, server string, m *miekg.Msg) (*miekg.Msg, error) {
	networks := []string{"udp", "tcp"}
	if only, _ := strconv.ParseBool(os.Getenv("LEGO_EXPERIMENTAL_DNS_TCP_ONLY")); only {
		networks = networks[1:]
	}
	for _, network := range networks {
		resp, err := c.exchangeOver(ctx, network, server, m)
		if err != nil || !resp.Truncated {
			return resp, err
		}
	}
	return nil, fmt.Errorf("the response from %s is truncated", server)
}

func (c *dnsClient) exchangeOver(ctx context.Context, network, server string, m *miekg.Msg) (*miekg.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, dnsTimeout)
	defer cancel()
	conn, err := c.dial(ctx, network, server)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	client := &miekg.Client{Net: network, Timeout: dnsTimeout}
	resp, _, err := client.ExchangeWithConnContext(ctx, m, &miekg.Conn{Conn: conn})
	return resp, err
}

// query returns the first successful response from the client's servers.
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

// queryServer queries one server. NXDOMAIN is not an error.
func (c *dnsClient) queryServer(ctx context.Context, server, name string, qtype uint16) (*miekg.Msg, error) {
	m := new(miekg.Msg)
	m.SetQuestion(name, qtype)
	m.SetEdns0(1232, false)
	resp, err := c.exchange(ctx, server, m)
	if err != nil {
		return nil, fmt.Errorf("ask %s for %s: %w", server, name, err)
	}
	if resp.Rcode != miekg.RcodeSuccess && resp.Rcode != miekg.RcodeNameError {
		return nil, fmt.Errorf("%s returned %s for %s", server, miekg.RcodeToString[resp.Rcode], name)
	}
	return resp, nil
}

func sameName(a, b string) bool { return miekg.CanonicalName(a) == miekg.CanonicalName(b) }

// zoneOf returns the zone that contains a name.
func (c *dnsClient) zoneOf(ctx context.Context, name string) (string, error) {
	for _, start := range miekg.Split(name) {
		zone := name[start:]
		resp, err := c.query(ctx, zone, miekg.TypeSOA)
		if err != nil {
			return "", err
		}
		isSOA := func(r miekg.RR) bool { return r.Header().Rrtype == miekg.TypeSOA && sameName(r.Header().Name, zone) }
		if slices.ContainsFunc(resp.Answer, isSOA) {
			return zone, nil
		}
	}
	return "", fmt.Errorf("no zone has %s", name)
}

// authoritativeServers returns the addresses of the name servers for a name's zone.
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
		for _, qtype := range [...]uint16{miekg.TypeA, miekg.TypeAAAA} { // prefer IPv4
			addr, err := c.query(ctx, ns.Ns, qtype)
			if err != nil {
				continue // other addresses may still resolve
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
