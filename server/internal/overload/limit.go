package overload

import (
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/weirlb/weir/internal/file/textfile"
)

// The sources of a limit.
const (
	configuration = "engine.maxMemoryBytes"
	environment   = "GOMEMLIMIT"
	controlGroup  = "cgroup"
	hostMemory    = "host"
)

var hints = map[string]string{
	configuration: "raise engine.maxMemoryBytes",
	environment:   "raise GOMEMLIMIT",
	controlGroup:  "raise the memory limit of the container or the service",
	hostMemory:    "add memory or nodes",
}

// Percentages of the limit. The rest is for the program's code, and for memory that the runtime has not yet returned.
const (
	livePercent    = 80 // the most for live memory
	runtimePercent = 90 // the most for the Go runtime, garbage included
	// A flood makes the heap grow so fast that the runtime overshoots its limit. The runtime therefore gets only
	// basePercent until the live memory needs more, and then at least garbagePercent above the live memory.
	basePercent    = 70
	garbagePercent = 10
)

// limit is the memory limit of the process.
type limit struct {
	bytes       int64 // the lowest of all sources; zero if none is known
	source      string
	environment int64 // GOMEMLIMIT; zero if it is not set
	code        int64 // resident bytes of the executable at the start
	group       cgroup
}

// usable returns the part of the limit that the percentages apply to. They leave a tenth for the code. Larger code gets
// at most another tenth, because the kernel can evict it.
func (l limit) usable() int64 { return l.bytes - min(max(l.code-l.bytes/10, 0), l.bytes/10) }

// environmentLimit returns GOMEMLIMIT as the runtime has parsed it: zero if it is not set, and math.MaxInt64 for "off".
var environmentLimit = sync.OnceValue(func() int64 {
	if os.Getenv("GOMEMLIMIT") == "" {
		return 0
	}
	return debug.SetMemoryLimit(-1)
})

// findLimit returns the lowest limit. root is where /proc and /sys are.
func findLimit(root string, configured, fromEnvironment int64) limit {
	l := limit{environment: fromEnvironment, group: findCgroup(root)}
	l.code = readFields(filepath.Join(root, "proc/self/status"))["RssFile:"] << 10
	host := readFields(filepath.Join(root, "proc/meminfo"))["MemTotal:"] << 10
	if host > 0 && l.group.limit >= host {
		l.group = cgroup{}
	}
	for _, candidate := range []struct {
		bytes  int64
		source string
	}{{configured, configuration}, {fromEnvironment, environment}, {l.group.limit, controlGroup}, {host, hostMemory}} {
		if candidate.bytes > 0 && (l.bytes == 0 || candidate.bytes < l.bytes) {
			l.bytes, l.source = candidate.bytes, candidate.source
		}
	}
	return l
}

// countsSockets reports whether the kernel charges socket buffers to the limit. cgroup v1 limits them separately.
func (l limit) countsSockets() bool { return l.group.v2 && l.group.stat != "" }

// runtimeLimit returns the limit for the Go runtime, or zero to leave it alone. The live memory consists of traffic and
// the rest, and sockets is the size of the cgroup's socket buffers.
func (l limit) runtimeLimit(traffic, rest, sockets, processes int64) int64 {
	if l.environment == math.MaxInt64 || l.source == hostMemory || l.bytes == 0 {
		return 0
	}
	percent := l.usable() / 100
	most := runtimePercent * percent
	if l.source == environment {
		most = l.bytes
	}
	most = max(most-l.beyondSlack(sockets), 10*percent) / processes
	garbage := garbagePercent * percent
	if traffic < rest { // mostly configuration, which has pointers and is expensive to collect
		garbage = max(garbage, rest)
	}
	needed := max(traffic+rest+garbage, basePercent*percent)
	return min(most, needed) &^ (1<<20 - 1) // whole MiB, so that the limit does not change with every measurement
}

// beyondSlack returns how much of the cgroup's other memory counts toward the limit, which may be below the cgroup's.
func (l limit) beyondSlack(bytes int64) int64 {
	if l.group.limit == 0 {
		return 0
	}
	return max(bytes-(l.group.limit-l.bytes), 0)
}

// cgroup is the control group of the process.
type cgroup struct {
	limit int64  // the lowest of the group and its ancestors; zero if there is none
	stat  string // path of the group's own memory.stat; empty if there is none
	v2    bool
}

func findCgroup(root string) cgroup {
	membership, _ := textfile.Read(filepath.Join(root, "proc/self/cgroup"), 64<<10) // empty after an error
	for line := range strings.Lines(string(membership)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, path, _ := strings.Cut(rest, ":")
		var g cgroup
		switch {
		case controllers == "":
			g = readCgroup(filepath.Join(root, "sys/fs/cgroup"), path, "memory.max", "memory.high")
			g.v2 = true
		case slices.Contains(strings.Split(controllers, ","), "memory"):
			g = readCgroup(filepath.Join(root, "sys/fs/cgroup/memory"), path, "memory.limit_in_bytes")
		}
		if g.limit > 0 {
			return g
		}
	}
	return cgroup{}
}

// readCgroup reads a group and its ancestors. A container may see its own group at the root of the mount.
func readCgroup(mount, path string, limitFiles ...string) (g cgroup) {
	for path = filepath.Clean("/" + path); ; path = filepath.Dir(path) {
		for _, name := range limitFiles {
			text, err := textfile.Read(filepath.Join(mount, path, name), 4096)
			if err != nil {
				continue
			}
			if g.stat == "" {
				g.stat = filepath.Join(mount, path, "memory.stat")
			}
			n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
			if err == nil && (g.limit == 0 || n < g.limit) {
				g.limit = n
			}
		}
		if path == "/" {
			return g
		}
	}
}

// readFields reads a file whose lines begin with a name and a number. The result is empty after an error.
func readFields(path string) map[string]int64 {
	text, _ := textfile.Read(path, 64<<10)
	fields := make(map[string]int64)
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) >= 2 {
			fields[words[0]], _ = strconv.ParseInt(words[1], 10, 64)
		}
	}
	return fields
}
