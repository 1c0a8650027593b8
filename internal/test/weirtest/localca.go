package weirtest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
)

// DialLocalCA connects to CAs on loopback only. The default of caServer is a real one, which no test may ask.
func DialLocalCA(ctx context.Context, network, address string) (net.Conn, error) {
	if !isLoopback(address) {
		return nil, fmt.Errorf("a test must not ask the CA at %s: set caServer", address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// isLoopback reports whether an address is that of this machine's loopback interface. Names count as others: they are not looked up.
func isLoopback(address string) bool {
	addr, err := netip.ParseAddrPort(address)
	return err == nil && addr.Addr().IsLoopback()
}
