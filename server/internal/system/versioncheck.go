package system

import (
	"fmt"
	"slices"
)

// checkKernelVersion checks a release such as 6.1.0-40-amd64. Offloading and firewall probes test their own needs.
func checkKernelVersion(release string, nftables bool) []HostFinding {
	var major, minor int
	if _, err := fmt.Sscanf(release, "%d.%d", &major, &minor); err != nil {
		return nil
	}
	before := func(version ...int) bool { return slices.Compare([]int{major, minor}, version) < 0 }
	const fix = "use Linux 5.10 or later"
	switch {
	case nftables && before(5, 6):
		return []HostFinding{{"forwarding: kernel needs Linux 5.6, and this is " + release + "; weir may relay", fix}}
	case before(5, 10):
		return []HostFinding{{"weir is not tested on kernels as old as Linux " + release, fix}}
	}
	return nil
}

// checkSystemdVersion checks the output of systemctl --version.
func checkSystemdVersion(output string) []HostFinding {
	var version int
	if _, err := fmt.Sscanf(output, "systemd %d", &version); err != nil {
		return nil
	}
	const fix = "use systemd 246 or later"
	switch {
	case version < 244: // RestartKillSignal
		text := fmt.Sprintf("with systemd %d, systemctl restart closes all connections", version)
		return []HostFinding{{text, fix + ", or weir upgrade instead of a restart"}}
	case version < 246: // TimeoutStopFailureMode
		return []HostFinding{{fmt.Sprintf("with systemd %d, a stop that times out leaves weir running", version), fix}}
	}
	return nil
}
