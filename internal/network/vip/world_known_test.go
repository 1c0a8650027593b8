package vip

import (
	"slices"
	"time"
)

// knownFault is a fault of weir that the simulation tolerates in the listed seeds. Delete its entry when you fix it.
type knownFault struct {
	name     string
	seeds    []uint64 // at least one of them must show it, preferably in its first episode
	symptoms []symptom
	fits     func(*world, violation) bool // recognizes the circumstances
}

// resembled returns the known fault that a violation resembles, or nil. A fault that lists the seed comes first.
// Two owners resemble nothing, because they can send writes to different servers.
func (w *world) resembled(v violation) (found *knownFault) {
	for i := range knownFaults {
		k := &knownFaults[i]
		if !v.is(twoOwners) && v.is(k.symptoms...) && k.fits(w, v) && (found == nil || k.lists(w.seed)) {
			found = k
		}
	}
	return found
}

func (k *knownFault) lists(seed uint64) bool { return slices.Contains(k.seeds, seed) }

// had reports whether the current episode has had one of some incidents at a node.
func (m *machine) had(kinds ...*incidentKind) bool { return m.last(kinds...) != nil }

func (m *machine) last(kinds ...*incidentKind) *incident {
	for _, i := range slices.Backward(m.episode) {
		if i.began > 0 && i.is(kinds...) && i.affects(m) {
			return i
		}
	}
	return nil
}

// attractedWithin reports whether the router has recently switched to the node that causes a violation.
func (v violation) attractedWithin(d time.Duration) bool {
	return v.by.now()-v.by.kernel(v.ip).attracted < d
}

var knownFaults = []knownFault{
	// Lost connections.
	{"connections that begin on a former owner are reset", []uint64{702280, 701392},
		[]symptom{sessionReset, leftBehind},
		func(w *world, v violation) bool {
			return v.client.late
		}},
	{"with nodeTimeout, a long fault of the switch ends sessions", []uint64{8383, 36154},
		[]symptom{sessionClosed},
		func(w *world, v violation) bool {
			long := func(i *incident) bool {
				return i.is(switchFault, switchRestart) && w.now()-i.began > 9*time.Second
			}
			return w.nodeTimeout > 0 && w.recently(0, long)
		}},
	{"a slow or late reload with other groups ends sessions", []uint64{3000761, 3001734},
		[]symptom{sessionReset},
		func(w *world, v violation) bool {
			return w.recently(resumeTime, ofKind(regroup)) &&
				(w.nftTime > 100*ms || (v.attractedWithin(healTime) && !v.client.home.had(regroup)))
		}},

	// UDP flows.
	{"a node lists the UDP flows that it has only stood in for", []uint64{7000036, 7001503, 7001912},
		[]symptom{flowMoved, sessionStalled},
		func(w *world, v violation) bool {
			return v.client.strayed &&
				(w.movesPlanned() || w.count(ofKind(upgrade)) > 0)
		}},
	{"a reload that joins groups interrupts the forwarding", []uint64{3000998, 3000805},
		[]symptom{flowMoved, sessionStalled},
		func(w *world, v violation) bool {
			joins := func(i *incident) bool { return i.is(regroup) && !i.node.ungrouped }
			return w.recently(2*time.Second, joins)
		}},

	// Outages and owners.
	{"with slow rules, the lease ends on a node that takes an address back at once", []uint64{5001250},
		[]symptom{sessionStalled},
		func(w *world, v violation) bool {
			return w.busy && w.count(mayMove) > 1 && v.client.home != w.routes[v.ip] &&
				w.now() >= v.client.home.kernel(v.ip).expiry()
		}},
	{"the status shows no owner during a slow upgrade", []uint64{2272, 700071, 700130},
		[]symptom{wrongStatus},
		func(w *world, v violation) bool {
			return w.busy && w.routes[v.ip].had(upgrade)
		}},
	{"a standby with random loss takes the address", []uint64{461, 2495, 1337},
		[]symptom{needlessMove, outage, sessionStalled},
		func(w *world, v violation) bool {
			return w.recently(resumeTime, func(i *incident) bool {
				return i.is(flaky) && i.bystander && i.node.kernel(v.ip).attracted > i.began
			})
		}},
	{"an address returns late after a restart of the switch", []uint64{568643, 340273, 1401},
		[]symptom{outage, sessionStalled},
		func(w *world, v violation) bool {
			long := func(i *incident) bool {
				return i.is(switchRestart) && (i.lasts > graceTime || w.exclusive || w.unassigned)
			}
			return (w.unassigned || !w.routes[v.ip].answers(v.ip)) &&
				w.recently(5*time.Second, long)
		}},
	{"an upgrade delays a failover", []uint64{1760, 700885},
		[]symptom{outage},
		func(w *world, v violation) bool {
			return w.count(isFault) > 0 && w.recently(2*time.Second, ofKind(upgrade))
		}},
	{"with a driver, a deaf owner is not replaced in time", []uint64{1760, 1538, 1446},
		[]symptom{outage},
		func(w *world, v violation) bool {
			return w.drivers && v.by != nil && v.by.suffers(deaf)
		}},
	{"an address does not return after a brief fault of its link", []uint64{1639, 328, 2032},
		[]symptom{wrongOwner},
		func(w *world, v violation) bool {
			return w.episode[0].is(noClients, lostCarrier) || (w.episode[0].is(deaf) && w.witnesses != nil)
		}},
	{"a router that was cut off during a move is not told again in time", []uint64{12825},
		[]symptom{wrongStatus},
		func(w *world, v violation) bool {
			return w.unannounced[v.ip]
		}},
	{"an upgrade ends forwarding while cluster traffic is blocked", []uint64{609, 353},
		[]symptom{sessionReset, sessionStalled, flowMoved},
		func(w *world, v violation) bool {
			return v.client != nil && v.client.home.had(firewall, switchFault) && w.routes[v.ip].had(upgrade) &&
				v.client.home != w.routes[v.ip]
		}},
}
