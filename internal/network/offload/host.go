package offload

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

const (
	rootVariable = "WEIR_BPF_DIR"
	defaultRoot  = "/sys/fs/bpf"
	// transientMark is a directory in a BPF file system that a crash can unmount. It outlasts upgrades.
	transientMark = "weir_transient"
	// hostPIDNamespace is the inode of the initial PID namespace, PROC_PID_INIT_INO.
	hostPIDNamespace = 0xEFFFFFFC
)

// Problem is a property of the host or the process that prevents all offloading.
type Problem struct {
	Text, Fix string
	reason    reason
}

// root returns the directory on a BPF file system below which weir pins its objects.
func root() string { return cmp.Or(os.Getenv(rootVariable), defaultRoot) }

// pinDir returns the directory of a server. Network namespaces may share a BPF file system.
func pinDir(name string) string {
	var namespace uint64
	if fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0); err == nil {
		namespace, _ = unix.GetsockoptUint64(fd, unix.SOL_SOCKET, unix.SO_NETNS_COOKIE) // older than tcx
		_ = unix.Close(fd)
	}
	return filepath.Join(root(), fmt.Sprintf("%s_net%d_v%d", name, namespace, translator.Version))
}

// Exists reports whether a previous process of the named server has left its program in the kernel.
func Exists(name string) bool { return unix.Access(pinDir(name), unix.F_OK) == nil }

func isBPFFS(dir string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(dir, &fs) == nil && uint32(fs.Type) == unix.BPF_FS_MAGIC
}

func capable(capability int) bool {
	var sets [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
	return err == nil && sets[capability/32].Effective&(1<<(capability%32)) != 0
}

// mustMount reports whether weir mounts the BPF file system itself, which systemd usually has done.
func mustMount() bool {
	return root() == defaultRoot && !isBPFFS(root()) && capable(unix.CAP_SYS_ADMIN)
}

func mount() error {
	if err := unix.Mount("bpf", root(), "bpf", 0, "mode=0700"); err != nil {
		return err
	}
	if !hostHasMount(root()) {
		return os.Mkdir(filepath.Join(root(), transientMark), 0o700)
	}
	return nil
}

// detectTransient reports whether a crash can unmount the BPF file system. Call it before anything is pinned.
//
// A file system that a start script has mounted differs from a volume of the host only in its age. The runtime mounts
// /proc when the container starts, so anything older has existed without the container.
func detectTransient() bool {
	var proc, marked unix.Stat_t
	_ = unix.Stat("/proc", &proc) // without it, every mark counts
	mark := filepath.Join(root(), transientMark)
	if root() == defaultRoot && isUnusedAndNewer(root(), proc.Mtim) && initMayExit() && !hostHasMount(root()) {
		_ = os.Mkdir(mark, 0o700) // pinning reports a directory that is not writable
	}
	return unix.Stat(mark, &marked) == nil && marked.Mtim.Nano() >= proc.Mtim.Nano()
}

// isUnusedAndNewer reports whether a directory has no subdirectories, and no timestamp before a time. A BPF file system
// does not record when it was created.
func isUnusedAndNewer(dir string, than unix.Timespec) bool {
	var st unix.Stat_t
	return unix.Stat(dir, &st) == nil && st.Nlink == 2 && min(st.Atim.Nano(), st.Mtim.Nano()) >= than.Nano()
}

// initMayExit reports whether process 1 is visible and is not systemd, which mounts the BPF file system of a
// system container and outlasts its services.
func initMayExit() bool {
	name, err := os.ReadFile("/proc/1/comm")
	return err == nil && string(name) != "systemd\n"
}

// hostHasMount reports whether the host's process 1 has the file system of a directory. Any other mount can end with
// this process, because a container's process 1, whichever program it is, may exit with its child.
func hostHasMount(dir string) bool {
	var namespace, fs unix.Stat_t
	if unix.Stat("/proc/self/ns/pid", &namespace) != nil || namespace.Ino != hostPIDNamespace {
		return false
	}
	mounts, _ := os.ReadFile("/proc/1/mountinfo") // unknown mounts do not count
	if unix.Stat(dir, &fs) != nil {
		return false
	}
	return bytes.Contains(mounts, fmt.Appendf(nil, " %d:%d ", unix.Major(fs.Dev), unix.Minor(fs.Dev)))
}

// Check returns what keeps this process from offloading. It makes no permanent changes.
func Check() []Problem {
	all := checkRequirements()
	if len(all) > 0 {
		return all
	}
	t, err := translator.Open("", 1)
	if err != nil {
		return []Problem{loadProblem(err)}
	}
	t.Close()
	return nil
}

func checkRequirements() (all []Problem) {
	mayLoad := capable(unix.CAP_BPF) || capable(unix.CAP_SYS_ADMIN)
	if !mayLoad || !capable(unix.CAP_NET_ADMIN) || !capable(unix.CAP_NET_RAW) {
		all = append(all, Problem{"offloading needs CAP_BPF, CAP_NET_ADMIN and CAP_NET_RAW",
			"run weir as root; with systemd, install the drop-in /usr/lib/weir/offload.conf; " +
				"in a container, use --cap-add BPF --cap-add NET_ADMIN --cap-add NET_RAW", noPermission})
	} else if !translator.CanAttach() {
		all = append(all, Problem{"offloading needs BPF programs on network interfaces (tcx)",
			"use Linux 6.6 or later, and allow the system call bpf", oldKernel})
	}
	writable := unix.Faccessat(unix.AT_FDCWD, root(), unix.W_OK, unix.AT_EACCESS) == nil
	if !mustMount() && (!isBPFFS(root()) || !writable) {
		all = append(all, mountProblem())
	}
	return all
}

func mountProblem() Problem {
	return Problem{"offloading needs a writable BPF file system at " + root(),
		"mount -t bpf bpf " + root() + ", or set " + rootVariable + " to one that weir's user can write", noBPFFS}
}

func loadProblem(err error) Problem {
	return Problem{"cannot set up offloading: " + err.Error(),
		"check that weir may use BPF and raw sockets, and does not run in a user namespace", failed}
}
