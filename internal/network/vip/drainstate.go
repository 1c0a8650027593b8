package vip

import (
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"

	"github.com/weirlb/weir/internal/network/sweep"
)

// drainState is this host's part in draining the connections that predate the last move of an address. The calls that
// change it do not overlap for one address.
type drainState struct {
	supported bool
	draining  bool // this host serves the connections, and another host answers for the address
	hasRules  bool // the address has a forwarding table
	unchecked bool // this host forwards packets, and sawForwarded has not been called yet
}

// drainOf returns the state of an address, and its interface or nil.
func (n *interfaces) drainOf(a Address) (drainState, *link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.drains[a.IP], n.linkOf(a)
}

func (n *interfaces) setDrain(a Address, state drainState) {
	n.mu.Lock()
	defer n.mu.Unlock()
	state.supported = true
	n.drains[a.IP] = state
}

func (n *interfaces) listRules() {
	n.tables = make(map[nftables.TableFamily][]string)
	_ = n.rules.use(func(c *nftables.Conn) error { // a process that may not list tables has none
		all, err := c.ListTables()
		for _, t := range all {
			n.tables[t.Family] = append(n.tables[t.Family], t.Name)
		}
		return err
	})
}

// hadTable reports whether listRules has found a table for an address.
func (n *interfaces) hadTable(family nftables.TableFamily, ip netip.Addr) bool {
	return slices.Contains(n.tables[family], tableOf(ip))
}

func (n *interfaces) prepare(a Address) (err error) {
	n.warnIfUnrouted(a)
	if !a.canDrain() {
		return nil
	}
	if !n.tested[a.IP.BitLen()] { // a dry run shows whether the kernel has all required features
		at := net.Interface{Index: loopbackIndex, Name: "lo", HardwareAddr: make(net.HardwareAddr, len(macAddr{}))}
		err = errors.Join(n.rules.forwardToPrevious(a.IP, at, macAddr{}, nil), n.rules.muteARP(a.IP))
	}
	left := n.hadTable(nftables.TableFamilyNetdev, a.IP) || n.hadTable(nftables.TableFamilyARP, a.IP)
	if left || !n.tested[a.IP.BitLen()] {
		err = errors.Join(err, n.rules.removeForwarding(a.IP), n.rules.unmuteARP(a.IP))
	}
	if err != nil {
		return explainEPERM(err)
	}
	n.tested[a.IP.BitLen()] = true
	n.setDrain(a, drainState{})
	return nil
}

func (n *interfaces) resume(a Address) kernelState {
	present, leased := n.has(a.IP)
	_, l := n.drainOf(a)
	if !present || !leased || l == nil {
		return stateNone
	}
	n.mu.Lock()
	answers := slices.ContainsFunc(n.present[a.IP], func(b netlink.Addr) bool { return b.LinkIndex == l.Index })
	n.mu.Unlock()
	switch {
	case !n.hadTable(nftables.TableFamilyNetdev, a.IP):
	case !a.canDrain(): // the new configuration does not need the rules
		_ = errors.Join(n.rules.removeForwarding(a.IP), n.rules.unmuteARP(a.IP))
	case answers:
		n.setDrain(a, drainState{hasRules: true})
		return stateForwarding
	default:
		n.setDrain(a, drainState{draining: true, hasRules: true})
		return stateDraining
	}
	if answers {
		return stateOwned
	}
	return stateNone
}

func (n *interfaces) mac(a Address) macAddr {
	if state, l := n.drainOf(a); l != nil && state.supported && a.canDrain() {
		return macOf(l.HardwareAddr)
	}
	return macAddr{}
}

func (n *interfaces) hasRules(a Address) bool {
	state, _ := n.drainOf(a)
	return state.hasRules
}

func (n *interfaces) take(a Address, previous macAddr, flows []Flow) (err error) {
	state, l := n.drainOf(a)
	if !state.supported || l == nil || previous == (macAddr{}) {
		return n.stopForwarding(a)
	}
	var open []sweep.Socket
	if state.draining && a.Translated {
		open, err = n.translated.At(a.IP)
	} else if state.draining {
		open, err = n.sockets.At(a.IP)
	}
	err = errors.Join(err, n.rules.forwardToPrevious(a.IP, l.Interface, previous, open))
	err = errors.Join(err, n.rules.forwardFlows(a.IP, l.Interface, previous, flows))
	if state.draining {
		err = errors.Join(err, n.rules.unmuteARP(a.IP))
	}
	n.setDrain(a, drainState{hasRules: true, unchecked: true})
	return err
}

// stopForwarding removes all rules of an address.
func (n *interfaces) stopForwarding(a Address) error {
	state, _ := n.drainOf(a)
	if !state.hasRules {
		return nil
	}
	n.setDrain(a, drainState{})
	err := n.rules.removeForwarding(a.IP)
	if state.draining {
		err = errors.Join(err, n.rules.unmuteARP(a.IP))
	}
	return err
}

// drain moves the address to the loopback interface. That stops NDP replies for it, but not ARP replies.
func (n *interfaces) drain(a Address) error {
	state, l := n.drainOf(a)
	if !state.supported || l == nil {
		return errNoInterface
	}
	n.setDrain(a, drainState{draining: true, hasRules: true})
	if err := errors.Join(n.rules.recordSenders(a.IP, l.Interface), n.rules.muteARP(a.IP)); err != nil {
		return err
	}
	if err := n.assign(a, Lease); err != nil {
		return err
	}
	return n.remove(a, func(index int) bool { return index != loopbackIndex })
}

func (n *interfaces) sawForwarded(a Address, other macAddr) (bool, error) {
	if state, _ := n.drainOf(a); state.unchecked { // the first packets arrived before the previous owner recorded any
		n.setDrain(a, drainState{hasRules: true})
		return false, n.rules.clearRecorded(a.IP)
	}
	return n.rules.hasRecorded(a.IP, other)
}

func (n *interfaces) release(a Address) error {
	return errors.Join(n.remove(a, func(int) bool { return true }), n.stopForwarding(a))
}
