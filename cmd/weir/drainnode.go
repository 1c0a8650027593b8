package main

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// drainQuietTime is how long a drained node must receive no address. It exceeds the usual time of a slow move.
const drainQuietTime = 2 * time.Second

// drainNode handles the error of a drain or an undrain. If the only argument names a node rather than a service or a
// server, a drain moves that node's virtual IPs away. Other errors are returned unchanged.
func drainNode(cmd *cobra.Command, args []string, err error) error {
	if len(args) != 1 || !hasStatus(err, http.StatusNotFound) {
		return err
	}
	members, _ := fetchMembers(cmd) // fails without a cluster
	node := findMember(members, args[0])
	switch {
	case node == nil && cmd.Name() == "undrain":
		return fmt.Errorf(`%w; for a server that was removed, use its address from "weir overrides"`, err)
	case node == nil:
		return err
	case cmd.Name() == "undrain":
		return fmt.Errorf(`node %[1]s needs no undrain; to give it the virtual IPs, run "weir cluster move %[1]s"`, node.Name)
	case cmd.Flags().Changed("over"):
		return fmt.Errorf("--over does not apply to a node; use --wait, or end its connections by stopping weir on %s", node.Name)
	case !slices.ContainsFunc(members, func(m admin.Member) bool { return len(m.Addresses) > 0 }):
		return fmt.Errorf("no node has a virtual IP; to drain %s and withdraw its BGP routes, stop weir there", node.Name)
	}
	batch := newMoveBatch(cmd)
	if err := batch.finish(evacuate(batch, members, node.Name)); err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s has no virtual IP; until you stop it, it serves its open connections and "+
		"remains a standby\n", node.Name)
	if flagValue(cmd, "wait") == "true" {
		return waitForIdleNode(cmd, node.Name)
	}
	return nil
}

// waitForIdleNode waits until a node has no connections to servers.
func waitForIdleNode(cmd *cobra.Command, name string) error {
	for reported := time.Now(); ; time.Sleep(drainPoll) {
		nodes, err := countActive(cmd, []target{{}})
		nodes = slices.DeleteFunc(nodes, func(n admin.NodeConnections) bool { return n.Node != name })
		if err == nil && slices.ContainsFunc(nodes, isUncounted) {
			err = errUncounted
		}
		if err = cmp.Or(err, nodes.err()); err != nil {
			return fmt.Errorf("connections may be left: %w", err)
		}
		if nodes.total() == 0 {
			fmt.Fprintln(cmd.ErrOrStderr(), "no connections are left")
			return nil
		}
		if time.Since(reported) >= drainProgress {
			reported = time.Now()
			fmt.Fprintln(cmd.ErrOrStderr(), count(nodes.total(), "connection"), "left")
		}
	}
}

// evacuate moves the addresses of a node away, including addresses that arrive meanwhile. The node from which such an
// address comes is probably being drained too, so it gets no further address.
func evacuate(batch *moveBatch, members []admin.Member, name string) (err error) {
	targets := nodesExcept(members, name)
	var quietTime time.Duration
	if len(targets) > 1 {
		quietTime = drainQuietTime
	}
	owners := make(map[string]string) // by address: the last known owner other than the drained node
	addresses := addressesOf(members, name)
	for {
		for _, other := range targets {
			for _, a := range addressesOf(members, other) {
				owners[a.Address] = other
			}
		}
		before := len(batch.done)
		if err := batch.move(addresses, targets); err != nil {
			return err
		}
		for _, move := range batch.done[before:] {
			owners[move.Address] = move.Node
		}
		members, err = awaitArrival(batch.cmd, name, quietTime)
		addresses = addressesOf(members, name)
		if err != nil || len(addresses) == 0 {
			return err
		}
		for _, a := range addresses {
			targets = slices.DeleteFunc(targets, func(target string) bool { return target == owners[a.Address] })
		}
		if len(targets) == 0 {
			return fmt.Errorf("%s has received %s during the drain; repeat the command", name, addresses[0].Address)
		}
	}
}

// awaitArrival returns the members as soon as a node has an address, or after the timeout.
func awaitArrival(cmd *cobra.Command, name string, timeout time.Duration) ([]admin.Member, error) {
	began := time.Now()
	for {
		members, err := fetchMembers(cmd)
		if err != nil || len(addressesOf(members, name)) > 0 || time.Since(began) >= timeout {
			return members, err
		}
		time.Sleep(drainPoll)
	}
}

func addressesOf(members []admin.Member, name string) []admin.VirtualAddress {
	if node := findMember(members, name); node != nil {
		return node.Addresses
	}
	return nil
}
