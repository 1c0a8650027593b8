package track

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/netip"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// Interface returns an error unless a network interface is up and has a carrier.
func Interface(name string) error {
	switch i, err := net.InterfaceByName(name); {
	case err != nil:
		return err
	case i.Flags&net.FlagUp == 0:
		return errors.New("it is down")
	case i.Flags&net.FlagRunning == 0:
		return errors.New("it has no carrier")
	}
	return nil
}

// Host returns an error unless an IP address responds to ping, or host:port accepts a TCP connection, before ctx ends.
func Host(ctx context.Context, address string) error {
	if ip, err := netip.ParseAddr(address); err == nil {
		return ping(ctx, ip.Unmap())
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}

// ping needs CAP_NET_RAW, as virtual IPs do.
func ping(ctx context.Context, ip netip.Addr) error {
	network, request, reply := "ip4:1", icmp.Type(ipv4.ICMPTypeEcho), byte(ipv4.ICMPTypeEchoReply)
	if ip.Is6() {
		network, request, reply = "ip6:58", ipv6.ICMPTypeEchoRequest, byte(ipv6.ICMPTypeEchoReply)
	}
	conn, err := net.DialIP(network, nil, &net.IPAddr{IP: ip.AsSlice(), Zone: ip.Zone()})
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	token := []byte(rand.Text()) // a raw socket also receives the replies to other pings
	packet, err := (&icmp.Message{Type: request, Body: &icmp.Echo{ID: 1, Seq: 1, Data: token}}).Marshal(nil)
	if err == nil {
		_, err = conn.Write(packet)
	}
	for buf := make([]byte, 256); err == nil; {
		var n int
		if n, _, err = conn.ReadFrom(buf); err == nil && buf[0] == reply && bytes.HasSuffix(buf[:n], token) {
			return nil
		}
	}
	if ctx.Err() != nil {
		return errors.New("no response to ping")
	}
	return err
}
