package system

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"os"
	"runtime"
	"sync"
	"syscall"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/server/internal/plan"
)

// reservedDescriptors are set aside for log files, health checks, the admin endpoint and epoll.
const reservedDescriptors = 512

// raiseFileLimit raises the soft limit of open files to the hard limit. It returns the resulting limit, even together
// with an error, or 0 if the limit is unknown.
func raiseFileLimit() (uint64, error) {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return 0, fmt.Errorf("read the limit of open files: %w", err)
	}
	if l.Cur < l.Max {
		raised := syscall.Rlimit{Cur: l.Max, Max: l.Max}
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &raised); err != nil {
			return l.Cur, fmt.Errorf("raise the limit of open files from %d to %d: %w", l.Cur, l.Max, err)
		}
	}
	return l.Max, nil
}

// descriptorReserve returns how many descriptors the limits on traffic leave out.
func descriptorReserve(descriptors uint64) uint64 { return min(reservedDescriptors, descriptors/4) }

// firstReservedDescriptor returns the lowest descriptor number that traffic must not use, or 0 if the number of
// descriptors is unknown. The limits on connections and flows are separate, so only this number bounds their sum. A
// part of the reserve is below it, for the files that are always open: otherwise traffic could not reach its limits.
func firstReservedDescriptor(descriptors uint64, loops int) int {
	inReserve, _ := alwaysOpen(descriptors, loops)
	return int(min(descriptors-descriptorReserve(descriptors)+inReserve, math.MaxInt32))
}

// alwaysOpen returns the part of the reserve for the files that are always open, and how many of them do not fit there.
func alwaysOpen(descriptors uint64, loops int) (inReserve, excess uint64) {
	const ofProcess, perLoop = 16, 7
	needed := uint64(ofProcess + perLoop*loops)
	reserve := descriptorReserve(descriptors)
	inReserve = min(max(reserve/4, uint64(20+4*loops)), reserve*7/8) // health checks need the rest
	return inReserve, needed - min(needed, inReserve)
}

// descriptorShare returns the share of the descriptors that remain after the listeners and the reserve, but at least 1.
// If the number of descriptors is unknown (0), it returns 0, which means no limit.
func descriptorShare(descriptors uint64, listeners int, share func(free uint64) uint64) int {
	if descriptors == 0 {
		return 0
	}
	reserve := descriptorReserve(descriptors) + uint64(max(listeners, 0))
	return int(min(max(share(descriptors-min(reserve, descriptors)), 1), math.MaxInt32))
}

// connectionLimit returns the maximum number of client connections. Each also needs a connection to a server.
func connectionLimit(descriptors uint64, listeners int) int {
	return descriptorShare(descriptors, listeners, func(free uint64) uint64 { return free / 2 })
}

// upstreamConnLimit returns the maximum number of connections to HTTP servers. One HTTP/2 client may need hundreds, so
// they get all descriptors that clients cannot use, and at least a quarter.
func upstreamConnLimit(descriptors uint64, listeners, clients int) int {
	return descriptorShare(descriptors, listeners, func(free uint64) uint64 {
		return max(free-min(uint64(clients), free), free/4)
	})
}

// flowLimit returns the maximum number of UDP flows, each of which has a socket. Flows get only 75 % of the
// descriptors, because a client with forged source addresses can reach this limit, and TCP must keep working.
func flowLimit(descriptors uint64, listeners int) int {
	return descriptorShare(descriptors, listeners, func(free uint64) uint64 { return free * 75 / 100 })
}

// defaultLoops returns GOMAXPROCS as it was before any server of this process added its spare processor.
var defaultLoops = sync.OnceValue(func() int { return runtime.GOMAXPROCS(0) })

// addSpareProcessor sets GOMAXPROCS to one more than the number of event loops, unless the user has set it. If all
// processors wait in epoll_wait, the runtime takes one from a waiting loop every 20 microseconds and returns it at the
// next event. A spare processor avoids that, which typically saves 4 to 17 % of CPU time, and it runs health checks and
// handshakes. GOMAXPROCS then no longer follows the cgroup's CPU quota, but the number of loops does not either.
func addSpareProcessor(loops int) {
	if os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) <= loops {
		runtime.GOMAXPROCS(loops + 1)
	}
}

// Limits are the limits of the whole process. Reloads do not change them. Zero means no limit.
type Limits struct {
	Loops         int // event loops
	Connections   int // client connections
	UpstreamConns int // connections to HTTP servers
	Flows         int // UDP flows
}

// ApplyLimits adjusts the runtime and the limit of open files to the first plan, and derives the limits from them.
func ApplyLimits(first *plan.Plan, log *slog.Logger) Limits {
	descriptors, err := raiseFileLimit()
	if err != nil {
		log.Warn("cannot raise open file limit", "limit", descriptors, "error", err)
	}
	l := Limits{Loops: cmp.Or(first.Start.Loops, defaultLoops())}
	eventloop.ReserveDescriptors(firstReservedDescriptor(descriptors, l.Loops))
	addSpareProcessor(l.Loops)
	_, excess := alwaysOpen(descriptors, l.Loops)
	listeners := int(excess) // traffic cannot use these descriptors either
	for _, e := range first.Entrypoints {
		listeners += len(e.Addrs) * l.Loops
	}
	l.Flows = flowLimit(descriptors, listeners)
	l.Connections = cmp.Or(first.Start.MaxConnections, connectionLimit(descriptors, listeners))
	l.UpstreamConns = upstreamConnLimit(descriptors, listeners, l.Connections)
	return l
}
