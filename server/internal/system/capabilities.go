package system

import (
	"os"
	"strings"
)

// What fails without these capabilities. The subject of the sentence is the service or the process.
const (
	cannotForward = " lacks permission to load nftables rules, which forwarding: kernel needs; weir relays instead"
	cannotOwnVIPs = " lacks permission to change addresses and send ARP, which virtual IPs need (cluster.addresses)"
)

// checkCapabilities reports the capabilities that are missing for virtual IPs, or, if vips is false, for kernel
// forwarding. It checks weir's systemd service if there is one, and otherwise this process.
func checkCapabilities(vips bool) []HostFinding {
	if u := findUnit(); u != nil {
		return missingInUnit(u, vips)
	}
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return nil
	}
	return missingInProcess(string(status), vips)
}

// missingInUnit is checkCapabilities for the properties of a systemd unit.
func missingInUnit(u unit, vips bool) []HostFinding {
	netAdmin := u.grants("cap_net_admin")
	families := u["RestrictAddressFamilies"] // empty allows all; a leading ~ makes it a deny list
	packets := families == "" || strings.HasPrefix(families, "~") != strings.Contains(families, "AF_PACKET")
	const dir, restart = "/etc/systemd/system/weir.service.d", " && systemctl daemon-reload && systemctl restart weir"
	switch {
	case vips && (!netAdmin || !u.grants("cap_net_raw") || !packets):
		fix := "install -D -m 644 -t " + dir + " /usr/lib/weir/addresses.conf"
		return []HostFinding{{"the weir service" + cannotOwnVIPs, fix + restart}}
	case !netAdmin:
		const dropIn = `[Service]\nAmbientCapabilities=CAP_NET_ADMIN\nCapabilityBoundingSet=CAP_NET_ADMIN\n`
		fix := "mkdir -p " + dir + " && printf '" + dropIn + "' >" + dir + "/kernel.conf"
		return []HostFinding{{"the weir service" + cannotForward, fix + restart}}
	}
	return nil
}

// missingInProcess is checkCapabilities for the content of /proc/self/status.
func missingInProcess(status string, vips bool) []HostFinding {
	needed, problem := capNetAdmin, cannotForward
	fix := "run weir with CAP_NET_ADMIN; in a container, use --cap-add NET_ADMIN"
	if vips {
		needed, problem = capNetAdmin|capNetRaw, cannotOwnVIPs
		fix = "run weir with CAP_NET_ADMIN and CAP_NET_RAW; in a container, use --cap-add NET_ADMIN --cap-add NET_RAW"
	}
	if have, known := parseCapabilities(status); !known || have&needed == needed {
		return nil
	}
	return []HostFinding{{"this process" + problem, fix}}
}
