package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// A rule names something that must not happen, unless an incident permits it.
type rule string

const (
	requestFailed  rule = "a request fails"
	requestDelayed rule = "a connection is delayed"
	wrongResponse  rule = "a client gets the wrong response"
	sessionEnded   rule = "weir ends a session"
	causeMissing   rule = "no event has the cause of a closed session"
	sessionStuck   rule = "a session stays on a server that it should have left"
	flowMoved      rule = "a flow without responses moves"
	clientMoved    rule = "a client of a stick table gets another server"
	backupUsed     rule = "a backup gets a client"
	retiredUsed    rule = "a drained or removed server gets a client"
	staleWrite     rule = "a write reaches a server that is not the primary"
	staleRead      rule = "a reader gets a server that does not replicate"
	falseProblem   rule = "status lists a problem"
	wrongProblem   rule = "status names the wrong cause"
	missingProblem rule = "status lists no problem"
	twoActive      rule = "two servers are active"
	checksPileUp   rule = "blocked logins or queries of the check pile up"
	notEjected     rule = "a dead server keeps getting its share"
	noShare        rule = "a healthy server gets no clients"
	healthLost     rule = "a planned change forgets that a server is down"
	lateReturn     rule = "a recovered server is still down"
)

type violation struct {
	rule    rule
	server  *server // may be nil
	node    *machine
	message *message // may be nil
	problem admin.Finding
	since   time.Duration // the earliest time at which weir may have decided it
}

func (v violation) is(rules ...rule) bool { return slices.Contains(rules, v.rule) }

func (v violation) String() string {
	text := fmt.Sprintf("%s at %s", v.rule, v.node.name)
	if v.server != nil {
		text += ", server " + v.server.name
	}
	if m := v.message; m != nil {
		text += fmt.Sprintf(", client %s with %s, sent at %.3f", m.addr, m.title, m.sent.Seconds())
	}
	if p := v.problem; p.Code != "" {
		text += fmt.Sprintf(": %s, %s: %s", p.Code, p.Object, p.Reason)
	}
	return text
}

// permit suspends rules for a time, at most until weir has recovered from the incident.
type permit struct {
	rules       []rule
	server      *server  // nil means all
	node        *machine // nil means all
	from, until time.Duration
}

func (w *world) permit(d time.Duration, rules ...rule) *permit {
	p := &permit{rules: rules, from: w.now(), until: w.now() + d}
	w.permits = append(w.permits, p)
	return p
}

func (p *permit) on(s *server) *permit {
	p.server = s
	return p
}

func (p *permit) at(m *machine) *permit {
	p.node = m
	return p
}

func (w *world) judge(v violation) {
	covers := func(p *permit) bool {
		named := v.is(p.rules...) || (v.is(clientMoved) && slices.Contains(p.rules, flowMoved))
		return named && p.from <= w.now() && v.since <= p.until &&
			(p.server == nil || p.server == v.server) && (p.node == nil || p.node == v.node)
	}
	if w.over {
		return
	}
	if slices.ContainsFunc(w.permits, covers) || w.allows(v) {
		w.permitted[v.rule]++
		return
	}
	name := w.explain(v)
	if name == "" {
		w.logf("VIOLATION: %v", v)
		w.failure, w.over = &v, true
		return
	}
	if !w.known[name] {
		w.logf("KNOWN FAULT: %s: %v", name, v)
	}
	w.known[name] = true
}

// allows reports whether the manual has an exception for a violation's kind of client or node.
func (w *world) allows(v violation) bool {
	switch m := v.message; v.rule {
	case sessionEnded:
		formerReplica := m.reads && v.server.promoted && v.server.state != healthy
		oneWaySender := m.habit == upload && w.check == "" && v.server.unlisted
		unlistedInOtherTier := w.fallback && w.noted["reused address"] > 0 && !v.server.isOnline()
		return formerReplica || oneWaySender || unlistedInOtherTier
	case backupUsed: // without a check, it has no news of a server that has refused it
		return m.habit == silences && m.losses > 0 && w.check == ""
	case staleWrite: // weir has to see a standby to notice an older snapshot, or to fence that standby
		return w.had("missing replica") && (w.had("snapshot") || w.had("reused address"))
	case missingProblem: // only the nodes that probe see a warning, or a broken path to an unused backup
		return w.nodes > 3 && !w.roles && (v.server.state == full || (v.server.onlyFor != nil && v.server.priority > 0))
	}
	return false
}

