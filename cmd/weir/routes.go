package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/server"
)

func newRoutes() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "routes",
		Short: "Test HTTP routing",
		Args:  noArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newRoutesTest())
	return cmd
}

func newRoutesTest() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test URL",
		Short: "Show which router matches a request, and why",
		Long: `Show which HTTP router of a configuration matches a request, and why. It sends nothing.

Exit codes: 0 a router matches, 1 none does or the configuration has errors, 2 wrong command line.`,
		Example: `  weir routes test -c weir.yaml http://shop.example.com/api
  weir routes test -c weir.yaml --method POST --header "X-Tenant: a" http://shop.example.com/`,
		Args: argCount(1, 1),
	}
	addConfigFlag(cmd)
	addSettingFlags(cmd)
	flags := cmd.Flags()
	method := flags.String("method", http.MethodGet, "request method")
	fields := flags.StringArray("header", nil, "request header as `Name:value`; may be repeated")
	client := flags.String("client", "127.0.0.1", "client IP `address`")
	entrypoint := flags.String("entrypoint", "", "entrypoint that receives the request (default all with routers for the URL's scheme)")
	asJSON := flags.Bool("json", false, "print JSON")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		q, err := parseRequest(args[0], *method, *fields, *client, *entrypoint)
		if err != nil {
			return usage(cmd, err)
		}
		l, err := configLoader(cmd, nil)
		if err != nil {
			return err
		}
		cfg, err := l.Load()
		if err != nil {
			return err
		}
		routes, err := server.Explain(cfg, q)
		if err != nil {
			return err
		}
		return showRoutes(cmd.OutOrStdout(), routes, *asJSON)
	}
	return cmd
}

// parseRequest returns the request that the command line describes.
func parseRequest(rawURL, method string, fields []string, client, entrypoint string) (server.Question, error) {
	q := server.Question{Method: strings.ToUpper(method), Header: make(http.Header), Entrypoint: entrypoint}
	u, err := url.Parse(rawURL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return q, fmt.Errorf("%q is not an http or https URL", rawURL)
	}
	q.URL = u
	for _, f := range fields {
		name, value, ok := strings.Cut(f, ":")
		if !ok {
			return q, fmt.Errorf("header %q is not \"Name: value\"", f)
		}
		q.Header.Add(strings.TrimSpace(name), strings.TrimSpace(value))
	}
	if q.Client, err = netip.ParseAddr(client); err != nil {
		return q, fmt.Errorf("client %q is not an IP address", client)
	}
	return q, nil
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
			result = fmt.Sprintf("router %s, answered by weir", r.Router)
		}
		if len(r.Below) > 0 {
			result = fmt.Sprintf("router %s, then one of %s", r.Router, strings.Join(r.Below, ", "))
		}
		if len(r.Middlewares) > 0 {
			result += ", by way of " + strings.Join(r.Middlewares, ", ")
		}
	}
	fmt.Fprintf(out, "entrypoint %s: %s\n  %s\n  host %q, path %q\n", r.Entrypoint, result, r.Why, r.Host, r.Path)
	for _, v := range r.Verdicts {
		fmt.Fprintf(out, "  %d %s %s\n", v.Priority, v.Router, v.Finding)
	}
}
