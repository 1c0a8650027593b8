package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// maxOtherRouters is how many of the routers that do not get the request are printed as text, for each entrypoint.
const maxOtherRouters = 30

func newExplain() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain URL",
		Short: "Show which router, middlewares and servers a request would get",
		Long: `Ask the running weir which router, middlewares, service and servers an HTTP request would get, and
why the other routers would not get it. The routers of providers are included. The command sends no
request to the URL and runs no middleware.

For TCP and UDP routers, use tcp://, tls://, postgres:// or udp://. The port selects the entrypoint.

Exit codes: 0 a router matches, 1 none does, 2 usage error, 3 the admin endpoint is unreachable.`,
		Example: `  weir explain https://shop.example.com/api/items
  weir explain --method POST --header "X-Tenant: a" http://shop.example.com/
  weir explain tls://vault.example.com:443
  weir explain postgres://reports@db.example.com:5432/orders`,
		Args: argCount(1, 1),
	}
	question := addRequestFlags(cmd)
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		q, err := question(args[0])
		if err != nil {
			return usage(cmd, err)
		}
		routes, err := fetch(cmd, func(c *admin.Client, ctx context.Context) ([]admin.Explanation, error) {
			return c.Explain(ctx, q)
		})
		if err != nil {
			return err
		}
		texts := make([]string, len(routes))
		for i := range routes {
			texts[i] = formatExplanation(&routes[i])
		}
		err = printResult(cmd, routes, "%s", strings.Join(texts, "\n"))
		if err == nil && !slices.ContainsFunc(routes, func(e admin.Explanation) bool { return e.Router != "" }) {
			return reportedError{}
		}
		return err
	}
	return cmd
}

func formatExplanation(e *admin.Explanation) string {
	var b strings.Builder
	line := func(label, format string, args ...any) {
		fmt.Fprintf(&b, "%-13s%s\n", label, printable(fmt.Sprintf(format, args...)))
	}
	line("entrypoint", "%s", e.Entrypoint)
	if e.Protocol == "" {
		line("request", "host %q, path %q", e.Host, e.Path)
	} else {
		line("server name", "%s", cmp.Or(e.Host, "none"))
	}
	others := slices.Clone(e.Verdicts)
	if i := slices.IndexFunc(others, func(v admin.Verdict) bool { return v.Router == e.Router }); i >= 0 {
		line("router", "%s: %s (%s)", e.Router, others[i].Rule, e.Why)
		others = slices.Delete(others, i, i+1)
	} else if e.Protocol != "" {
		line("router", "%s", e.Why)
	} else {
		line("router", "none matches, so the response is 404")
	}
	if len(e.Middlewares) > 0 {
		line("middlewares", "%s", strings.Join(e.Middlewares, ", "))
	}
	if len(e.Below) > 0 {
		line("then one of", "%s", strings.Join(e.Below, ", "))
	}
	for _, s := range e.Services {
		line("service", "%s (%s)%s", s.Name, s.Kind, details(strings.Join(s.Services, ", "), s.State, s.Reason))
		for _, server := range s.Servers {
			if server.State == "up" && server.Health == "unknown" {
				server.State = "no health check"
			}
			line("  server", "%s%s", server.Address, details(server.State, server.Reason))
		}
	}
	for _, v := range others[:min(len(others), maxOtherRouters)] {
		line("other router", "%s (priority %d) %s", v.Router, v.Priority, v.Finding)
	}
	if more := len(others) - maxOtherRouters; more > 0 {
		line("", "and %d more; -o json shows all", more)
	}
	return b.String()
}

// details returns the parts that are not empty, each after a colon.
func details(parts ...string) (text string) {
	for _, part := range parts {
		if part != "" {
			text += ": " + part
		}
	}
	return text
}
