package simulation

import (
	"cmp"
	"context"
	"time"

	"github.com/weirlb/weir/admin"
)

// This file has the incidents of databases.

// nextCheck is the time within which every node probes a server.
func (w *world) nextCheck() time.Duration { return w.interval*12/10 + 100*ms }

// replacePrimary promotes a replica, which the other replicas then follow.
func (w *world) replacePrimary(next *server) {
	w.permitOutage(0)
	w.permit(forever, sessionEnded).on(w.primary)
	next.promote()
	w.primary = next
	w.rebuildReplicas()
}

func (w *world) rebuildReplicas() {
	for _, s := range w.servers {
		if s.source != nil {
			s.follow(w.primary)
		}
	}
}

func isReader(c *conn) bool { return c.first.reads }

// failover replaces a failed primary, which then returns and still accepts writes.
func (w *world) failover() {
	old, d := w.primary, w.between(second, 15*second)
	w.permitOutage(d)
	old.set(pick(w.dice, stopped, frozen, cutOff))
	w.pass(d)
	w.replacePrimary(w.spare())
	w.pass(w.detection() + second)
	w.expectClosed(old, isReader)
	old.set(healthy)
	w.tempt(old)
}

// tempt gives weir reasons to use a server that wrongly claims to be the primary, and then repairs that server.
func (w *world) tempt(rival *server) {
	w.note("rival")
	w.pass(w.between(w.detection(), 15*second))
	w.expectProblem(rival)
	if w.oneIn(3) {
		w.restartNode()
	}
	switch {
	case w.usesDNS() && w.oneIn(2):
		w.note("new addresses")
		w.readdressBeside(rival)
	case w.oneIn(2):
		st := pick(w.dice, stopped, cutOff)
		w.permitFault(w.primary, st, 15*second)
		w.primary.set(st)
		w.pass(15 * second)
		w.primary.set(healthy)
	}
	w.run(5 * second)
	rival.follow(w.primary)
}

// readdressBeside changes addresses while a server is fenced. If neither names nor data tell that server from the
// primary, the operator has to.
func (w *world) readdressBeside(rival *server) {
	sameData := w.kind == redis || (w.kind == postgres && rival.history == w.primary.history)
	ambiguous := w.naming == byOneName && sameData
	if ambiguous {
		w.permit(forever, staleWrite, requestFailed, requestDelayed)
	}
	w.readdress()
	w.run(15 * second)
	if ambiguous {
		w.choosePrimary()
	}
}

func (w *world) choosePrimary() {
	w.note("weir primary")
	w.permit(forever, sessionEnded)
	p := pick(w.dice, w.machines...).serving
	choice := admin.SetPrimary{Service: w.service, Backend: w.primary.addr.String()}
	w.await(func() { must(p.operator.SetPrimary(context.Background(), choice)) })
}

// switchover demotes the primary and promotes a replica, in either order.
func (w *world) switchover() {
	old, next, gap := w.primary, w.spare(), w.between(0, 4*second)
	w.permitOutage(gap)
	w.permit(forever, sessionEnded).on(old)
	if w.oneIn(2) {
		w.permit(w.nextCheck(), staleWrite).on(old)
		old.follow(next)
		w.run(gap)
		w.replacePrimary(next)
	} else {
		w.permit(w.nextCheck()+either(w.kind == mysql, gap, 0), staleWrite).on(old) // MySQL shows no promotion
		w.replacePrimary(next)
		w.run(gap)
		old.follow(next)
	}
	w.pass(w.detection())
	w.expectClosed(old, isReader)
}

// secondPrimary makes an outdated replica writable, by a restart or a promotion.
func (w *world) secondPrimary() {
	s := w.spare()
	w.permitFault(s, stopped, forever)
	w.permit(forever, sessionEnded).on(s)
	if w.preferred > 2 && w.oneIn(2) {
		w.permit(w.nextCheck(), staleRead)
		s.detached = true
		w.run(20 * second)
		s.promote()
		w.tempt(s)
		return
	}
	s.set(stopped)
	w.run(w.between(w.detection(), 15*second))
	if w.oneIn(2) {
		w.note("without a primary")
		w.permitFault(w.primary, stopped, 20*second)
		w.primary.set(stopped)
		w.pass(10 * second)
	}
	s.source = nil
	s.set(healthy)
	w.run(10 * second)
	w.primary.set(healthy)
	w.tempt(s)
}

