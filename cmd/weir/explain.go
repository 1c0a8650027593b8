package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// maxOtherRouters is how many of the routers that do not get the request are printed as text, for each entrypoint.
const maxOtherRouters = 30

func newExplain() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain URL|SERVICE|[SERVICE] SERVER|VIRTUAL-IP",
		Short: "Explain the route of a request, or the state of a server or virtual IP",
		Long: `Ask the running weir which router, middlewares, service and servers an HTTP request would get, and
why the other routers would not get it. The routers of providers are included. The command sends no
request to the URL and runs no middleware.

For TCP and UDP routers, use tcp://, tls://, udp:// or a scheme of "weir proxy". The port selects the
entrypoint. HOST:PORT or the name of an entrypoint also works. The command names the strategy, and
the server that --client would get if that is determined. It evaluates allow lists and deny lists
without ipStrategy, and lists all other middlewares as unevaluated.

For a server, the servers of a service, or a virtual IP, show the state on this node, the evidence
for it, and what would change it. A server may be given by address, IP address or name.

Exit codes: 0 success, 1 no router matches, 2 usage error or unknown name, 3 the admin endpoint is
unreachable.`,
		Example: `  weir explain https://shop.example.com/api/items
  weir explain --method POST --header "X-Tenant: a" http://shop.example.com/
  weir explain tls://vault.example.com:443
  weir explain postgres://reports@db.example.com:5432/orders
  weir explain db2
  weir explain 192.0.2.10`,
		Args: argCount(1, 2),
	}
	question := addRequestFlags(cmd)
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if i := slices.IndexFunc(args, isConfigFile); i >= 0 {
			return usage(cmd, fmt.Errorf("%q is a file, but this command asks the running weir: %s", args[i], candidateHint))
		}
		if len(args) == 2 {
			return explainAddress(cmd, args[0], subjectOf(cmd, args[1]))
		}
		subject := subjectOf(cmd, args[0])
		if !strings.Contains(subject, "://") {
			return explainAddress(cmd, "", subject)
		}
		q, err := question(subject)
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
			texts[i] = formatExplanation(&routes[i], q.Client, cmd.Flags().Changed("client"))
		}
		err = printResult(cmd, routes, "%s", strings.Join(texts, "\n"))
		if err == nil && !slices.ContainsFunc(routes, func(e admin.Explanation) bool { return e.Router != "" }) {
			return reportedError{}
		}
		return err
	}
	return cmd
}

func isConfigFile(path string) bool {
	_, err := os.Stat(path)
	return err == nil && slices.Contains([]string{".yaml", ".yml", ".toml", ".json"}, filepath.Ext(path))
}

// plainSchemes has the network and the port of the schemes whose protocols do not affect routing.
var plainSchemes = map[string][2]string{
	"redis": {"tcp", "6379"}, "rediss": {"tls", "6379"}, "mysql": {"tcp", "3306"}, "mongodb": {"tcp", "27017"},
	"dns": {"udp", "53"},
}

// subjectOf returns an argument as a URL or a name that the admin API accepts. A name that is both a service and an
// entrypoint means the entrypoint only with --client.
func subjectOf(cmd *cobra.Command, arg string) string {
	if strings.Contains(arg, "://") {
		if u, err := url.Parse(arg); err == nil && plainSchemes[u.Scheme][0] != "" {
			plain := plainSchemes[u.Scheme]
			return plain[0] + "://" + net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), plain[1]))
		}
		return arg
	}
	servers, _ := fetch(cmd, func(c *admin.Client, ctx context.Context) ([]admin.Backend, error) {
		return c.Backends(ctx, "", "")
	}) // the next request reports an error
	_, port, _ := net.SplitHostPort(arg)
	for _, s := range servers {
		if port != "" && isCalled(&s, arg) {
			return s.Address
		}
	}
	services, _ := fetch(cmd, (*admin.Client).Services)
	if !cmd.Flags().Changed("client") && slices.ContainsFunc(services, func(s admin.Service) bool { return s.Name == arg }) {
		return arg
	}
	entrypoints, _ := fetch(cmd, (*admin.Client).Entrypoints)
	for _, e := range entrypoints {
		if e.Name == arg && !slices.ContainsFunc(servers, func(s admin.Backend) bool { return isCalled(&s, arg) }) {
			_ = cmd.Flags().Set("entrypoint", arg) // fails only for an unknown flag
			return e.Protocol + "://127.0.0.1"
		}
		if port != "" && strings.HasSuffix(e.Address, ":"+port) {
			return e.Protocol + "://" + arg
		}
	}
	return arg
}

