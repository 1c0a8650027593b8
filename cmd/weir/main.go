package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirlb/weir/admin"
)

// Exit codes.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitUnreachable = 3
)

func main() {
	os.Exit(execute(os.Args[1:], os.Stdout, os.Stderr))
}

// execute runs a command line and returns the exit code.
func execute(args []string, stdout, stderr io.Writer) int {
	args, ignored := withoutTraefikFlags(args)
	for _, flag := range ignored {
		fmt.Fprintf(stderr, "weir: %s has no effect beside --configFile, as in Traefik\n", flag)
	}
	root := newRoot()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.Execute()
	if err == nil {
		return exitOK
	}
	if text := err.Error(); text != "" {
		for line := range strings.Lines(text) {
			fmt.Fprintf(stderr, "weir: %s\n", strings.TrimSuffix(line, "\n"))
		}
	}
	return exitCode(err)
}

// usageError is an error of the command line. It ends weir with exitUsage.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// reportedError ends a command that has already printed what is wrong.
type reportedError struct{}

func (reportedError) Error() string { return "" }

func exitCode(err error) int {
	var usage usageError
	switch {
	case errors.As(err, &usage):
		return exitUsage
	case errors.Is(err, admin.ErrUnreachable):
		return exitUnreachable
	}
	return exitFailure
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "weir",
		Short: "A load balancer for TCP, UDP and HTTP",
		Long: `weir is a load balancer for TCP, UDP and HTTP.

Exit codes: 0 success, 1 failure, 2 wrong command line, 3 no admin endpoint at the address.`,
		Example: `  weir demo
  weir check -c weir.yaml
  weir run -c weir.yaml
  weir status`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noArgs,
		Version:       versionLine(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cmd.Help()
		},
	}
	root.SetGlobalNormalizationFunc(normalizeFlag)
	root.SetVersionTemplate("{{.Version}}")
	root.SuggestionsMinimumDistance = 2
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return usage(cmd, explainTraefikFlag(err)) })
	addGroup(root, "run", "Run and validate:", newProxy(), newTrust(), newRun(), newCheck(), newRoutes(), newConfig(), newImport(), newMigrate(), newDemo())
	addGroup(root, "show", "Show a running weir:",
		newStatus(), newHealth(), newTop(), newConns(), newEvents(), newErrors(), newEntrypoints(), newRouters(), newServices(), newBackends(), newSources(), newCertificates(), newMembers(), newOrders())
	addGroup(root, "change", "Change a running weir:", newReload(), newApply(), newRollback(), newUpgrade(), newDrain(), newUndrain(),
		newHold(), newRelease(), newWeight(), newPrimary(), newMove(), newLogLevel(), newKeys())
	root.AddCommand(newVersion(), newMan(), newDemoBackend())
	return root
}

// normalizeFlag maps other names of flags to the current ones.
func normalizeFlag(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	if strings.EqualFold(name, "configFile") { // Traefik's name
		name = "config"
	}
	return pflag.NormalizedName(name)
}

// addGroup adds commands that the help of root lists under a title.
func addGroup(root *cobra.Command, id, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: id, Title: title})
	for _, c := range commands {
		c.GroupID = id
		root.AddCommand(c)
	}
}

// usage marks err as an error of the command line and adds where to find help.
func usage(cmd *cobra.Command, err error) error {
	return usageError{fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath())}
}

// noArgs refuses arguments. On a command with subcommands, the argument is reported as an unknown one.
func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if !cmd.HasSubCommands() {
		return usage(cmd, fmt.Errorf("%s takes no arguments, got %q", cmd.CommandPath(), args[0]))
	}
	hint := ""
	if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
		hint = ", did you mean " + strings.Join(near, " or ") + "?"
	}
	return usage(cmd, fmt.Errorf("no command %q for %s%s", args[0], cmd.CommandPath(), hint))
}

// argCount requires from fewest to most arguments. The error shows those of cmd.Use.
func argCount(fewest, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) >= fewest && len(args) <= most {
			return nil
		}
		_, names, _ := strings.Cut(cmd.Use, " ")
		return usage(cmd, fmt.Errorf("%s needs %s, got %d arguments", cmd.CommandPath(), names, len(args)))
	}
}
