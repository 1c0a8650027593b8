// Package ping sends ICMP echo requests.
package ping

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// Host returns an error unless a host responds before ctx ends. The zero source lets the kernel choose. The error
// matches os.ErrPermission if this host does not let the process send pings.
func Host(ctx context.Context, source, ip netip.Addr) error {
	request, reply := icmp.Type(ipv4.ICMPTypeEcho), byte(ipv4.ICMPTypeEchoReply)
	if ip.Is6() {
		request, reply = ipv6.ICMPTypeEchoRequest, byte(ipv6.ICMPTypeEchoReply)
	}
	token := []byte(rand.Text()) // a raw socket also receives the replies to other pings
	packet, err := (&icmp.Message{Type: request, Body: &icmp.Echo{ID: 1, Seq: 1, Data: token}}).Marshal(nil)
	if err != nil {
		return err
	}
	conn, send, err := open(source, ip)
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("weir may not send pings (%w): add its group to the sysctl net.ipv4.ping_group_range, "+
			"or grant it CAP_NET_RAW", os.ErrPermission)
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, err = send(packet)
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("weir may not send pings (%w): allow ICMP in this host's firewall", os.ErrPermission)
	}
	for buf := make([]byte, 256); err == nil; {
		var n int
		n, _, err = conn.ReadFrom(buf)
		if err == nil && buf[0] == reply && bytes.HasSuffix(buf[:n], token) {
			return nil
		}
	}
	if ctx.Err() != nil {
		return fmt.Errorf("no response to ping: %w", os.ErrDeadlineExceeded)
	}
	return err
}

// open returns an unprivileged ICMP socket if the host allows that, and otherwise a raw socket.
func open(source, ip netip.Addr) (conn net.PacketConn, send func([]byte) (int, error), err error) {
	unprivileged, raw := "udp4", "ip4:1"
	if ip.Is6() {
		unprivileged, raw = "udp6", "ip6:58"
	}
	local := &net.IPAddr{IP: source.AsSlice(), Zone: source.Zone()}
	if c, err := icmp.ListenPacket(unprivileged, local.String()); err == nil {
		to := &net.UDPAddr{IP: ip.AsSlice(), Zone: ip.Zone()}
		return c, func(p []byte) (int, error) { return c.WriteTo(p, to) }, nil
	}
	c, err := net.DialIP(raw, local, &net.IPAddr{IP: ip.AsSlice(), Zone: ip.Zone()})
	if err != nil {
		return nil, nil, err
	}
	return c, c.Write, nil
}
