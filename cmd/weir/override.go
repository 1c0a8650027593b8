package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/weirlb/weir/admin"
)

// overrideHelp ends the help of the commands for drains and weights.
const overrideHelp = `SERVER is a server's name, host name or IP address, with or without its port. It stands for the
addresses that it has now. Without SERVER, the command applies to all current and future servers of
the service. Drains and weights survive restarts. In a cluster, they apply to all nodes.`

// addTargetFlags adds the flags and the completion of a command whose first argument is SERVICE.
func addTargetFlags(cmd *cobra.Command) {
	addAdminFlags(cmd)
	cmd.Flags().String("protocol", "", "`protocol` of the service, if its name is ambiguous: tcp, udp or http")
	completeFlag(cmd, "protocol", protocols...)
	cmd.ValidArgsFunction = completeTarget
}

// findTargets returns what the arguments SERVICE [SERVER] name. A single argument that is no service names a server in
// every service that has the server or an override for it.
func findTargets(cmd *cobra.Command, args []string) (targets []target, err error) {
	literal := target{args[0], flagValue(cmd, "protocol"), strings.Join(args[1:], "")}
	if isAddress(literal.server) {
		return []target{literal}, nil
	}
	scope, name := target{protocol: literal.protocol}, args[len(args)-1]
	if len(args) > 1 {
		scope.service = args[0]
	}
	onlyServer := len(args) == 1 && cmd.Flags().Changed("server")
	err = call(cmd, func(ctx context.Context, c *admin.Client) error {
		if len(args) == 1 && !onlyServer {
			services, err := c.Services(ctx)
			if err != nil || slices.ContainsFunc(services, func(s admin.Service) bool { return s.Name == name }) {
				return err
			}
		}
		servers, err := c.Backends(ctx, scope.service, scope.protocol)
		overrides, overridesErr := c.Orders(ctx)
		for _, o := range overrides {
			servers = append(servers, admin.Backend{Service: o.Service, Protocol: o.Protocol, Address: o.Backend})
		}
		for _, s := range servers {
			t := target{s.Service, s.Protocol, s.Address}
			if scope.matches(s.Service, s.Protocol, "") && isCalled(&s, name) && !slices.Contains(targets, t) {
				targets = append(targets, t)
			}
		}
		return cmp.Or(err, optional(overridesErr))
	})
	switch {
	case err != nil || len(targets) > 0:
		return targets, err
	case isAddress(name) || onlyServer:
		return nil, fmt.Errorf("no service has a server %s (see weir servers)", name)
	}
	return []target{literal}, nil // weir reports an unknown name
}

// sendOverride applies an override to a target.
func sendOverride(cmd *cobra.Command, t target, o admin.Order) (*admin.Ordered, error) {
	o.Service, o.Protocol, o.Backend, o.By = t.service, t.protocol, t.server, signature(cmd)
	return fetch(cmd, func(c *admin.Client, ctx context.Context) (*admin.Ordered, error) { return c.Order(ctx, o) })
}

// applyOverride applies an override and prints the result, which begins with done.
func applyOverride(cmd *cobra.Command, t target, o admin.Order, done string) error {
	if o.ResetWeight || (o.Drain != nil && !*o.Drain) {
		// The command is sent in any case, because another node may have an override that this node has not received.
		done = cmp.Or(describeAbsence(cmd, t, o.Drain != nil), done)
	}
	result, err := sendOverride(cmd, t, o)
	if err != nil {
		return err
	}
	if err := printOverrideResult(cmd, result, done); err != nil {
		return err
	}
	if t.server != "" && ((o.Drain != nil && *o.Drain) || (o.Weight != nil && *o.Weight == 0)) {
		warnIfLastServer(cmd, t)
	}
	if namesService := cmd.Flags().NArg() > 1; namesService && o.Drain != nil && *o.Drain {
		warnIfStillRead(cmd, t)
	}
	return nil
}

// describeAbsence says that a target has no drain, or no weight override. It returns "" if the target has that
// override, or if the overrides are unknown.
func describeAbsence(cmd *cobra.Command, t target, drain bool) string {
	overrides, err := fetch(cmd, (*admin.Client).Orders)
	if err != nil {
		return ""
	}
	name, remaining := t.String(), ""
	if t.server == "" {
		name = "service " + t.service
	}
	for _, o := range overrides {
		switch {
		case o.Drained != drain || !t.matches(o.Service, o.Protocol, t.server):
		case sameAddress(o.Backend, t.server):
			return ""
		case t.server == "":
			remaining = "single servers keep theirs"
		case o.Backend == "":
			remaining = "the whole service has one"
		}
	}
	kind := "weight override"
	if drain {
		kind = "drain"
	}
	switch {
	case remaining != "":
		return fmt.Sprintf(`%s had no %s of its own, but %s; see "weir overrides"`, name, kind, remaining)
	case drain:
		return name + " was not drained"
	}
	return name + " had no " + kind
}

