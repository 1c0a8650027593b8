package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server"
)

func newRoutersTest() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test URL",
		Short: "Show which router matches a request, and why",
		Long: `Show which HTTP router in the configuration files matches a request, and why. The command sends no
request, and does not know the routers of providers. To ask a running weir, use "weir explain".

` + configPathsHelp + "\n" + settingFlagsHelp + `

Exit codes: 0 a router matches, 1 none does or the configuration has errors, 2 usage error.`,
		Example: `  weir routers test -c weir.yaml http://shop.example.com/api
  weir routers test -c weir.yaml --method POST --header "X-Tenant: a" http://shop.example.com/`,
		Args: argCount(1, 1),
	}
	addConfigFlag(cmd)
	addSettingFlags(cmd)
	question := addRequestFlags(cmd)
	addOutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		q, err := question(args[0])
		if err != nil {
			return usage(cmd, err)
		}
		cfg, err := loadConfig(cmd, nil)
		if err != nil {
			return err
		}
		routes, err := server.Explain(cfg, server.Question(q))
		if err != nil {
			return err
		}
		return showRoutes(cmd.OutOrStdout(), routes, wantsJSON(cmd))
	}
	return cmd
}

// addRequestFlags adds the flags that describe a request. It returns a function that combines them with a URL.
func addRequestFlags(cmd *cobra.Command) func(url string) (admin.Question, error) {
	flags := cmd.Flags()
	method := flags.String("method", http.MethodGet, "request `method`")
	headers := flags.StringArray("header", nil, "request header as `Name:value`; may be repeated")
	client := flags.String("client", "127.0.0.1", "client IP `address`")
	entrypoint := flags.String("entrypoint", "",
		"`name` of the receiving entrypoint (default: all that have routers for the URL's scheme)")
	return func(url string) (admin.Question, error) {
		return admin.ParseQuestion(url, *method, *headers, *client, *entrypoint)
	}
}

// showRoutes prints the results. It returns an error if no entrypoint has a matching router.
func showRoutes(out io.Writer, routes []server.Route, asJSON bool) error {
	matched := false
	for _, r := range routes {
		matched = matched || r.Router != ""
	}
	if asJSON {
		enc := json.NewEncoder(out)
		enc.SetIndent("", "  ")
		if err := enc.Encode(routes); err != nil {
			return err
		}
	} else {
		for _, r := range routes {
			showRoute(out, r)
		}
	}
	if !matched {
		return reportedError{}
	}
	return nil
}

func showRoute(out io.Writer, r server.Route) {
	result := "no router: 404"
	if r.Router != "" {
		result = fmt.Sprintf("router %s, service %s", r.Router, r.Service)
		if r.Service == "" {
			result = fmt.Sprintf("router %s, weir responds itself", r.Router)
		}
		if len(r.Below) > 0 {
			result = fmt.Sprintf("router %s, then one of %s", r.Router, strings.Join(r.Below, ", "))
		}
		if len(r.Middlewares) > 0 {
			result += ", middlewares " + strings.Join(r.Middlewares, ", ")
		}
	}
	fmt.Fprintf(out, "entrypoint %s: %s\n  %s\n  host %q, path %q\n", r.Entrypoint, result, r.Why, r.Host, r.Path)
	for _, v := range r.Verdicts {
		fmt.Fprintf(out, "  %d %s %s\n", v.Priority, v.Router, v.Finding)
	}
}
