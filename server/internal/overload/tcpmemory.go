package overload

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
// exceeded. It returns zero in a network namespace that hides the thresholds. root is where /proc is.
func tcpExcess(root string) (bytes int64, pressed bool) {
	var low, pressure, used int64 // pages
	limits, _ := textfile.Read(filepath.Join(root, "proc/sys/net/ipv4/tcp_mem"), 4096)
	if _, err := fmt.Sscan(string(limits), &low, &pressure); err != nil {
		return 0, false
	}
	stat, _ := textfile.Read(filepath.Join(root, "proc/net/sockstat"), 4096)
	_, number, _ := strings.Cut(string(stat), " mem ") // TCP is the first protocol
	if _, err := fmt.Sscan(number, &used); err != nil {
		return 0, false
	}
	return max(used-low, 0) * int64(os.Getpagesize()), used > pressure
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
		s.budget.SetCountsSockets(s.countsSockets)
		for i := range stalls {
			stalls[i] = slices.DeleteFunc(stalls[i], func(s eventloop.Stall) bool { return s.Bytes < tcpBacklog })
		}
		eventloop.DropStalled(s.topology.Engine().EventLoops(), stalls, excess)
	}
	s.nextTCP = time.Now().Add(tcpInterval)
}
