package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

func newMove() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "move [ADDRESS] [NODE]",
		Short: "Move a virtual IP to another node",
		Long: `Move a virtual IP to another node, and wait until that node owns it. NODE alone moves all virtual IPs
to that node, and ADDRESS alone moves the address to any other node. "weir drain NODE" moves all
virtual IPs away from a node.

No new connection is refused during the move. The previous owner serves its open connections until
they end or it stops. "weir cluster nodes" shows the owners.`,
		Example: "  weir cluster move 192.0.2.10 lb-2",
		Args:    argCount(1, 2),
	}
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			return moveByName(cmd, args[0])
		}
		move, err := moveToAny(cmd, args[0], args[1:])
		if err != nil {
			return err
		}
		return printResult(cmd, move, "%s is on %s\n", move.Address, move.Node)
	}
	return cmd
}

// retryDuringUpgrade repeats a request for up to callTimeout while an upgrade suspends it.
func retryDuringUpgrade(request func() error) error {
	began := time.Now()
	for {
		err := request()
		if !hasStatus(err, http.StatusServiceUnavailable) || time.Since(began) >= callTimeout {
			return err
		}
		time.Sleep(drainPoll)
	}
}

func fetchMembers(cmd *cobra.Command) (members []admin.Member, err error) {
	err = retryDuringUpgrade(func() error {
		members, err = fetch(cmd, (*admin.Client).Members)
		return err
	})
	return members, err
}

// moveByName moves all virtual IPs to a node, or one virtual IP away from its owner.
func moveByName(cmd *cobra.Command, name string) error {
	members, err := fetchMembers(cmd)
	if err != nil {
		return err
	}
	var all []admin.VirtualAddress
	for _, m := range members {
		for _, a := range m.Addresses {
			if a.Address == name {
				return moveAll(cmd, []admin.VirtualAddress{a}, nodesExcept(members, m.Name))
			}
		}
		all = append(all, m.Addresses...)
	}
	switch node := findMember(members, name); {
	case node == nil:
		return fmt.Errorf("%q is neither a node nor a virtual IP with an owner (see weir cluster nodes)", name)
	case len(all) == 0:
		return errors.New("no node has a virtual IP (see weir status)")
	case len(node.Addresses) == len(all):
		fmt.Fprintf(cmd.ErrOrStderr(), "%[1]s already has all virtual IPs; to move them away, run \"weir drain %[1]s\"\n", name)
	}
	return moveAll(cmd, all, []string{name})
}

func findMember(members []admin.Member, name string) *admin.Member {
	if i := slices.IndexFunc(members, func(m admin.Member) bool { return m.Name == name }); i >= 0 {
		return &members[i]
	}
	return nil
}

// nodesExcept returns the other live nodes, the node with the fewest virtual IPs first.
func nodesExcept(members []admin.Member, name string) (nodes []string) {
	byLoad := func(a, b admin.Member) int { return len(a.Addresses) - len(b.Addresses) }
	for _, m := range slices.SortedStableFunc(slices.Values(members), byLoad) {
		if m.Name != name && m.State == "alive" {
			nodes = append(nodes, m.Name)
		}
	}
	return nodes
}

// moveToAny moves an address to the first node that can take it.
func moveToAny(cmd *cobra.Command, address string, nodes []string) (move admin.Move, failed error) {
	if len(nodes) == 0 {
		return move, fmt.Errorf("cannot move %s: no other node is running (see weir status)", address)
	}
	for _, node := range nodes {
		move = admin.Move{Address: address, Node: node, By: operator()}
		err := retryDuringUpgrade(func() error {
			return call(cmd, func(ctx context.Context, c *admin.Client) error { return c.Move(ctx, move) })
		})
		if !hasStatus(err, http.StatusUnprocessableEntity) {
			return move, err
		}
		failed = errors.Join(failed, err)
	}
	return move, failed
}

// moveAll moves addresses until a move fails, and prints the completed moves.
func moveAll(cmd *cobra.Command, addresses []admin.VirtualAddress, nodes []string) (failed error) {
	moves := []admin.Move{}
	var text strings.Builder
	for _, a := range addresses {
		move, err := moveToAny(cmd, a.Address, nodes)
		if err != nil {
			failed = err
			break
		}
		moves = append(moves, move)
		fmt.Fprintf(&text, "%s is on %s\n", move.Address, move.Node)
	}
	return errors.Join(failed, printResult(cmd, moves, "%s", text.String()))
}

// drainNode handles the error of a drain or an undrain. If the only argument names a node rather than a service or a
// server, a drain moves that node's virtual IPs away. Other errors are returned unchanged.
func drainNode(cmd *cobra.Command, args []string, err error) error {
	if len(args) != 1 || !hasStatus(err, http.StatusNotFound) {
		return err
	}
	members, _ := fetchMembers(cmd) // fails without a cluster
	node := findMember(members, args[0])
	switch {
	case node == nil:
		return err
	case cmd.Name() == "undrain":
		return fmt.Errorf(`node %[1]s needs no undrain; to give it the virtual IPs, run "weir cluster move %[1]s"`, node.Name)
	case cmd.Flags().Changed("over") || cmd.Flags().Changed("wait"):
		return fmt.Errorf("--over and --wait do not apply to a node; to end its connections, stop weir on %s", node.Name)
	case !slices.ContainsFunc(members, func(m admin.Member) bool { return len(m.Addresses) > 0 }):
		return fmt.Errorf("no node has a virtual IP; to drain %s and withdraw its BGP routes, stop weir there", node.Name)
	}
	if err := moveAll(cmd, node.Addresses, nodesExcept(members, node.Name)); err != nil {
		return err
	}
	return confirmDrained(cmd, node.Name)
}

// confirmDrained checks that no virtual IP has moved to a node while its addresses were moving away.
func confirmDrained(cmd *cobra.Command, name string) error {
	members, err := fetchMembers(cmd)
	if err != nil {
		return err
	}
	if node := findMember(members, name); node != nil && len(node.Addresses) > 0 {
		return fmt.Errorf("%s has received %s during the drain; repeat the command", name, node.Addresses[0].Address)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s has no virtual IP; until you stop it, it serves its open connections and "+
		"remains a standby\n", name)
	return nil
}
