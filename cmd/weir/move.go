package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

func newMove() *cobra.Command {
	var api adminClient
	cmd := &cobra.Command{
		Use:   "move ADDRESS NODE",
		Short: "Move a virtual address to another node",
		Long: `Move a virtual address of the cluster to another node, and wait until that has it. No new connection is refused meanwhile. The former
node serves open connections for up to a minute, and then resets them. "weir members" shows which node has which address.`,
		Example: `  weir move 192.0.2.10 lb-2`,
		Args:    argCount(2, 2),
	}
	api.addTo(cmd, false)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return api.call(cmd, func(ctx context.Context, c *admin.Client) error {
			if err := c.Move(ctx, admin.Move{Address: args[0], Node: args[1], By: operator()}); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s is on %s\n", args[0], args[1])
			return nil
		})
	}
	return cmd
}
