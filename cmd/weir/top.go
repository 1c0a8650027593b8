package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/backoff"
)

// defaultTopRows is the number of rows in each table if weir top prints once.
const defaultTopRows = 10

func newTop() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show live rates, errors and latency, worst first",
		Long: `Show the rates, errors and latency of services, servers, entrypoints and clients, worst first. In a
terminal, the view refreshes until you press q. Otherwise, it is printed once.

Figures cover the last ten seconds, unless their heading says 1m or 5m. P50 and the clients cover
the last minute. The client list excludes UDP traffic with affinity: none, such as most DNS queries.
Latency is the time until a server starts its HTTP response, accepts a TCP connection, or first
responds to a UDP flow.`,
		Example: `  weir top
  weir top --once --rows 30
  weir top -o json`,
		Args: noArgs,
	}
	addAdminFlags(cmd)
	addFilters(cmd, "service", "protocol", "server")
	once := cmd.Flags().Bool("once", false, "print once, even in a terminal")
	rows := cmd.Flags().Int("rows",
		0, "`number` of rows in each table (default: as many as fit, or 10 if printed once)")
	interval := cmd.Flags().Duration("interval", 2*time.Second, "`time` between refreshes, at least 1s")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *rows < 0 || *interval < time.Second {
			return usage(cmd, errors.New("--rows must be at least 0, and --interval at least 1s"))
		}
		s := screenOf(cmd.OutOrStdout())
		if s.width > 0 && !*once && !onAllNodes(cmd) && !wantsJSON(cmd) {
			return refreshTop(cmd, *rows, *interval)
		}
		return call(cmd, func(ctx context.Context, c *admin.Client) error {
			n := cmp.Or(*rows, defaultTopRows)
			report, err := selectedTop(ctx, c, cmd, n)
			switch {
			case err != nil:
				return err
			case wantsJSON(cmd):
				return printTable(cmd, report)
			case s.width == 0:
				defer fmt.Fprint(cmd.ErrOrStderr(), flowlessNote(report.Entrypoints))
				return printTable(cmd, report)
			}
			_, err = io.WriteString(cmd.OutOrStdout(), formatTop(report, s, n, n))
			return err
		})
	}
	return cmd
}

// selectedTop is like Client.Top, but applies the filters to services and servers. It then omits the clients.
func selectedTop(ctx context.Context, c *admin.Client, cmd *cobra.Command, rows int) (*admin.TrafficReport, error) {
	filter := filterOf(cmd)
	if filter == (target{}) {
		return c.Top(ctx, rows)
	}
	const allRows = 1_000_000
	t, err := c.Top(ctx, allRows)
	if err != nil {
		return nil, err
	}
	t.Services = slices.DeleteFunc(t.Services, func(s admin.ServiceTraffic) bool { return !filter.matches(s.Service, s.Protocol, "") })
	t.Backends = slices.DeleteFunc(t.Backends, func(b admin.BackendTraffic) bool {
		return !filter.matches(b.Service, b.Protocol, b.Address)
	})
	t.Services, t.Backends = t.Services[:min(len(t.Services), rows)], t.Backends[:min(len(t.Backends), rows)]
	t.Slowest, t.Clients = nil, nil
	if len(t.Backends) == 0 {
		err = checkNames(ctx, c, cmd)
	}
	return t, err
}

