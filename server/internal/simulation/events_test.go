package simulation

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/upstream"
)

// newPrimary has the incidents that can give the role to another server.
var newPrimary = []string{"failover", "switchover", "lost data", "moved name", "turmoil", "fault in a partition", "new addresses"}

// causes has the words of an event, and the states of the server or the steps of an incident that justify them.
var causes = []struct {
	words  string
	states []state
	steps  []string
}{
	{"stopped responding", []state{cutOff, unreachable, frozen}, []string{"new addresses"}},
	{"but did not respond", []state{frozen, noLogins, noQueries}, nil},
	{"refused connections", []state{stopped, refusing}, nil},
	{"reset connections", []state{stopped}, nil},
	{"was shutting down", []state{stopping}, nil},
	{"failed its health check", []state{stopped}, nil}, // it closed the connection of a probe
	{"was ejected", []state{stopped, refusing, cutOff, unreachable}, nil},
	{"became a replica", nil, newPrimary},
	{"lost its role", nil, newPrimary},
	{"another server is the primary", nil, newPrimary},
	{"was fenced", nil, append([]string{"second primary", "stopped replica"}, newPrimary...)},
	{"had other data", nil, []string{"lost data", "turmoil"}},
	{"was drained", nil, []string{"drain"}},
	{"was removed", nil, []string{"removal"}},
	{"has the weight 0", nil, []string{"weight 0"}},
	{"no longer lists", nil, []string{"absence from DNS", "new addresses", "moved name", "new database", "missing replica"}},
	{"has broken replication", nil, []string{"broken replication", "stopped replica", "second primary", "turmoil"}},
}

// fits reports whether a text names a cause, and the current episode justifies each cause that it names.
func (w *world) fits(text string, server netip.AddrPort) (named bool) {
	wasIn := func(st state) bool { return slices.Contains(w.faults[server], st) }
	for _, c := range causes {
		if !strings.Contains(text, c.words) {
			continue
		}
		if !slices.ContainsFunc(c.states, wasIn) && !slices.ContainsFunc(c.steps, w.had) {
			return false
		}
		named = true
	}
	return named
}

// expectEvent requires that the process has recorded why it closes a session now.
func (p *process) expectEvent(b *upstream.Backend) {
	for _, e := range p.loop.Events.List() {
		lasts := either(strings.HasPrefix(e.Text, "closing"), 30*second, 6*second)
		if e.Kind != "sessions-closed" || e.Backend != b.Addr().String() || time.Since(e.Time) > lasts {
			continue
		}
		p.logf("%s logs the event %s: %s", p.name, e.Backend, e.Description())
		if p.fits(e.Text, b.Addr()) {
			return
		}
	}
	p.judge(violation{rule: causeMissing, server: p.serverAt(b.Addr()), node: p.machine, since: p.now()})
}
