package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/address"
)

// maxShown is how many problems or notices weir status prints as text.
const maxShown = 20

func newStatus() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show current problems and a summary",
		Long: `Show current problems with their causes, followed by a summary. Held services and draining servers
are listed as notices. Problems change the exit code only with --strict, which suits a cron job. Use
"weir health" in probes.

For a service or a server, show only its problems, followed by its servers.`,
		Args: noArgs,
	}
	addAdminFlags(cmd)
	addFilters(cmd, "service", "protocol", "server")
	strict := cmd.Flags().Bool("strict", false, "exit with 1 if there is a problem")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		r, err := fetch(cmd, (*admin.Client).Status)
		if err != nil {
			return err
		}
		if filterOf(cmd) == (target{}) {
			err = printStatus(cmd, r)
		} else {
			err = printSelectedStatus(cmd, r)
		}
		if err == nil && *strict && len(r.Problems) > 0 {
			return reportedError{}
		}
		return err
	}
	return cmd
}

func printStatus(cmd *cobra.Command, r *admin.Status) error {
	if wantsJSON(cmd) {
		return printJSON(cmd, r)
	}
	text := formatStatus(r, screenOf(cmd.OutOrStdout()))
	width := len(firstLabel.FindString(text))
	members, _ := fetch(cmd, (*admin.Client).Members) // fails without a cluster
	if note := standbyNote(members); note != "" && !onAllNodes(cmd) {
		text = strings.Replace(text, "\n\n", "\nNote: "+note+".\n\n", 1)
	}
	if shared := describeSharedConfig(members); shared != "" {
		text = strings.Replace(text, "\nlast load ", fmt.Sprintf("\n%-*s%s\nlast load ", width, "shared part", shared), 1)
	}
	return printResult(cmd, r, "%s%-*s%s\n", text, width, "instance", describeInstance(cmd, r))
}

// printSelectedStatus removes the findings about other services and servers from a status, and prints the rest.
func printSelectedStatus(cmd *cobra.Command, r *admin.Status) error {
	return call(cmd, func(ctx context.Context, c *admin.Client) error {
		filter := filterOf(cmd)
		servers, err := selectedServers(ctx, c, filter)
		if err == nil && len(servers) == 0 {
			err = checkNames(ctx, c, cmd)
		}
		if err != nil {
			return err
		}
		isOther := func(f admin.Finding) bool { return !concerns(&f, filter, servers) }
		r.Problems, r.Notices = slices.DeleteFunc(r.Problems, isOther), slices.DeleteFunc(r.Notices, isOther)
		if err := printResult(cmd, r, "%s\n", formatFindings(r, screenOf(cmd.OutOrStdout()))); err != nil || wantsJSON(cmd) {
			return err
		}
		return printTable(cmd, servers)
	})
}

// concerns reports whether a finding may affect what a filter selects. One without services may affect anything.
func concerns(f *admin.Finding, filter target, servers []admin.Backend) bool {
	if address, ok := strings.CutPrefix(f.Object, "server "); ok && !filter.matches(filter.service, filter.protocol, address) {
		return false
	}
	return len(f.Services) == 0 || slices.ContainsFunc(f.Services, func(a admin.AffectedService) bool {
		return a.Service == filter.service ||
			slices.ContainsFunc(servers, func(s admin.Backend) bool { return s.Service == a.Service && s.Protocol == a.Protocol })
	})
}

// describeSharedConfig explains the hash in "weir cluster nodes", which differs from that of the whole configuration.
func describeSharedConfig(members []admin.Member) string {
	for _, m := range members {
		if m.Self && m.ConfigHash != "" {
			return printable(m.ConfigHash) + `: the settings that the nodes compare, as in "weir cluster nodes"`
		}
	}
	return ""
}

// firstLabel matches the first cell of the summary with its padding.
var firstLabel = regexp.MustCompile(`(?m)^version +`)

