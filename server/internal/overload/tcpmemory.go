package overload

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/file/textfile"
	"github.com/weirlb/weir/internal/memory"
)

// The kernel has its own limit for the TCP buffers of the whole host. A few hundred slow readers can reach it while
// weir uses little memory. The kernel then drops the packets of all connections, including health checks.
const (
	tcpInterval = 100 * time.Millisecond // between measurements
	tcpStall    = 500 * time.Millisecond
	tcpBacklog  = 512 << 10 // smaller connections stay open, because another process may be the cause
)

// tcpExcess returns the bytes of TCP memory above the kernel's lowest threshold, and whether its pressure threshold is
// exceeded. root is where /proc is.
func tcpExcess(root string) (bytes int64, pressed bool) {
	var low, pressure, used int64 // pages
	stat, _ := textfile.Read(filepath.Join(root, "proc/net/sockstat"), 4096)
	_, number, _ := strings.Cut(string(stat), " mem ") // TCP is the first protocol
	if _, err := fmt.Sscan(number, &used); err != nil {
		return 0, false
	}
	limits, _ := textfile.Read(filepath.Join(root, "proc/sys/net/ipv4/tcp_mem"), 4096)
	if _, err := fmt.Sscan(string(limits), &low, &pressure); err != nil {
		low, pressure = hiddenThresholds(root, used, hostPages())
	}
	return max(used-low, 0) * int64(os.Getpagesize()), used > pressure
}

// hiddenThresholds estimates the first two values of tcp_mem, which only the host's network namespace can read. It
// assumes the kernel's defaults unless the kernel's state contradicts them. All sizes are in pages.
func hiddenThresholds(root string, used, host int64) (low, pressure int64) {
	pressure = host / 16
	low = pressure / 4 * 3
	switch pressed := reportsTCPPressure(root); {
	case pressed && used < low/10*9: // they were lowered
		return used / 4 * 3, 0
	case !pressed && used > pressure: // they were raised
		return used, used
	}
	return low, pressure
}

// reportsTCPPressure reports whether TCP memory has exceeded the pressure threshold, and not fallen to the lowest
// threshold since.
func reportsTCPPressure(root string) bool {
	table, _ := textfile.Read(filepath.Join(root, "proc/net/protocols"), 64<<10)
	_, row, _ := strings.Cut(string(table), "\nTCP ")
	var size, sockets, pages, pressed string
	_, _ = fmt.Sscan(row, &size, &sockets, &pages, &pressed) // pressed is empty after an error
	return pressed == "yes"
}

// hostPages returns the memory of the host. In a container, /proc/meminfo may show the container's limit instead.
func hostPages() int64 {
	var info syscall.Sysinfo_t
	_ = syscall.Sysinfo(&info) // zero after an error
	return int64(info.Totalram) * int64(info.Unit) / int64(os.Getpagesize())
}

// relieveTCP drops the largest stalled connections while the host is short of TCP memory.
func (s *shedder) relieveTCP() {
	now := time.Now()
	if now.Before(s.nextTCP) || !s.budget.ShrinksSockets() {
		return
	}
	if excess, pressed := tcpExcess("/"); pressed {
		if now.Sub(s.tcpWarned) >= time.Minute {
			s.tcpWarned = now
			s.log.Warn("the host is short of TCP memory; "+measures[memory.DropStalled],
				"hint", "raise the sysctl net.ipv4.tcp_mem")
		}
		s.budget.SetCongested(true) // the search takes seconds while the loops fill new sockets
		defer s.budget.SetCongested(false)
		s.budget.SetCountsSockets(true)
		stalls := s.stalled(tcpStall)
		s.budget.SetCountsSockets(s.countsSockets())
		for i := range stalls {
			stalls[i] = slices.DeleteFunc(stalls[i], func(s eventloop.Stall) bool { return s.Bytes < tcpBacklog })
		}
		eventloop.DropStalled(s.topology.Engine().EventLoops(), stalls, excess)
	}
	s.nextTCP = time.Now().Add(tcpInterval)
}
