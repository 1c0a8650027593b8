package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
)

func newApply() *cobra.Command {
	var api adminClient
	var want admin.Apply
	var trial time.Duration
	cmd := &cobra.Command{
		Use:   "apply FILE|DIR...",
		Short: "Try a configuration on one node, then give it to all",
		Long: `Show what a configuration changes, try it on a node that has clients, and then activate it on all nodes of the cluster.
If more requests fail than before, the node rolls the configuration back, the reason is printed, and the exit code is 1.
Ctrl-C during the trial rolls it back too.

The configuration files of the nodes stay as they are, and are ignored until they change.`,
		Example: `  weir apply --dry-run new.yaml
  weir apply new.yaml --trial 30s`,
		Args: argCount(1, 1000),
	}
	api.addTo(cmd, false)
	cmd.Flags().BoolVar(&want.DryRun, "dry-run", false, "only show what would change")
	cmd.Flags().BoolVar(&want.Confirmed, "yes", false, "apply it even if it takes away most routers or servers")
	cmd.Flags().DurationVar(&trial, "trial", admin.DefaultTrial, "how long one node tries it, at most 10m; 0 = not at all")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		cfg, err := config.Load(args...)
		if err != nil {
			return err
		}
		for _, t := range cfg.Texts() {
			want.Texts = append(want.Texts, admin.ConfigText{File: t.File, Data: t.Data})
		}
		seconds := trial.Seconds()
		want.TrialSeconds, want.By = &seconds, operator()
		api.timeout = trial + 4*callTimeout
		return api.call(cmd, func(ctx context.Context, c *admin.Client) error {
			preview := want
			preview.DryRun, preview.Confirmed = true, true
			changes, err := c.Apply(ctx, preview)
			if err != nil {
				return err
			}
			showChanges(cmd.OutOrStdout(), &changes.Changes)
			preview.Confirmed = want.Confirmed // a removal that needs --yes is refused here, after its list and before the trial
			if _, err := c.Apply(ctx, preview); err != nil || want.DryRun {
				return err
			}
			if trial > 0 {
				fmt.Fprintf(cmd.OutOrStdout(), "trying it for %s\n", trial)
			}
			done, err := c.Apply(ctx, want)
			if err != nil {
				return err
			}
			return showApplied(cmd.OutOrStdout(), done)
		})
	}
	return cmd
}

func showChanges(out io.Writer, c *admin.ConfigChanges) {
	if len(c.Added)+len(c.Changed)+len(c.Removed) == 0 {
		fmt.Fprintln(out, "no changes")
	}
	for _, part := range []struct {
		sign  string
		names []string
	}{{"+", c.Added}, {"~", c.Changed}, {"-", c.Removed}} {
		for _, name := range part.names {
			fmt.Fprintln(out, part.sign, name)
		}
	}
	if len(c.Rerouted) > 0 {
		fmt.Fprintln(out, "of the requests of the last 5 minutes, these would go elsewhere:")
	}
	for _, line := range c.Rerouted {
		fmt.Fprintf(out, "  %q\n", line)
	}
}

// showApplied prints which nodes have a configuration. It returns an error if one has not taken it.
func showApplied(out io.Writer, done *admin.Applied) error {
	fmt.Fprintf(out, "configuration %s is in force, generation %d\n", done.Hash[:min(len(done.Hash), 12)], done.Generation)
	if done.Warning != "" {
		fmt.Fprintln(out, "warning:", done.Warning)
	}
	var missing []error
	for _, n := range done.Nodes {
		if n.Error != "" {
			missing = append(missing, fmt.Errorf("failed on node %s: %s", n.Node, n.Error))
			continue
		}
		fmt.Fprintf(out, "node %s has it too\n", n.Node)
	}
	return errors.Join(missing...)
}