// warnIfStillRead warns if a drained server still gets clients from its service's read port.
func warnIfStillRead(cmd *cobra.Command, t target) {
	t.service += "-read-replicas"
	servers, _ := fetch(cmd, func(c *admin.Client, ctx context.Context) ([]admin.Backend, error) {
		return c.Backends(ctx, t.service, t.protocol)
	}) // most services have no read port
	for _, s := range servers {
		if t.matches(s.Service, s.Protocol, s.Address) && s.Health == "up" && !s.Draining {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: %[1]s still gets reads; to stop them, run \"weir drain %[2]s %[1]s\"\n",
				s.Address, t.service)
		}
	}
}

// warnIfLastServer warns if an override has taken the last usable server out of a service.
func warnIfLastServer(cmd *cobra.Command, t target) {
	servers, _ := fetch(cmd, func(c *admin.Client, ctx context.Context) ([]admin.Backend, error) {
		return c.Backends(ctx, t.service, t.protocol)
	}) // the override is in effect, so an error here must not fail the command
	servers = slices.DeleteFunc(servers, func(s admin.Backend) bool { return s.Health == "down" })
	isTarget := func(s admin.Backend) bool { return t.matches(s.Service, s.Protocol, s.Address) }
	isUsable := func(s admin.Backend) bool { return !s.Draining && s.Weight > 0 }
	if slices.ContainsFunc(servers, isTarget) && !slices.ContainsFunc(servers, isUsable) {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s was the last usable server of %s, %s\n",
			t.server, t.service, cmp.Or(describeFallback(cmd, t), "which now serves no new clients"))
	}
}

// describeFallback says where a failover service sends the clients of a target's service. It returns "" if there is no
// usable fallback.
func describeFallback(cmd *cobra.Command, t target) string {
	services, _ := fetch(cmd, (*admin.Client).Services) // as in warnIfLastServer
	for _, s := range services {
		if s.Kind != "failover" || len(s.Services) != 2 || !t.matches(s.Services[0], s.Protocol, t.server) {
			continue
		}
		fallback := s.Services[1]
		if !slices.ContainsFunc(services, func(o admin.Service) bool {
			return o.Name == fallback && o.Protocol == s.Protocol && o.InUse > 0
		}) {
			continue
		}
		if t.service == fallback+"-read-replicas" {
			fallback = "the primary of " + fallback
		}
		return "so new clients of " + s.Name + " go to " + fallback
	}
	return ""
}

func printOverrideResult(cmd *cobra.Command, r *admin.Ordered, done string) error {
	text := done + confirmations(len(r.Acked), r.Missing, "can write its state file")
	if len(r.Failed) > 0 {
		text += "not responding: " + strings.Join(r.Failed, ", ") + ". A node ignores the override until it rejoins\n"
	}
	switch {
	case r.SwitchoverWaitSeconds > 0:
		text += fmt.Sprintf("this is a switchover: new clients wait until the open sessions have ended, for up to %gs. "+
			"weir then closes the rest, and another server becomes active\n", r.SwitchoverWaitSeconds)
	case r.Switchover:
		text += "this is a switchover: weir closes the open sessions now, and another server becomes active. " +
			"With --over and holdFor, they get time to end\n"
	case r.Backends == 0:
		text += "no server on this node currently matches\n"
	}
	return printResult(cmd, r, "%s", text)
}

// confirmations ends a line with the number of nodes that have confirmed an override. If some are missing, a second
// line names them, and the condition that they must meet.
func confirmations(acked int, missing []string, condition string) string {
	text := fmt.Sprintf(" (acked %d/%d)\n", acked, acked+len(missing))
	if len(missing) > 0 {
		text += fmt.Sprintf("not confirmed yet by %s: each node confirms once it is reachable, uses this service name, and %s\n",
			strings.Join(missing, ", "), condition)
	}
	return text
}

// operator returns the name of the user who runs the command, or "" if it is unknown, too long or not printable.
func operator() string {
	name := os.Getenv("SUDO_USER")
	if u, err := user.Current(); name == "" && err == nil {
		name = u.Username
	}
	if len(name) > admin.MaxBy || printable(name) != name || strings.ContainsRune(name, utf8.RuneError) {
		return ""
	}
	return name
}

