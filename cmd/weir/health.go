package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// healthTimeout is shorter than the time that container runtimes allow for a check.
const healthTimeout = 5 * time.Second

func newHealth() *cobra.Command {
	var api adminClient
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check whether weir is ready",
		Long: `Check whether a running weir is ready, by /readyz of its admin endpoint, and print the reasons if it is not.
The reasons need read access. The command is meant for health checks of containers.

Exit codes: 0 ready, 1 not ready or no answer within 5 seconds, 2 wrong command line.`,
		Example: "  weir health",
		Args:    noArgs,
	}
	api.addTo(cmd, false)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return api.call(cmd, func(ctx context.Context, c *admin.Client) error {
			ctx, cancel := context.WithTimeout(ctx, healthTimeout)
			defer cancel()
			reasons, err := c.Ready(ctx)
			switch {
			case err != nil:
				// Not wrapped: Docker reserves exit codes above 1.
				return fmt.Errorf("%v", err)
			case len(reasons) > 0:
				return fmt.Errorf("not ready: %s", strings.Join(reasons, "\nnot ready: "))
			}
			fmt.Fprintln(cmd.OutOrStdout(), "ready")
			return nil
		})
	}
	return cmd
}
