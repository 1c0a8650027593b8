package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

func newPrimary() *cobra.Command {
	var api adminClient
	cmd := &cobra.Command{
		Use:   "primary SERVICE BACKEND",
		Short: "Choose the primary of a database service",
		Long: `Choose the primary of a service that has a health check with role: primary, on all nodes. Use it when several servers claim the
role, or when the last primary is lost and you accept an earlier one. "weir status" shows such conflicts.

The server must accept writes already: weir promotes nothing. Other servers that claim the role lose their sessions, and get no
connections until they have been replicas. Later failovers proceed as usual.`,
		Example:           `  weir primary orders 10.0.0.1:5432`,
		Args:              argCount(2, 2),
		ValidArgsFunction: completeTarget,
	}
	api.addTo(cmd, true)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return api.call(cmd, func(ctx context.Context, c *admin.Client) error {
			got, err := c.SetPrimary(ctx, admin.SetPrimary{Service: args[0], Backend: args[1], By: operator()})
			if err != nil {
				return err
			}
			if api.output == "json" {
				return admin.Render(cmd.OutOrStdout(), api.output, got, time.Now())
			}
			fmt.Fprint(cmd.OutOrStdout(), orderResult(args[1]+" is the primary of "+args[0], got))
			return nil
		})
	}
	return cmd
}