// refreshTop shows the traffic until the user quits. It waits for a weir that restarts, but fails if the first request
// fails.
func refreshTop(cmd *cobra.Command, rows int, interval time.Duration) error {
	running, quit := untilSignal()
	defer quit()
	defer onQuitKey(os.Stdin, quit)()
	for first := true; running.Err() == nil; first = false {
		s := screenOf(cmd.OutOrStdout())
		s.width = max(s.width-1, 1) // clearLine would erase a character in the last column
		report, err := fetch(cmd, func(c *admin.Client, ctx context.Context) (*admin.TrafficReport, error) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(running, cancel)()
			return selectedTop(ctx, c, cmd, cmp.Or(rows, s.height))
		})
		text := ""
		switch {
		case running.Err() != nil:
			return nil
		case err != nil && first:
			return err
		case err != nil:
			text = strings.Join(wrap(printable(err.Error()), s.width), "\n") + "\n"
		case rows > 0:
			text = formatTop(report, s, rows, rows)
		default:
			text = fitTop(report, s)
		}
		if err := s.redraw(cmd.OutOrStdout(), text+s.paint(faint, "Press q to quit.")); err != nil {
			return err
		}
		_ = backoff.Sleep(running, interval) // the loop checks the context
	}
	return nil
}

// fitTop formats the report with as many rows as the screen has room for, besides a last line.
func fitTop(report *admin.TrafficReport, s screen) string {
	for rows := s.height; ; rows-- {
		text := formatTop(report, s, rows, rows/3)
		if rows == 1 || strings.Count(text, "\n") <= s.height-2 {
			return text
		}
	}
}

// formatTop formats the report for a terminal. Services and servers come first and get up to rows rows. The other
// tables get up to otherRows.
func formatTop(report *admin.TrafficReport, s screen, rows, otherRows int) string {
	part := *report
	part.Entrypoints = slices.Clone(report.Entrypoints)
	slices.SortStableFunc(part.Entrypoints, func(a, b admin.EntrypointTraffic) int {
		return cmp.Compare(b.Last1m.Requests+b.Last1m.Connections, a.Last1m.Requests+a.Last1m.Connections)
	})
	part.Entrypoints = part.Entrypoints[:min(len(part.Entrypoints), otherRows)]
	tables := renderTables(&part, report.Time)
	var main, others strings.Builder
	main.WriteString(strings.Join(wrap(tables[0][0][0], s.width), "\n") + "\n") // the totals
	for _, t := range tables[1:] {
		var out io.Writer = &others
		limit := otherRows
		if t[0][0] == "SERVICE" || t[0][0] == "BACKEND" {
			out, limit = &main, rows
		}
		if limit > 0 {
			text, _ := splitWindows(t[:min(len(t), limit+1)]).format(s)
			_, _ = io.WriteString(out, "\n"+text) // a strings.Builder never fails
		}
	}
	if note := flowlessNote(report.Entrypoints); note != "" && otherRows > 0 {
		for line := range strings.Lines(note) {
			others.WriteString("\n" + strings.Join(wrap(strings.TrimSpace(line), s.width), "\n"))
		}
		others.WriteString("\n")
	}
	return main.String() + others.String()
}

// splitWindows returns a table in which cells such as 5/4/3 are split into a column for each time window. It also moves
// the less important columns to the right, where they are omitted first.
func splitWindows(t table) table {
	split := make(table, len(t))
	for n, row := range t {
		var later, longer, reason []string
		for i, cell := range row {
			title, windowed := strings.CutSuffix(t[0][i], " 10s/1m/5m")
			switch {
			case windowed:
				title = strings.Replace(title, "PER SECOND", "RATE/s", 1)
				windows := []string{title, title + " 1m", title + " 5m"}
				if n > 0 {
					windows = strings.Split(strings.Replace(cell, " %", "%", 1), "/")
					if strings.HasSuffix(cell, "%") {
						windows[0], windows[1] = windows[0]+"%", windows[1]+"%"
					}
				}
				split[n], longer = append(split[n], windows[0]), append(longer, windows[1:]...)
			case title == "REASON":
				reason = []string{cell}
			case slices.Contains([]string{"PROTOCOL", "ACTIVE", "WAITING", "P50", "IN/s", "OUT/s"}, title):
				later = append(later, cell)
			default:
				split[n] = append(split[n], cell)
			}
		}
		split[n] = slices.Concat(split[n], later, longer, reason)
	}
	return split
}
