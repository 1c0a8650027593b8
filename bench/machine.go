package main

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/bench/proc"
)

// machine describes the machine of the measurement.
type machine struct {
	Host   string `json:"host"`
	Kernel string `json:"kernel"`
	Arch   string `json:"arch"`
	CPU    string `json:"cpu"`
	CPUs   int    `json:"cpus"`   // available to this process
	NoFile int    `json:"nofile"` // file descriptor limit of each program
	// CPUs of the balancer, and of load generator and backend; proc.Anywhere if there is only one.
	BalancerCPU int `json:"balancerCPU"`
	LoadCPU     int `json:"loadCPU"`
}

// maxNoFile is the maximum descriptor limit of all programs, to leave some to other work on the machine.
const maxNoFile = 20_000

// thisMachine returns the description of this machine, and sets the descriptor limit, which child processes inherit.
func thisMachine() (machine, error) {
	m := machine{Arch: runtime.GOARCH, BalancerCPU: proc.Anywhere, LoadCPU: proc.Anywhere, CPU: cpuModel()}
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return m, fmt.Errorf("uname: %w", err)
	}
	m.Kernel = string(name.Release[:max(0, bytes.IndexByte(name.Release[:], 0))])
	m.Host, _ = os.Hostname()

	// Use package syscall: otherwise the Go runtime restores the original limit in child processes.
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return m, fmt.Errorf("descriptor limit: %w", err)
	}
	files.Max = min(files.Max, maxNoFile)
	files.Cur = files.Max
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return m, fmt.Errorf("descriptor limit: %w", err)
	}
	m.NoFile = int(files.Cur)

	var cpus unix.CPUSet
	if err := unix.SchedGetaffinity(0, &cpus); err != nil {
		return m, fmt.Errorf("CPU affinity: %w", err)
	}
	m.CPUs = cpus.Count()
	m.BalancerCPU, m.LoadCPU = assign(&cpus)
	return m, nil
}

// assign returns the first CPU for the balancer and the second for the load generator.
func assign(cpus *unix.CPUSet) (balancer, load int) {
	if cpus.Count() < 2 {
		return proc.Anywhere, proc.Anywhere
	}
	var first []int
	for cpu := 0; len(first) < 2; cpu++ {
		if cpus.IsSet(cpu) {
			first = append(first, cpu)
		}
	}
	return first[0], first[1]
}

// cpuModel returns the CPU model from /proc/cpuinfo, or an empty string.
func cpuModel() string {
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(info)) {
		if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// maxConn returns how many connections a balancer can relay with n descriptors: two for each, and some in reserve.
func maxConn(n int) int { return (n - 500) / 2 }

func (m machine) String() string {
	where := "balancer, load and backend share one CPU"
	if m.BalancerCPU != proc.Anywhere {
		where = fmt.Sprintf("balancer on CPU %d, load and backend on CPU %d", m.BalancerCPU, m.LoadCPU)
	}
	return m.kind() + "; " + where
}

// kind describes the machine without the assignment of CPUs.
func (m machine) kind() string {
	return fmt.Sprintf("%s, Linux %s %s, %d CPUs", m.CPU, m.Kernel, m.Arch, m.CPUs)
}
