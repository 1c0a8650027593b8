package overload

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/parttest"
)

const mib = 1 << 20

func TestFindLimit(t *testing.T) {
	const v2, v1 = "sys/fs/cgroup/", "sys/fs/cgroup/memory/"
	for _, tt := range []struct {
		name, membership        string
		files                   map[string]string
		configured, environment int64
		bytes                   int64
		source, stat            string
		sockets                 bool
	}{
		{name: "no cgroup", bytes: 8 << 30, source: hostMemory},
		{
			name: "v2 without a limit", membership: "0::/weir\n", files: map[string]string{v2 + "weir/memory.max": "max\n"},
			bytes: 8 << 30, source: hostMemory,
		},
		{
			name: "v2 with a lower limit above", membership: "0::/system/weir\n",
			files: map[string]string{v2 + "system/memory.max": "4096\n", v2 + "system/weir/memory.max": "8192\n"},
			bytes: 4096, source: controlGroup, stat: v2 + "system/weir/memory.stat", sockets: true,
		},
		{
			name: "v2 with memory.high", membership: "0::/weir\n",
			files: map[string]string{v2 + "weir/memory.high": "4096\n", v2 + "weir/memory.max": "8192\n"},
			bytes: 4096, source: controlGroup, stat: v2 + "weir/memory.stat", sockets: true,
		},
		{
			name: "v2 with a path above the root", membership: "0::/../../system\n",
			files: map[string]string{v2 + "system/memory.max": "4096\n"},
			bytes: 4096, source: controlGroup, stat: v2 + "system/memory.stat", sockets: true,
		},
		{
			name: "v1 in a container", membership: "5:cpu:/docker/a\n4:memory:/docker/a\n0::/\n",
			files: map[string]string{v1 + "memory.limit_in_bytes": "4096\n"},
			bytes: 4096, source: controlGroup, stat: v1 + "memory.stat",
		},
		{
			name: "v1 without a limit", membership: "4:cpu,memory:/\n",
			files: map[string]string{v1 + "memory.limit_in_bytes": "9223372036854771712\n"},
			bytes: 8 << 30, source: hostMemory,
		},
		{name: "the configuration is lowest", configured: 100, environment: 200, bytes: 100, source: configuration},
		{name: "GOMEMLIMIT is lowest", configured: 300, environment: 200, bytes: 200, source: environment},
		{name: "GOMEMLIMIT is off", environment: math.MaxInt64, bytes: 8 << 30, source: hostMemory},
	} {
		t.Run(tt.name, func(t *testing.T) {
			root := t.TempDir() + "/"
			parttest.Write(t, root+"proc/meminfo", "MemTotal:        8388608 kB\nMemFree: 1 kB\n")
			parttest.Write(t, root+"proc/self/cgroup", tt.membership)
			for name, text := range tt.files {
				parttest.Write(t, root+name, text)
			}
			l := findLimit(root, tt.configured, tt.environment)
			if l.bytes != tt.bytes || l.source != tt.source || strings.TrimPrefix(l.group.stat, root) != tt.stat || l.countsSockets() != tt.sockets {
				t.Errorf("got %+v", l)
			}
		})
	}
}

func TestLimitChanges(t *testing.T) {
	current, now := limit{bytes: 900, code: 1}, time.Now()
	var w limitWatcher
	for i, step := range []struct{ read, want int64 }{
		{200, 900}, {200, 200}, {0, 200}, {0, 200}, {8000, 200}, {200, 200}, {8000, 200}, {8000, 8000},
	} {
		w.find = func() limit { return limit{bytes: step.read, code: int64(i + 2)} }
		now = now.Add(limitInterval)
		current = w.poll(current, now)
		if want := (limit{bytes: step.want, code: 1}); current != want {
			t.Errorf("step %d: limit = %+v, want %+v", i, current, want)
		}
	}
}

func TestRuntimeLimit(t *testing.T) {
	container := limit{bytes: 1000 * mib, source: controlGroup, group: cgroup{limit: 1000 * mib}}
	variable := limit{bytes: 1000 * mib, source: environment, environment: 1000 * mib}
	roomy := limit{bytes: 1000 * mib, source: configuration, group: cgroup{limit: 1200 * mib}}
	for _, tt := range []struct {
		name                                    string
		limit                                   limit
		traffic, rest, sockets, processes, want int64
	}{
		{"the host", limit{bytes: 1000 * mib, source: hostMemory}, 900, 0, 0, 1, 0},
		{"GOMEMLIMIT is off", limit{bytes: 1000 * mib, source: controlGroup, environment: math.MaxInt64}, 0, 0, 0, 1, 0},
		{"little is live", container, 100, 50, 0, 1, 700},
		{"much traffic", container, 600, 50, 0, 1, 750},
		{"a large configuration", container, 0, 400, 0, 1, 800},
		{"a larger configuration", container, 0, 600, 0, 1, 900},
		{"GOMEMLIMIT", variable, 0, 600, 0, 1, 1000},
		{"sockets in a container", container, 0, 600, 300, 1, 600},
		{"sockets beyond the slack", roomy, 0, 600, 300, 1, 800},
		{"an upgrade", container, 0, 0, 0, 2, 450},
	} {
		if got := tt.limit.runtimeLimit(tt.traffic*mib, tt.rest*mib, tt.sockets*mib, tt.processes); got != tt.want*mib {
			t.Errorf("%s: %d MiB, want %d", tt.name, got/mib, tt.want)
		}
	}
}

