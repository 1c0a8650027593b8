package simulation

import "slices"

// knownFault is a fault of weir that the simulation tolerates in the listed seeds. Publish it in
// docs/reference/guarantees.md, and delete both entries when you fix it.
type knownFault struct {
	name     string
	seeds    []uint64 // at least one of them must show it
	symptoms []rule
}

// explain returns the name of the known fault that excuses a violation, or "". None excuses a misdirected write.
func (w *world) explain(v violation) string {
	for _, k := range knownFaults {
		if slices.Contains(k.seeds, w.seed) && v.is(k.symptoms...) && !v.is(staleWrite) {
			return k.name
		}
	}
	return ""
}

var knownFaults = []knownFault{
	{"after an upgrade, a UDP session leaves a down server after 2 s, not on proof", []uint64{102180, 201690},
		[]rule{requestFailed, sessionEnded}},
	{"an idle reader stays on a promoted replica that has rebooted", []uint64{101166}, []rule{sessionStuck}},
	{"a Redis master that restarts at the address of the server that it replaced is fenced", []uint64{1758326113},
		[]rule{requestFailed, requestDelayed, falseProblem}},
	{"status blames a recovered UDP server that has had no client since", []uint64{501928}, []rule{falseProblem}},
	{"an internal resolver that gets the address of its backup is expected to resolve the root", []uint64{503329},
		[]rule{falseProblem, lateReturn}},
	{"a reload of the check delays the switch from a silent active server", []uint64{503508}, []rule{requestDelayed}},
	{"an upgrade forgets that a UDP server with a blocked check still responds", []uint64{508954},
		[]rule{sessionEnded, requestFailed}},
	{"after an upgrade, a UDP session is late to leave an address that its server has left", []uint64{504786},
		[]rule{requestFailed}},
	{"a new check takes a blocked MySQL login for a delayed rejection", []uint64{1869}, []rule{missingProblem}},
}
