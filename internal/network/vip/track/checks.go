package track

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/weirlb/weir/internal/network/ping"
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
		return ping.Host(ctx, netip.Addr{}, ip.Unmap())
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}