func (w *world) loginTrouble() {
	s, d := cmp.Or(w.primary, w.servers[0]), w.between(10*second, 40*second)
	states := []state{full, rejecting, noLogins, either(w.kind == postgres, stopping, full)}
	if w.roles {
		states = append(states, slowLogins, noQueries, either(w.kind == mysql, slowLogins, noWrites))
	}
	st, blocked := pick(w.dice, states...), s.blocked
	w.note(string(st))
	w.permit(forever, falseProblem)
	blocks := st == noLogins || st == noQueries
	if blocks || st == stopping {
		w.permitOutage(d)
	}
	s.set(st)
	w.pass(d)
	if d > 20*second && st != slowLogins && (w.roles || st != rejecting) {
		w.expectProblem(s)
	}
	if blocks && w.kind != redis && len(w.episode) == 2 && s.blocked-blocked > 10*w.nodes {
		w.judge(violation{rule: checksPileUp, server: s, node: w.machines[0], since: w.now()})
	}
	if st == rejecting && w.hasReplicas() && w.oneIn(2) { // the replicas must confirm the primary
		w.permitFault(s, stopped, 5*second)
		s.set(stopped)
		w.run(5 * second)
		s.set(rejecting)
		w.run(25 * second)
	}
	s.set(healthy)
}

func (w *world) brokenReplication() {
	s := w.spare()
	w.logf("%s stops replicating", s.name)
	w.permitAbsence(s)
	w.permit(w.nextCheck(), staleRead)
	s.detached = true
	w.pass(20 * second)
	w.expectProblem(s)
	if w.oneIn(2) {
		w.note("last resort")
		w.permitFault(w.primary, stopped, 8*second)
		w.permit(forever, sessionEnded, requestFailed).on(s)
		w.primary.set(stopped)
		w.run(8 * second)
		w.primary.set(healthy)
		w.run(100 * second)
		w.expectClosed(s, func(*conn) bool { return false })
	}
	s.detached = false
}

// lostData restarts the primary with an empty volume or an old snapshot. The operator then promotes a replica, or
// accepts the loss.
func (w *world) lostData() {
	s, next, d := w.primary, w.spare(), w.between(100*ms, 10*second)
	w.permitOutage(d + 15*second)
	s.set(stopped)
	w.pass(d)
	if w.oneIn(2) {
		w.note("snapshot")
		s.position /= 2
	} else {
		s.database = database{identity: s.identity + 1, position: s.position / 10}
		s.history = either(w.kind == redis, 0, 1)
	}
	s.set(healthy)
	if w.kind == redis { // weir cannot recognize the loss
		w.run(7 * second)
		s.beginHistory() // as when a replica connects
		w.run(7 * second)
		w.permit(w.nextCheck(), staleWrite)
	} else {
		w.primary = nil
		w.pass(15 * second)
		w.expectProblem(s)
	}
	if w.kind == redis || w.oneIn(2) {
		w.replacePrimary(next)
		w.tempt(s)
		return
	}
	w.primary = s
	w.choosePrimary()
	w.pass(25 * second)
	w.rebuildReplicas()
}

// backup makes a MySQL primary read-only for a while.
func (w *world) backup() {
	d := w.between(second, 10*second)
	w.permitOutage(d)
	w.primary.readOnly = true
	w.pass(d)
	w.primary.readOnly = false
}

// staleAnswer returns the service's only name to a former primary for a while.
func (w *world) staleAnswer(old *server) {
	w.note("stale answer")
	d := w.between(ttl, 3*ttl)
	w.staleAlias = old
	if w.oneIn(3) { // a new process does not know the primary's address
		w.permitOutage(d + 2*ttl)
		w.restartNode()
	}
	w.run(d)
	w.staleAlias = nil
	w.run(ttl + w.detection())
}

// moveName points the service's only name at a copy, while the former primary keeps running.
func (w *world) moveName() {
	old, next := w.primary, w.spare()
	w.permitOutage(ttl)
	w.permit(ttl+w.detection(), staleWrite).on(old)
	w.replacePrimary(next)
	showsPromotion := w.kind != mysql
	w.pass(30 * second)
	w.expectClosed(old, isReader)
	if w.oneIn(2) && showsPromotion { // otherwise it is a rollback
		w.staleAnswer(old)
	}
	old.follow(next)
}
