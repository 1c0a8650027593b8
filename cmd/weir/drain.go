package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

func newDrain() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drain SERVICE [SERVER]",
		Short: "Stop sending new traffic to a server or service",
		Long: `Stop sending new connections, requests and UDP flows to a server or service. Open connections
continue. SERVER alone drains it in all services. The name of a node moves its virtual IPs away.

With --over, weir closes open connections gradually over that time, so that their clients do not all
reconnect at once. Requests in flight may finish. With --wait, the command returns when no
connections are left on any node and you can stop the server. It fails if it cannot ask a node.
For a node, --wait returns when that node has no connections.

With activeStandby or Galera, a drain of the active server is a switchover, if another server is
usable: weir closes the open connections at once. With --over, they first get up to 0.7 of holdFor
to end, while new clients wait.

` + overrideHelp,
		Example: `  weir drain orders 10.0.0.1:5432
  weir drain orders
  weir drain orders 10.0.0.1:5432 --over 5m --wait`,
		Args: argCount(1, 2),
	}
	addTargetFlags(cmd)
	over := cmd.Flags().Duration("over", 0,
		"`time` over which to close open connections, such as 5m; 0 leaves them open")
	wait := cmd.Flags().Bool("wait", false, "return when no connections are left")
	expiry := cmd.Flags().Duration("for", 0, "refused, with a command line that ends the drain")
	cmd.Flags().Lookup("for").Hidden = true
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("for") {
			return refuseTimedDrain(cmd, args, *expiry)
		}
		if *over < 0 {
			return usage(cmd, errors.New("--over must not be negative"))
		}
		targets, err := findTargets(cmd, args)
		if err != nil {
			return err
		}
		drain := admin.Order{Drain: new(true), Over: *over}
		for _, t := range targets {
			err := retryDuringUpgrade(func() error { return applyOverride(cmd, t, drain, "drained "+t.String()) })
			if err != nil {
				return drainNode(cmd, args, err)
			}
		}
		if *wait {
			return waitUntilDrained(cmd, targets, drain)
		}
		return nil
	}
	return cmd
}

func newUndrain() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "undrain SERVICE [SERVER]",
		Short: "Resume sending traffic to a server or service",
		Long: `End the drain of a server or service. The two are independent: a server stays drained while either
drain is active. SERVER alone ends its drain in all services.

` + overrideHelp,
		Example: `  weir undrain orders 10.0.0.1:5432
  weir undrain orders`,
		Args: argCount(1, 2),
	}
	addTargetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		targets, err := findTargets(cmd, args)
		for _, t := range targets {
			if err == nil {
				err = applyOverride(cmd, t, admin.Order{Drain: new(false)}, "undrained "+t.String())
			}
		}
		return drainNode(cmd, args, err)
	}
	return cmd
}

const (
	drainPoll     = 250 * time.Millisecond
	drainProgress = 10 * time.Second // time between progress messages
	drainPatience = 5 * time.Second  // how long a node may be unreachable, as during its upgrade
	drainSkew     = 2 * time.Second  // how much later than this node another one may close its last connections
)

// waitUntilDrained waits until no node has connections to the targets. With direct server return, a node cannot count
// its connections, but has closed them at the end of a timed drain.
func waitUntilDrained(cmd *cobra.Command, targets []target, drain admin.Order) error {
	end := time.Now().Add(drain.Over + drainSkew)
	confirmed, completeAt := false, time.Now()
	for reported := time.Now(); ; time.Sleep(drainPoll) {
		nodes, err := countActive(cmd, targets)
		if err == nil {
			err = checkStillDrained(cmd, targets)
		}
		if err != nil {
			return err
		}
		uncounted := slices.ContainsFunc(nodes, isUncounted)
		if uncounted && drain.Over == 0 {
			return fmt.Errorf("the drain is active, but %w: check for open connections on the server, "+
				"or add --over to end them at a deadline", errUncounted)
		}
		closing := uncounted && time.Now().Before(end)
		incomplete := nodes.err()
		if incomplete == nil {
			completeAt = time.Now()
		}
		switch {
		case closing || slices.ContainsFunc(nodes, isKnownBusy):
			if time.Since(reported) >= drainProgress {
				reported = time.Now()
				progress := count(nodes.total(), "connection") + " left"
				if closing {
					progress = "waiting for the deadline: " + errUncounted.Error()
				}
				fmt.Fprintln(cmd.ErrOrStderr(), progress)
			}
		case incomplete != nil:
			if time.Since(completeAt) >= drainPatience {
				return fmt.Errorf("the drain is active, but connections may be left: %w", incomplete)
			}
		case confirmed:
			fmt.Fprintln(cmd.ErrOrStderr(), "no connections are left")
			return nil
		default: // count again, because a node may open connections until it has the drain
			if err := checkConfirmed(cmd, targets, drain); err != nil {
				return err
			}
			confirmed = true
		}
	}
}

// countActive returns the number of connections, requests and flows that each target has on each node.
func countActive(cmd *cobra.Command, targets []target) (all nodeCounts, err error) {
	for _, t := range targets {
		nodes, err := fetch(cmd, func(c *admin.Client, ctx context.Context) ([]admin.NodeConnections, error) {
			return c.ActiveByNode(ctx, t.service, t.protocol, t.server)
		})
		if err != nil {
			return nil, err
		}
		all = append(all, nodes...)
	}
	return all, nil
}

// checkStillDrained returns an error if someone has ended the drain of a target.
func checkStillDrained(cmd *cobra.Command, targets []target) error {
	overrides, err := fetch(cmd, (*admin.Client).Orders)
	for _, t := range targets {
		if err == nil && !slices.ContainsFunc(overrides, func(o admin.StandingOrder) bool {
			return o.Drained && t.matches(o.Service, o.Protocol, o.Backend) && sameAddress(o.Backend, t.server)
		}) {
			err = fmt.Errorf("the drain of %s was ended by weir undrain, or its service was renamed", t)
		}
	}
	return err
}

// checkConfirmed returns an error if a node has not confirmed the drain, and so may still have connections. Sending the
// same drain again changes nothing, but returns the nodes that have it.
func checkConfirmed(cmd *cobra.Command, targets []target, drain admin.Order) error {
	for _, t := range targets {
		result, err := sendOverride(cmd, t, drain)
		if err != nil {
			return err
		}
		if len(result.Missing) > 0 {
			return fmt.Errorf("%s may still have connections to %s: the drain is not confirmed there",
				strings.Join(result.Missing, ", "), t)
		}
	}
	return nil
}
