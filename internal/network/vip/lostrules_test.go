package vip

import (
	"log/slog"
	"syscall"
	"testing"
	"time"
)

// flushedHost is a host whose nftables rules a firewall reload has deleted.
type flushedHost struct{ host }

func (flushedHost) sawForwarded(Address, macAddr) (bool, error) { return false, syscall.ENOENT }

func (flushedHost) assign(Address, time.Duration) error { return nil }

// Without its rules, a draining node answers ARP requests, and the owner would yield to it.
func TestFirewallReloadEndsDrain(t *testing.T) {
	now, address := time.Now().Add(time.Hour), Address{IP: ip1} // no decision is too old, even on a slow machine
	m := &Manager{
		options: Options{Log: slog.New(slog.DiscardHandler)}, elector: NewElector("lb-1", 1, now), host: flushedHost{},
		failing: make(map[string]bool),
	}
	m.elector.Set([]Address{address}, now)
	m.elector.startDrain(m.elector.find(ip1), "lb-2", now)
	m.execute(Action{Kind: Renew, Address: address}, now)
	if m.elector.Has(ip1) {
		t.Error("the node keeps the address")
	}
}
