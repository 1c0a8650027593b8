package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// newView makes cmd print what get returns. An empty list is an error if a filter names something unknown.
func newView[T any](cmd *cobra.Command, get func(context.Context, *admin.Client) (T, error)) *cobra.Command {
	cmd.Args = noArgs
	addAdminFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return call(cmd, func(ctx context.Context, c *admin.Client) error {
			v, err := get(ctx, c)
			if list := reflect.ValueOf(v); err == nil && list.Kind() == reflect.Slice && list.Len() == 0 {
				err = checkNames(ctx, c, cmd)
			}
			if err != nil {
				return err
			}
			return printTable(cmd, v)
		})
	}
	return cmd
}

func newEntrypoints() *cobra.Command {
	cmd := &cobra.Command{Use: "entrypoints", Short: "List entrypoints and their addresses"}
	addFilters(cmd, "entrypoint", "protocol")
	return newView(cmd, func(ctx context.Context, c *admin.Client) ([]admin.Entrypoint, error) {
		list, err := c.Entrypoints(ctx)
		return slices.DeleteFunc(list, func(e admin.Entrypoint) bool {
			return cmp.Or(flagValue(cmd, "entrypoint"), e.Name) != e.Name || !filterOf(cmd).matches("", e.Protocol, "")
		}), err
	})
}

func newRouters() *cobra.Command {
	cmd := &cobra.Command{Use: "routers", Short: "List routers and their rules, or test a request"}
	cmd.AddCommand(newRoutersTest())
	addFilters(cmd, "service", "protocol", "entrypoint")
	return newView(cmd, func(ctx context.Context, c *admin.Client) ([]admin.Router, error) {
		list, err := c.Routers(ctx)
		entrypoint := flagValue(cmd, "entrypoint")
		return slices.DeleteFunc(list, func(r admin.Router) bool {
			return !filterOf(cmd).matches(r.Service, r.Protocol, "") ||
				(entrypoint != "" && !slices.Contains(r.Entrypoints, entrypoint))
		}), err
	})
}

func newServices() *cobra.Command {
	cmd := addFilters(&cobra.Command{
		Use:   "services",
		Short: "List services and their traffic",
		Long: `List services and their traffic on this node. PEAK ACTIVE is the highest known number of open
connections. weir samples it every five seconds, so a shorter burst counts only with its share on
the busiest server. An upgrade, or a reload that replaces the service, discards the samples.`,
	}, "service", "protocol")
	return newView(cmd, func(ctx context.Context, c *admin.Client) ([]admin.Service, error) {
		list, err := c.Services(ctx)
		return slices.DeleteFunc(list, func(s admin.Service) bool {
			return !filterOf(cmd).matches(s.Name, s.Protocol, "")
		}), err
	})
}

func newServers() *cobra.Command {
	cmd := addFilters(&cobra.Command{
		Use:   "servers",
		Short: "List servers and their health",
		Example: `  weir servers
  weir servers --service orders -o json`,
		SuggestFor: []string{"backend", "upstreams"},
	}, "service", "protocol", "server")
	state := cmd.Flags().String("state", "", "only this `state` or role: "+strings.Join(serverStates, ", "))
	return newView(cmd, func(ctx context.Context, c *admin.Client) ([]admin.Backend, error) {
		if *state != "" && !slices.Contains(serverStates, *state) {
			return nil, usage(cmd, fmt.Errorf("state %q is none of %s", *state, strings.Join(serverStates, ", ")))
		}
		list, err := selectedServers(ctx, c, filterOf(cmd))
		return slices.DeleteFunc(list, func(s admin.Backend) bool { return *state != "" && !hasState(&s, *state) }), err
	})
}

func selectedServers(ctx context.Context, c *admin.Client, filter target) ([]admin.Backend, error) {
	list, err := filter.servers(ctx, c)
	return slices.DeleteFunc(list, func(s admin.Backend) bool {
		return !filter.matches(filter.service, s.Protocol, s.Address)
	}), err
}

var serverStates = []string{"up", "down", "unknown", "standby", "draining", "ejected", "backup", "primary", "replica"}

func hasState(s *admin.Backend, state string) bool {
	t := renderTables([]admin.Backend{*s}, time.Time{})[0]
	words := strings.Split(t[1][slices.Index(t[0], "STATE")], ",")
	return slices.Contains(words, state) || s.Role == state || (s.Backup && state == "backup")
}

func newCertificates() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "certificates",
		Aliases: []string{"certs"},
		Short:   "List the certificates that weir serves, by expiry date",
	}
	cmd.AddCommand(newCertificatesRenew())
	return newView(cmd, func(ctx context.Context, c *admin.Client) ([]admin.Certificate, error) {
		return c.Certificates(ctx)
	})
}

