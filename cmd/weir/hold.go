package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
)

const (
	// maxHold is the maximum of --for.
	maxHold = time.Hour
	// holdPoll is how often "weir hold" asks whether anything is still under way.
	holdPoll = 100 * time.Millisecond
)

func newHold() *cobra.Command {
	var api adminClient
	var protocol string
	length := 30 * time.Second
	cmd := &cobra.Command{
		Use:   "hold SERVICE",
		Short: "Let new clients of a service wait",
		Long: `Let new connections and requests of a service wait in its queue, and wait until those under way have ended. Then its servers can
restart, and "weir release" lets the clients in: they notice a slow moment, no error. New UDP flows get no answer meanwhile.

The hold ends by itself after --for. If something is still under way then, the command fails. In a cluster, all nodes hold the service.`,
		Example: `  weir hold shop
  weir hold orders --for 2m`,
		Args: argCount(1, 1),
	}
	api.addTo(cmd, true)
	cmd.Flags().DurationVar(&length, "for", length, "when the hold ends by itself, at most 1h")
	addHoldFlags(cmd, &protocol)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if length <= 0 || length > maxHold {
			return usage(cmd, fmt.Errorf("--for %v: use a time up to %v", length, maxHold))
		}
		api.timeout = length + callTimeout
		return api.call(cmd, func(ctx context.Context, c *admin.Client) error {
			held, err := c.Hold(ctx, admin.Hold{Service: args[0], Protocol: protocol, For: length, By: operator()})
			if err != nil {
				return err
			}
			if api.output == "table" {
				fmt.Fprint(cmd.OutOrStdout(), heldText(held, length))
			}
			if held, err = waitUntilIdle(ctx, c, held); err != nil {
				return err
			}
			if api.output == "json" {
				return admin.Render(cmd.OutOrStdout(), api.output, held, time.Now())
			}
			fmt.Fprintln(cmd.OutOrStdout(), "nothing is under way")
			return nil
		})
	}
	return cmd
}

func newRelease() *cobra.Command {
	var api adminClient
	var protocol string
	cmd := &cobra.Command{
		Use:     "release SERVICE",
		Short:   "End a hold",
		Long:    `End "weir hold": the clients that wait get a server, in the order in which they came.`,
		Example: `  weir release shop`,
		Args:    argCount(1, 1),
	}
	api.addTo(cmd, false)
	addHoldFlags(cmd, &protocol)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return api.call(cmd, func(ctx context.Context, c *admin.Client) error {
			held, err := c.Hold(ctx, admin.Hold{Service: args[0], Protocol: protocol, By: operator()})
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "released %s%s", held.Service, confirmations(held))
			return nil
		})
	}
	return cmd
}

func addHoldFlags(cmd *cobra.Command, protocol *string) {
	cmd.Flags().StringVar(protocol, "protocol", "", "protocol of the service, needed if several have one of this name: tcp, udp or http")
	addServiceCompletion(cmd)
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return completeTarget(cmd, args, typed)
	}
}

func heldText(h *admin.Held, length time.Duration) string {
	return fmt.Sprintf("new clients of %s wait, for %v at most%s", h.Service, length, confirmations(h))
}

// confirmations returns the end of a line that says how many nodes follow an order, and a line with those that do not.
func confirmations(h *admin.Held) string {
	text := fmt.Sprintf(" (acked %d/%d)\n", len(h.Nodes), len(h.Nodes)+len(h.Missing))
	if len(h.Missing) > 0 {
		text += fmt.Sprintf("not confirmed by %s: each node confirms once it is reachable, and if its release knows this order\n", strings.Join(h.Missing, ", "))
	}
	return text
}

// waitUntilIdle waits until nothing is under way in a held service, at any node that has confirmed the hold.
func waitUntilIdle(ctx context.Context, c *admin.Client, held *admin.Held) (*admin.Held, error) {
	for {
		open := openAt(held)
		if open == "" {
			return held, nil
		}
		if err := backoff.Sleep(ctx, holdPoll); err != nil {
			return nil, err
		}
		all, err := c.Holds(ctx)
		if err != nil {
			return nil, err
		}
		service, protocol := held.Service, held.Protocol
		held = nil
		for i := range all {
			if all[i].Service == service && all[i].Protocol == protocol {
				held = &all[i]
			}
		}
		if held == nil {
			return nil, errors.New("the hold has ended, and connections or requests are still under way: " + open)
		}
	}
}

// openAt says how much is under way at which node, empty if nothing is.
func openAt(h *admin.Held) string {
	var open []string
	for _, n := range h.Nodes {
		if n.Open > 0 {
			open = append(open, fmt.Sprintf("%d at %s", n.Open, n.Name))
		}
	}
	return strings.Join(open, ", ")
}
