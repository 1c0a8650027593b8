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
	"github.com/weirlb/weir/internal/backoff"
)

const (
	maxHold  = time.Hour
	holdPoll = 100 * time.Millisecond // time between checks for connections and requests in flight
)

func newHold() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "hold SERVICE",
		Short: "Make new clients of a service wait, for example during a restart",
		Long: `Queue the new connections and requests of a service, and wait until those in flight have finished.
You can then restart its servers and run "weir release". New clients wait, up to their own timeout.
New UDP flows get no response during a hold.

A hold neither pauses nor moves open TCP connections. Pooled connections count as in flight even
when idle, and fail when their server stops. For a PostgreSQL switchover without errors, run
PgBouncer in front of weir and pause it instead.

The hold ends automatically after --for. If anything is still in flight then, the command fails. In
a cluster, the hold applies to all nodes, and the command fails if it cannot ask one of them.`,
		Example: `  weir hold shop
  weir hold orders --for 2m`,
		Args: argCount(1, 1),
	}
	addTargetFlags(cmd)
	length := cmd.Flags().Duration("for", 30*time.Second, "`time` after which the hold ends automatically, at most 1h")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *length <= 0 || *length > maxHold {
			return usage(cmd, fmt.Errorf("--for %v: use a time up to %v", *length, maxHold))
		}
		return callWithin(cmd, *length+callTimeout, func(ctx context.Context, c *admin.Client) error {
			hold := admin.Hold{Service: args[0], Protocol: flagValue(cmd, "protocol"), For: *length, By: signature(cmd)}
			held, err := c.Hold(ctx, hold)
			if err != nil {
				return err
			}
			if !wantsJSON(cmd) {
				fmt.Fprintf(cmd.OutOrStdout(),
					"holding %s for up to %v%s", held.Service, *length, holdConfirmations(held))
			}
			if held, err = waitUntilIdle(ctx, c, held); err != nil {
				return err
			}
			return printResult(cmd, held, "nothing is in flight\n")
		})
	}
	return cmd
}

func newRelease() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "release SERVICE",
		Short:   "End a hold",
		Long:    "End a hold. Waiting clients are served in the order of their arrival.",
		Example: "  weir release shop",
		Args:    argCount(1, 1),
	}
	addTargetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return call(cmd, func(ctx context.Context, c *admin.Client) error {
			before, listErr := c.Holds(ctx)
			held, err := c.Hold(ctx, admin.Hold{Service: args[0], Protocol: flagValue(cmd, "protocol"), By: signature(cmd)})
			if err != nil {
				return err
			}
			isSame := func(h admin.Held) bool { return h.Service == held.Service && h.Protocol == held.Protocol }
			if listErr == nil && !slices.ContainsFunc(before, isSame) {
				return printResult(cmd, held, "%s was not held, or its hold had expired%s", held.Service, holdConfirmations(held))
			}
			return printResult(cmd, held, "released %s%s", held.Service, holdConfirmations(held))
		})
	}
	return cmd
}

func holdConfirmations(h *admin.Held) string {
	return confirmations(len(h.Nodes), h.Missing, "runs a version that supports holds")
}

// countInFlight returns what a held service has in flight. The nodes publish their numbers with a delay, so it asks
// them before it returns zero.
func countInFlight(ctx context.Context, c *admin.Client, held *admin.Held) (published nodeCounts, err error) {
	for _, n := range held.Nodes {
		published = append(published, admin.NodeConnections{Node: n.Name, Count: n.Open})
	}
	if published.total() > 0 {
		return published, nil
	}
	return c.ActiveByNode(ctx, held.Service, held.Protocol, "")
}

// waitUntilIdle waits until all nodes have confirmed a hold, and have nothing in flight.
func waitUntilIdle(ctx context.Context, c *admin.Client, held *admin.Held) (*admin.Held, error) {
	for {
		inFlight, err := countInFlight(ctx, c, held)
		switch {
		case err != nil:
			return nil, err
		case inFlight.total() > 0:
		case inFlight.err() != nil:
			return nil, fmt.Errorf("the hold has begun, but connections may be in flight: %w", inFlight.err())
		case len(held.Missing) > 0:
		case slices.ContainsFunc(inFlight, isUncounted):
			return nil, fmt.Errorf("the hold has begun, but %w: check for open connections on the servers", errUncounted)
		default:
			return held, nil
		}
		if err := backoff.Sleep(ctx, holdPoll); err != nil {
			return nil, err
		}
		holds, err := c.Holds(ctx)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(holds, func(h admin.Held) bool {
			return h.Service == held.Service && h.Protocol == held.Protocol
		})
		if i < 0 && inFlight.total() == 0 {
			return nil, errors.New("the hold has ended without a confirmation from " + strings.Join(held.Missing, ", "))
		}
		if i < 0 {
			return nil, errors.New("the hold has ended with connections or requests still in flight: " + inFlight.String())
		}
		held = &holds[i]
	}
}
