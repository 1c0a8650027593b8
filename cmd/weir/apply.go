package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
)

// rolloutTimeout limits the wait until all nodes have a configuration, not counting its trial.
const rolloutTimeout = 4 * callTimeout

const confirmRemovalUsage = "accept a configuration that removes most routers or servers"

func newReload() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reload",
		Short: "Reload the configuration files of a running weir",
		Long: `Reload the configuration files and wait for the result. If they are invalid, the command prints the
errors and exits with 1, and the active configuration stays unchanged. It also names the changed
settings that wait for a restart.

A configuration that removes most routers or servers, such as an empty file, needs --yes.

` + localHelp,
		Args: noArgs,
	}
	addAdminFlags(cmd)
	addPIDFlag(cmd)
	yes := cmd.Flags().Bool("yes", false, confirmRemovalUsage)
	dryRun := cmd.Flags().Bool("dry-run", false, "only show what would change; it needs a login like other commands")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *dryRun {
			return previewReload(cmd)
		}
		if err := resolvePID(cmd); err != nil {
			return err
		}
		timeout := callTimeout
		if cmd.Flags().Changed("pid") { // a trial can take minutes, and systemd has its own limit
			timeout = time.Hour
		}
		return callWithin(cmd, timeout, func(ctx context.Context, c *admin.Client) error {
			done, err := c.ReloadResult(ctx, admin.ReloadOptions{Confirmed: *yes})
			if err != nil {
				return err
			}
			text := fmt.Sprintf("generation %d is active\n", done.Generation)
			if done.RestartNeeded != "" {
				text += done.RestartNeeded + "\n"
			}
			return printResult(cmd, done, "%s", text)
		})
	}
	return cmd
}

func previewReload(cmd *cobra.Command) error {
	if cmd.Flags().Changed("pid") {
		return usage(cmd, errors.New("--dry-run needs the admin endpoint: omit --pid"))
	}
	preview, err := fetch(cmd, (*admin.Client).PreviewReload)
	if err != nil {
		return err
	}
	text := formatChanges(&preview.Changes)
	if text == noChanges {
		text += `By default, a saved file takes effect at once. To preview a change, edit a copy, and run "weir config diff COPY".` + "\n"
	}
	if preview.Warning != "" {
		text += "warning: " + printable(preview.Warning) + "\n"
	}
	return printResult(cmd, preview, "%s", text)
}

func newApply() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "apply FILE|DIR...",
		Short: "Try a configuration on one node, then activate it on all nodes",
		Long: `Show what a configuration changes, try it on a node that has clients, and then activate it on all
nodes. If more requests fail than before, the node rolls back, and the command prints the reason and
exits with 1. Ctrl-C during the trial also rolls back.

The nodes' configuration files are not edited. weir ignores them until they change.`,
		Example: `  weir config apply --dry-run new.yaml
  weir config apply new.yaml --trial 30s`,
		Args: argCount(1, 1000),
	}
	addAdminFlags(cmd)
	var want admin.Apply
	cmd.Flags().BoolVar(&want.DryRun, "dry-run", false, "only show what would change")
	cmd.Flags().BoolVar(&want.Confirmed, "yes", false, confirmRemovalUsage)
	trial := cmd.Flags().Duration("trial", admin.DefaultTrial,
		"`time` to try it on one node, at most 10m; 0 skips the trial")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cfg, err := config.Load(args...)
		if err != nil {
			return err
		}
		for _, t := range cfg.Texts() {
			want.Texts = append(want.Texts, admin.ConfigText{File: t.File, Data: t.Data})
		}
		want.TrialSeconds, want.By = new(trial.Seconds()), signature(cmd)
		progress := cmd.OutOrStdout()
		if wantsJSON(cmd) {
			progress = cmd.ErrOrStderr()
		}
		return callWithin(cmd, *trial+rolloutTimeout, func(ctx context.Context, c *admin.Client) error {
			preview := want
			preview.DryRun, preview.Confirmed = true, true
			result, err := c.Apply(ctx, preview)
			if err != nil {
				return err
			}
			fmt.Fprint(progress, formatChanges(&result.Changes))
			// A removal that needs --yes is refused here, after the list of changes and before the trial.
			preview.Confirmed = want.Confirmed
			if _, err := c.Apply(ctx, preview); err != nil {
				return err
			}
			if want.DryRun {
				return printResult(cmd, result, "")
			}
			if *trial > 0 {
				fmt.Fprintf(progress, "trying it for %s\n", *trial)
			}
			if result, err = c.Apply(ctx, want); err != nil {
				return err
			}
			return printApplied(cmd, result)
		})
	}
	return cmd
}

const noChanges = "no changes\n"

func formatChanges(c *admin.ConfigChanges) string {
	var b strings.Builder
	for i, names := range [][]string{c.Added, c.Changed, c.Removed} {
		for _, name := range names {
			fmt.Fprintf(&b, "%c %s\n", "+~-"[i], name)
		}
	}
	if b.Len() == 0 {
		b.WriteString(noChanges)
	}
	if len(c.Rerouted) > 0 {
		b.WriteString("these requests from the last 5 minutes would be routed differently:\n")
	}
	for _, line := range c.Rerouted {
		fmt.Fprintf(&b, "  %q\n", line)
	}
	return b.String()
}

// printApplied prints the nodes on which a configuration is active. It returns an error for the other nodes, and if the
// configuration will not survive a restart.
func printApplied(cmd *cobra.Command, result *admin.Applied) error {
	text := fmt.Sprintf("configuration %.12s is active, generation %d\n", result.Hash, result.Generation)
	var errs []error
	if result.Warning != "" {
		errs = append(errs, errors.New("the configuration is not stored: "+result.Warning))
	}
	for _, n := range result.Nodes {
		if n.Error != "" {
			errs = append(errs, fmt.Errorf("failed on node %s: %s", n.Node, n.Error))
		} else {
			text += "also active on node " + n.Node + "\n"
		}
	}
	return errors.Join(append(errs, printResult(cmd, result, "%s", text))...)
}

func newConfigHistory() *cobra.Command {
	return newView(&cobra.Command{
		Use:   "history",
		Short: "List the recent configurations of a running weir",
		Long: `List the last 20 active configurations, newest first. CHANGE counts added, changed and removed
objects. "weir config rollback NUMBER" restores a configuration.`,
	}, func(ctx context.Context, c *admin.Client) ([]admin.ConfigRecord, error) { return c.History(ctx) })
}

func newRollback() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rollback [NUMBER]",
		Short: "Restore an earlier configuration on all nodes",
		Long: `Restore the previous configuration on all nodes, or the one with a number from
"weir config history".

The nodes' configuration files are not edited. weir ignores them until they change.`,
		Example: `  weir config rollback
  weir config rollback 3`,
		Args: argCount(0, 1),
	}
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		want := admin.Rollback{By: signature(cmd)}
		if len(args) == 1 {
			var err error
			if want.Number, err = strconv.Atoi(args[0]); err != nil || want.Number < 1 {
				return usage(cmd, fmt.Errorf("%q is not the number of a configuration", args[0]))
			}
		}
		return callWithin(cmd, rolloutTimeout, func(ctx context.Context, c *admin.Client) error {
			result, err := c.Rollback(ctx, want)
			if err != nil {
				return err
			}
			return printApplied(cmd, result)
		})
	}
	return cmd
}
