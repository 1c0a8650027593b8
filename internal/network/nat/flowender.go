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

// flowEnder ends the flows to servers that are down or removed.
type flowEnder struct {
	kernel   *kernel
	rules    *ruleset
	report   *reporter
	flows    *flowTable
	pins     *pins
	events   *eventFeed
	drainer  *drainer
	halfOpen *halfOpenCleaner
	resetter *resetter

	expiring map[server]time.Time // when the flows to each removed server end
	unended  map[server]time.Time // when to repeat endFlows for each server
}

// schedule plans the end of the flows to servers that new rules have removed, and cancels it for servers that are back.
func (e *flowEnder) schedule(want []Service, now, rollbackUntil time.Time) {
	stays := make(map[server]bool)
	grace := make(map[string]time.Duration) // by known service
	for _, s := range e.rules.loaded {
		grace[encode(s.Name)] = s.grace()
	}
	for _, s := range want {
		name := encode(s.Name)
		grace[name] = s.grace()
		for _, t := range s.Targets {
			stays[server{name, t.Addr}] = true
			e.halfOpen.forget(server{name, t.Addr})
			if len(s.Addrs) > 0 {
				e.drainer.cancel(server{name, t.Addr})
				delete(e.unended, server{name, t.Addr})
			}
		}
		for _, addr := range s.Inactive {
			stays[server{name, addr}] = true
		}
		for _, addr := range s.Down {
			e.halfOpen.markUnresponsive(server{name, addr}, now)
		}
	}
	for s := range e.rules.marks.numbers {
		_, known := e.expiring[s]
		if stays[s] && known {
			delete(e.expiring, s)
			e.drainer.cancel(s) // even if the server returns drained or down
		} else if !stays[s] && !known {
			g, ok := grace[s.service]
			if !ok {
				g = unknownGrace
			}
			from := now
			if g > 0 && rollbackUntil.After(now) {
				from = rollbackUntil
			}
			e.expiring[s] = from.Add(g)
			e.halfOpen.markUnresponsive(s, now)
			e.drainer.schedule(s, from, e.expiring[s])
		}
	}
}

// endDueFlows ends the flows of the given servers, of removed servers after their grace period, and of servers for
// which an earlier attempt has failed. It returns the time until the next call.
func (e *flowEnder) endDueFlows(servers []server, now time.Time) (wait time.Duration) {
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
	collect(e.expiring)
	if !e.rules.loadFailed && e.rules.loaded != nil {
		collect(e.unended)
	}
	if err := e.endFlows(servers); err != nil {
		e.report.logError(fmt.Errorf("cannot end flows to servers that are down or removed: %w", err))
		return min(wait, retryDelay)
	}
	return wait
}

// dueRepeats returns the servers for which endDueFlows is about to repeat an earlier attempt.
func (e *flowEnder) dueRepeats(now time.Time) (all []server) {
	for s, at := range e.unended {
		if !now.Before(at) && !e.rules.loadFailed && e.rules.loaded != nil {
			all = append(all, s)
		}
	}
	return all
}

// endFlows deletes the conntrack entries of servers. TCP connections are reset, and UDP clients get another server.
func (e *flowEnder) endFlows(servers []server) error {
	if len(servers) == 0 {
		return nil
	}
	errs, numbers := []error{e.resetter.queueServers(servers)}, make(map[uint32]bool)
	errs = append(errs, e.kernel.forgetDSR(e.rules.table, e.rules.loaded, servers, e.rules.marks))
	defer e.pins.dropServers(numbers)
	for _, s := range servers {
		if n, ok := e.rules.marks.numbers[s]; ok {
			numbers[n] = true
			e.flows.expectDeletion(n, time.Now())
		}
	}
	err := e.kernel.deleteServerFlows(numbers)
	expired := false
	for _, s := range servers {
		delete(e.unended, s)
		at, expiring := e.expiring[s]
		due := expiring && !time.Now().Before(at)
		switch {
		case due && err != nil:
			e.expiring[s] = time.Now().Add(retryDelay)
		case due:
			expired = true
			delete(e.expiring, s)
			e.halfOpen.forget(s)
			e.rules.marks.remove(s)
		case err != nil || e.rules.loadFailed: // outdated rules may send the server new flows
			e.unended[s] = time.Now().Add(retryDelay)
		case e.rules.loaded == nil: // the first load adopts the marks of a previous process
			e.unended[s] = time.Time{}
		}
	}
	if expired {
		e.events.catchUp() // while the flow table still knows the removed marks
	}
	return errors.Join(append(errs, err)...)
}

// endStaleFlows deletes the UDP flows of denied clients, those to addresses that their services no longer have, and
// those without a response from a draining server.
// Active clients would keep them alive forever. The first load checks all services, because the rules of a previous
// process are unknown.
func (e *flowEnder) endStaleFlows(services []Service) error {
	changed := make(map[string]func(*flow) bool) // whether a flow may continue
	loaded := byName(e.rules.loaded)
	inherits := make(map[string]bool) // the services that take over the flows of another service now
	for _, s := range services {
		if s.RenamedTo != loaded[s.Name].RenamedTo {
			inherits[s.RenamedTo] = true
		}
	}
	for _, s := range services {
		if s.Network != "udp" || s.Direct || len(s.ownAddrs()) == 0 {
			continue
		}
		addrs := addrSetOf(s)
		before := loaded[s.Name]
		lostAddr := slices.ContainsFunc(before.ownAddrs(), func(a netip.AddrPort) bool { return !addrs[a] })
		drains := len(s.Draining) > 0 && !slices.Equal(before.Draining, s.Draining)
		if e.rules.loaded == nil || lostAddr || drains || inherits[s.Name] || s.mayDenyMore(before) {
			changed[encode(s.Name)] = func(fl *flow) bool {
				if fl.status&statusSeenReply == 0 && slices.Contains(s.Draining, e.rules.marks.servers[fl.mark&numberMask].addr) {
					return false
				}
				return addrs.has(fl.local) && s.Allowed.admit(fl.client.Addr())
			}
		}
	}
	if len(changed) == 0 {
		return nil
	}
	for _, s := range services {
		if continues := changed[encode(s.RenamedTo)]; continues != nil {
			changed[encode(s.Name)] = continues // after a merge, the flows keep the marks of their former service
		}
	}
	var stale []tuple
	err := e.kernel.eachFlow(func(fl *flow) {
		continues, ok := changed[e.rules.marks.servers[fl.mark&numberMask].service]
		if ok && fl.protocol == unix.IPPROTO_UDP && !continues(fl) {
			e.flows.expectDeletion(fl.mark&numberMask, time.Now())
			stale = append(stale, fl.tuple())
		}
	})
	if err != nil {
		return err
	}
	return e.kernel.deleteFlows(stale)
}
