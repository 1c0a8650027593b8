package system

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// capabilities is a set of Linux capabilities, as in CapEff of /proc/PID/status.
type capabilities uint64

const (
	capNetBindService capabilities = 1 << 10
	capNetAdmin       capabilities = 1 << 12
	capNetRaw         capabilities = 1 << 13
	capSysAdmin       capabilities = 1 << 21
	capBPF            capabilities = 1 << 39
)

// names returns the names for setcap. It leaves out CAP_SYS_ADMIN, because CAP_BPF suffices.
func (c capabilities) names() (all []string) {
	bits := []capabilities{capNetAdmin, capNetRaw, capNetBindService, capBPF}
	for i, name := range []string{"cap_net_admin", "cap_net_raw", "cap_net_bind_service", "cap_bpf"} {
		if c&bits[i] != 0 {
			all = append(all, name)
		}
	}
	return all
}

// capabilitiesOf returns the effective capabilities of a process. known is false if they cannot be read.
func capabilitiesOf(pid string) (c capabilities, known bool) {
	status, _ := os.ReadFile("/proc/" + pid + "/status") // an empty text is not known
	return parseCapabilities(string(status))
}

func parseCapabilities(status string) (c capabilities, known bool) {
	_, mask, _ := strings.Cut(status, "CapEff:")
	_, err := fmt.Sscanf(mask, "%x", &c)
	if c&capSysAdmin != 0 {
		c |= capBPF
	}
	return c, err == nil
}

// A feature is a part of a configuration that uses capabilities.
type feature struct {
	name     string
	uses     capabilities
	required capabilities // it has no fallback without these
}

// featuresOf returns the features of a configuration that use capabilities, for a process that has some.
func featuresOf(cfg *config.Config, have capabilities) (all []feature) {
	add := func(used bool, f feature) {
		if used && !slices.Contains(all, f) {
			all = append(all, f)
		}
	}
	const network = capNetAdmin | capNetRaw
	add(cfg.Cluster != nil && len(cfg.Cluster.Addresses) > 0, feature{"virtual IPs", network, network})
	add(cfg.HasServicePools(), feature{name: "Kubernetes Services", uses: network})
	add(cfg.BGP != nil, feature{name: "BGP", uses: network})
	transparent := feature{name: "keepClientAddress", uses: network}
	if have&network == 0 { // either is enough
		transparent.required = capNetAdmin
	}
	uses := cfg.EntryPointUses()
	firstUnprivileged := Sysctl("net.ipv4.ip_unprivileged_port_start")
	for _, name := range control.SortedKeys(cfg.EntryPoints) {
		e := cfg.EntryPoints[name]
		port := int(e.Listen().First)
		add(uses[name].Nftables, feature{name: "kernel forwarding", uses: network})
		add(uses[name].Offloads, feature{name: "offloading", uses: network | capBPF})
		add(e.KeepClientAddress, transparent)
		add(port > 0 && port < firstUnprivileged, feature{name: "privileged ports", uses: capNetBindService})
	}
	return all
}

// needsRawPings reports whether a plan has a ping check, and this process's group may not send pings.
func needsRawPings(p *plan.Plan) bool {
	for _, s := range p.Services {
		if s.Pool == nil || s.Pool.Check == nil || s.Pool.Check.Kind != "ping" {
			continue
		}
		fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.IPPROTO_ICMP)
		if err == nil {
			_ = syscall.Close(fd)
		}
		return err != nil
	}
	return false
}

// RequireCapabilities returns an error if this process lacks a capability without which a configuration cannot work.
func RequireCapabilities(cfg *config.Config) error {
	have, known := capabilitiesOf("self")
	if !known || have&(capNetAdmin|capNetRaw) == capNetAdmin|capNetRaw {
		return nil
	}
	return checkFeatures(featuresOf(cfg, have), have, 0)
}

// KeepCapabilities is RequireCapabilities for a process that replaces another. It also returns an error if only the
// replaced process has a capability that the configuration uses. Otherwise an upgrade would silently switch to a
// fallback, or leave a program that cannot start again.
func KeepCapabilities(cfg *config.Config, p *plan.Plan, replaced int) error {
	have, known := capabilitiesOf("self")
	if !known {
		return nil
	}
	features := featuresOf(cfg, have)
	if needsRawPings(p) {
		features = append(features, feature{name: "ping checks", uses: capNetRaw})
	}
	had, _ := capabilitiesOf(strconv.Itoa(replaced))
	return checkFeatures(features, have, had)
}

// checkFeatures returns an error if a process lacks a capability that is required, or that its predecessor had.
func checkFeatures(features []feature, have, had capabilities) error {
	var missing, grant capabilities
	var affected []string
	for _, f := range features {
		needed := f.required | (f.uses & had)
		if needed&^have != 0 {
			affected = append(affected, f.name)
		}
		missing |= needed &^ have
		grant |= needed | (f.uses & (have | capNetBindService | capBPF)) // setcap replaces all capabilities of a file
	}
	if missing == 0 {
		return nil
	}
	program, _ := os.Executable() // the command is useful without it
	names := missing.names()
	added := (missing | (grant & capBPF &^ have)).names()
	return fmt.Errorf("weir lacks %s, which it needs for %s\n"+
		"run it as root, or after each installation of the program: sudo setcap %s=+ep %s\n"+
		"with systemd, weir check --host prints the drop-in to install; in a container, use --user root%s",
		strings.ToUpper(strings.Join(names, ", ")), strings.Join(affected, " and "),
		strings.Join(grant.names(), ","), program,
		strings.ReplaceAll(strings.ToUpper(strings.Join(added, "")), "CAP_", " --cap-add "))
}
