package system

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
)

// Rights that virtual addresses need, and a kernel that forwards the first one, as bits in /proc/self/status.
const (
	rightAdmin = 1 << 12 // CAP_NET_ADMIN
	rightRaw   = 1 << 13 // CAP_NET_RAW
)

// rightFindings returns which rights are missing for virtual addresses, or else for a kernel that forwards: those of weir's service if there is
// one, else of this process.
func rightFindings(cfg *config.Config, kernel bool) []HostFinding {
	addresses := cfg.Cluster != nil && len(cfg.Cluster.Addresses) > 0
	if !addresses && !kernel {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	unit, err := exec.CommandContext(ctx, "systemctl", "show", "weir.service",
		"--property=LoadState,User,AmbientCapabilities,CapabilityBoundingSet,RestrictAddressFamilies").Output()
	if err == nil && strings.Contains(string(unit), "LoadState=loaded") {
		return missingInUnit(string(unit), addresses)
	}
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return nil
	}
	return missingInProcess(string(status), addresses)
}

// missingInUnit looks at properties of a systemd unit. addresses says that they have to allow virtual addresses.
func missingInUnit(properties string, addresses bool) []HostFinding {
	has := make(map[string]string)
	for line := range strings.Lines(properties) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		has[name] = value
	}
	allows := has["CapabilityBoundingSet"]
	if user := has["User"]; user != "" && user != "root" {
		allows = has["AmbientCapabilities"]
	}
	if !addresses {
		if strings.Contains(allows, "cap_net_admin") {
			return nil
		}
		return []HostFinding{{
			"the service weir may not load rules of nftables, which forwarding: kernel needs; it relays connections itself",
			`mkdir -p /etc/systemd/system/weir.service.d && printf '[Service]\nAmbientCapabilities=CAP_NET_ADMIN\nCapabilityBoundingSet=CAP_NET_ADMIN\n' ` +
				`>/etc/systemd/system/weir.service.d/kernel.conf && systemctl daemon-reload && systemctl restart weir`,
		}}
	}
	families := has["RestrictAddressFamilies"] // empty = all; a list that begins with ~ has the forbidden ones
	packets := families == "" || strings.HasPrefix(families, "~") != strings.Contains(families, "AF_PACKET")
	if strings.Contains(allows, "cap_net_admin") && strings.Contains(allows, "cap_net_raw") && packets {
		return nil
	}
	return []HostFinding{{
		"the service weir may not change network addresses and send ARP, which virtual addresses need (cluster.addresses)",
		"install -D -m 644 -t /etc/systemd/system/weir.service.d /usr/lib/weir/addresses.conf && systemctl daemon-reload && systemctl restart weir",
	}}
}

// missingInProcess looks at the status of a process.
func missingInProcess(status string, addresses bool) []HostFinding {
	needed := uint64(rightAdmin)
	if addresses {
		needed |= rightRaw
	}
	for line := range strings.Lines(status) {
		if mask, ok := strings.CutPrefix(line, "CapEff:"); ok {
			if rights, err := strconv.ParseUint(strings.TrimSpace(mask), 16, 64); err != nil || rights&needed == needed {
				return nil
			}
		}
	}
	if !addresses {
		return []HostFinding{{
			"this process may not load rules of nftables, which forwarding: kernel needs; it relays connections itself",
			"run weir with CAP_NET_ADMIN, in a container by --cap-add NET_ADMIN",
		}}
	}
	return []HostFinding{{
		"this process may not change network addresses and send ARP, which virtual addresses need (cluster.addresses)",
		"run weir with CAP_NET_ADMIN and CAP_NET_RAW, in a container by --cap-add NET_ADMIN --cap-add NET_RAW",
	}}
}