// checkStatus judges the problems of all nodes, and counts those that are neither error rates nor known faults.
func (w *world) checkStatus() (n int) {
	for _, m := range w.machines {
		if m.serving == nil {
			continue
		}
		for _, p := range m.serving.status.Findings().Problems {
			v := violation{rule: falseProblem, node: m, problem: p, since: w.now()}
			isRate := strings.Contains(p.Reason, "in the last minute")
			if isRate {
				v.since -= 70 * second
			}
			if p.Code == "check-login-rejected" && !w.had(string(rejecting)) {
				v.rule = wrongProblem
			}
			w.judge(v)
			if !isRate && w.explain(v) == "" {
				n++
			}
		}
	}
	return n
}

// expectProblem requires a problem at the nodes that a server's fault affects.
func (w *world) expectProblem(s *server) {
	for _, m := range w.machines {
		if s.is(s.state, m) && len(m.serving.status.Findings().Problems) == 0 {
			w.judge(violation{rule: missingProblem, server: s, node: m, since: w.now()})
		}
	}
}

// expectClosed requires that weir has closed the TCP sessions of a server, except those that it may keep.
func (w *world) expectClosed(s *server, mayKeep func(*conn) bool) {
	for _, c := range w.clients {
		conn := c.current.conn
		if c.connectedTo() == s && !mayKeep(conn) {
			conn.first.report(sessionStuck, s, w.now())
		}
	}
}

// expectShares requires that round robin has recently used all preferred servers.
func (w *world) expectShares() {
	if w.strategy != "wrr" || w.roles || w.activeStandby || w.sticky || w.naming == byAlias {
		return
	}
	total := 0
	for _, s := range w.servers {
		total += s.placed
	}
	for _, s := range w.servers {
		if s.priority == 0 && !s.retired && s.placed == 0 && total >= 3*w.preferred*w.nodes {
			w.judge(violation{rule: noShare, server: s, node: w.machines[0], since: w.now()})
		}
	}
}

// downServers returns the servers that all nodes have marked as down, and that cannot pass a check.
func (w *world) downServers() []*server {
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool {
		fails := s.is(stopped, nil) || s.is(cutOff, nil) || s.is(unreachable, nil)
		return !fails || slices.ContainsFunc(w.machines, func(m *machine) bool {
			return !m.marks(s, upstream.Down) || m.marks(s, upstream.Up, upstream.Unknown)
		})
	})
}

func (m *machine) marks(s *server, states ...upstream.Health) bool {
	return slices.ContainsFunc(m.serving.topology.View().Backends, func(b topology.BackendView) bool {
		return !b.Removed && b.Backend.Addr() == s.addr && slices.Contains(states, b.Backend.Health())
	})
}

func (w *world) expectStillDown(servers []*server) {
	for _, s := range servers {
		for _, m := range w.machines {
			if m.marks(s, upstream.Up, upstream.Unknown) {
				w.judge(violation{rule: healthLost, server: s, node: m, since: w.now()})
			}
		}
	}
}

// awaitRecovery waits until the problems and ejections of an incident are gone, and then ends its permits.
func (w *world) awaitRecovery() {
	w.run(w.detection())
	for _, m := range w.machines {
		for _, p := range m.serving.status.Findings().Problems {
			if p.Code == "server-down" {
				w.judge(violation{rule: lateReturn, node: m, problem: p, since: w.now()})
			}
		}
	}
	for end := w.now() + 6*time.Minute; w.now() < end && !w.over && (w.checkStatus() > 0 || w.hasEjections()); {
		w.run(5 * second)
	}
	w.run(2 * second)
	for _, p := range w.permits {
		p.until = min(p.until, w.now())
	}
	w.logf("weir has recovered")
	w.logf("permitted so far: %v", w.permitted)
}

func (w *world) hasEjections() bool {
	ejected := func(b topology.BackendView) bool { return !b.Removed && b.Backend.Ejected() }
	return slices.ContainsFunc(w.machines, func(m *machine) bool {
		return slices.ContainsFunc(m.serving.topology.View().Backends, ejected)
	})
}
