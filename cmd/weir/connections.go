package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

func newConnections() *cobra.Command {
	closeCmd := &cobra.Command{
		Use:   "close [ID...]",
		Short: "Close connections, UDP flows and HTTP requests",
		Long:  "Close the connections, UDP flows and HTTP requests that match all filters, after a confirmation.",
		Example: `  weir connections close --client 203.0.113.9
  weir connections close --service orders --older-than 1h --yes`,
		RunE: closeConnections,
	}
	addConnectionFilters(closeCmd)
	addCloseFlags(closeCmd)
	cmd := newConnectionList()
	cmd.AddCommand(closeCmd)
	return cmd
}

// newConns returns the earlier form of "weir connections", which has --kill instead of a subcommand.
func newConns() *cobra.Command {
	cmd := newConnectionList()
	addCloseFlags(cmd)
	kill, list := cmd.Flags().Bool("kill", false, `same as "weir connections close"`), cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *kill {
			return closeConnections(cmd, args)
		}
		return list(cmd, args)
	}
	return cmd
}

func newConnectionList() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "connections [ID...]",
		Short: "List or close open connections, UDP flows and HTTP requests",
		Long: `List the open connections, UDP flows and HTTP requests that match all filters. weir keeps serving
traffic while it collects the list, so anything that starts or ends during that time may be missing.`,
		Example: `  weir connections --service orders --sort age
  weir connections --client 10.0.0.0/8 --older-than 1h`,
		Args: cobra.ArbitraryArgs,
	}
	addConnectionFilters(cmd)
	sort := cmd.Flags().String("sort", "bytes", "sort `order`: bytes (most first) or age (oldest first)")
	limit := cmd.Flags().Int("limit", 100, "maximum `number` of rows, up to 1000")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		list, matching, err := findConnections(cmd, args, *sort, *limit)
		if err == nil {
			err = printTable(cmd, list)
		}
		if err == nil && matching > len(list) && !wantsJSON(cmd) {
			fmt.Fprintf(cmd.OutOrStdout(), "%d of %d; see --limit and the filters\n", len(list), matching)
		}
		return err
	}
	return cmd
}

func addConnectionFilters(cmd *cobra.Command) {
	addAdminFlags(cmd)
	addFilters(cmd, "service", "protocol", "server", "entrypoint")
	cmd.Flags().String("kind", "", "only this `kind`: connection, flow or request")
	cmd.Flags().String("client", "", "only clients with this IP `address`, or in a network such as 10.0.0.0/8")
	cmd.Flags().Duration("older-than", 0, "only those open for at least this `time`, such as 10m")
}

func addCloseFlags(cmd *cobra.Command) {
	cmd.Flags().Bool("all", false, "allow closing all connections, without IDs or filters")
	cmd.Flags().BoolP("yes", "y", false, "skip the confirmation")
}

func connectionFilter(cmd *cobra.Command, ids []string) admin.ConnectionFilter {
	age, _ := cmd.Flags().GetDuration("older-than") // fails only for an unknown flag
	t := filterOf(cmd)
	return admin.ConnectionFilter{
		IDs: ids, Service: t.service, Protocol: t.protocol, Backend: t.server, MinAge: age.Seconds(),
		Kind: flagValue(cmd, "kind"), Client: flagValue(cmd, "client"), Entrypoint: flagValue(cmd, "entrypoint"),
	}
}

// findConnections returns up to limit connections that match the filters, and how many match in total.
func findConnections(cmd *cobra.Command, ids []string, sort string,
	limit int) (list []admin.Connection, total int, err error) {
	if connectionFilter(cmd, ids).MinAge < 0 {
		return nil, 0, usage(cmd, errors.New("--older-than must not be negative"))
	}
	err = call(cmd, func(ctx context.Context, c *admin.Client) error {
		list, total, err = c.Connections(ctx, connectionFilter(cmd, ids), sort, limit)
		if err == nil && total == 0 {
			return checkNames(ctx, c, cmd)
		}
		return err
	})
	return list, total, err
}

func closeConnections(cmd *cobra.Command, ids []string) error {
	all := flagValue(cmd, "all") == "true"
	if filter := connectionFilter(cmd, ids); filter.IsEmpty() && !all {
		return usage(cmd, errors.New("name IDs or a filter, or use --all to close every connection"))
	}
	_, matching, err := findConnections(cmd, ids, "bytes", 1)
	if err != nil {
		return err
	}
	if flagValue(cmd, "yes") != "true" {
		fmt.Fprintf(cmd.ErrOrStderr(), "close %s? [y/N] ", count(matching, "connection"))
		reply, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // no reply means no
		if reply = strings.ToLower(strings.TrimSpace(reply)); reply != "y" && reply != "yes" {
			return errors.New("nothing was closed; enter y, or use --yes")
		}
	}
	return call(cmd, func(ctx context.Context, c *admin.Client) error {
		request := admin.CloseConnections{ConnectionFilter: connectionFilter(cmd, ids), All: all, By: operator()}
		result, err := c.CloseConnections(ctx, request)
		if err != nil {
			return err
		}
		return printResult(cmd, result, "closed %s\n", count(result.Closed, "connection"))
	})
}
