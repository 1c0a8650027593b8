package simulation

import (
	"slices"
	"strings"
)

// knownFault is a fault of weir that TestSimulation tolerates. Delete its entry when you fix it.
type knownFault struct {
	name     string
	seeds    []uint64 // at least one of them must show it
	explains func(*world, violation) bool
}

// explain returns the name of the known fault that causes a violation, or "".
func (w *world) explain(v violation) string {
	for _, k := range knownFaults {
		if k.explains(w, v) {
			return k.name
		}
	}
	return ""
}

func (v violation) lists(code string) bool { return v.problem.Code == code }

var knownFaults = []knownFault{
	{"after an upgrade, a UDP session leaves a down server after 2 s, not on proof", []uint64{102180, 201690},
		func(w *world, v violation) bool {
			return v.is(requestFailed, sessionEnded) && w.kind.udp && w.had("upgrade") && v.server != nil &&
				(w.had(string(cutOff)) || w.had(string(frozen)) || w.had(string(unreachable))) && v.message.count > 1
		}},
	{"an idle reader stays on a promoted replica that has rebooted", []uint64{101166},
		func(w *world, v violation) bool {
			return v.is(sessionStuck) && w.had("reboot") && v.message.reads && v.server == w.primary
		}},
	{"an upgrade or a restart just after the promotion of a Redis replica loses the proof", []uint64{102501, 208970},
		func(w *world, v violation) bool {
			return v.is(requestFailed, requestDelayed, staleWrite) && w.kind == redis &&
				(w.had("lost data") || w.had("turmoil")) && w.had("rival") && (w.had("upgrade") || w.had("restart"))
		}},
	{"a Redis master that restarts at the address of the server that it replaced is fenced", []uint64{1758326113},
		func(w *world, v violation) bool {
			return v.is(requestFailed, requestDelayed, falseProblem) && w.kind == redis && w.had("reused address") &&
				w.noted["moved name"] > 0
		}},
	{"an accepted loss of changes hides the next older snapshot", []uint64{502505},
		func(w *world, v violation) bool {
			return v.is(staleWrite) && w.kind == postgres && w.had("snapshot") && w.acceptedLoss
		}},
	{"status blames a recovered UDP server that has had no client since", []uint64{501928},
		func(w *world, v violation) bool {
			return v.lists("server-failing") && strings.Contains(v.problem.Reason, "a client changed servers") &&
				w.strategy == "hrw" && slices.ContainsFunc(w.permits, func(p *permit) bool {
				return slices.Contains(p.rules, requestFailed)
			})
		}},
	{"an upgrade at the moment of a promotion forgets which primary came first", []uint64{502919},
		func(w *world, v violation) bool {
			return v.is(requestFailed, requestDelayed, staleWrite) && w.had("rival") && w.had("upgrade") &&
				(w.noted["upgrade"]-w.noted["rival"]).Abs() < w.nextCheck()
		}},
	{"an internal resolver that gets the address of its backup is expected to resolve the root", []uint64{503329},
		func(w *world, v violation) bool { return w.internal && w.backups > 0 && w.had("reused address") }},
	{"a reload of the check delays the switch from a silent active server", []uint64{503508},
		func(w *world, v violation) bool {
			return v.is(requestDelayed) && w.activeStandby && w.had("reload of the check") && w.had(string(cutOff))
		}},
	{"an upgrade forgets that a MySQL replica has only stopped replicating", []uint64{504368},
		func(w *world, v violation) bool {
			return v.is(sessionEnded, requestFailed, requestDelayed) && w.had("stopped replica") && w.had("upgrade")
		}},
	{"an upgrade forgets that a server needs longer probes", []uint64{504986},
		func(w *world, v violation) bool {
			return v.is(sessionEnded, causeMissing) && w.lateGreeting && w.had(string(refusing)) && w.had("upgrade")
		}},
	{"an upgrade forgets that a UDP server with a blocked check still responds", []uint64{508954},
		func(w *world, v violation) bool {
			return v.is(sessionEnded, requestFailed) && w.kind.udp && w.had("blocked check") && w.had("upgrade")
		}},
	{"after an upgrade, a UDP session is late to leave an address that its server has left", []uint64{504786},
		func(w *world, v violation) bool {
			return v.is(requestFailed) && w.kind.udp && w.check == "" && w.had("new addresses") && w.had("upgrade")
		}},
	{"a new check takes a blocked MySQL login for a delayed rejection", []uint64{1869},
		func(w *world, v violation) bool {
			return v.is(missingProblem) && w.kind == mysql && !w.roles && w.had(string(noLogins)) && len(w.episode) > 2
		}},
}
