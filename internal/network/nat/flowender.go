package nat

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// unknownGrace is how long flows of unknown services, inherited from a previous process, may continue.
const unknownGrace = 30 * time.Second

// endDueFlows ends the flows of the given servers, of removed servers after their grace period, and of servers for
// which an earlier attempt has failed. It returns the time until the next call.
func (f *Forwarder) endDueFlows(servers []server, now time.Time) (wait time.Duration) {
	wait = checkInterval
	collect := func(schedule map[server]time.Time) {
		for s, at := range schedule {
			if now.Before(at) {
				wait = min(wait, at.Sub(now))
			} else {
				servers = append(servers, s)
			}
		}
	}
	collect(f.expiring)
	if !f.loadFailed {
		collect(f.unended)
	}
	if err := f.endFlows(servers); err != nil {
		f.logError(fmt.Errorf("cannot end flows to servers that are down or removed: %w", err))
		return min(wait, retryDelay)
	}
	return wait
}

// endFlows deletes the conntrack entries of servers. TCP connections are reset, and UDP clients get another server.
func (f *Forwarder) endFlows(servers []server) error {
	if len(servers) == 0 {
		return nil
	}
	errs, numbers := []error{f.queueResets(servers)}, make(map[uint32]bool)
	errs = append(errs, f.kernel.forgetDSR(f.table, f.loaded, servers, f.marks))
	defer f.pins.dropServers(numbers)
	for _, s := range servers {
		if n, ok := f.marks.numbers[s]; ok {
			numbers[n] = true
			f.flows.expectDeletion(n, time.Now())
		}
	}
	err := f.kernel.deleteServerFlows(numbers)
	expired := false
	for _, s := range servers {
		delete(f.unended, s)
		at, expiring := f.expiring[s]
		due := expiring && !time.Now().Before(at)
		switch {
		case due && err != nil:
			f.expiring[s] = time.Now().Add(retryDelay)
		case due:
			expired = true
			delete(f.expiring, s)
			delete(f.unresponsive, s)
			f.marks.remove(s)
		case err != nil || f.loadFailed: // outdated rules may send the server new flows
			f.unended[s] = time.Now().Add(retryDelay)
		}
	}
	if expired {
		f.reader.catchUp() // while the flow table still knows the removed marks
	}
	return errors.Join(append(errs, err)...)
}

// endFlowsToOldAddrs deletes UDP flows to addresses that their services no longer have, which active clients would keep
// alive forever. The first load checks all services, because the addresses of a previous process are unknown.
func (f *Forwarder) endFlowsToOldAddrs(services []Service) error {
	changed := make(map[string]addrSet)
	for _, s := range services {
		if s.Network != "udp" || s.Direct || len(s.Addrs) == 0 {
			continue
		}
		addrs := addrSetOf(s)
		if f.loaded == nil || slices.ContainsFunc(f.loaded, func(b Service) bool {
			return b.Name == s.Name && slices.ContainsFunc(b.Addrs, func(a netip.AddrPort) bool { return !addrs[a] })
		}) {
			changed[encode(s.Name)] = addrs
		}
	}
	if len(changed) == 0 {
		return nil
	}
	var stale []tuple
	err := f.kernel.eachFlow(func(fl *flow) {
		addrs, ok := changed[f.marks.servers[fl.mark&numberMask].service]
		if ok && fl.protocol == unix.IPPROTO_UDP && !addrs.has(fl.local) {
			f.flows.expectDeletion(fl.mark&numberMask, time.Now())
			stale = append(stale, fl.tuple())
		}
	})
	if err != nil {
		return err
	}
	return f.kernel.deleteFlows(stale)
}
