//go:build system && !race

package clustertest

import (
	"slices"
	"time"
)

var serverFaults = []*event{
	{"server crash", serverFault, 3, nil, func(a *action) { a.failServer(false) }},
	{"server hang", serverFault, 3, nil, func(a *action) { a.failServer(true) }},
	{"replica hang", databaseFault, 2, func(c *tier) bool { return canCrash(c) && len(c.db.replicas()) > 0 }, hangReplica},
	{"primary restart", databaseFault, 3, canCrash, restartPrimary},
	{"promotion", databaseFault, 8, func(c *tier) bool { return canCrash(c) && c.db.replaced == nil }, failOver},
	{"old primary returns", databaseFault, 30, func(c *tier) bool { return canCrash(c) && c.db.replaced != nil && c.db.replaced.down }, returnOldPrimary},
	{"old primary rejoins", databaseFault, 2, canRejoin, rejoin},
	{"switchover", databaseFault, 3, func(c *tier) bool { return c.db != nil && c.db.primary.follow != nil && len(c.db.replicas()) > 0 }, switchOver},
	{"outage of Patroni's API", databaseFault, 15, func(c *tier) bool { return c.db != nil && c.db.primary.pauseAPI != nil }, pauseAPI},
}

func canCrash(c *tier) bool { return c.db != nil && c.db.primary.crash != nil }

func canRejoin(c *tier) bool {
	return canCrash(c) && c.db.replaced != nil && !c.db.replaced.down && c.db.replaced.follow != nil
}

func (s *service) replicas() []*server {
	return slices.DeleteFunc(slices.Clone(s.servers), func(one *server) bool { return one == s.primary || one == s.replaced })
}

// leaveTime returns when the clients of a service have left a failed server.
func (c *tier) leaveTime(s *service) time.Duration {
	if s == c.echo { // UDP sessions wait for proof
		return detectionTime + checkInterval + checkTimeout
	}
	return detectionTime
}

// stopServer makes a server crash or hang.
func (a *action) stopServer(s *service, one *server, hang bool) {
	if one == s.primary || s.primary == nil {
		a.allow(window{kind: outageWindow, service: s}, a.leaveTime(s))
	}
	a.open(window{kind: lossWindow, server: one})
	if hang {
		a.note("%s hangs", one.name)
		one.hang()
	} else {
		a.note("%s crashes", one.name)
		one.crash()
	}
}

func (a *action) restoreServer(one *server) {
	a.note("%s is restored", one.name)
	one.restore()
}

// failServer takes away a server without a role. All nodes must say that it is down, and no request may fail after the detection time.
func (a *action) failServer(hang bool) {
	s := pick(a, slices.DeleteFunc(a.services(), func(s *service) bool { return s == a.db }))
	one := pick(a, s.servers)
	a.stopServer(s, one, hang)
	a.outlast(a.leaveTime(s), a.reportsDown(s, one))
	a.expect(0, a.reportsDown(s, one))
	a.expect(reactionTimeout, a.lists("server-down", "server "+one.addr.String()))
	a.restoreServer(one)
}

func hangReplica(a *action) {
	replica := pick(a, a.db.replicas())
	a.stopServer(a.db, replica, true)
	time.Sleep(6 * time.Second)
	a.restoreServer(replica)
}

// withoutPrimary runs f while the database has no primary. New sessions must wait, and then succeed.
func (a *action) withoutPrimary(hang bool, f func()) {
	wait := a.open(window{kind: waitWindow, service: a.db})
	a.stopServer(a.db, a.db.primary, hang)
	a.waitOut(detectionTime+slack, a.reportsDown(a.db, a.db.primary))
	a.expect(reactionTimeout, a.lists("server-down", "server "+a.db.primary.addr.String()))
	a.expect(reactionTimeout, a.lists("no-primary", "service "+a.nameOf(a.db)+" (tcp)"))
	time.Sleep(500 * time.Millisecond)
	f()
	a.expire(detectionTime, wait)
}

func restartPrimary(a *action) {
	a.withoutPrimary(false, func() { a.restoreServer(a.db.primary) })
}

func (a *action) promote(next *server) {
	a.note("%s is promoted", next.name)
	a.closeAfter(0, next.forbidden)
	next.promote()
	a.db.primary = next
	for _, replica := range a.db.replicas() {
		replica.follow(next)
	}
}

// failOver replaces the primary. The old one stays away until another event.
func failOver(a *action) {
	old, next := a.db.primary, pick(a, a.db.replicas())
	a.withoutPrimary(a.rand.IntN(3) == 0, func() {
		old.down, a.db.replaced, old.forbidden = true, old, a.forbid(singleWriter, old, 0)
		a.promote(next)
	})
}

// returnOldPrimary brings back a server that still considers itself the primary. It stays so during the following events.
func returnOldPrimary(a *action) {
	a.restoreServer(a.db.replaced)
	a.db.replaced.down = false
	time.Sleep(2 * time.Second)
}

func rejoin(a *action) {
	a.note("%s becomes a replica", a.db.replaced.name)
	a.db.replaced.follow(a.db.primary)
	a.db.replaced = nil
	time.Sleep(time.Second)
}

// switchOver demotes the primary and promotes a replica. A demoted server keeps its sessions, so weir notices only at its next check.
func switchOver(a *action) {
	old, next := a.db.primary, pick(a, a.db.replicas())
	windows := []*window{a.open(window{kind: outageWindow, service: a.db}), a.open(window{kind: lossWindow, server: old})}
	a.note("%s is demoted", old.name)
	old.follow(next)
	a.promote(next)
	old.forbidden = a.forbidAfter(checkInterval, singleWriter, old)
	a.expire(detectionTime, windows...)
	a.outlast(detectionTime, a.reportsDown(a.db, old), a.serves(a.db))
}

// pauseAPI makes Patroni unresponsive. Open sessions must continue; new ones may wait.
func pauseAPI(a *action) {
	a.note("Patroni's API at %s is unavailable", a.db.primary.name)
	wait := a.open(window{kind: waitWindow, service: a.db})
	a.db.primary.pauseAPI(4 * time.Second)
	a.expire(detectionTime, wait)
}
