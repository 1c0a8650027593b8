package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
)

const watchInterval = 2 * time.Second

type runFunc = func(*cobra.Command, []string) error

// inspection gives a command that only reads the arguments that all such commands have: names instead of filters,
// --node, --all-nodes and --watch. A command may have its own --all-nodes, and --follow or --once instead of --watch.
func inspection(cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.String("node", "", "ask the node with this `name` instead")
	if flags.Lookup("all-nodes") == nil {
		flags.Bool("all-nodes", false, "ask every node of the cluster")
		cmd.RunE = onEachNode(cmd.RunE)
	}
	if flags.Lookup("follow") == nil && flags.Lookup("once") == nil {
		watch := flags.BoolP("watch", "w", false, "repeat every two seconds until interrupted")
		flags.BoolVarP(watch, "follow", "f", false, "same as --watch")
		flags.Lookup("follow").Hidden = true
		cmd.RunE = repeatedIf(watch, cmd.RunE)
	}
	if flags.Lookup("protocol") != nil {
		cmd.RunE = withNames(cmd.Args, cmd.RunE)
		cmd.Use += " [NAME...]"
		cmd.Args = cobra.ArbitraryArgs
	}
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if onAllNodes(cmd) && flags.Changed("node") {
			return usage(cmd, errors.New("use either --node or --all-nodes"))
		}
		return nil
	}
	return cmd
}

func isInspection(cmd *cobra.Command) bool { return cmd.Flag("node") != nil }

// withNames turns the arguments that name something into filters. check judges the other arguments.
func withNames(check cobra.PositionalArgs, run runFunc) runFunc {
	return func(cmd *cobra.Command, args []string) error {
		var others []string
		for _, name := range args {
			flag, err := fetch(cmd, func(c *admin.Client, ctx context.Context) (string, error) {
				return filterFor(ctx, c, cmd, name)
			})
			switch {
			case err != nil && cmd.HasSubCommands(): // probably a mistyped subcommand
				others = append(others, name)
			case err != nil:
				return err
			case flag != "":
				_ = cmd.Flags().Set(flag, name) // fails only for an unknown flag
			case slices.Contains([]string{"list", "ls", "show"}, name):
			case hintForVerb(cmd, name) != "":
				return usage(cmd, fmt.Errorf("%q names nothing to select: %s", name, hintForVerb(cmd, name)))
			case cmd.HasSubCommands():
				others = append(others, name)
			default:
				return usage(cmd, fmt.Errorf(`%q names nothing to select; see "weir services" and "weir servers"`, name))
			}
		}
		if err := check(cmd, others); err != nil {
			return err
		}
		return run(cmd, others)
	}
}

// filterFor returns the first of a command's unused flags for which a name is a value, or "".
func filterFor(ctx context.Context, c *admin.Client, cmd *cobra.Command, name string) (string, error) {
	services, err := c.Services(ctx)
	if err != nil {
		return "", err
	}
	servers, serversErr := c.Backends(ctx, "", "")
	entrypoints, entrypointsErr := c.Entrypoints(ctx)
	members, _ := c.Members(ctx) // fails without a cluster
	fits := map[string]bool{
		"service":    slices.ContainsFunc(services, func(s admin.Service) bool { return s.Name == name }),
		"server":     slices.ContainsFunc(servers, func(s admin.Backend) bool { return isCalled(&s, name) }),
		"entrypoint": slices.ContainsFunc(entrypoints, func(e admin.Entrypoint) bool { return e.Name == name }),
		"node":       findMember(members, name) != nil && !onAllNodes(cmd),
		"client":     isIP(name),
	}
	for _, flag := range []string{"service", "server", "entrypoint", "node", "client"} {
		if fits[flag] && cmd.Flag(flag) != nil && flagValue(cmd, flag) == "" {
			return flag, nil
		}
	}
	return "", errors.Join(serversErr, entrypointsErr)
}

// onEachNode implements --all-nodes. It prints a section for each node, or a JSON object with a key for each.
func onEachNode(run runFunc) runFunc {
	return func(cmd *cobra.Command, args []string) error {
		if !onAllNodes(cmd) {
			return run(cmd, args)
		}
		members, err := fetchMembers(cmd)
		if hasStatus(err, http.StatusNotFound) { // no cluster
			members, err = []admin.Member{{Name: "self", Self: true}}, nil
		}
		if err != nil {
			return err
		}
		results, failed := make(map[string]json.RawMessage), false
		for _, m := range members {
			result, err := runOn(&m, run, cmd, args)
			if len(result) > 0 {
				results[m.Name] = result
			}
			failed = report(err, cmd.ErrOrStderr()) != exitOK || failed
		}
		if err := printResult(cmd, results, ""); err != nil || !failed {
			return err
		}
		return reportedError{}
	}
}

// runOn runs a command on one node. With -o json, it returns the output instead of printing it.
func runOn(m *admin.Member, run runFunc, cmd *cobra.Command, args []string) (json.RawMessage, error) {
	if !m.Self {
		_ = cmd.Flags().Set("node", m.Name) // fails only for an unknown flag
		defer func() { _ = cmd.Flags().Set("node", "") }()
	}
	out := cmd.OutOrStdout()
	if !wantsJSON(cmd) {
		fmt.Fprintln(out, screenOf(out).paint(bold, "== "+printable(m.Name)+" =="))
		defer fmt.Fprintln(out)
		return nil, run(cmd, args)
	}
	var result bytes.Buffer
	cmd.SetOut(&result)
	defer cmd.SetOut(out)
	err := run(cmd, args)
	return result.Bytes(), err
}

// repeatedIf implements --watch. It waits for a weir that restarts, but fails if the first request fails.
func repeatedIf(watch *bool, run runFunc) runFunc {
	return func(cmd *cobra.Command, args []string) error {
		out := cmd.OutOrStdout()
		for first := true; *watch; first = false {
			if screenOf(out).width > 0 {
				fmt.Fprint(out, cursorHome+clearBelow)
			}
			err := run(cmd, args)
			if first && err != nil && !errors.Is(err, reportedError{}) {
				return err
			}
			report(err, cmd.ErrOrStderr())
			if _, err := fmt.Fprintln(out); err != nil || backoff.Sleep(cmd.Context(), watchInterval) != nil {
				return err
			}
		}
		return run(cmd, args)
	}
}