// describeInstance says which weir a status is from, because a host may run several.
func describeInstance(cmd *cobra.Command, r *admin.Status) string {
	text := fmt.Sprintf("process %d at %s", r.PID, cmp.Or(flagValue(cmd, "node"), address.Redact(flagValue(cmd, "admin"))))
	entrypoints, _ := fetch(cmd, (*admin.Client).Entrypoints) // the line is useful without them
	var names []string
	for _, e := range entrypoints {
		names = append(names, e.Name+" on "+e.Address)
	}
	if len(names) > 0 {
		text += ", with " + firstOf(names, 3)
	}
	return printable(text)
}

func formatFindings(r *admin.Status, s screen) string {
	var b strings.Builder
	list := func(title string, findings []admin.Finding) {
		if len(findings) == 0 {
			return
		}
		fmt.Fprintln(&b, s.paint(bold, title))
		for _, f := range findings[:min(len(findings), maxShown)] {
			state := s.paint(stateColor(f.State), fmt.Sprintf("%-8s", printable(f.State)))
			fmt.Fprintf(&b, "  %s  %s\n", state, printable(strings.TrimSuffix(f.Subject+": "+f.Reason, ": ")))
			if f.Hint != "" {
				age := max(time.Since(f.Since), 0).Truncate(time.Second)
				next := fmt.Sprintf("%s, for %v: %s [%s]", f.Severity, age, f.Hint, f.Code)
				fmt.Fprintf(&b, "%12s%s\n", "", s.paint(faint, printable(next)))
			}
		}
		if len(findings) > maxShown {
			fmt.Fprintln(&b, "  ... and more; see weir status -o json")
		}
	}
	if len(r.Problems) == 0 {
		fmt.Fprintln(&b, s.paint(green, "No problems."))
	}
	list("Problems:", r.Problems)
	list("Notices:", r.Notices)
	return b.String()
}

func formatStatus(r *admin.Status, s screen) string {
	var b strings.Builder
	b.WriteString(formatFindings(r, s) + "\n")
	_ = admin.Render(&b, "table", r, time.Now()) // supports this type, and a strings.Builder never fails
	if s.width == 0 {
		return b.String()
	}
	return strings.Replace(b.String(), "\nbackends ", "\nservers  ", 1)
}

// healthTimeout is shorter than the time that container runtimes allow for a check.
const healthTimeout = 5 * time.Second

func checkLive(ctx context.Context, cmd *cobra.Command, c *admin.Client) error {
	if err := c.Live(ctx); err != nil {
		return errors.New(err.Error()) // not wrapped, so that the exit code is 1
	}
	return printResult(cmd, map[string]any{"live": true}, "live\n")
}

func newHealth() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check whether weir is ready",
		Long: `Check whether weir is ready, using /readyz of its admin endpoint. If it is not, print the reasons,
which need read access. The command is meant for health checks of containers.

Exit codes: 0 ready, 1 not ready or no response within 5 seconds, 2 usage error.`,
		Example: "  weir health",
		Args:    noArgs,
	}
	addAdminFlags(cmd)
	live := cmd.Flags().Bool("live", false, "only check that weir responds, using /livez")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return callWithin(cmd, healthTimeout, func(ctx context.Context, c *admin.Client) error {
			if *live {
				return checkLive(ctx, cmd, c)
			}
			reasons, err := c.Ready(ctx)
			result := map[string]any{"ready": len(reasons) == 0, "notReady": append([]string{}, reasons...)}
			switch {
			case err != nil:
				return errors.New(err.Error()) // not wrapped, because Docker reserves the exit codes above 1
			case len(reasons) > 0:
				notReady := fmt.Errorf("not ready: %s", strings.Join(reasons, "\nnot ready: "))
				return errors.Join(printResult(cmd, result, ""), notReady)
			}
			return printResult(cmd, result, "ready\n")
		})
	}
	return cmd
}
