package vip

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/weirlb/weir/internal/network/nft"
)

const (
	// filterExpiry ends the filter of a process that was killed, and outlasts an upgrade.
	filterExpiry  = replacementLease + 2*filterRefresh
	filterRefresh = 5 * time.Second
	// filterPatience is how long taking or announcing an address waits for the filter. Clients retransmit meanwhile, but
	// a reset ends their connections.
	filterPatience = 3 * time.Second
	// afterSNAT is a priority at which packets from translated servers have the virtual IP as their source.
	afterSNAT = 110
)

// resetFilter keeps this host from resetting the TCP connections that another node has. One table serves all addresses,
// so that a failover of hundreds of them takes one transaction. It is safe for concurrent use.
type resetFilter struct {
	load func([]netip.Addr)
	wake chan struct{}

	mu    sync.Mutex
	addrs map[netip.Addr]chan struct{} // closed once the address is in the table, or is removed
}

func newResetFilter(load func([]netip.Addr)) *resetFilter {
	return &resetFilter{load: load, wake: make(chan struct{}, 1), addrs: make(map[netip.Addr]chan struct{})}
}

// set adds or removes addresses. It does not block.
func (f *resetFilter) set(ips []netip.Addr, withhold bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, ip := range ips {
		switch loaded := f.addrs[ip]; {
		case withhold && loaded == nil:
			f.addrs[ip] = make(chan struct{})
		case !withhold && loaded != nil:
			closeOnce(loaded)
			delete(f.addrs, ip)
		}
	}
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// pending returns a channel that is closed once an address is in the table, or nil if there is nothing to wait for.
func (f *resetFilter) pending(ip netip.Addr) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if loaded := f.addrs[ip]; !isClosed(loaded) {
		return loaded
	}
	return nil
}

// await waits for the result of pending, for at most filterPatience.
func await(loaded <-chan struct{}) {
	if loaded == nil {
		return
	}
	select {
	case <-loaded:
	case <-time.After(filterPatience):
	}
}

func closeOnce(c chan struct{}) {
	if !isClosed(c) {
		close(c)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// run keeps the table up to date until the context ends.
func (f *resetFilter) run(ctx context.Context) {
	var refresh <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.wake:
		case <-refresh:
		}
		refresh = nil
		if f.update() > 0 {
			refresh = time.After(filterRefresh)
		}
	}
}

// update loads the table, and returns the number of addresses. Calls must not overlap.
func (f *resetFilter) update() int {
	f.mu.Lock()
	addrs := maps.Clone(f.addrs)
	f.mu.Unlock()
	f.load(slices.Collect(maps.Keys(addrs)))
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, loaded := range addrs {
		closeOnce(loaded)
	}
	return len(addrs)
}

// dropResets drops the resets with which the kernel responds to segments of unknown connections. Only these resets lack
// the ACK flag, so refused and aborted connections are not affected.
func dropResets(c *nft.Contents, ips []netip.Addr) {
	chain := c.AddChain(&nftables.Chain{
		Name: "leaving", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookPostrouting,
		Priority: nftables.ChainPriorityRef(afterSNAT),
	})
	for _, unspecified := range unspecifiedAddrs {
		family, name := nft.FamilyOf(unspecified), fmt.Sprint("addresses", unspecified.BitLen())
		other := func(ip netip.Addr) bool { return ip.Is4() != unspecified.Is4() }
		set := addExpiringSet(c, name, family, filterExpiry, slices.DeleteFunc(slices.Clone(ips), other))
		isWithheld := slices.Concat(nft.IsProtocol(syscall.IPPROTO_TCP), nft.HasFlags(nft.RST|nft.ACK, nft.RST),
			nft.Equals(nft.Meta(expr.MetaKeyNFPROTO), byte(family.Table)), []expr.Any{family.LoadSource()}, isIn(set))
		c.Rule(chain, isWithheld, recordWithheld(c, family))
		c.Rule(chain, isWithheld, drop)
	}
}

// addExpiringSet adds a set of addresses whose timeout restarts with each load.
func addExpiringSet(c *nft.Contents, name string, f nft.Family, timeout time.Duration, ips []netip.Addr) *nftables.Set {
	set := &nftables.Set{Name: name, KeyType: f.Addr, HasTimeout: true, Timeout: timeout}
	c.AddComputedSet(set, renewedAddrs{ips, time.Now().UnixNano()})
	return set
}

// renewedAddrs differs from the elements of every earlier load.
type renewedAddrs struct {
	ips []netip.Addr
	at  int64
}

func (r renewedAddrs) Elements() (all []nftables.SetElement) {
	for _, ip := range r.ips {
		all = append(all, nftables.SetElement{Key: ip.AsSlice()})
	}
	return all
}
