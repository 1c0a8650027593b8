package system

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"

	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/server/internal/plan"
)

// reservedDescriptors are for log files, health checks, the admin endpoint and epoll, not for connections.
const reservedDescriptors = 512

// raiseFileLimit raises the soft limit of open files to the hard one. It returns the limit in force, with an error if it could not
// be raised, and 0 if it is unknown.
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

// connectionLimit returns how many client connections the descriptors allow, each with one to a backend, after those of the
// listeners. It is at least 1; 0 descriptors mean that their limit is unknown, and then there is no limit (0).
func connectionLimit(descriptors uint64, listeners int) int {
	if descriptors == 0 {
		return 0
	}
	reserve := min(reservedDescriptors, descriptors/4) + uint64(max(listeners, 0))
	if descriptors <= reserve+2 {
		return 1
	}
	return int(min((descriptors-reserve)/2, math.MaxInt32))
}

// upstreamConnLimit returns how many connections to HTTP backends the descriptors allow in addition to the client connections. An
// HTTP/2 client may need hundreds, so the number of clients is no bound. It is at least a quarter of the descriptors, even if
// clients may use nearly all; 0 = no limit.
func upstreamConnLimit(descriptors uint64, listeners, clients int) int {
	if descriptors == 0 {
		return 0
	}
	reserve := min(reservedDescriptors, descriptors/4) + uint64(max(listeners, 0))
	if descriptors <= reserve {
		return 1
	}
	free := descriptors - reserve
	left := max(free, uint64(clients)) - uint64(clients)
	return int(min(max(left, free/4, 1), math.MaxInt32))
}

// flowShare is the percentage of the available descriptors that UDP flows may use. A client with forged source addresses can open
// all flows there may be, and TCP connections still need descriptors.
const flowShare = 75

// flowLimit returns how many UDP flows, each with a socket to its backend, the descriptors allow: at least 1, or 0 for no limit.
func flowLimit(descriptors uint64, listeners int) int {
	if descriptors == 0 {
		return 0
	}
	reserve := min(reservedDescriptors, descriptors/4) + uint64(max(listeners, 0))
	if descriptors <= reserve {
		return 1
	}
	return int(min(max((descriptors-reserve)*flowShare/100, 1), math.MaxInt32))
}

// addSpareProcessor sets GOMAXPROCS, unless the user has, to one more than there are event loops. If all processors wait in
// epoll_wait, the runtime takes one from a waiting loop every 20 microseconds and returns it at the next event. A spare processor
// avoids that, which mostly saved 4 to 17 % of the CPU time, and runs health checks and handshakes. GOMAXPROCS then no longer follows
// the cgroup's CPU quota; the number of loops is fixed at the start anyway.
func addSpareProcessor(loops int) {
	if os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) <= loops {
		runtime.GOMAXPROCS(loops + 1)
	}
}

// memoryShare is the part of the cgroup's memory limit that is given to the Go runtime, which does not count all memory.
const memoryShare = 0.9

// setMemoryLimit sets the Go memory limit from the cgroup's, unless GOMEMLIMIT is set. It returns the new limit, 0 if it set none.
func setMemoryLimit(root string) int64 {
	if os.Getenv("GOMEMLIMIT") != "" {
		return 0
	}
	membership, err := textfile.Read(filepath.Join(root, "proc/self/cgroup"), 64<<10)
	if err != nil {
		return 0
	}
	limit := cgroupMemory(string(membership), func(group string) (string, error) {
		b, err := textfile.Read(filepath.Join(root, "sys/fs/cgroup", group, "memory.max"), 4096)
		return string(b), err
	})
	if limit <= 0 {
		return 0
	}
	limit = int64(float64(limit) * memoryShare)
	debug.SetMemoryLimit(limit)
	return limit
}

// cgroupMemory returns the lowest memory.max from the process's cgroup up to the root (cgroup v2), 0 if there is none. membership
// is the content of /proc/self/cgroup.
func cgroupMemory(membership string, read func(group string) (string, error)) int64 {
	group := ""
	for line := range strings.Lines(membership) {
		if path, ok := strings.CutPrefix(strings.TrimSpace(line), "0::"); ok {
			group = path
		}
	}
	lowest := int64(0)
	for path := filepath.Clean("/" + group); ; path = filepath.Dir(path) {
		if text, err := read(path); err == nil {
			if n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil && (lowest == 0 || n < lowest) {
				lowest = n
			}
		}
		if path == "/" {
			return lowest
		}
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
	if limit := setMemoryLimit("/"); limit > 0 {
		log.Info("Go memory limit set from cgroup", "bytes", limit)
	}
	descriptors, err := raiseFileLimit()
	if err != nil {
		log.Warn("cannot raise open file limit", "limit", descriptors, "error", err)
	}
	l := Limits{Loops: cmp.Or(first.Start.Loops, runtime.GOMAXPROCS(0))}
	addSpareProcessor(l.Loops)
	listeners := 0
	for _, e := range first.Entrypoints {
		listeners += len(e.Addrs) * l.Loops
	}
	l.Flows = flowLimit(descriptors, listeners)
	l.Connections = cmp.Or(first.Start.MaxConnections, connectionLimit(descriptors, listeners))
	l.UpstreamConns = upstreamConnLimit(descriptors, listeners, l.Connections)
	return l
}