func TestMeter(t *testing.T) {
	m := meter{limit: limit{bytes: 1000, group: cgroup{limit: 1000}}}
	for _, tt := range []struct {
		name                     string
		sample                   sample
		level                    memory.Level
		charged, room, uncharged int64
	}{
		{"at rest", sample{cycles: 1, live: 100}, memory.Normal, 0, 700, 0},
		{"traffic before a collection", sample{cycles: 1, live: 100}, memory.Normal, 300, 700, 0},
		{"traffic takes more than it was charged", sample{cycles: 2, live: 450}, memory.Normal, 300, 650, 0},
		{"connections have ended since the collection", sample{cycles: 3, live: 450}, memory.Normal, 100, 650, 0},
		{"a flood creates garbage", sample{cycles: 4, live: 750}, memory.Shrink, 400, 650, 0},
		{"it does so again", sample{cycles: 5, live: 700}, memory.Shrink, 400, 650, 0},
		{"the memory stays", sample{cycles: 6, live: 750}, memory.Shrink, 400, 500, 0},
		{"the charges are too high", sample{cycles: 7, live: 300}, memory.Normal, 400, 800, -100},
		{"sockets and a replaced process", sample{cycles: 8, live: 500, sockets: 50, neighbors: 200}, memory.Normal, 400, 500, 50},
		{"the configuration takes everything", sample{cycles: 9, live: 1500}, memory.Normal, 400, 50, 0},
	} {
		if room, uncharged := m.update(tt.sample, tt.charged, tt.level); room != tt.room || uncharged != tt.uncharged {
			t.Errorf("%s: room %d and %d uncharged, want %d and %d", tt.name, room, uncharged, tt.room, tt.uncharged)
		}
	}
}

func TestSampleCgroup(t *testing.T) {
	status := map[string]int64{"RssAnon:": 2}
	if sockets, neighbors := sampleCgroup(map[string]int64{"anon": 3072, "sock": 500, "file": 9000, "slab_unreclaimable": 10}, status); sockets != 500 || neighbors != 1034 {
		t.Errorf("v2: sockets %d, neighbors %d", sockets, neighbors)
	}
	if sockets, neighbors := sampleCgroup(map[string]int64{"total_rss": 3072, "rss": 3072, "total_cache": 9000}, status); sockets != 0 || neighbors != 1024 {
		t.Errorf("v1: sockets %d, neighbors %d", sockets, neighbors)
	}
}

func TestLeastStall(t *testing.T) {
	for percent, want := range map[int]time.Duration{65: longStall, 70: longStall, 75: longStall / 2, 80: shortStall, 120: shortStall} {
		if got := leastStall(percent); got != want {
			t.Errorf("at %d %%: %s, want %s", percent, got, want)
		}
	}
}

func TestEachLevelIsLoggedOncePerOverload(t *testing.T) {
	var log strings.Builder
	loop := control.NewLoop(slog.New(slog.NewTextHandler(&log, nil)), false)
	defer loop.Close()
	r, now := reporter{loop: loop}, time.Unix(1e9, 0)
	var b memory.Budget
	for _, used := range []int64{0, 55, 75, 0, 75, 55, 0, 0, 0, 0, 0, 0, 55} {
		b.Adjust(100, used)
		now = now.Add(time.Second)
		r.update(&b, limit{source: environment}, now)
	}
	got := regexp.MustCompile(`step=\S+|no longer short`).FindAllString(log.String(), -1)
	if want := []string{"step=shrink", "step=drop-stalled", "no longer short", "step=shrink"}; !slices.Equal(got, want) {
		t.Errorf("logged %q, want %q", got, want)
	}
}

func TestTCPExcess(t *testing.T) {
	root := t.TempDir()
	parttest.Write(t, root+"/proc/net/sockstat", "sockets: used 9\nTCP: inuse 2 alloc 2 mem 300\nUDP: inuse 0 mem 7\n")
	for limits, pages := range map[string]int{"": 0, "100\t200\t400\n": 200, "200\t300\t400\n": 100} {
		parttest.Write(t, root+"/proc/sys/net/ipv4/tcp_mem", limits)
		if got, pressed := tcpExcess(root); got != int64(pages*os.Getpagesize()) || pressed != (pages == 200) {
			t.Errorf("limits %q: got %d bytes and %t, want %d pages", limits, got, pressed, pages)
		}
	}
}

func TestTCPExcessInAContainer(t *testing.T) {
	root, unit := t.TempDir(), hostPages()/128 // the default thresholds are 6 and 8 units
	for name, c := range map[string]struct {
		units           int64
		kernel          string
		scarce, pressed bool
	}{
		"little in use":      {5, "no", false, false},
		"first threshold":    {7, "no", true, false},
		"second threshold":   {9, "yes", true, true},
		"recovering":         {7, "yes", true, false},
		"raised thresholds":  {9, "no", false, false},
		"lowered thresholds": {1, "yes", true, true},
	} {
		parttest.Write(t, root+"/proc/net/sockstat", fmt.Sprintf("TCP: inuse 2 mem %d\n", c.units*unit))
		parttest.Write(t, root+"/proc/net/protocols",
			"protocol size sockets memory press maxhdr\nMPTCP 2000 0 1 NI 0\nTCP   2496 2 1 "+c.kernel+" 192\n")
		if excess, pressed := tcpExcess(root); (excess > 0) != c.scarce || pressed != c.pressed {
			t.Errorf("%s: got %d bytes and %t", name, excess, pressed)
		}
	}
}

func TestLargeCodeReducesTheLimit(t *testing.T) {
	for code, want := range map[int64]int64{50: 1000, 150: 950, 2000: 900} {
		if got := (limit{bytes: 1000, code: code}).usable(); got != want {
			t.Errorf("with %d bytes of code, %d are usable, want %d", code, got, want)
		}
	}
}
