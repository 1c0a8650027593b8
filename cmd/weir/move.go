package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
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
they end or it stops, except those that keepConnections moves. "weir cluster nodes" shows the owners.`,
		Example: "  weir cluster move 192.0.2.10 lb-2",
		Args:    argCount(1, 2),
	}
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			return moveByName(cmd, args[0])
		}
		if !isIP(args[0]) && isIP(args[1]) {
			return fmt.Errorf(`the address comes first: run "weir cluster move %s %s"`, args[1], args[0])
		}
		move, err := moveToAny(cmd, args[0], args[1:])
		if err != nil {
			return err
		}
		return printResult(cmd, move, "%s is on %s\n", move.Address, move.Node)
	}
	return cmd
}

func isIP(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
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
	batch := newMoveBatch(cmd)
	var all []admin.VirtualAddress
	for _, m := range members {
		for _, a := range m.Addresses {
			if a.Address == name {
				return batch.finish(batch.move([]admin.VirtualAddress{a}, nodesExcept(members, m.Name)))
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
	return batch.finish(batch.gather(all, name))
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
		move = admin.Move{Address: address, Node: node, By: signature(cmd)}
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

// moveBatch collects the completed moves of a command.
type moveBatch struct {
	cmd  *cobra.Command
	done []admin.Move
}

func newMoveBatch(cmd *cobra.Command) *moveBatch { return &moveBatch{cmd, []admin.Move{}} }

// move moves addresses until a move fails.
func (b *moveBatch) move(addresses []admin.VirtualAddress, nodes []string) error {
	for _, a := range addresses {
		move, err := moveToAny(b.cmd, a.Address, nodes)
		if err != nil {
			return err
		}
		b.done = append(b.done, move)
	}
	return nil
}

// gather moves addresses to a node, and then the addresses that were between two owners when they were listed.
func (b *moveBatch) gather(listed []admin.VirtualAddress, node string) error {
	if err := b.move(listed, []string{node}); err != nil {
		return err
	}
	members, err := fetchMembers(b.cmd)
	if err != nil {
		return err
	}
	var missed []admin.VirtualAddress
	for _, m := range members {
		missed = append(missed, slices.DeleteFunc(m.Addresses, b.hasMoved)...)
	}
	return b.move(missed, []string{node})
}

func (b *moveBatch) hasMoved(a admin.VirtualAddress) bool {
	return slices.ContainsFunc(b.done, func(m admin.Move) bool { return m.Address == a.Address })
}

// finish prints the completed moves, and returns the command's error.
func (b *moveBatch) finish(failed error) error {
	var text strings.Builder
	for _, move := range b.done {
		fmt.Fprintf(&text, "%s is on %s\n", move.Address, move.Node)
	}
	return errors.Join(failed, printResult(b.cmd, b.done, "%s", text.String()))
}
