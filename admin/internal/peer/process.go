package peer

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Linux does not say which process has a socket; only the descriptors of a process do. Most clients are identified
// without looking at weir's many descriptors: their user runs no weir, or their socket is found in a process that is
// not weir.

// Limits of the search for a client's process, in descriptors.
const (
	maxProcessSearch = 8 << 10
	maxSearch        = 32 << 10
)

// closeDelay is how long close(2) is given between removing a descriptor and closing its socket.
const closeDelay = 50 * time.Millisecond

// checkSocket returns an error if a weir process has the socket, or could have it.
func checkSocket(s socket) error {
	marks, err := marksOf(s.uid)
	if err != nil {
		return err
	}
	couldBeOwn := IsMarked() && int(s.uid) == os.Geteuid()
	if (!couldBeOwn && len(marks) == 0) || inOtherProgram(s, marks) {
		return nil
	}
	for range 2 { // an upgrade can move the socket to a process that the first pass has already searched
		if couldBeOwn && hasSocket(s.inode) {
			return ErrFromWeir
		}
		if err := checkMarks(marks, s.inode); err != nil {
			return err
		}
	}
	// No weir has the socket now. That proves that none had it only if it is still open.
	time.Sleep(closeDelay)
	if now, _, err := findSocket(s.local, s.remote); err != nil || now.inode != s.inode || !now.established {
		return ErrClosed
	}
	return nil
}

// checkProcess returns an error if the client of a Unix socket is a weir process, or could be one.
func checkProcess(client *syscall.Ucred) error {
	if IsMarked() && int(client.Pid) == os.Getpid() {
		return ErrFromWeir
	}
	marks, err := marksOf(client.Uid)
	if err != nil {
		return err
	}
	for _, m := range marks {
		conn, pid, err := m.dial()
		if err != nil {
			return err
		}
		if conn == nil {
			continue
		}
		_ = conn.Close()
		if pid == int(client.Pid) {
			return ErrFromWeir
		}
	}
	return nil
}

// checkOpener is checkProcess for a connection that has just been accepted. The first request would be too late,
// because an upgrade can move the connection to another weir process while its credentials keep naming the old process.
func checkOpener(client *syscall.Ucred) error {
	err := checkProcess(client)
	if err == nil && client.Pid > 0 && syscall.Kill(int(client.Pid), 0) == syscall.ESRCH {
		return ErrExited
	}
	return err
}

// lastClient is the process in which inOtherProgram last found a socket.
var lastClient atomic.Int64

// inOtherProgram reports whether a bounded search finds the socket in a process that is not weir. It cannot see into
// processes of other users or PID namespaces.
func inOtherProgram(s socket, marks []mark) bool {
	budget := maxSearch
	has := func(pid int) bool {
		if pid == os.Getpid() && IsMarked() {
			return false
		}
		dir := "/proc/" + strconv.Itoa(pid)
		sockets, cost := socketsOf(dir, s.uid)
		budget -= cost
		link, found := sockets[s.inode]
		if !found || slices.ContainsFunc(marks, func(m mark) bool { return sockets[m.inode] != "" }) {
			return false
		}
		// A child of weir has copies of all descriptors until exec closes them, one by one. It has no command line
		// meanwhile.
		command, _ := os.ReadFile(dir + "/cmdline")
		return len(command) > 0 && inodeAt(link) == s.inode
	}
	if has(int(lastClient.Load())) {
		return true
	}
	// The newest first: most clients are commands that have just started.
	for _, name := range slices.Backward(readNames("/proc", -1)) {
		if budget <= 0 {
			break
		}
		if pid, err := strconv.Atoi(name); err == nil && has(pid) {
			lastClient.Store(int64(pid))
			return true
		}
	}
	return false
}

// socketsOf returns the paths of a process's sockets by inode, and what it cost to read them. It returns none if the
// process has another user or too many descriptors.
func socketsOf(dir string, uid uint32) (sockets map[uint32]string, cost int) {
	var stat syscall.Stat_t
	if syscall.Stat(dir, &stat) != nil || stat.Uid != uid {
		return nil, 1
	}
	names := readNames(dir+"/fd", maxProcessSearch)
	if len(names) == maxProcessSearch {
		return nil, len(names)
	}
	sockets = make(map[uint32]string)
	for _, name := range names {
		link := dir + "/fd/" + name
		if inode := inodeAt(link); inode != 0 {
			sockets[inode] = link
		}
	}
	return sockets, 1 + len(names)
}

// readNames returns up to n names in a directory, all if n is negative, and none after an error.
func readNames(dir string, n int) []string {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()
	names, err := f.Readdirnames(n)
	if err != nil {
		return nil
	}
	return names
}

// inodeAt returns the inode of the socket that a link in /proc/PID/fd names, or 0.
func inodeAt(link string) uint32 {
	target, _ := os.Readlink(link)
	number, isSocket := strings.CutPrefix(target, "socket:[")
	inode, err := strconv.ParseUint(strings.TrimSuffix(number, "]"), 10, 32)
	if !isSocket || err != nil {
		return 0
	}
	return uint32(inode)
}

// scanning limits hasSocket to one CPU.
var scanning sync.Mutex

// hasSocket reports whether this process has a socket, or cannot tell. It takes one system call for each descriptor.
func hasSocket(inode uint32) bool {
	scanning.Lock()
	defer scanning.Unlock()
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := bytes.Cut(status, []byte("\nFDSize:"))
	var size int
	if _, err := fmt.Sscan(string(rest), &size); err != nil {
		return true
	}
	var stat syscall.Stat_t
	for fd := range size {
		if syscall.Fstat(fd, &stat) == nil && stat.Mode&syscall.S_IFMT == syscall.S_IFSOCK && uint32(stat.Ino) == inode {
			return true
		}
	}
	return false
}