// overrideList has items of the types admin.StandingOrder and admin.Held.
type overrideList []any

func (list overrideList) table(now time.Time) table {
	var orders []admin.StandingOrder
	var holds table
	for _, item := range list {
		switch v := item.(type) {
		case admin.StandingOrder:
			orders = append(orders, v)
		case admin.Held:
			left := max(v.Until.Sub(now), 0).Round(time.Second)
			holds = append(holds, []string{
				v.Service, v.Protocol, "all", fmt.Sprint("held, ", left, " left"), cmp.Or(v.By, "-"), "-", "-",
			})
		}
	}
	return append(renderTables(orders, now)[0], holds...)
}

func newOverrides() *cobra.Command {
	cmd := addFilters(&cobra.Command{
		Use:   "overrides",
		Short: "List active drains, weights and holds",
		Long:  `List the active drains, weights and holds. In JSON, holds are the items with the field "until".`,
	}, "service", "protocol", "server")
	return newView(cmd, func(ctx context.Context, c *admin.Client) (overrideList, error) {
		list, filter := overrideList{}, filterOf(cmd)
		orders, err := c.Orders(ctx)
		for _, o := range orders {
			if filter.matches(o.Service, o.Protocol, o.Backend) {
				list = append(list, o)
			}
		}
		if err != nil {
			return list, err
		}
		holds, err := c.Holds(ctx)
		for _, h := range holds {
			if filter.matches(h.Service, h.Protocol, "") {
				list = append(list, h)
			}
		}
		return list, optional(err)
	})
}

func newPrimary() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "primary [SERVICE [SERVER]]",
		Short: "Show or choose the primary or the active server of a service",
		Long: `Without SERVER, print the address of the primary, or exit with 1 if there is none. Without
SERVICE, list all primaries.

With SERVER, choose the primary of a service that has role: primary, on all nodes. Use it if
several servers claim the role, or if the last primary is lost and you accept an earlier one.
"weir status" shows such conflicts.

The server must already accept writes: weir does not promote it. Other servers that claim the role
lose their sessions, and receive no connections until weir has seen them as replicas. Later
failovers proceed as usual.

The command also accepts the server's data, for example after pg_upgrade. Servers with other data
then receive neither writes nor reads. For a service with role: replica, it does only that.

With activeStandby, and with Galera, it chooses the active server. weir closes the sessions of the
previous server first.`,
		Example: `  weir primary orders 10.0.0.1:5432`,
		Args:    argCount(0, 2),
	}
	addTargetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return listPrimaries(cmd)
		}
		if len(args) == 1 {
			return printPrimary(cmd, args[0])
		}
		return call(cmd, func(ctx context.Context, c *admin.Client) error {
			t := target{args[0], flagValue(cmd, "protocol"), args[1]}
			if err := t.resolve(ctx, c, false); err != nil {
				return err
			}
			result, err := c.SetPrimary(ctx, admin.SetPrimary{
				Service: t.service, Protocol: t.protocol, Backend: t.server, By: signature(cmd),
			})
			if err != nil {
				return err
			}
			return printOverrideResult(cmd, result, args[1]+" is the primary of "+args[0])
		})
	}
	return cmd
}

type primaryList []admin.Primary

func (list primaryList) table(time.Time) table {
	t := table{{"SERVICE", "PRIMARY", "STANDBYS"}}
	for _, p := range list {
		t = append(t, []string{p.Service, cmp.Or(withName(p.Address, p.Name), "none"), fmt.Sprint(p.Standbys)})
	}
	return t
}

func listPrimaries(cmd *cobra.Command) error {
	status, err := fetch(cmd, (*admin.Client).Status)
	if err != nil {
		return err
	}
	return printTable(cmd, append(primaryList{}, status.Primaries...))
}

func printPrimary(cmd *cobra.Command, service string) error {
	status, err := fetch(cmd, (*admin.Client).Status)
	if err != nil {
		return err
	}
	protocol := flagValue(cmd, "protocol")
	for _, p := range status.Primaries {
		switch {
		case p.Service != service || (protocol != "" && p.Protocol != protocol):
		case p.Address == "":
			return fmt.Errorf(`%s has no primary now; see "weir status"`, service)
		default:
			return printResult(cmd, p, "%s\n", printable(p.Address))
		}
	}
	return usage(cmd, fmt.Errorf(`%q is no service with a primary or an active server; see "weir servers"`, service))
}
