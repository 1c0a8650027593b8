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

// finding is a problem, or a notice about an unusual state that needs no action.
type finding struct {
	State   string `json:"state"`
	Subject string `json:"subject"`
	Reason  string `json:"reason,omitempty"`
}

// statusReport is the output of "weir status".
type statusReport struct {
	Problems []finding `json:"problems"`
	Notices  []finding `json:"notices"`
	*admin.Status
}

const (
	maxFetched = 200 // services and servers that weir status examines, worst first
	maxShown   = 20  // problems or notices that it prints as text
)

func newStatus() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show current problems and a summary",
		Long: `Show current problems with their causes, followed by a summary. Held services and draining servers
are listed as notices. Problems do not change the exit code; use "weir health" in probes.`,
		Args: noArgs,
	}
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		r, err := fetch(cmd, fetchStatus)
		if err != nil {
			return err
		}
		return printResult(cmd, r, "%s", r.format(screenOf(cmd.OutOrStdout())))
	}
	return cmd
}

func fetchStatus(c *admin.Client, ctx context.Context) (*statusReport, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	r := &statusReport{Problems: []finding{}, Notices: []finding{}, Status: status}
	r.examineStatus()
	traffic, trafficErr := c.Top(ctx, maxFetched)
	certificates, err := c.Certificates(ctx)
	r.examineCertificates(certificates, time.Now())
	if traffic != nil {
		r.examineTraffic(traffic)
	}
	return r, errors.Join(optional(trafficErr), optional(err))
}

func (r *statusReport) add(state, subject, reason string) {
	list := &r.Problems
	if state == "held" || state == "draining" || state == "pending" {
		list = &r.Notices
	}
	*list = append(*list, finding{state, subject, reason})
}

func (r *statusReport) examineStatus() {
	for _, reason := range r.NotReady {
		r.add("down", "readiness", reason)
	}
	if last := r.Reloads.Last; !last.OK && !last.At.IsZero() {
		r.add("failed", "reload", "the previous configuration stays active: "+last.Error)
	}
	if m := r.Memory; m.Limit > 0 && m.Step > 0 {
		r.add("warning", "memory", fmt.Sprintf("overload level %s: %s", m.Level, m.Usage()))
	}
	nearLimit := func(subject string, n, limit int64) {
		if limit > 0 && n*5 >= limit*4 {
			r.add("warning", subject, fmt.Sprintf("%d of at most %d are in use", n, limit))
		}
	}
	nearLimit("client connections", r.Connections.Active, r.Connections.Max)
	nearLimit("connections to HTTP servers", r.Connections.HTTPBackend, r.Connections.MaxHTTPBackend)
	nearLimit("UDP flows", r.Flows.Active, r.Flows.Max)
	warn := func(subject, intro string, items []string) {
		if len(items) > 0 {
			r.add("warning", subject, intro+strings.Join(items, ", "))
		}
	}
	warn("kernel forwarding", "", r.Forwarding)
	warn("database roles", "", r.RoleConflicts)
	if r.Sources != nil && r.Sources.Outcomes["failed"] > 0 {
		r.add("failed", "discovery", count(r.Sources.Outcomes["failed"], "source")+"; see weir discovery")
	}
	if c := r.Cluster; c != nil {
		if c.Members["failed"] > 0 {
			r.add("failed", "cluster", count(c.Members["failed"], "node")+"; see weir cluster nodes")
		}
		warn("cluster", "the configuration differs on ", c.ConfigDrift)
		warn("cluster", "the hash tables differ for ", c.TableDrift)
		warn("cluster", "several nodes are named ", c.Contested)
	}
}

// examineTraffic reports every state that is not known to be harmless, including states that later versions add.
func (r *statusReport) examineTraffic(t *admin.TrafficReport) {
	for _, s := range t.Services {
		if s.State != "ok" && s.State != "degraded" { // the servers of a degraded service are listed instead
			r.add(s.State, fmt.Sprintf("service %s (%s)", s.Service, s.Protocol), s.Reason)
		}
	}
	for _, s := range t.Backends {
		if !slices.Contains([]string{"up", "unknown", "unused"}, s.State) {
			r.add(s.State, fmt.Sprintf("server %s of %s", s.Address, s.Service), s.Reason)
		}
	}
}

func (r *statusReport) examineCertificates(list []admin.Certificate, now time.Time) {
	for _, c := range list {
		subject, left := "certificate "+strings.Join(c.Names, " "), c.NotAfter.Sub(now)
		expiry := "valid until " + c.NotAfter.UTC().Format(time.RFC3339)
		switch {
		case c.Error != "":
			r.add("failed", subject, c.Error)
		case c.NotAfter.IsZero():
			r.add("pending", subject, "not issued yet")
		case left <= 0:
			r.add("expired", subject, expiry)
		case left < min(c.NotAfter.Sub(c.NotBefore)/4, 30*24*time.Hour): // automatic renewal begins earlier
			r.add("expiring", subject, expiry)
		}
	}
}

func (r *statusReport) format(s screen) string {
	var b strings.Builder
	list := func(title string, findings []finding) {
		if len(findings) == 0 {
			return
		}
		fmt.Fprintln(&b, s.paint(bold, title))
		for _, f := range findings[:min(len(findings), maxShown)] {
			state := s.paint(stateColor(f.State), fmt.Sprintf("%-8s", printable(f.State)))
			fmt.Fprintf(&b, "  %s  %s\n", state, printable(strings.TrimSuffix(f.Subject+": "+f.Reason, ": ")))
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
	b.WriteString("\n")
	_ = admin.Render(&b, "table", r.Status, time.Now()) // supports this type, and a strings.Builder never fails
	if s.width == 0 {
		return b.String()
	}
	return strings.Replace(b.String(), "\nbackends ", "\nservers  ", 1)
}

// healthTimeout is shorter than the time that container runtimes allow for a check.
const healthTimeout = 5 * time.Second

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
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return callWithin(cmd, healthTimeout, func(ctx context.Context, c *admin.Client) error {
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
