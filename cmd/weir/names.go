package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/internal/spelling"
)

var protocols = []string{"tcp", "udp", "http"}

// addFilters adds flags that filter a list: service, protocol, server or entrypoint.
func addFilters(cmd *cobra.Command, names ...string) *cobra.Command {
	usages := map[string]string{
		"service":    "only the service with this `name`",
		"protocol":   "only this `protocol`: tcp, udp or http",
		"server":     "only the server with this `address` or name",
		"entrypoint": "only the entrypoint with this `name`",
	}
	for _, name := range names {
		cmd.Flags().String(name, "", usages[name])
	}
	completeFlag(cmd, "protocol", protocols...)
	_ = cmd.RegisterFlagCompletionFunc("service", // fails only for an unknown flag
		func(cmd *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return completeTarget(cmd, nil, typed)
		})
	return cmd
}

// filterOf returns the filter that the flags --service, --protocol and --server describe.
func filterOf(cmd *cobra.Command) target {
	return target{flagValue(cmd, "service"), flagValue(cmd, "protocol"), flagValue(cmd, "server")}
}

// target is a service or one of its servers. As a filter, its empty fields match everything.
type target struct{ service, protocol, server string }

func (t target) matches(service, protocol, server string) bool {
	return cmp.Or(t.service, service) == service && cmp.Or(t.protocol, protocol) == protocol &&
		(sameAddress(cmp.Or(t.server, server), server) || t.server == hostOf(server))
}

// hostOf returns an address without its port, or "" for a Unix socket.
func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func (t target) String() string { return cmp.Or(t.server, "all servers") + " of " + t.service }

// sameAddress compares the addresses of servers, whether weir has printed them or a user has typed them.
func sameAddress(a, b string) bool {
	x, errX := netip.ParseAddrPort(a)
	y, errY := netip.ParseAddrPort(b)
	return a == b || (errX == nil && errY == nil && x.Port() == y.Port() && x.Addr().Unmap() == y.Addr().Unmap())
}

func isAddress(text string) bool {
	_, err := netip.ParseAddrPort(text)
	return err == nil
}

// isCalled reports whether text is the name, the host name or the IP address of a server, with or without its port.
func isCalled(s *admin.Backend, text string) bool {
	if text == s.Name || sameAddress(text, s.Address) {
		return text != ""
	}
	ip, port, _ := net.SplitHostPort(s.Address) // both are empty for a Unix socket
	if host, p, err := net.SplitHostPort(text); err == nil && p == port {
		text = host
	}
	return slices.ContainsFunc([]string{s.Name, s.Host, ip}, func(name string) bool {
		return name != "" && strings.EqualFold(strings.TrimSuffix(name, "."), strings.Trim(text, "[]."))
	})
}

// servers returns the servers of the target's service or, if it has none, the servers of its nested services.
func (t target) servers(ctx context.Context, c *admin.Client) ([]admin.Backend, error) {
	list, err := c.Backends(ctx, t.service, t.protocol)
	list = slices.DeleteFunc(list, func(s admin.Backend) bool { return !t.matches(s.Service, s.Protocol, t.server) })
	if err != nil || len(list) > 0 || t.service == "" {
		return list, err
	}
	services, err := c.Services(ctx)
	if err != nil {
		return nil, err
	}
	nested := make(map[target]bool)
	var addNested func(parent target)
	addNested = func(parent target) {
		for _, s := range services {
			for _, name := range s.Services {
				if child := (target{name, s.Protocol, ""}); parent.matches(s.Name, s.Protocol, parent.server) && !nested[child] {
					nested[child] = true
					addNested(child)
				}
			}
		}
	}
	addNested(t)
	if len(nested) == 0 {
		return list, nil
	}
	list, err = c.Backends(ctx, "", t.protocol)
	return slices.DeleteFunc(list, func(s admin.Backend) bool { return !nested[target{s.Service, s.Protocol, ""}] }), err
}

// resolve replaces the name of a server by its address, which is what the lists of the admin API contain. It leaves an
// unknown name unchanged. With anyPort, a host with several servers becomes its IP address.
func (t *target) resolve(ctx context.Context, c *admin.Client, anyPort bool) error {
	addresses, err := t.addresses(ctx, c)
	host := hostOf(addresses[0])
	switch {
	case len(addresses) == 1:
		t.server = addresses[0]
	case anyPort && host != "" && !slices.ContainsFunc(addresses, func(a string) bool { return hostOf(a) != host }):
		t.server = host
	default:
		return fmt.Errorf("server %s has several addresses: use one of %s", t.server, strings.Join(addresses, ", "))
	}
	return err
}

