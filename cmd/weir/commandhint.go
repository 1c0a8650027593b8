package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// commandHints say what to do instead of commands that other programs have.
var commandHints = map[string]string{
	"start":   `use "weir run FILE" or "weir proxy"`,
	"serve":   `use "weir run FILE" or "weir proxy"`,
	"stop":    `press Ctrl-C, send SIGTERM, or run "systemctl stop weir"`,
	"restart": `use "weir reload" for the configuration, or "weir upgrade" for the process`,
	"test":    `use "weir check FILE" or "weir routers test URL"`,
	"init":    `"weir proxy --from ADDRESS --to ADDRESS --print" writes a configuration`,
	"kill":    `use "weir connections close"`,
	"logs":    `use "weir events", "weir errors" or "journalctl -u weir"`,
	"untrust": `use "weir trust --uninstall"`,

	"report":         reportHint,
	"support-bundle": reportHint,
	"metrics":        `they are at /metrics of the admin endpoint, by default http://127.0.0.1:9901/metrics`,
	"failover":       failoverHint,
	"switchover":     failoverHint,
	"block":          blockHint,
	"deny":           blockHint,
	"ban":            blockHint,
	"unblock":        blockHint,

	"disable":     drainHint,
	"maintenance": drainHint,
	"enable":      `use "weir undrain SERVER"`,
	"pause":       `"weir hold SERVICE" makes new clients wait; "weir drain SERVICE" refuses them`,
	"resume":      `use "weir release SERVICE" after a hold, or "weir undrain SERVICE" after a drain`,
	"add":         editHint,
	"edit":        editHint,
	"config edit": editHint,
	"config set":  editHint,
	"remove":      removeHint,
	"delete":      removeHint,
	"rm":          removeHint,
	"limit":       `set maxConnections in the configuration file`,
	"debug":       `use "weir log-level debug --for 10m"`,

	"clients":     `use "weir top" or "weir connections"`,
	"ps":          `use "weir status" or "weir connections"`,
	"backends":    `use "weir servers"`,
	"members":     `use "weir cluster nodes"`,
	"vip":         `use "weir cluster nodes"`,
	"vips":        `use "weir cluster nodes"`,
	"ports":       `use "weir entrypoints"`,
	"listeners":   `use "weir entrypoints"`,
	"info":        `use "weir status"`,
	"uptime":      `use "weir status"`,
	"describe":    `use "weir explain NAME"`,
	"ping":        `"weir health" tests weir, and "weir explain NAME" shows the state of a service or server`,
	"leader":      `"weir cluster nodes" shows the owners of the virtual IPs, and "weir primary" the database primaries`,
	"dashboard":   `open the admin endpoint in a browser, by default http://127.0.0.1:9901/`,
	"config path": `"weir check" lists the files that weir reads by default`,
}

const (
	drainHint    = `use "weir drain SERVER"`
	editHint     = `edit the configuration file, which weir reloads automatically, or use "weir config apply FILE"`
	removeHint   = `"weir drain SERVER" takes a server out of service; to remove it, ` + editHint
	failoverHint = `"weir cluster move NODE" moves the virtual IPs; weir follows a database's promotion, but does not start it`
	blockHint    = `see "Block a client" in the guide "Operate"; "weir connections close --client" ends its connections`
)

const reportHint = `collect the output of "weir status", "weir events --all-nodes", "weir errors" and "weir config dump"`

// hintForCommand returns what to use instead of an unknown subcommand, or "".
func hintForCommand(parent *cobra.Command, args []string) string {
	typed := strings.TrimPrefix(parent.CommandPath()+" "+args[0], parent.Root().Name()+" ")
	if len(args) > 1 && (typed == "show" || typed == "get") {
		if sub, _, _ := parent.Find(args[1:2]); sub != parent && isInspection(sub) {
			return fmt.Sprintf("use %q", sub.CommandPath())
		}
	}
	return cmp.Or(commandHints[typed], recipeFor(typed))
}

// hintForVerb returns what to use instead of a verb after an inspection, as in "weir servers drain", or "".
func hintForVerb(cmd *cobra.Command, verb string) string {
	if cmd.Name() == "events" || cmd.Name() == "errors" { // "weir events reload" asks about reloads
		return recipeFor(verb)
	}
	if sub, _, _ := cmd.Root().Find([]string{verb}); sub != cmd.Root() && !isInspection(sub) {
		return fmt.Sprintf("use %q", sub.CommandPath())
	}
	if cmd.Name() == "connections" && slices.Contains([]string{"delete", "remove", "rm", "clear", "reset"}, verb) {
		verb = "kill"
	}
	return cmp.Or(commandHints[verb], recipeFor(verb))
}
