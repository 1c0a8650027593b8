package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// printReloaded prints the result of a reload, with the settings that wait for a restart.
func printReloaded(ctx context.Context, c *admin.Client, cmd *cobra.Command, generation uint64) error {
	result := map[string]any{"generation": generation}
	text := fmt.Sprintf("generation %d is active\n", generation)
	// The reload may have revoked this client's access, which must not fail the command.
	if status, err := c.Status(ctx); err == nil {
		for _, p := range status.Problems {
			if p.Code == "restart-needed" {
				result["restartNeeded"] = p.Reason
				text += p.Reason + ": " + p.Hint + "\n"
			}
		}
	}
	return printResult(cmd, result, "%s", text)
}
