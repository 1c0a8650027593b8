package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

func newConnections() *cobra.Command {
	closeCmd := &cobra.Command{
		Use:   "close [ID...]",
		Short: "Close connections, UDP flows and HTTP requests",
		Long: "Close the connections, UDP flows and HTTP requests that match all filters, after a confirmation.\n" +
			"A database may finish a running query before it notices that its client is gone.",
		Example: `  weir connections close --client 203.0.113.9
  weir connections close --service orders --older-than 1h --yes`,
		RunE: closeConnections,
	}
	addConnectionFilters(closeCmd)
	addCloseFlags(closeCmd)
	cmd := newConnectionList()
	cmd.AddCommand(withReason(closeCmd))
	return cmd
}

func newConnectionList() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "connections [ID...]",
		Short: "List or close open connections, UDP flows and HTTP requests",
		Long: `List the open connections, UDP flows and HTTP requests that match all filters. weir keeps serving
traffic while it collects the list, so anything that starts or ends during that time may be missing.

IDLE is the time since data last moved in either direction. It is unknown for requests, HTTP/3, and
what the kernel forwards or offloads. --sort idle considers the 1000 oldest matches.`,
		Example: `  weir connections --service orders --sort age
  weir connections --client 10.0.0.0/8 --older-than 1h
  weir connections --all-nodes --source-port 41234`,
		Args: cobra.ArbitraryArgs,
	}
	addConnectionFilters(cmd)
	sort := cmd.Flags().String("sort", "bytes", "sort `order`: bytes (most first), age (oldest first) or idle (longest first)")
	limit := cmd.Flags().Int("limit", 100, "maximum `number` of rows, up to 1000")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		found, err := findSorted(cmd, args, *sort, *limit)
		if err != nil {
			return err
		}
		if err := printTable(cmd, found.list); err != nil {
			return err
		}
		if matching := found.covered.total(); matching > len(found.list) && !wantsJSON(cmd) {
			fmt.Fprintf(cmd.OutOrStdout(), "%d of %d; see --limit and the filters\n", len(found.list), matching)
		}
		found.mentionOthers(cmd)
		if len(found.list) == 0 {
			mentionFlowless(cmd)
		}
		if err := found.covered.err(); err != nil {
			return fmt.Errorf("the list may be incomplete: %w", err)
		}
		return nil
	}
	return cmd
}

func addConnectionFilters(cmd *cobra.Command) {
	addAdminFlags(cmd)
	addFilters(cmd, "service", "protocol", "server", "entrypoint")
	cmd.Flags().String("kind", "", "only this `kind`: connection, flow or request")
	cmd.Flags().String("client", "", "only clients with this IP `address`, or in a network such as 10.0.0.0/8")
	cmd.Flags().Duration("older-than", 0, "only those open for at least this `time`, such as 10m")
	cmd.Flags().Int("source-port", 0, "only those that the server sees with this client `port`")
	cmd.Flags().Bool("all-nodes", false, "include the other nodes of the cluster")
}

func addCloseFlags(cmd *cobra.Command) {
	cmd.Flags().Bool("all", false, "allow closing all connections, without IDs or filters")
	cmd.Flags().BoolP("yes", "y", false, "skip the confirmation")
}

func connectionFilter(cmd *cobra.Command, ids []string) admin.ConnectionFilter {
	age, _ := cmd.Flags().GetDuration("older-than") // fails only for an unknown flag
	port, _ := cmd.Flags().GetInt("source-port")
	t := filterOf(cmd)
	return admin.ConnectionFilter{
		IDs: ids, Service: t.service, Protocol: t.protocol, Backend: t.server, MinAge: age.Seconds(), SourcePort: port,
		Kind: flagValue(cmd, "kind"), Client: flagValue(cmd, "client"), Entrypoint: flagValue(cmd, "entrypoint"),
	}
}

type foundConnections struct {
	list            []admin.Connection
	covered, others nodeCounts // the nodes to which the command applies, and the rest
}

func (f foundConnections) mentionOthers(cmd *cobra.Command) {
	if f.others.total() > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "other nodes have matching connections: %s; add --all-nodes to include them\n", f.others)
	}
	if err := f.others.err(); err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: other nodes may have matching connections: %v\n", err)
	}
}

func onAllNodes(cmd *cobra.Command) bool { return flagValue(cmd, "all-nodes") == "true" }

// maxListed is the most connections that the admin API lists.
const maxListed = 1000

