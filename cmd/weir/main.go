// Command weir runs the load balancer, validates configurations, and inspects and controls a running weir through its
// admin API.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cmd/weir/internal/toolbox"
	"github.com/weirlb/weir/internal/telemetry/journal"
)

// Exit codes.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitUnreachable = 3
)

func main() {
	streams := toolbox.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}
	os.Exit(executeAs(filepath.Base(os.Args[0]), os.Args[1:], streams))
}

// execute runs a command line and returns the exit code.
func execute(args []string, stdout, stderr io.Writer) int {
	args, traefikArgs := splitTraefikArgs(args, stdout)
	args, ignored := withoutTraefikFlags(args)
	for _, flag := range ignored {
		fmt.Fprintf(stderr, "weir: %s is ignored because --configFile is set, as in Traefik\n", flag)
	}
	root := newRoot()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	return report(root.ExecuteContext(context.WithValue(context.Background(), traefikArgsKey{}, traefikArgs)), stderr)
}

// report prints the error of a command, which may be nil, and returns the exit code.
func report(err error, stderr io.Writer) int {
	if err == nil {
		return exitOK
	}
	for line := range strings.Lines(err.Error()) {
		fmt.Fprintf(journal.Writer(stderr), "weir: %s\n", strings.TrimSuffix(line, "\n"))
	}
	switch {
	case errors.As(err, new(usageError)):
		return exitUsage
	case errors.Is(err, admin.ErrUnreachable):
		return exitUnreachable
	}
	return exitFailure
}

// usageError is an error in the command line.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// reportedError is returned by a command that has already printed why it failed.
type reportedError struct{}

func (reportedError) Error() string { return "" }

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "weir",
		Short: "A clustered load balancer for databases, TCP, UDP and HTTP",
		Long: `weir is a layer-4 load balancer. It fronts databases and TCP services, balances UDP, and runs as a
highly available tier with virtual IPs. It also has an HTTP layer.

With -o json, commands print JSON. In a terminal, tables omit columns that do not fit, and use color
unless NO_COLOR is set. In a pipe, tables have all columns, and call servers backends, like the JSON
and the metrics. Cells are at least two spaces apart, and new columns are added at the end.

Commands that inspect a running weir can ask other nodes, with --node or --all-nodes. A NAME after
such a command selects that service, server, entrypoint, node or client, like the flag for it.

` + traefikHelp + `

Exit codes: 0 success, 1 failure, 2 usage error, 3 the admin endpoint is unreachable.`,
		Example: `  weir proxy --from postgres://:5432 --to db1,db2,db3
  weir proxy --from dns://:53 --to ns1,ns2 --allow 192.0.2.0/24
  weir proxy --from redis://:6379 --to db1,db2 --vip 192.0.2.10 --join lb1,lb2 --key-file cluster.key
  weir proxy --from app.localhost --to :3000
  weir check weir.yaml
  weir run weir.yaml
  weir status
  weir events --since 12h --all-nodes`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noArgs,
		Version:       versionLine(),
		RunE:          showHelp,
	}
	setRootHelp(root)
	root.SetGlobalNormalizationFunc(normalizeFlag)
	root.SetVersionTemplate("{{.Version}}")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if cmd == root && strings.HasSuffix(err.Error(), " in -t") { // as in nginx -t
			err = fmt.Errorf(`%w: use "weir check FILE"`, err)
		}
		return usage(cmd, explainFlag(cmd, err))
	})
	addGroup(root, "Run weir:", newProxy(), newRun(), newTrust(), newDemo())
	addGroup(root, "Manage the configuration:", newCheck(), newReload(), newConfig(), newMigrate())
	addGroup(root, "Inspect a running weir:",
		append(inspections(), newHealth())...)
	addGroup(root, "Control a running weir:",
		withTargetFlags(newDrain(), 0), withTargetFlags(newUndrain(), 0), withTargetFlags(newHold(), 0),
		withTargetFlags(newRelease(), 0), withTargetFlags(newWeight(), 1), withTargetFlags(newPrimary(), 0),
		newCluster(), newUpgrade(), newLogLevel())
	root.AddCommand(newBuild(), newVersion(), newMan(), newChartSecret())
	return root
}

// synonyms are other words for the commands that inspect. Each plural also has its singular.
var synonyms = map[string][]string{
	"status": {"problems"}, "top": {"stats"}, "connections": {"sessions"}, "overrides": {"drains", "holds", "weights"},
}

func inspections() []*cobra.Command {
	all := []*cobra.Command{
		newStatus(), newTop(), newErrors(), newExplain(), newEvents(), newConnections(), newEntrypoints(), newRouters(),
		newMiddlewares(), newServices(), newServers(), newDiscovery(), newCertificates(), newOverrides(),
	}
	for _, cmd := range all {
		cmd.Aliases = append(cmd.Aliases, synonyms[cmd.Name()]...)
		if singular, ok := strings.CutSuffix(cmd.Name(), "s"); ok && cmd.Name() != "status" {
			cmd.Aliases = append(cmd.Aliases, singular)
		}
		inspection(cmd)
	}
	return all
}

// normalizeFlag maps other names of flags to the current ones.
func normalizeFlag(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch {
	case strings.EqualFold(name, "configFile"): // Traefik's name
		return "config"
	case name == "admin.address":
		return "admin"
	}
	return pflag.NormalizedName(name)
}

// addGroup adds commands that the help lists under a title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
		root.AddCommand(c)
	}
}

// newParent makes cmd a command that only groups subcommands.
func newParent(cmd *cobra.Command, subcommands ...*cobra.Command) *cobra.Command {
	cmd.Args, cmd.RunE = noArgs, showHelp
	cmd.AddCommand(subcommands...)
	return cmd
}

func showHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// usage marks err as an error in the command line, and adds where to find help.
func usage(cmd *cobra.Command, err error) error {
	return usageError{fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath())}
}

// noArgs refuses arguments. If the command has subcommands, it reports the argument as an unknown subcommand.
func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if !cmd.HasSubCommands() {
		return usage(cmd, fmt.Errorf("%s takes no arguments, got %q", cmd.CommandPath(), args[0]))
	}
	unknown := fmt.Errorf("unknown command %q for %s", args[0], cmd.CommandPath())
	if hint := hintForCommand(cmd, args); hint != "" {
		return usage(cmd, fmt.Errorf("%w: %s", unknown, hint))
	}
	cmd.SuggestionsMinimumDistance = 2
	similar := cmd.SuggestionsFor(args[0])
	for _, parent := range cmd.Commands() {
		if sub, _, _ := parent.Find(args[:1]); sub != parent {
			similar = append(similar, parent.Name()+" "+sub.Name())
		}
	}
	if len(similar) > 0 {
		unknown = fmt.Errorf("%w%s", unknown, ", did you mean "+strings.Join(similar, " or ")+"?")
	}
	return usage(cmd, unknown)
}

// argCount requires from fewest to most arguments. The error shows their names from cmd.Use.
func argCount(fewest, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) >= fewest && len(args) <= most {
			return nil
		}
		_, names, _ := strings.Cut(cmd.Use, " ")
		return usage(cmd, fmt.Errorf("%s needs %s, got %s", cmd.CommandPath(), names, count(len(args), "argument")))
	}
}

// flagValue returns the value of a flag, or "" if the command has no such flag.
func flagValue(cmd *cobra.Command, name string) string {
	if f := cmd.Flag(name); f != nil {
		return f.Value.String()
	}
	return ""
}
