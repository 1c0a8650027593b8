package weirtest

import (
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
)

// Fault selects the packets that are lost. The zero value selects all.
type Fault struct {
	Protocol string // udp or tcp; empty: all protocols
	Port     int    // source or destination port; 0: any. With a port, only UDP and TCP are affected
	Percent  int    // percentage of these packets, chosen at random; 0: all
}

// faults numbers the nftables tables.
var faults atomic.Int64

// Lose drops packets to h from the given hosts, or from all if there are none. It returns a function that ends the fault,
// which may be called repeatedly. Several faults can be active. Senders get no error, and packets to other hosts are not
// affected.
func (h *Host) Lose(f Fault, from ...*Host) (end func()) {
	h.t.Helper()
	// Packets are dropped on arrival: if a host drops them when sending, its kernel returns an error to the sender.
	table := fmt.Sprintf("weirtest%d", faults.Add(1))
	var rules strings.Builder
	fmt.Fprintf(&rules, "table inet %s {\n chain arriving {\n  type filter hook prerouting priority -300;\n", table)
	for _, match := range f.matches() {
		for _, sender := range senders(from) {
			fmt.Fprintf(&rules, "  iifname eth0 %s %s drop\n", sender, match)
		}
	}
	rules.WriteString(" }\n}\n")
	h.nft(rules.String())
	var once sync.Once
	return func() {
		h.t.Helper()
		once.Do(func() { h.nft("delete table inet " + table + "\n") })
	}
}

// senders returns an nftables expression for the packets of each host.
func senders(from []*Host) []string {
	if len(from) == 0 {
		return []string{""}
	}
	var all []string
	for _, h := range from {
		all = append(all, "ip saddr "+h.Addr.String())
	}
	return all
}

// matches returns nftables expressions for the packets of a fault. None matches twice, which would double the loss.
func (f Fault) matches() []string {
	all := []string{""}
	switch {
	case f.Port != 0 && f.Protocol == "":
		all = []string{
			fmt.Sprintf("meta l4proto { tcp, udp } th dport %d", f.Port),
			fmt.Sprintf("meta l4proto { tcp, udp } th dport != %d th sport %d", f.Port, f.Port),
		}
	case f.Port != 0:
		all = []string{
			fmt.Sprintf("%s dport %d", f.Protocol, f.Port),
			fmt.Sprintf("%s dport != %d %s sport %d", f.Protocol, f.Port, f.Protocol, f.Port),
		}
	case f.Protocol != "":
		all = []string{"meta l4proto " + f.Protocol}
	}
	if f.Percent != 0 {
		for i := range all {
			all[i] += fmt.Sprintf(" numgen random mod 100 < %d", f.Percent)
		}
	}
	return all
}

// Part drops packets between hosts of different groups, in both directions. It returns a function that ends the fault,
// which may be called repeatedly.
func (n *Network) Part(f Fault, groups ...[]*Host) (heal func()) {
	n.t.Helper()
	var ends []func()
	for i, group := range groups {
		var others []*Host
		for j, other := range groups {
			if j != i {
				others = append(others, other...)
			}
		}
		if len(others) == 0 {
			continue
		}
		for _, h := range group {
			ends = append(ends, h.Lose(f, others...))
		}
	}
	return func() {
		for _, end := range ends {
			end()
		}
	}
}

// Among drops packets between all of the given hosts.
func (n *Network) Among(f Fault, hosts ...*Host) (heal func()) {
	n.t.Helper()
	var groups [][]*Host
	for _, h := range hosts {
		groups = append(groups, []*Host{h})
	}
	return n.Part(f, groups...)
}

// nft changes the nftables rules of the host.
func (h *Host) nft(rules string) {
	h.t.Helper()
	path, args := h.command(Tool(h.t, "nft"), "-f", "-")
	cmd := exec.Command(path, args...)
	cmd.Stdin = strings.NewReader(rules)
	if out, err := cmd.CombinedOutput(); err != nil {
		h.t.Fatalf("nft on %s: %v\n%s%s", h.Name, err, out, rules)
	}
}
