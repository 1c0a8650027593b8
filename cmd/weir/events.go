package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

func newEvents() *cobra.Command {
	var filter admin.HistoryFilter
	var span window
	cmd := newView(&cobra.Command{
		Use:   "events",
		Short: "List recent events, such as failed servers and reloads",
		Long: `List events with their causes, oldest first: servers that went up or down, changes of a primary, moves
of virtual IPs, reloads and overrides. Events survive restarts and upgrades.

With --all-nodes, ask every node of the cluster and print one timeline in local time. The command
names the nodes whose events are missing, and those whose clocks differ.

With --follow, keep printing new events, also after an upgrade or a restart of weir. With -o json,
each event is then one line.`,
		Example: `  weir events --since 12h --all-nodes
  weir events --service orders --kind backend-down,ejected`,
	}, func(ctx context.Context, c *admin.Client) ([]admin.Event, error) {
		events, err := c.Events(ctx, filter)
		return latest(&span, events, func(e admin.Event) time.Time { return e.Time }), err
	})
	addHistoryFlags(cmd, &filter)
	cmd.Flags().StringVar(&filter.Kind, "kind", "", "only these `kinds`, separated by commas")
	span.addFlags(cmd)
	allNodes := cmd.Flags().Bool("all-nodes", false, "merge the events of all nodes of the cluster")
	follow, list := cmd.Flags().BoolP("follow", "f", false, "keep printing new events until interrupted"), cmd.RunE
	cmd.Flags().BoolVarP(follow, "watch", "w", false, "same as --follow")
	cmd.Flags().Lookup("watch").Hidden = true
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := span.parse()
		filter.MaxAge = span.maxAge
		switch {
		case err != nil:
			return usage(cmd, err)
		case *follow && (span.until != "" || span.limit > 0):
			return usage(cmd, errors.New("--follow prints new events: omit --until and --limit"))
		case *follow && *allNodes:
			return usage(cmd, errors.New("--follow covers one node: omit --all-nodes"))
		case *follow:
			return followEvents(cmd, &filter)
		case *allNodes:
			return printTimeline(cmd, &filter, &span)
		}
		return list(cmd, args)
	}
	return cmd
}

func newErrors() *cobra.Command {
	var filter admin.HistoryFilter
	var span window
	var cmd *cobra.Command
	cmd = newView(&cobra.Command{
		Use:   "errors",
		Short: "List recent failed requests and connections with their causes",
		Long: `List the last 200 failed requests, connections and UDP flows, oldest first. Each has its cause and,
if possible, a hint that names the setting to change. The reason "server error" means that the server
itself responded with a 5xx status.

Each event loop records one failure per reason per second, and MORE counts the rest. Limits are
recorded for each entrypoint. With -o json, "record" contains the access log record, even if the
access log is off.`,
		Example: `  weir errors
  weir errors --client 203.0.113.9
  weir errors --service orders -o json`,
	}, func(ctx context.Context, c *admin.Client) ([]admin.Failure, error) {
		clients, err := (&admin.ConnectionFilter{Client: flagValue(cmd, "client")}).ClientNetwork()
		if err = cmp.Or(err, span.parse()); err != nil {
			return nil, usage(cmd, err)
		}
		failures, err := c.Failures(ctx, filter)
		failures = slices.DeleteFunc(failures, func(f admin.Failure) bool {
			return cmp.Or(flagValue(cmd, "entrypoint"), f.Entrypoint) != f.Entrypoint ||
				cmp.Or(flagValue(cmd, "reason"), f.Reason) != f.Reason ||
				(span.maxAge > 0 && span.now.Sub(f.Time) > span.maxAge)
		})
		if clients.IsValid() {
			failures = failuresOf(cmd, failures, clients)
		}
		if err == nil && len(failures) == 0 && !onAllNodes(cmd) {
			mentionOwners(ctx, c, cmd)
		}
		return latest(&span, failures, func(f admin.Failure) time.Time { return f.Time }), err
	})
	addHistoryFlags(cmd, &filter)
	span.addFlags(cmd)
	cmd.Flags().String("entrypoint", "", "only the entrypoint with this `name`")
	cmd.Flags().String("reason", "", "only this `reason`, as in the access log")
	cmd.Flags().String("client", "", "only clients with this IP `address`, or in a network such as 10.0.0.0/8")
	return cmd
}

// failuresOf returns the failures of the clients in a network. It prints a note if further failures may be theirs.
func failuresOf(cmd *cobra.Command, all []admin.Failure, clients netip.Prefix) []admin.Failure {
	var unknown uint64
	all = slices.DeleteFunc(all, func(f admin.Failure) bool {
		client, _ := netip.ParseAddrPort(f.Client) // a failure on a shared socket has no client
		if clients.Contains(client.Addr().Unmap().WithZone("")) {
			return false
		}
		unknown += f.Omitted()
		return true
	})
	if unknown > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: weir has counted %s without recording the client; see the access log\n",
			count(int64(unknown), "other failure"))
	}
	return all
}

// mentionOwners prints a note if only other nodes have virtual IPs.
func mentionOwners(ctx context.Context, c *admin.Client, cmd *cobra.Command) {
	members, _ := c.Members(ctx) // fails without a cluster
	if note := standbyNote(members); note != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "note: "+note)
	}
}

// standbyNote says where the clients are if only other nodes have virtual IPs. Otherwise it returns "".
func standbyNote(members []admin.Member) string {
	var owners []string
	for _, m := range members {
		if len(m.Addresses) == 0 {
			continue
		}
		if m.Self {
			return ""
		}
		owners = append(owners, printable(m.Name))
	}
	if len(owners) == 0 {
		return ""
	}
	return "this node has no virtual IP; add --all-nodes to include the clients of " + firstOf(owners, 3)
}

func addHistoryFlags(cmd *cobra.Command, f *admin.HistoryFilter) {
	cmd.Flags().StringVar(&f.Service, "service", "", "only this service")
	cmd.Flags().StringVar(&f.Protocol, "protocol", "", "only this protocol: tcp, udp or http")
	cmd.Flags().StringVar(&f.Backend, "server", "", "only the server with this `address` or name")
}
