package system

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/plan"
)

// addressPatience is how long a start waits for DHCP, or for IPv6's duplicate address detection.
const addressPatience = 10 * time.Second

// AwaitAddress waits for a limited time until check returns nil. The caller reports an address that is still missing.
func AwaitAddress(ctx context.Context, log *slog.Logger, check func() error) {
	ctx, cancel := context.WithTimeout(ctx, addressPatience)
	defer cancel()
	err := check()
	if err != nil {
		log.Warn("waiting up to "+addressPatience.String()+" for an address of this host", "error", err)
	}
	for err != nil && backoff.Sleep(ctx, 200*time.Millisecond) == nil {
		err = check()
	}
}

// CheckAddress returns an error if this host lacks an address, or may not use it yet.
func CheckAddress(ip netip.Addr) error {
	if !ip.IsValid() || ip.IsUnspecified() {
		return nil
	}
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
	if err == nil {
		_ = conn.Close() // it has no data
	} else if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("no interface has the address %s, or it is still tentative", ip)
	}
	return nil
}

// CheckListenAddrs applies CheckAddress to the admin endpoint, and to the entrypoints unless systemd has passed sockets.
func CheckListenAddrs(p *plan.Plan, activated Sockets) error {
	admin, _ := netip.ParseAddrPort(p.Start.Admin) // zero for a Unix socket
	ips := map[netip.Addr]bool{admin.Addr(): true}
	for _, e := range p.Entrypoints {
		if !e.NonLocal && len(e.Addrs) > 0 && len(activated) == 0 {
			ips[e.Addrs[0].Addr()] = true
		}
	}
	for ip := range ips {
		if err := CheckAddress(ip); err != nil {
			return err
		}
	}
	return nil
}