// findSorted is like findConnections, but can also sort by idle time. The admin API cannot, because that takes system
// calls for every connection.
func findSorted(cmd *cobra.Command, ids []string, sort string, limit int) (foundConnections, error) {
	if limit < 1 || limit > maxListed {
		return foundConnections{}, fmt.Errorf("--limit must be from 1 to %d; add filters to see other connections", maxListed)
	}
	if sort != "idle" {
		return findConnections(cmd, ids, sort, limit)
	}
	found, err := findConnections(cmd, ids, "age", maxListed)
	if found.covered.total() > maxListed {
		fmt.Fprintf(cmd.ErrOrStderr(), "only the %d oldest matches were sorted; add filters to see others\n", maxListed)
	}
	idle := func(c admin.Connection) float64 { return *cmp.Or(c.IdleSeconds, new(-1.0)) }
	slices.SortStableFunc(found.list, func(a, b admin.Connection) int { return cmp.Compare(idle(b), idle(a)) })
	found.list = found.list[:min(len(found.list), limit)]
	return found, err
}

// findConnections returns up to limit connections that match the filters, and how many match on each node.
func findConnections(cmd *cobra.Command, ids []string, sort string, limit int) (found foundConnections, err error) {
	q := admin.ConnectionQuery{
		ConnectionFilter: connectionFilter(cmd, ids), ByAge: sort == "age", Limit: limit, AllNodes: onAllNodes(cmd),
	}
	if q.MinAge < 0 {
		return found, usage(cmd, errors.New("--older-than must not be negative"))
	}
	if sort != "bytes" && sort != "age" {
		return found, fmt.Errorf("sort %q is none of bytes, age, idle", sort)
	}
	err = call(cmd, func(ctx context.Context, c *admin.Client) error {
		q.Backend = filterOf(cmd).server // call has replaced a name
		report, err := connectionsToHost(ctx, c, filterOf(cmd), q)
		found.list = report.Connections
		for _, n := range report.Nodes {
			if n.Self || q.AllNodes {
				found.covered = append(found.covered, n)
			} else {
				found.others = append(found.others, n)
			}
		}
		if err == nil && nodeCounts(report.Nodes).total() == 0 {
			return checkNames(ctx, c, cmd)
		}
		return err
	})
	return found, err
}

// connectionsToHost is like Client.ConnectionsByNode, but the filter's server may be a host with several servers.
func connectionsToHost(ctx context.Context, c *admin.Client, filter target,
	q admin.ConnectionQuery) (all admin.ConnectionReport, err error) {
	addresses, err := filter.addresses(ctx, c)
	if err != nil {
		return all, err
	}
	for _, q.Backend = range addresses {
		part, err := c.ConnectionsByNode(ctx, q)
		if err != nil || len(addresses) == 1 {
			return part, err
		}
		all.Connections = append(part.Connections, all.Connections...)
		all.Nodes = nodeCounts(all.Nodes).add(part.Nodes)
	}
	slices.SortStableFunc(all.Connections, func(a, b admin.Connection) int {
		if q.ByAge {
			return cmp.Compare(b.Seconds, a.Seconds)
		}
		return cmp.Compare(b.BytesIn+b.BytesOut, a.BytesIn+a.BytesOut)
	})
	all.Connections = all.Connections[:min(len(all.Connections), q.Limit)]
	return all, nil
}

func closeConnections(cmd *cobra.Command, ids []string) error {
	all := flagValue(cmd, "all") == "true"
	if filter := connectionFilter(cmd, ids); filter.IsEmpty() && !all {
		return usage(cmd, errors.New("name IDs or a filter, or use --all to close every connection"))
	}
	found, err := findConnections(cmd, ids, "bytes", 1)
	if err != nil {
		return err
	}
	found.mentionOthers(cmd)
	if flagValue(cmd, "yes") != "true" {
		fmt.Fprintf(cmd.ErrOrStderr(), "close %s? [y/N] ", count(found.covered.total(), "connection"))
		reply, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // no reply means no
		if reply = strings.ToLower(strings.TrimSpace(reply)); reply != "y" && reply != "yes" {
			return errors.New("nothing was closed; enter y, or use --yes")
		}
	}
	return call(cmd, func(ctx context.Context, c *admin.Client) error {
		request := admin.CloseConnections{
			ConnectionFilter: connectionFilter(cmd, ids), All: all, By: signature(cmd), AllNodes: onAllNodes(cmd),
		}
		result, err := c.CloseConnections(ctx, request)
		if err != nil {
			return err
		}
		return printResult(cmd, result, "closed %s\n", count(result.Closed, "connection"))
	})
}