// middleware is an item of "weir middlewares".
type middleware struct {
	Name     string   `json:"name"`
	Protocol string   `json:"protocol"`
	Type     string   `json:"type,omitempty"` // empty unless a configuration file defines the middleware
	Routers  []string `json:"routers"`
}

type middlewareList []middleware

func (list middlewareList) table(time.Time) table {
	t := table{{"NAME", "PROTOCOL", "TYPE", "ROUTERS"}}
	for _, m := range list {
		t = append(t, []string{m.Name, m.Protocol, cmp.Or(m.Type, "-"), cmp.Or(strings.Join(m.Routers, ", "), "-")})
	}
	return t
}

func newMiddlewares() *cobra.Command {
	cmd := addFilters(&cobra.Command{
		Use:   "middlewares",
		Short: "List middlewares and the routers that use them",
		Long: `List middlewares and the routers that use them. A middleware from a provider such as Docker is
listed only if a router uses it, and without its type.`,
	}, "protocol")
	return newView(cmd, func(ctx context.Context, c *admin.Client) (middlewareList, error) {
		routers, err := c.Routers(ctx)
		if err != nil {
			return nil, err
		}
		text, err := c.Config(ctx)
		if err != nil {
			return nil, err
		}
		var files struct{ HTTP, TCP, UDP protocolConfig }
		err = json.Unmarshal(text, &files)
		list := slices.Concat(files.HTTP.middlewares("http", routers), files.TCP.middlewares("tcp", routers),
			files.UDP.middlewares("udp", routers))
		list = slices.DeleteFunc(list, func(m middleware) bool { return !filterOf(cmd).matches("", m.Protocol, "") })
		return append(middlewareList{}, list...), err
	})
}

// protocolConfig is the part of a protocol's configuration that concerns middlewares.
type protocolConfig struct {
	Middlewares map[string]map[string]any
	Routers     map[string]struct{ Middlewares []string }
}

// middlewares returns the middlewares that are configured or that an active router uses, sorted by name.
func (p protocolConfig) middlewares(protocol string, routers []admin.Router) (list []middleware) {
	users := map[string][]string{}
	for name := range p.Middlewares {
		users[name] = []string{}
	}
	for _, r := range routers {
		if r.Protocol != protocol {
			continue
		}
		// An active router lists the members of a chain, and only its configuration names the chain itself.
		for _, name := range slices.Concat(r.Middlewares, p.Routers[r.Name].Middlewares) {
			users[name] = append(users[name], r.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		kind := strings.Join(slices.Sorted(maps.Keys(p.Middlewares[name])), ",")
		list = append(list, middleware{name, protocol, kind, slices.Compact(users[name])})
	}
	return list
}

type sourceList []admin.Source

// table returns the table of the admin package with the errors in full.
func (list sourceList) table(now time.Time) table {
	t := renderTables([]admin.Source(list), now)[0]
	for i, s := range list {
		t[i+1][len(t[0])-1] = cmp.Or(s.Error, "-")
	}
	return t
}

func newDiscovery() *cobra.Command {
	cmd := newSourceList()
	confirm := &cobra.Command{
		Use:   "confirm SERVICE",
		Short: "Remove the servers that discovery no longer lists",
		Long: `Remove the servers that a service keeps although the last discovery result does not list them. In a
cluster, run the command on every node.`,
		Example: "  weir discovery confirm orders",
		Args:    argCount(1, 1),
	}
	addTargetFlags(confirm)
	confirm.RunE = func(cmd *cobra.Command, args []string) error {
		removed, err := fetch(cmd, func(c *admin.Client, ctx context.Context) (int, error) {
			return c.ConfirmSources(ctx,
				admin.ConfirmSources{Service: args[0], Protocol: flagValue(cmd, "protocol"), By: operator()})
		})
		if err != nil {
			return err
		}
		return printResult(cmd, map[string]int{"removed": removed}, "removed %s\n", count(removed, "server"))
	}
	cmd.AddCommand(confirm)
	return cmd
}

func newSourceList() *cobra.Command {
	cmd := addFilters(&cobra.Command{
		Use:   "discovery",
		Short: "List providers and discovery sources with their last results",
		Long: `List providers and discovery sources with their last results, and the objects that weir cannot use.

If a result lists no healthy server, weir keeps the healthy servers of earlier results, and shows
the source as unconfirmed. That ends when the source lists a healthy server, or with
"weir discovery confirm".`,
		Example:    "  weir discovery --service orders",
		SuggestFor: []string{"providers"},
	}, "service", "protocol")
	return newView(cmd, func(ctx context.Context, c *admin.Client) (sourceList, error) {
		return c.Sources(ctx, flagValue(cmd, "service"), flagValue(cmd, "protocol"))
	})
}
