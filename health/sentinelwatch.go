package health

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// watch follows the Sentinels, instead of those of an earlier check, until all servers have left.
func (p *Peers) watch(s Sentinel) {
	if unwatch := p.replaceSentinels(s); unwatch != nil {
		unwatch() // waits for goroutines that may need the lock
	}
}

// replaceSentinels returns the function that stops the previous watch, or nil.
func (p *Peers) replaceSentinels(s Sentinel) func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sentinel.same(s) {
		return nil
	}
	before := p.unwatch
	p.sentinel, p.unwatch, p.named, p.first, p.failed = s, nil, nil, nil, nil
	if len(s.Servers) > 0 {
		p.watchSentinels(s)
	}
	return before
}

// watchSentinels begins to watch. The lock is held.
func (p *Peers) watchSentinels(s Sentinel) {
	named, first := make(map[string]appointment), make(chan struct{})
	failed := make(map[string]error)
	p.named, p.first, p.failed = named, first, failed
	tried, enough := make(map[string]bool), sync.OnceFunc(func() { close(first) })
	p.unwatch = s.watch(func(sentinel string, a appointment, err error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		tried[sentinel] = true
		defer func() { // the first to respond may have missed a failover
			if len(named) > len(s.Servers)/2 || (len(named) > 0 && len(tried) == len(s.Servers)) {
				enough()
			}
		}()
		if err != nil {
			failed[sentinel] = err
			return
		}
		delete(failed, sentinel)
		if last := named[sentinel]; last.epoch != a.epoch || !slices.Equal(last.addrs, a.addrs) {
			named[sentinel] = a
			p.probeOthers(netip.AddrPort{}, time.Now())
			if a.coming {
				p.awaitPromotion(a, promotionSteps)
			}
		}
	})
}

// awaitPromotion has the servers asked again and again, until the one that is about to be promoted says that it is the master. The lock is held.
func (p *Peers) awaitPromotion(next appointment, steps int) {
	step := func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, addr := range next.addrs {
			if s := p.servers[addr]; s != nil && s.role == Primary {
				return
			}
		}
		if p.unwatch == nil || steps == 0 {
			return
		}
		p.probeOthers(netip.AddrPort{}, time.Now())
		p.awaitPromotion(next, steps-1)
	}
	time.AfterFunc(promotionStep, func() { contain(next.addrs, step) })
}

// awaitMaster waits until most Sentinels, or all that are reachable, have named a master, or until ctx ends. If some are silent, only the
// first probes wait.
func (p *Peers) awaitMaster(ctx context.Context) {
	p.mu.Lock()
	first := p.first
	p.mu.Unlock()
	if first != nil {
		select {
		case <-first:
		case <-ctx.Done():
			p.mu.Lock()
			if p.first == first && len(p.named) > 0 {
				p.first = nil
			}
			p.mu.Unlock()
		}
	}
}

// master returns the addresses of the server that the Sentinels have named for the latest failover; nil = none yet.
func (p *Peers) master() []netip.AddrPort {
	var latest appointment
	for _, a := range p.named {
		if latest.addrs == nil || a.epoch > latest.epoch {
			latest = a
		}
	}
	return latest.addrs
}

// sentinelTrouble returns why the first of the failed Sentinels has failed, after a colon, or "". The lock is held.
func (p *Peers) sentinelTrouble() string {
	for _, addr := range p.sentinel.Servers {
		if err := p.failed[addr]; err != nil {
			return fmt.Sprintf(": %s: %v", addr, err)
		}
	}
	return ""
}

// FailedSentinels returns the errors of the check's Sentinels that do not name a master now, by address. It is safe for
// concurrent use.
func (c *Checker) FailedSentinels() map[string]error {
	p, ok := c.options.Prober.(roleProber)
	if !ok {
		return nil
	}
	p.peers.mu.Lock()
	defer p.peers.mu.Unlock()
	return maps.Clone(p.peers.failed)
}
