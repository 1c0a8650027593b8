package vip

import "time"

// knownFault is a fault of weir that TestSimulation tolerates. Delete its entry when you fix it.
type knownFault struct {
	name     string
	seeds    []uint64 // at least one of them must show it
	explains func(*world, violation) bool
}

// had reports whether the current episode has had one of some incidents at a node.
func (m *machine) had(kinds ...*incidentKind) bool {
	return m.count(func(i *incident) bool { return i.is(kinds...) && i.affects(m) }) > 0
}

// attractedWithin reports whether the router has recently switched to the node that causes a violation.
func (v violation) attractedWithin(d time.Duration) bool {
	return v.by.now()-v.by.kernel(v.ip).attracted < d
}

var knownFaults = []knownFault{
	{"a dead node stalls its clients for 8 s", []uint64{100, 200, 268},
		func(w *world, v violation) bool {
			return v.is(lateReset) && w.now()-v.client.broken < graceTime+w.slack()+200*ms
		}},
	{"a failover exceeds the ARP rate limit", []uint64{4, 6, 7},
		func(w *world, v violation) bool {
			return v.is(arpFlood) && w.recently(settleTime, func(i *incident) bool { return !i.planned || i.fatal })
		}},
	{"with witnesses, starts and changes exceed the ARP rate limit", []uint64{10, 59, 86},
		func(w *world, v violation) bool {
			return v.is(arpFlood) && (w.twoNetworks || w.witnesses != nil) &&
				(len(w.history) == 0 || w.recently(resumeTime, mayMove) || w.recently(resumeTime, ofKind(upgrade)))
		}},

	// Lost connections.
	{"an upgraded owner resets its successor's sessions", []uint64{28, 194, 220},
		func(w *world, v violation) bool {
			fault := func(i *incident) bool { return !i.planned && !i.bystander && i.affects(v.by) }
			return v.is(sessionReset) && v.by.had(upgrade) && w.count(fault) > 0 && v.attractedWithin(healTime)
		}},
	{"an owner that has missed its fault resets its successor's sessions", []uint64{78, 550, 988},
		func(w *world, v violation) bool {
			unnoticed := func(i *incident) bool {
				return i.is(split, flaky) || (!i.planned && i.node == v.by && i.lasts < peerTimeout+absenceDelay)
			}
			return v.is(sessionReset) && w.recently(healTime, unnoticed) && v.attractedWithin(healTime)
		}},
	{"a move to a returning owner resets its successor's sessions", []uint64{273, 476, 1266},
		func(w *world, v violation) bool {
			return v.is(sessionReset) && v.by.had(move) && v.by.had(deaf, hostPause, hang) &&
				v.attractedWithin(healTime)
		}},
	{"connections that begin on a former owner are reset", []uint64{849, 1302},
		func(w *world, v violation) bool {
			return v.is(sessionReset, leftBehind) && v.client.late
		}},
	{"a fault just after a takeover gets no grace period", []uint64{289},
		func(w *world, v violation) bool {
			return v.is(sessionClosed) && w.count(isFault) > 0 && v.attractedWithin(time.Second) &&
				(w.movesPlanned() || w.count(ofKind(flaky)) > 0)
		}},
	{"with nodeTimeout, a long fault of the switch ends sessions", []uint64{115},
		func(w *world, v violation) bool {
			long := func(i *incident) bool {
				return i.is(switchFault, switchRestart) && w.now()-i.began > 9*time.Second
			}
			return v.is(sessionClosed) && w.nodeTimeout > 0 && w.recently(0, long)
		}},

	// UDP flows.
	{"a move for a penalty does not list UDP flows first", []uint64{16, 23, 94},
		func(w *world, v violation) bool {
			return v.is(flowMoved) && v.client.home.had(penalized)
		}},
	{"a node lists the UDP flows that it has only stood in for", []uint64{4, 377, 380},
		func(w *world, v violation) bool {
			return v.is(flowMoved, sessionStalled) && v.client.strayed &&
				(w.movesPlanned() || w.count(ofKind(upgrade)) > 0)
		}},
	{"a silence of 7 s takes UDP flows from a node that has kept them", []uint64{877},
		func(w *world, v violation) bool {
			return v.is(flowMoved) && w.recently(settleTime, func(i *incident) bool { return i.lasts > 6500*ms })
		}},

	// Outages and owners.
	{"a move for a condition does not wait for an upgrade", []uint64{707},
		func(w *world, v violation) bool {
			return v.is(outage, sessionStalled, flowMoved) && w.recently(healTime, ofKind(upgrade)) &&
				w.count(ofKind(failedCondition, penalized)) > 0
		}},
	{"an upgrade delays a failover", []uint64{410, 545, 989},
		func(w *world, v violation) bool {
			return v.is(outage) && w.count(isFault) > 0 && w.recently(2*time.Second, ofKind(upgrade))
		}},
	{"with a driver, a deaf owner is not replaced in time", []uint64{720, 981, 1450},
		func(w *world, v violation) bool {
			return v.is(outage) && w.drivers && v.by != nil && v.by.suffers(deaf)
		}},
	{"an address does not return after a brief fault of its link", []uint64{88, 111, 176},
		func(w *world, v violation) bool {
			return v.is(wrongOwner) &&
				(w.episode[0].is(noClients, lostCarrier) || (w.episode[0].is(deaf) && w.witnesses != nil))
		}},
	{"a router that was cut off during a move is not told again in time", []uint64{359},
		func(w *world, v violation) bool {
			return v.is(outage, sessionStalled, flowMoved, wrongStatus, needlessMove) && w.unannounced[v.ip]
		}},
	{"an upgrade ends forwarding while cluster traffic is blocked", []uint64{339, 877},
		func(w *world, v violation) bool {
			return v.client != nil && v.client.home.had(firewall) && w.count(ofKind(upgrade)) > 0 &&
				v.client.home != w.routes[v.ip]
		}},
}