// explainAddress prints the state of the objects with a name. If service is not empty, they must be its servers.
func explainAddress(cmd *cobra.Command, service, name string) error {
	all, err := fetch(cmd, func(c *admin.Client, ctx context.Context) ([]admin.ExplainedAddress, error) {
		return c.ExplainAddress(ctx, name)
	})
	const noURL = "not an http, https, tcp, tls, postgres or udp URL"
	switch {
	case err != nil:
		return err
	case len(all) == 0:
		return usage(cmd, fmt.Errorf(`%q is not in "weir servers", not a virtual IP, and %s%s`, name, noURL,
			details(suggestFor(cmd, name))))
	}
	all = slices.DeleteFunc(all, func(e admin.ExplainedAddress) bool { return service != "" && e.Service != service })
	if len(all) == 0 {
		return usage(cmd, fmt.Errorf(`%q is not a server of the service %q; omit the service, or see "weir servers"`, name, service))
	}
	texts := make([]string, len(all))
	for i := range all {
		texts[i] = formatAddress(&all[i])
	}
	return printResult(cmd, all, "%s", strings.Join(texts, "\n"))
}

// suggestFor returns the commands that describe a client or a node, or "" for any other name.
func suggestFor(cmd *cobra.Command, name string) string {
	members, _ := fetch(cmd, (*admin.Client).Members) // fails without a cluster
	if findMember(members, name) != nil {
		return `for a node, use "weir cluster nodes" and "weir events --all-nodes"`
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return fmt.Sprintf(`for a client, add --client %s to "weir connections", "weir errors" or "weir explain URL"`, name)
	}
	return ""
}

func formatAddress(e *admin.ExplainedAddress) string {
	var b strings.Builder
	line := func(label, text string) { fmt.Fprintf(&b, "%-13s%s\n", printable(label), printable(text)) }
	line(e.Kind, withName(e.Address, e.Name))
	if e.Service != "" {
		line("service", e.Service+" ("+e.Protocol+")")
	}
	line("state", e.State+details(e.Reason))
	for _, text := range e.Evidence {
		line("evidence", text)
	}
	line("change", e.Change)
	return b.String()
}

// formatExplanation describes the route of a client. named is false for the default client.
func formatExplanation(e *admin.Explanation, client netip.Addr, named bool) string {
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
	if len(e.NotEvaluated) > 0 {
		line("unevaluated", "%s: a middleware may refuse the client", strings.Join(e.NotEvaluated, ", "))
	}
	switch {
	case e.RefusedBy != "" && named:
		line("refused", "%s is rejected by the list %s, so it gets no server", client, e.RefusedBy)
		return b.String()
	case e.RefusedBy != "":
		line("refused", "%s is rejected by the list %s; name another client with --client", client, e.RefusedBy)
	}
	if len(e.Below) > 0 {
		line("then one of", "%s", strings.Join(e.Below, ", "))
	}
	for _, s := range e.Services {
		line("service", "%s (%s)%s", s.Name, s.Kind, details(strings.Join(s.Services, ", "), s.State, s.Reason))
		if s.Strategy != "" {
			line("  strategy", "%s%s", s.Strategy, details(s.Chosen, s.Choice))
		}
		for _, server := range s.Servers {
			if server.State == "up" && server.Backup {
				server.State = "backup"
			} else if server.State == "up" && server.Health == "unknown" {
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