// addresses returns the addresses of the target's server, or else the text that names it.
func (t target) addresses(ctx context.Context, c *admin.Client) (addresses []string, err error) {
	if t.server == "" || isAddress(t.server) {
		return []string{t.server}, nil
	}
	servers, err := t.servers(ctx, c)
	for _, s := range servers {
		if isCalled(&s, t.server) && !slices.Contains(addresses, s.Address) {
			addresses = append(addresses, s.Address)
		}
	}
	if len(addresses) == 0 {
		return []string{t.server}, err
	}
	return addresses, err
}

// unknownNameError reports a name that the running weir does not have.
type unknownNameError struct{ kind, name, hint string }

func (e *unknownNameError) Error() string {
	return fmt.Sprintf("unknown %s %q (%s)", e.kind, e.name, e.hint)
}

// checkNames returns an error if the filters or the argument SERVICE name something that does not exist. It explains
// an empty result, so that a filter can still find the history of something that has been removed.
func checkNames(ctx context.Context, c *admin.Client, cmd *cobra.Command) error {
	filter := filterOf(cmd)
	if first := cmd.Flags().Arg(0); cmd.ValidArgsFunction != nil && !isAddress(first) {
		filter.service = first
	}
	if filter.protocol != "" && !slices.Contains(protocols, filter.protocol) {
		return &unknownNameError{"protocol", filter.protocol, "use tcp, udp or http"}
	}
	servers := func(ctx context.Context) (names []string, err error) {
		all, err := c.Backends(ctx, "", "")
		for _, s := range all {
			names = append(names, s.Address, cmp.Or(s.Name, s.Address), cmp.Or(s.Host, s.Address), hostOf(s.Address))
		}
		return names, err
	}
	return cmp.Or(
		checkName(ctx, "service", filter.service, c.Services, func(s admin.Service) string { return s.Name }),
		checkName(ctx, "server", filter.server, servers, func(name string) string { return name }),
		checkName(ctx, "entrypoint", flagValue(cmd, "entrypoint"), c.Entrypoints,
			func(e admin.Entrypoint) string { return e.Name }))
}

// checkName returns an *unknownNameError if name is neither empty nor the name of an item in a list.
func checkName[T any](ctx context.Context, kind, name string, list func(context.Context) ([]T, error),
	nameOf func(T) string) error {
	if name == "" {
		return nil
	}
	items, err := list(ctx)
	if err != nil {
		return err
	}
	hint := "see weir " + kind + "s"
	for _, item := range slices.Backward(items) {
		known := nameOf(item)
		if sameAddress(known, name) {
			return nil
		}
		// Users also omit the provider of a service, or the port of a server.
		if short := objectid.Named(known).Base(); spelling.IsMisspelling(name, short) ||
			spelling.IsMisspelling(name, known) || strings.HasPrefix(known, name+":") {
			hint = fmt.Sprintf("did you mean %q?", known)
		}
	}
	return &unknownNameError{kind, name, hint}
}

// completionTimeout is how long shell completion waits for a running weir. Tests change it.
var completionTimeout = 500 * time.Millisecond

// completeFlag completes a flag with fixed values.
func completeFlag(cmd *cobra.Command, flag string, values ...string) {
	complete := cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)
	_ = cmd.RegisterFlagCompletionFunc(flag, complete) // fails only for an unknown flag
}

// completeTarget completes the arguments SERVICE and, if the command has it, SERVER. It offers nothing if the running
// weir does not respond in time.
func completeTarget(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 1 || (len(args) == 1 && !strings.Contains(cmd.Use, "SERVER")) {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var servers []admin.Backend
	_ = callWithin(cmd, completionTimeout, func(ctx context.Context, c *admin.Client) (err error) {
		servers, err = c.Backends(ctx, strings.Join(args, ""), flagValue(cmd, "protocol"))
		return err
	})
	var names []cobra.Completion
	sizes := map[string]int{}
	for _, s := range servers {
		sizes[s.Service]++
	}
	for _, s := range servers {
		if s.Draining {
			s.Health += ", draining"
		}
		if len(args) == 1 {
			names = append(names, cobra.CompletionWithDesc(s.Address, s.Health))
		} else if n := sizes[s.Service]; n > 0 {
			names = append(names, cobra.CompletionWithDesc(s.Service, count(n, "server")))
			delete(sizes, s.Service)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
