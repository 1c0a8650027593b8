package overload

import (
	"runtime/metrics"
	"slices"

	"github.com/weirlb/weir/internal/memory"
)

// minRoomPercent is the share of the limit that traffic gets even if the configuration takes the rest. Refusing all
// clients would not free any of that memory.
const minRoomPercent = 5

// sample is a measurement of the process.
type sample struct {
	cycles    uint64 // completed garbage collections
	live      int64  // what the runtime needs after the last of them
	sockets   int64  // socket buffers that the cgroup is charged for
	neighbors int64  // other memory of the cgroup that cannot be reclaimed, such as that of a replaced process
}

// meter divides the memory of the process into traffic, which shedding can free, and the rest.
type meter struct {
	limit limit

	cycles      uint64   // of the last sample
	charged     int64    // at the last sample
	rest        int64    // live memory that is not charged, as of the last garbage collection
	rests       [3]int64 // that memory at the last collections, the latest first
	overcharged int64    // charges that exceeded the live memory then
	sockets     int64    // of the last sample
}

// measure adjusts the budget to the current state of the process, which it returns.
func (m *meter) measure(b *memory.Budget) sample {
	s := sampleRuntime()
	if m.limit.group.stat != "" {
		s.sockets, s.neighbors = sampleCgroup(readFields(m.limit.group.stat), readFields("/proc/self/status"))
	}
	b.Adjust(m.update(s, b.Charged(), b.Level()))
	return s
}

// update returns the arguments for Budget.Adjust.
func (m *meter) update(s sample, charged int64, level memory.Level) (room, uncharged int64) {
	if s.cycles != m.cycles {
		// The collection ended some time since the last sample. With the lower charge, memory that was freed just after
		// the collection would count as the rest, and more connections would be dropped for it.
		atCollection := max(charged, m.charged)
		m.cycles, m.rest, m.overcharged = s.cycles, max(s.live-atCollection, 0), max(atCollection-s.live, 0)
		m.rests = [...]int64{m.rest, m.rests[0], m.rests[1]}
		if level > memory.Normal { // a collection also counts as live the garbage that a flood creates while it runs
			m.rest = slices.Min(m.rests[:])
		}
	}
	m.charged, m.sockets = charged, s.sockets
	sockets := m.limit.beyondSlack(s.sockets)
	neighbors := m.limit.beyondSlack(s.sockets+s.neighbors) - sockets
	room = max(m.limit.usable()/100*livePercent-m.rest-neighbors, m.limit.bytes/100*minRoomPercent)
	return room, sockets - m.overcharged
}

func sampleRuntime() sample {
	samples := [...]metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
	}
	metrics.Read(samples[:])
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	overhead := value(2) - value(3) - value(4) - value(5) - value(6) // stacks and the runtime's metadata
	return sample{cycles: samples[0].Value.Uint64(), live: value(1) + overhead}
}

// sampleCgroup interprets memory.stat of cgroup v1 or v2, given /proc/self/status.
func sampleCgroup(stat, status map[string]int64) (sockets, neighbors int64) {
	anonymous := stat["anon"] + stat["total_rss"] // only one of them exists
	return stat["sock"], max(anonymous-status["RssAnon:"]<<10, 0) + stat["slab_unreclaimable"]
}
